/** The share of stale reads by time since the acknowledgement, next to theory. */
import type { LineSeriesOption, ScatterSeriesOption } from "echarts";
import type { Plot } from "../../plot/render.ts";
import { colorOf, frame, INK, symbolOf } from "../../plot/style.ts";
import { whiskers } from "../../plot/whiskers.ts";
import { plural } from "../../runner/words.ts";
import { describeCluster } from "../format.ts";
import type { Results, Setting } from "../results.ts";
import {
  binStaleReads,
  STALE_BINS,
  type StaleBin,
  staleHorizonMs,
  staleQuorums,
} from "../stale-share.ts";
import { staleShare } from "../theory.ts";

const STEPS = 200;

/** Undefined if no read was sampled. */
export function stalenessPlot(results: Results): Plot | undefined {
  const { setting, staleReads } = results;
  const quorums = staleQuorums(staleReads);
  if (quorums.length === 0) return undefined;
  const endMs = staleHorizonMs(setting);
  const widthMs = endMs / STALE_BINS;
  const perQuorum = Math.round(staleReads.length / quorums.length);
  const base = frame({
    title: "Stale reads after a write is acknowledged",
    subtitle:
      `${describeCluster(setting)}; about ${plural(perQuorum, "read")} per quorum, ` +
      "each at a random follower\n" +
      "Points: measured, with 95% confidence intervals. " +
      "Lines: theory, the simulated delay alone.\n" +
      "Replication continues while the reply travels to the client, " +
      "which can put the points below the lines.",
    xName: "Time since the acknowledgement (ms)",
    yName: "Stale reads (%)",
  });
  return {
    name: "staleness",
    width: 960,
    height: 660,
    option: {
      ...base,
      legend: {
        data: quorums.map((quorum, place) => ({
          name: `quorum ${quorum}`,
          icon: symbolOf(place),
        })),
        right: 60,
        top: 150,
        orient: "vertical",
        textStyle: { fontSize: 15, color: INK },
        itemWidth: 14,
        itemHeight: 14,
        backgroundColor: "#ffffff",
        padding: 10,
      },
      xAxis: { ...base.xAxis, min: 0, max: endMs },
      yAxis: { ...base.yAxis, min: 0 },
      series: quorums.flatMap((quorum, place) => {
        const own = staleReads.filter((read) => read.quorum === quorum);
        const bins = binStaleReads(own, { widthMs, count: STALE_BINS });
        return [
          theory(setting, { quorum, color: colorOf(place), endMs }),
          intervals(bins, colorOf(place)),
          measured(bins, quorum, place),
        ];
      }),
    },
  };
}

function intervals(bins: readonly StaleBin[], color: string) {
  return whiskers(
    // At zero, the error bars of all quorums would overlap.
    bins
      .filter((bin) => bin.stale > 0)
      .map((bin) => ({ x: bin.sinceMs, low: 100 * bin.low, high: 100 * bin.high })),
    { color, halfWidth: 4, z: 3 },
  );
}

function measured(bins: readonly StaleBin[], quorum: number, place: number): ScatterSeriesOption {
  return {
    type: "scatter",
    name: `quorum ${quorum}`,
    data: bins.map((bin) => [bin.sinceMs, 100 * bin.share]),
    symbol: symbolOf(place),
    symbolSize: (point: number[]) => (point[1] === 0 ? 5 : 10),
    itemStyle: { color: colorOf(place), opacity: 1 },
    z: 4,
  };
}

function theory(
  setting: Setting,
  look: { quorum: number; color: string; endMs: number },
): LineSeriesOption {
  const points = Array.from({ length: STEPS + 1 }, (_, step) => {
    const sinceMs = (look.endMs * step) / STEPS;
    return [sinceMs, 100 * staleShare(setting, look.quorum, sinceMs)];
  });
  return {
    type: "line",
    name: `theory ${look.quorum}`,
    data: points,
    symbol: "none",
    lineStyle: { width: 2, color: look.color },
    z: 2,
  };
}
