/** The cumulative latency distribution of each quorum. */
import type { LineSeriesOption } from "echarts";
import type { Plot } from "../../plot/render.ts";
import { colorOf, frame, INK } from "../../plot/style.ts";
import { describeCluster, describeLoad } from "../format.ts";
import { measuredRows, pooledLatenciesMs, type Results, type Setting } from "../results.ts";
import { latencyShareBy } from "../theory.ts";

const STEPS = 400;

/** Undefined if no write was acknowledged. */
export function distributionPlot(results: Results): Plot | undefined {
  const rows = measuredRows(results, "quorum");
  if (rows.length === 0) return undefined;
  // The axis omits the slowest writes, which would squeeze the curves into a corner.
  const p99Ms = Math.max(...rows.map((row) => row.pooled.p99));
  const p50Ms = Math.max(...rows.map((row) => row.pooled.p50));
  const endMs = Math.ceil(Math.min(p99Ms, 2.5 * p50Ms) * 5) / 5;
  const base = frame({
    title: "Write latency distribution by write quorum",
    subtitle:
      `${describeCluster(results.setting)}; ${describeLoad(results.setting, rows)}\n` +
      "Solid: measured. Dashed: theory, the simulated delay alone.",
    xName: "Time since the write was sent (ms)",
    yName: "Writes acknowledged (%)",
  });
  return {
    name: "distribution",
    width: 960,
    height: 620,
    option: {
      ...base,
      legend: {
        data: rows.map((row) => `quorum ${row.quorum}`),
        right: 60,
        bottom: 90,
        orient: "vertical",
        textStyle: { fontSize: 15, color: INK },
        icon: "roundRect",
        itemWidth: 30,
        itemHeight: 5,
        backgroundColor: "#ffffff",
        padding: 10,
      },
      xAxis: { ...base.xAxis, min: 0, max: endMs },
      yAxis: { ...base.yAxis, min: 0, max: 100, interval: 10 },
      series: rows.flatMap((row, place) => {
        // Staggered labels stay apart even where the curves overlap.
        const labelAt = 20 + (60 * (place + 0.5)) / rows.length;
        const latenciesMs = pooledLatenciesMs(results, { series: "quorum", quorum: row.quorum });
        return [
          theory(results.setting, { quorum: row.quorum, color: colorOf(place), endMs }),
          measured(latenciesMs, {
            quorum: row.quorum,
            color: colorOf(place),
            endMs,
            labelAt,
          }),
        ];
      }),
    },
  };
}

interface Look {
  readonly quorum: number;
  readonly color: string;
  readonly endMs: number;
}

function measured(latenciesMs: Float64Array, look: Look & { labelAt: number }): LineSeriesOption {
  const sorted = latenciesMs.slice().sort();
  const points: [number, number][] = [];
  let below = 0;
  for (let step = 0; step <= STEPS; step++) {
    const timeMs = (look.endMs * step) / STEPS;
    while (below < sorted.length && (sorted[below] ?? 0) <= timeMs) below += 1;
    points.push([timeMs, (100 * below) / sorted.length]);
  }
  const labelled = points.find(([, share]) => share >= look.labelAt) ?? points.at(-1) ?? [];
  return {
    type: "line",
    name: `quorum ${look.quorum}`,
    data: points,
    symbol: "none",
    lineStyle: { width: 2.6, color: look.color },
    itemStyle: { color: look.color },
    markPoint: {
      silent: true,
      symbol: "circle",
      symbolSize: 22,
      data: [{ name: String(look.quorum), coord: [...labelled] }],
      itemStyle: { color: look.color },
      label: { formatter: String(look.quorum), fontSize: 14, fontWeight: "bold", color: "#ffffff" },
    },
    z: 3,
  };
}

function theory(setting: Setting, look: Look): LineSeriesOption {
  const points = Array.from({ length: STEPS + 1 }, (_, step) => {
    const timeMs = (look.endMs * step) / STEPS;
    return [timeMs, 100 * latencyShareBy(setting, look.quorum, timeMs)];
  });
  return {
    type: "line",
    name: `theory ${look.quorum}`,
    data: points,
    symbol: "none",
    lineStyle: { width: 1.4, color: look.color, type: "dashed" },
    z: 2,
  };
}
