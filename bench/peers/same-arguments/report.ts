/** Turns the rounds of the comparison into one table for each measure, CSV files and plots. */
import { max, median, sum } from "simple-statistics";
import { barChart } from "../../plot/charts.ts";
import type { Plot } from "../../plot/render.ts";
import { spreadOf, toRows } from "../../runner/samples.ts";
import type { Table } from "../../runner/tables.ts";
import { DRIVER_BUSY } from "../analysis.ts";
import { ratioPlot } from "../plot.ts";
import type { Setup } from "./plan.ts";
import { KVNODE, OTHER, REDIS } from "./server.ts";

export const MIB = 2 ** 20;

/** Rates and costs are totals, because a median would leave out the rounds with a checkpoint. */
const MEASURES = {
  perSecond: {
    title: "Requests per second († the driver is near its limit, and the server is not)",
    by: "rate",
  },
  p50Ms: { title: "Median latency in ms", by: "median" },
  p99Ms: { title: "p99 latency in ms", by: "median" },
  pauseMs: { title: "Longest pause in ms of CPU time", by: "max" },
  cpuMicros: { title: "CPU time per request in µs", by: "total" },
  cpuSeconds: { title: "CPU time until the first reply in s", by: "median" },
  diskBytes: { title: "Bytes written to disk per new key", by: "total" },
  peakMib: { title: "Peak memory in MiB", by: "max" },
  idleMib: { title: "Memory in MiB when idle again", by: "median" },
  emptyMib: { title: "Memory in MiB before the first write", by: "median" },
} as const;

type Measure = keyof typeof MEASURES;
const MEASURE_NAMES = Object.keys(MEASURES) as Measure[];
const COLUMNS = ["operations", ...MEASURE_NAMES, "serverCores", "driverCores"] as const;

export type Values = Partial<Record<(typeof COLUMNS)[number], number>>;

export interface Round extends Setup {
  readonly scenario: string;
  readonly system: string;
  readonly round: number;
  readonly values: Values;
}

type Row = ReturnType<typeof toRow>;

export function reportRounds(rounds: readonly Round[]) {
  const systems = [...new Set(rounds.map(({ system }) => system))];
  const rows = MEASURE_NAMES.flatMap((measure) => {
    const measured = rounds.filter(({ values }) => values[measure] !== undefined);
    const groups = Map.groupBy(measured, (each) => `${each.scenario}\n${setupOf(each)}`);
    return [...groups.values()].map((own) => toRow(measure, own));
  });
  const rowsOf = (wanted: Measure) => rows.filter(({ measure }) => measure === wanted);
  const figures = rows.flatMap(({ at, measure, figure, ratio }) =>
    systems.map((system) => ({
      ...at,
      measure,
      system,
      value: figure(system),
      toRedis: ratio(system, REDIS)?.[0],
    })),
  );
  const records = rounds.map(({ values, ...at }) => ({
    ...at,
    ...Object.fromEntries(COLUMNS.map((name) => [name, values[name]])),
  }));
  return {
    tables: MEASURE_NAMES.map((measure) =>
      tableOf(MEASURES[measure].title, rowsOf(measure), systems),
    ),
    csv: { "same-arguments": toRows(figures), "same-arguments-rounds": toRows(records) },
    plots: [
      plotRatios("perSecond", rowsOf("perSecond"), systems),
      plotRatios("cpuMicros", rowsOf("cpuMicros"), systems),
      plotPeaks(rowsOf("peakMib"), systems),
    ],
  };
}

function setupOf({ configuration, disk }: Setup): string {
  return disk === "slow" ? `${configuration}, slow disk` : configuration;
}

