/** Acknowledged writes per second by quorum. */
import type { Plot } from "../../plot/render.ts";
import { COLORS, INK } from "../../plot/style.ts";
import { whiskers } from "../../plot/whiskers.ts";
import { count } from "../../runner/words.ts";
import { measuredRows, type Results } from "../results.ts";
import { errorBarNote, quorumFrame } from "./by-quorum.ts";

/** Undefined if no write was acknowledged. */
export function throughputPlot(results: Results): Plot | undefined {
  const rows = measuredRows(results, "quorum");
  if (rows.length === 0) return undefined;
  const base = quorumFrame(results.setting, rows, {
    title: "Write throughput by write quorum",
    note: `Each client waits for a reply before it sends its next write. ${errorBarNote(rows)}`,
    yName: "Acknowledged writes per second",
  });
  const spreads = rows.map(({ quorum, throughputPerSecond, throughputSpread }) => ({
    x: quorum,
    low: Math.max(0, throughputPerSecond - throughputSpread),
    high: throughputPerSecond + throughputSpread,
  }));
  return {
    name: "throughput",
    width: 960,
    height: 560,
    option: {
      ...base,
      grid: { ...base.grid, left: 98 },
      yAxis: {
        ...base.yAxis,
        nameGap: 72,
        axisLabel: { ...base.yAxis.axisLabel, formatter: (value: number) => count(value) },
      },
      series: [
        {
          type: "bar",
          data: rows.map((row) => [row.quorum, row.throughputPerSecond]),
          barWidth: Math.min(90, 420 / rows.length),
          itemStyle: { color: COLORS[0] },
        },
        whiskers(spreads, { color: INK, halfWidth: 10 }),
        // The values go above the error bars, where they stay legible however short a bar is.
        {
          type: "scatter",
          data: spreads.map(({ x, high }) => [x, high]),
          itemStyle: { color: "transparent", opacity: 1 },
          label: {
            show: true,
            position: "top",
            distance: 0,
            fontSize: 15,
            color: INK,
            formatter: ({ dataIndex }) => count(rows[dataIndex]?.throughputPerSecond ?? 0),
          },
        },
      ],
    },
  };
}
