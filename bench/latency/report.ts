/** The rows of `bench:latency`, as lines, tables, CSV and a plot. */
import { dotChart } from "../plot/charts.ts";
import type { Analysis } from "../runner/report.ts";
import { toRows } from "../runner/samples.ts";

export interface Row {
  readonly setup: string;
  readonly scene: string;
  readonly system: string;
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly p999Ms: number;
  readonly maxMs: number;
  readonly medianToUndisturbed: number | undefined;
  readonly p99ToRedis: number | undefined;
  /** In CPU time. */
  readonly pauseMs: number;
  readonly measuredSeconds: number;
  /** What exceeds `measuredSeconds` ran without the load. */
  readonly taskSeconds: number | undefined;
  readonly unanswered: number;
  readonly driverLateMs: number;
  readonly driverCores: number;
}

const COLUMNS: readonly (readonly [head: string, field: keyof Row, digits?: number])[] = [
  ["scene", "scene"],
  ["system", "system"],
  ["median", "p50Ms", 2],
  ["p99", "p99Ms", 2],
  ["p99.9", "p999Ms", 1],
  ["max", "maxMs", 1],
  ["median / undisturbed", "medianToUndisturbed", 1],
  ["p99 / Redis", "p99ToRedis", 1],
  ["CPU pause", "pauseMs", 1],
  ["measured s", "measuredSeconds", 1],
  ["task s", "taskSeconds", 1],
  ["driver late", "driverLateMs", 3],
];
const HEAD = COLUMNS.map(([head]) => head);

function cellsOf(row: Row): string[] {
  return COLUMNS.map(([, field, digits]) => {
    const value = row[field] ?? "";
    return typeof value === "number" ? value.toFixed(digits) : value;
  });
}

/** A line of a table whose later rows are not known yet; without a row, its head. */
export function lineOf(row?: Row): string {
  const widthOf = (column: number) => Math.max(column === 0 ? 13 : 7, HEAD[column]?.length ?? 0);
  const cells = (row ? cellsOf(row) : HEAD).map((cell, column) => cell.padStart(widthOf(column)));
  return cells.join("  ") + (row?.unanswered ? `  (${row.unanswered} unanswered)` : "");
}

export function analyze(rows: readonly Row[]): Analysis {
  const setups = [...Map.groupBy(rows, ({ setup }) => setup)];
  const panels = setups.map(([title, own]) => ({
    title,
    yName: "latency (ms)",
    points: own.flatMap(({ system, scene, p50Ms, p99Ms }) => [
      [`${system}, median`, scene, p50Ms] as const,
      [`${system}, p99`, scene, p99Ms] as const,
    ]),
  }));
  const title = "Latency during background work";
  const subtitle = "GET and SET at a fixed rate, from the time at which each request was due.";
  return {
    tables: setups.map(([setup, own]) => {
      return { title: `${setup}: times in ms`, head: HEAD, rows: own.map(cellsOf) };
    }),
    csv: { latency: toRows(rows) },
    plots: rows.length > 0 ? [dotChart({ name: "latency", title, subtitle, panels })] : [],
  };
}