/** One measure of one scenario in one setup. After an error, a system may lack rounds. */
function toRow(measure: Measure, rounds: readonly Round[]) {
  const { configuration, disk, scenario } = rounds[0] as Round;
  const { by } = MEASURES[measure];
  const valuesOf = (system: string, name: keyof Values = measure) =>
    rounds.filter((each) => each.system === system).map(({ values }) => values[name] ?? 0);
  const figure = (system: string) => {
    const values = valuesOf(system);
    if (values.length === 0) return undefined;
    if (by === "median" || by === "max") return { median, max }[by](values);
    const weights = valuesOf(system, "operations");
    const meanOf = (costs: number[]) =>
      sum(costs.map((cost, round) => cost * (weights[round] ?? 0))) / sum(weights);
    return by === "rate" ? 1 / meanOf(values.map((rate) => 1 / rate)) : meanOf(values);
  };
  /** The ratio, and its range over the rounds. */
  const ratio = (system: string, baseline: string) => {
    const divide = (own = Number.NaN, other = Number.NaN) => own / other;
    const others = valuesOf(baseline);
    const ratios = valuesOf(system).map((value, round) => divide(value, others[round]));
    const [, ...range] = spreadOf(ratios.filter(Number.isFinite)) ?? [];
    const overall = divide(figure(system), figure(baseline));
    return Number.isFinite(overall) ? ([overall, ...range] as const) : undefined;
  };
  const isDriverBusy = (system: string) =>
    measure === "perSecond" &&
    median(valuesOf(system, "driverCores")) >= DRIVER_BUSY &&
    median(valuesOf(system, "serverCores")) < DRIVER_BUSY;
  return { at: { configuration, disk, scenario }, measure, figure, ratio, isDriverBusy };
}

function tableOf(title: string, rows: readonly Row[], systems: readonly string[]): Table {
  const pairs = (
    [
      [KVNODE, REDIS],
      [OTHER, REDIS],
      [KVNODE, OTHER],
    ] as const
  ).filter((pair) => pair.every((system) => systems.includes(system)));
  const rounded = (value: number, digits: number) =>
    value.toLocaleString("en-US", { maximumSignificantDigits: digits });
  return {
    title,
    head: ["configuration", "scenario", ...systems, ...pairs.map((pair) => pair.join(" / "))],
    rows: rows.map(({ at, figure, ratio, isDriverBusy }) => [
      setupOf(at),
      at.scenario,
      ...systems.map((system) => {
        const value = figure(system);
        return value === undefined ? "" : rounded(value, 3) + (isDriverBusy(system) ? " †" : "");
      }),
      ...pairs.map(([system, baseline]) => {
        const [middle = "", low, high] =
          ratio(system, baseline)?.map((each) => rounded(each, 2)) ?? [];
        return low === high ? middle : `${middle} (${low}–${high})`;
      }),
    ]),
  };
}

function labelOf({ at }: Row): string {
  return `${at.scenario}: ${setupOf(at)}`;
}

function byScenario(rows: readonly Row[]): Row[] {
  return [...Map.groupBy(rows, ({ at }) => at.scenario).values()].flat();
}

const RATIO_PLOTS = {
  perSecond: { name: "same-arguments", title: "Throughput relative to Redis" },
  cpuMicros: { name: "same-arguments-cpu", title: "Requests per CPU second, relative to Redis" },
};

function plotRatios(
  measure: keyof typeof RATIO_PLOTS,
  all: readonly Row[],
  systems: readonly string[],
): Plot | undefined {
  const rows = byScenario(all);
  const panels = systems
    .filter((system) => system !== REDIS)
    .map((name) => {
      const ratios = rows.map(({ ratio }) =>
        measure === "perSecond" ? ratio(name, REDIS) : ratio(REDIS, name),
      );
      return { name, cells: ratios.map((each) => each && { value: each[0] }) };
    });
  if (rows.length === 0 || panels.length === 0) return undefined;
  const { name, title } = RATIO_PLOTS[measure];
  return { ...ratioPlot(rows.map(labelOf), panels, { statistic: "Totals", title }), name };
}

/** Shows each scenario in its first setup, because all of them would not fit. */
function plotPeaks(rows: readonly Row[], systems: readonly string[]): Plot | undefined {
  if (rows.length === 0) return undefined;
  const points = [...Map.groupBy(rows, ({ at }) => at.scenario).values()]
    .flatMap((own) => own.slice(0, 1))
    .flatMap((row) => systems.map((name) => [name, labelOf(row), row.figure(name) ?? 0] as const));
  return barChart({
    name: "same-arguments-memory",
    title: "Peak memory with the same arguments",
    subtitle: "The highest resident memory in any round, including the data.",
    panels: [{ yName: "MiB", points }],
  });
}
