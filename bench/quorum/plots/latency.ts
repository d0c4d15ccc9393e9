/** The main plot: mean write latency by quorum, next to theory. */
import { line } from "../../plot/line.ts";
import type { Plot } from "../../plot/render.ts";
import { COLORS, INK } from "../../plot/style.ts";
import { whiskers } from "../../plot/whiskers.ts";
import { measuredRows, type Results } from "../results.ts";
import { errorBarNote, quorumFrame } from "./by-quorum.ts";

/** Undefined if no write was acknowledged. */
export function latencyPlot(results: Results): Plot | undefined {
  const rows = measuredRows(results, "quorum");
  if (rows.length === 0) return undefined;
  const color = COLORS[0];
  const base = quorumFrame(results.setting, rows, {
    title: "Mean write latency by write quorum",
    note: `Theory: the simulated delay alone, with no processing time. ${errorBarNote(rows)}`,
    yName: "Mean latency (ms)",
    right: 60,
  });
  const measured = rows.map((row) => [row.quorum, row.meanMs]);
  const theory = line({
    name: "theory",
    color: INK,
    points: rows.map((row) => [row.quorum, row.theoryMs]),
    width: 2,
    dashed: true,
    // Without markers, a run with a single quorum would show no theory at all.
    marked: true,
  });
  const spreads = rows.map(({ quorum, meanMs, meanSpreadMs }) => ({
    x: quorum,
    low: Math.max(0, meanMs - meanSpreadMs),
    high: meanMs + meanSpreadMs,
  }));
  return {
    name: "latency",
    width: 960,
    height: 560,
    option: {
      ...base,
      series: [
        line({ name: "measured", color, points: measured, width: 3, marked: true }),
        whiskers(spreads, { color }),
        // Theory can be 0, where the axis would strike through its label.
        { ...theory, endLabel: { ...theory.endLabel, backgroundColor: "#ffffff" } },
      ],
    },
  };
}
