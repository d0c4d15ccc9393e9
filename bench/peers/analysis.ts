/** Turns the samples of `bench:peers` into its table of ratios and its plot. */
import { sum } from "simple-statistics";
import { type Figure, inPart } from "../runner/figures.ts";
import { type Analysis, failuresOf, ratioFigure, tablesOf } from "../runner/report.ts";
import { type Measure, type Series, spreadOf, toRows } from "../runner/samples.ts";
import type { Table } from "../runner/tables.ts";
import { DELAYED, HELD, TWINS } from "./plan.ts";
import { ratioPlot } from "./plot.ts";

/** The share of a core from which the driver, not the system, may limit the rate. */
export const DRIVER_BUSY = 0.85;

/** Each column divides the rate of one system by that of another. */
const COLUMNS = [
  ["in memory", "kvnode-resp", "redis"],
  ["other build", "kvnode-previous", "redis"],
  ["relay", "relay-resp", "redis"],
  ["in memory / relay", "kvnode-resp", "relay-resp"],
  [DELAYED, `kvnode-resp, ${DELAYED}`, `redis, ${DELAYED}`],
  [`${DELAYED}, ${HELD}`, `kvnode-resp, ${DELAYED}`, `redis, ${HELD}`],
  ["on disk", "kvnode-resp-disk", "redis-disk"],
  ["over HTTP", "kvnode-memory", "redis"],
] as const;
const PLOTTED = ["in memory", DELAYED, `${DELAYED}, ${HELD}`, "on disk", "over HTTP"];

export function analyze(series: readonly Series[]): Analysis {
  const cold = series.filter(({ part }) => part === "cold");
  const warm = series.filter(({ part }) => !part.endsWith("cold"));
  const points = [...new Set(warm.map(({ point }) => point))];
  const compare = (point: string, system: string, other: string) => {
    const both = [system, other].flatMap((name) =>
      warm.filter((each) => each.point === point && each.system === name),
    );
    const [value] = spreadOf(both[0]?.ratios("perSecond", other) ?? []) ?? [];
    const marks = `${both.some(isDriverBusy) ? " †" : ""}${failuresOf(both) > 0 ? " ‡" : ""}`;
    return value === undefined || both.length < 2 ? undefined : { value, marks };
  };
  const ownFigure = (point: string, other: string, name: string): Figure[] => {
    const { value } = compare(point, "kvnode-resp", other) ?? {};
    return value ? [inPart("in memory")(name, value, "×", { digits: 2 })] : [];
  };
  const columns = COLUMNS.map(([name, system, other]) => {
    return { name, cells: points.map((point) => compare(point, system, other)) };
  }).filter(({ cells }) => cells.some(Boolean));
  const rows = points.map((point, row) => {
    const cells = columns.map(({ cells }) => cells[row]);
    return [point, ...cells.map((cell) => (cell ? cell.value.toFixed(2) + cell.marks : ""))];
  });
  const title = "Ratio to Redis († the driver is near its limit; ‡ some requests failed)";
  const head = ["request", ...columns.map(({ name }) => name)];
  const plotted = columns.filter(({ name }) => PLOTTED.includes(name));
  return {
    tables: [
      { title, head, rows: columns.length > 0 ? rows : [] },
      cpuTable(series),
      ...tablesOf(series),
    ],
    figures: [
      ...ownFigure("SET", "kvnode-previous", "SET / other build"),
      ...TWINS.flatMap(({ row, twin, system }) => ownFigure(row, system, `${row} / ${twin}`)),
      ...cold.flatMap((each) => ratioFigure(each, "perSecond")),
    ],
    csv: { cold: toRows(cold.flatMap(({ samples }) => samples)) },
    plots: plotted.length > 0 ? [ratioPlot(points, plotted)] : [],
  };
}

const ROLES = [
  ["leader", "leaderMicros"],
  ["all followers", "followersMicros"],
  ["busiest follower", "busiestFollowerMicros"],
] as const;

/** Uses totals, because a median of short rounds would leave out most garbage collections. */
function cpuTable(series: readonly Series[]): Table {
  const microsOf = ({ samples }: Series, measure: Measure) =>
    sum(samples.map((each) => each[measure] * each.operations)) /
    sum(samples.map((each) => each.operations));
  const rows = series.flatMap((own) => {
    const { part, point, system, baseline } = own;
    const other = series.find(
      (each) => each.part === part && each.point === point && each.system === baseline,
    );
    if (other === undefined) return [];
    const cells = ROLES.map(([, measure]) => {
      const [ours, theirs] = [microsOf(own, measure), microsOf(other, measure)];
      return `${ours.toFixed(2)} / ${theirs.toFixed(2)} = ${(ours / theirs).toFixed(2)}`;
    });
    return [[part, point, `${system} / ${baseline}`, ...cells]];
  });
  const head = ["part", "request", "systems", ...ROLES.map(([role]) => role)];
  return { title: "CPU time per operation in µs, over all rounds", head, rows };
}

function isDriverBusy({ median }: Series): boolean {
  return (median("driverMicros") * median("perSecond")) / 1e6 >= DRIVER_BUSY;
}
