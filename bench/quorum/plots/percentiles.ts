/** Latency percentiles by quorum. */
import { line } from "../../plot/line.ts";
import type { Plot } from "../../plot/render.ts";
import { COLORS } from "../../plot/style.ts";
import { measuredRows, type Results } from "../results.ts";
import { quorumFrame } from "./by-quorum.ts";

const PERCENTILES = [
  { field: "p99", name: "p99", color: COLORS[4] },
  { field: "p95", name: "p95", color: COLORS[1] },
  { field: "p50", name: "median", color: COLORS[2] },
] as const;

/** Undefined if no write was acknowledged. */
export function percentilesPlot(results: Results): Plot | undefined {
  const rows = measuredRows(results, "quorum");
  if (rows.length === 0) return undefined;
  const base = quorumFrame(results.setting, rows, {
    title: "Write latency percentiles by write quorum",
    note: "Percentiles of the acknowledged writes of all runs.",
    yName: "Latency (ms)",
    right: 60,
  });
  const series = PERCENTILES.map(({ field, name, color }) => {
    const points = rows.map((row) => [row.quorum, row.pooled[field]]);
    return line({ name, color, points, width: 3, marked: true });
  });
  return { name: "percentiles", width: 960, height: 560, option: { ...base, series } };
}
