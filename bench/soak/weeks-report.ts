/** Turns the records of the long runs into a table with one column per size, figures and plots. */
import { linearRegression, median } from "simple-statistics";
import { barChart, lineChart } from "../plot/charts.ts";
import type { Plot } from "../plot/render.ts";
import { type Figure, inPart } from "../runner/figures.ts";
import type { Results } from "../runner/results.ts";
import { toRows } from "../runner/samples.ts";
import { count } from "../runner/words.ts";
import type { NodeSample } from "./monitor.ts";
import type { SoakOptions } from "./options.ts";

const TIMED = {
  failover: "failover",
  restart: "restart of one node",
  outage: "restart of all nodes",
  empty: "catch-up of an empty node",
  rebuild: "rebuild after a long absence",
} as const;

export type Timed = keyof typeof TIMED;

/** The measurements of the long run at one size. Bytes refer to the largest node. */
export interface RunRecord {
  readonly keys: number;
  /** The leader's own estimate after loading, which it compares with MAX_MEMORY. */
  readonly usedBytes: number;
  /** The resident memory that loading the keys added, and the disk use afterward. */
  readonly addedBytes: number;
  readonly diskBytes: number;
  readonly samples: readonly NodeSample[];
  readonly stallsMs: ReadonlyMap<string, number>;
  readonly times: { readonly what: Timed; readonly seconds: number }[];
  /** How much the clients got done, by kind. */
  readonly work: Record<string, number>;
}

/** The phase after the weeks. */
export const RECOVERY = "restarts";

export function weekName(week: number): string {
  return `week ${week}`;
}

const MEBIBYTE = 2 ** 20;

type Row = readonly [name: string, unit: string, digits: number, of: (run: RunRecord) => number];

const ROWS: readonly Row[] = [
  ["memory per key after loading", "bytes", 0, (run) => run.addedBytes / run.keys],
  ["memory.usedBytes after loading", "MiB", 0, (run) => run.usedBytes / MEBIBYTE],
  ["peak memory of a node", "MiB", 0, (run) => peakOf(run, "peakBytes") / MEBIBYTE],
  ["disk per key after loading", "bytes", 0, (run) => run.diskBytes / run.keys],
  ["peak disk use of a node", "MiB", 0, (run) => peakOf(run, "diskBytes") / MEBIBYTE],
  ["most tombstones during the weeks", "", 0, (run) => peakOf(duringWeeks(run), "tombstones")],
  ...Object.entries(TIMED).map(
    ([what, name]): Row => [name, "s", 2, (run) => middle(secondsOf(run, what))],
  ),
  ["slowest failover", "s", 2, (run) => highest(secondsOf(run, "failover"))],
  ["longest stall during the weeks", "ms", 0, (run) => stallOf(run, false)],
  ["longest stall during the restarts", "ms", 0, (run) => stallOf(run, true)],
  ...["sessions", "increments", "locks"].map(
    (kind): Row => [`${kind} checked`, "", 0, (run) => run.work[kind] ?? Number.NaN],
  ),
];

export function reportRuns(
  results: Results,
  runs: readonly RunRecord[],
  { weeks, dayMs, failoverMs }: Pick<SoakOptions, "weeks" | "dayMs" | "failoverMs">,
): void {
  if (runs.length === 0) return;
  const settings = `${weeks} weeks of ${dayMs} ms per day, FAILOVER_TIMEOUT ${failoverMs} ms`;
  results.environment.set("Long run", settings);
  const cell = ([, unit, digits, of]: Row, run: RunRecord) => {
    const value = of(run);
    if (Number.isNaN(value)) return "–";
    return `${digits === 0 ? count(value) : value.toFixed(digits)} ${unit}`.trim();
  };
  results.tables.push({
    title: "The long run by size; repeated times are medians",
    head: ["figure", ...runs.map(nameOf)],
    rows: ROWS.map((row) => [row[0], ...runs.map((run) => cell(row, run))]),
  });
  results.csv.sizes = toRows(
    runs.flatMap((run) =>
      ROWS.map(([figure, unit, , of]) => ({ keys: run.keys, figure, value: of(run), unit })),
    ),
  );
  const perSize = (of: (run: RunRecord) => readonly object[]) =>
    toRows(runs.flatMap((run) => of(run).map((each) => ({ keys: run.keys, ...each }))));
  results.csv.timeline = perSize((run) => run.samples);
  results.csv.recoveries = perSize((run) => run.times);
  results.figures.push(...runs.flatMap((run) => figuresOf(run, weeks)), ...comparisonOf(runs));
  results.plots.push(...runs.map(timelinePlot), runs.length > 1 ? sizesPlot(runs) : undefined);
}

