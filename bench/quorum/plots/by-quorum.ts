/** The frame shared by the plots that have the write quorum on the x-axis. */
import { frame, INK, INK_SOFT } from "../../plot/style.ts";
import { plural } from "../../runner/words.ts";
import { describeCluster, describeLoad } from "../format.ts";
import type { QuorumRow, Setting } from "../results.ts";

/** Describes the run in the subtitle, and labels only the measured quorums on the x-axis. */
export function quorumFrame(
  setting: Setting,
  rows: readonly QuorumRow[],
  texts: { title: string; note: string; yName: string; right?: number },
) {
  const { note, ...rest } = texts;
  const failures = rows.reduce((sum, row) => sum + row.failures, 0);
  const subtitle = [
    `${describeCluster(setting)}; ${describeLoad(setting, rows)}`,
    note.trim(),
    ...(failures === 0 ? [] : [`Not included: ${plural(failures, "failed write")}.`]),
  ];
  const base = frame({
    ...rest,
    subtitle: subtitle.join("\n"),
    xName: "Write quorum (followers that must confirm a write)",
  });
  const quorums = rows.map((row) => row.quorum);
  return {
    ...base,
    xAxis: {
      ...base.xAxis,
      min: Math.min(...quorums) - 0.4,
      max: Math.max(...quorums) + 0.4,
      axisLine: { ...base.xAxis.axisLine, onZero: false },
      axisLabel: { fontSize: 14, color: INK, customValues: quorums },
      axisTick: { show: true, customValues: quorums, lineStyle: { color: INK_SOFT } },
    },
    yAxis: { ...base.yAxis, min: 0 },
  };
}

/** Explains the error bars; empty if no quorum was run twice, since there are none then. */
export function errorBarNote(rows: readonly QuorumRow[]): string {
  return rows.some((row) => row.repeats > 1) ? "Error bars: standard deviation between runs." : "";
}