function figuresOf(run: RunRecord, weeks: number): Figure[] {
  const figure = inPart(nameOf(run));
  // In the first weeks, the runtime's heap and the commit log still grow to their working size.
  const middleWeek = Math.ceil(weeks / 2);
  const growths = (["residentBytes", "diskBytes"] as const).flatMap((measure) => {
    // A leader needs more than a follower, and roles change, so only the largest node counts.
    const [first = 0, last = 0] = [middleWeek, weeks].map((week) => {
      const samples = run.samples.filter(({ phase }) => phase === weekName(week));
      const nodes = [...Map.groupBy(samples, ({ node }) => node).values()];
      return highest(nodes.map((own) => middle(own.map((each) => each[measure] / MEBIBYTE))));
    });
    const what = measure === "diskBytes" ? "disk" : "memory";
    return [
      figure(`${what} in week ${middleWeek}`, first, "MiB", { digits: 1 }),
      figure(`${what} growth, week ${middleWeek} to ${weeks}`, last - first, "MiB", { digits: 1 }),
    ];
  });
  const slowest = highest(secondsOf(run, "failover"));
  return [...growths, figure("slowest failover", slowest, "s", { digits: 2 })];
}

/** Compares the largest size with the smallest, and fits the line of the sizing rule. */
function comparisonOf(runs: readonly RunRecord[]): Figure[] {
  const [small, large] = [runs[0], runs.at(-1)];
  if (small === undefined || large === undefined || small === large) return [];
  const ratios = (["restart", "outage", "empty", "rebuild"] as const).flatMap((what) => {
    const ratio = middle(secondsOf(large, what)) / middle(secondsOf(small, what));
    const figure = inPart(`${count(large.keys)} / ${nameOf(small)}`);
    return Number.isNaN(ratio) ? [] : figure(TIMED[what], ratio, "×", { digits: 1 });
  });
  const rule = (["peakBytes", "diskBytes"] as const).flatMap((measure) => {
    const { m, b } = linearRegression(runs.map((run) => [run.keys, peakOf(run, measure)]));
    const name = measure === "diskBytes" ? "peak disk use" : "peak memory";
    const figure = inPart("sizing rule");
    return [figure(`${name}, fixed`, b / MEBIBYTE, "MiB"), figure(`${name}, per key`, m, "bytes")];
  });
  return [...ratios, ...rule];
}

function timelinePlot(run: RunRecord): Plot {
  const samples = duringWeeks(run).samples.toSorted((a, b) => a.node.localeCompare(b.node));
  const panel = (yName: string, measure: Measure, unit: number) => ({
    yName,
    points: samples.map((each) => [each.node, each.day, each[measure] / unit] as const),
  });
  return lineChart({
    name: `weeks-${run.keys}`,
    title: `Simulated weeks with ${nameOf(run)}`,
    subtitle: "Sessions, counters and locks at three nodes. A gap in the last panel is an absence.",
    xName: "simulated days",
    panels: [
      panel("resident memory (MiB)", "residentBytes", MEBIBYTE),
      panel("disk use (MiB)", "diskBytes", MEBIBYTE),
      panel("tombstones", "tombstones", 1),
    ],
  });
}

function sizesPlot(runs: readonly RunRecord[]): Plot {
  const points = Object.entries(TIMED).flatMap(([what, name]) =>
    runs.map((run) => [nameOf(run), name, middle(secondsOf(run, what))] as const),
  );
  return barChart({
    name: "sizes",
    title: "Recovery times by number of keys",
    subtitle: "Three nodes under load. Repeated times are medians.",
    panels: [{ yName: "seconds", points: points.filter(([, , value]) => !Number.isNaN(value)) }],
  });
}

type Measure = "residentBytes" | "peakBytes" | "diskBytes" | "tombstones";

function nameOf({ keys }: RunRecord): string {
  return `${count(keys)} keys`;
}

function duringWeeks(run: RunRecord): RunRecord {
  return { ...run, samples: run.samples.filter(({ phase }) => phase !== RECOVERY) };
}

function peakOf({ samples }: RunRecord, measure: Measure): number {
  return highest(samples.map((sample) => sample[measure]));
}

function secondsOf({ times }: RunRecord, what: string): number[] {
  return times.filter((time) => time.what === what).map(({ seconds }) => seconds);
}

function stallOf({ stallsMs }: RunRecord, restarts: boolean): number {
  return highest(
    [...stallsMs].flatMap(([phase, ms]) => ((phase === RECOVERY) === restarts ? ms : [])),
  );
}

/** Ignores NaN, and returns NaN if nothing is left. */
function highest(values: readonly number[]): number {
  return values.reduce((most, value) => (value > most || Number.isNaN(most) ? value : most), NaN);
}

function middle(values: number[]): number {
  return values.length === 0 ? Number.NaN : median(values);
}
