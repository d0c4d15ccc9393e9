/** Defines a benchmark on the shared runner, and turns its samples into tables, CSV and plots. */
import { sum } from "simple-statistics";
import { nodeCommand } from "../cluster/processes.ts";
import { barChart, lineChart } from "../plot/charts.ts";
import type { Plot } from "../plot/render.ts";
import { type Benchmark, defineBenchmark, type WithOut } from "./benchmark.ts";
import { describeEnvironment } from "./environment.ts";
import { type Figure, figureRows, figuresTable } from "./figures.ts";
import { type Chosen, common } from "./options.ts";
import type { Results } from "./results.ts";
import { type Measure, type Series, spreadOf, toRows, toSeries } from "./samples.ts";
import { Session } from "./session.ts";
import { factLines, markdownTable, type Table, terminalTable } from "./tables.ts";
import { count } from "./words.ts";

/** What a benchmark derives from its samples, in addition to the standard report. */
export type Analysis = Partial<Pick<Results, "figures" | "csv" | "plots" | "errors">> & {
  /** Replaces the standard table of each part. */
  readonly tables?: readonly Table[];
};

export interface Suite<Of extends WithOut>
  extends Pick<Benchmark<Of, Results>, "command" | "about" | "options" | "check" | "instead"> {
  /** Ctrl-C exits immediately, for benchmarks that mostly wait outside the runner. */
  readonly exitsOnSignal?: boolean;
  readonly measure: (session: Session, options: Chosen<Of>) => Promise<void>;
  readonly analyze?: (series: readonly Series[], options: Chosen<Of>) => Analysis;
}

/** Adds `--seed`, and writes `measurements.csv`, `ratios.csv`, `figures.csv` and `summary.md`. */
export function defineSuite<Of extends WithOut>(suite: Suite<Of>) {
  const seed = common.seed("random seed for the order of the loads");
  return defineBenchmark<Of, Results>({
    ...suite,
    options: { ...suite.options, seed },
    begin: () => emptyResults(describeEnvironment(nodeCommand().name)),
    async measure(results, options, bench) {
      const own = options as Chosen<Of> & { seed: number };
      results.environment.set("Seed", String(own.seed));
      await using session = new Session(results, bench, own);
      await suite.measure(session, options);
    },
    report(results, options) {
      const { samples, figures, errors, csv } = results;
      const hasOwnRows = Object.values(csv).some((rows) => rows !== undefined && rows.length > 1);
      if (samples.length + figures.length + errors.length === 0 && !hasOwnRows) return;
      const rank = ({ part, point, system }: Series) =>
        results.order.indexOf(`${part}\n${point}\n${system}`);
      const series = toSeries(results.samples).sort((one, other) => rank(one) - rank(other));
      const report = toReport(suite.command, results, series, suite.analyze?.(series, options));
      return { ...report, text: `${report.text}\n\nResults: ${options.out}` };
    },
  });
}

export function emptyResults(environment = new Map<string, string>()): Results {
  return {
    environment,
    samples: [],
    order: [],
    figures: [],
    tables: [],
    csv: {},
    plots: [],
    errors: [],
  };
}

export function toReport(
  command: string,
  results: Results,
  series: readonly Series[],
  analysis: Analysis = {},
) {
  const figures = [...results.figures, ...(analysis.figures ?? [])];
  const errors = [...results.errors, ...(analysis.errors ?? [])];
  const parts = analysis.tables ?? tablesOf(series);
  const tables = [...parts, ...results.tables, figuresTable(figures)].filter(
    ({ rows }) => rows.length > 0,
  );
  return {
    csv: {
      measurements: toRows(results.samples),
      ratios: toRows(series.flatMap(ratioRecords)),
      figures: figures.length > 0 ? figureRows(figures) : undefined,
      ...results.csv,
      ...analysis.csv,
    },
    plots: [...results.plots, ...(analysis.plots ?? [])],
    text: tables
      .map(({ title, head, rows }) => `${title}\n${terminalTable(head, rows, "right")}`)
      .join("\n\n"),
    summary: (plots: readonly string[]) =>
      [
        [`# Results of \`npm run ${command}\``],
        [...factLines(results.environment), ...errors.map((error) => `- ${error}`)],
        ...plots.map((name) => [`![${name}](${name}.png)`]),
        ...tables.map(({ title, head, rows }) => [`## ${title}`, "", ...markdownTable(head, rows)]),
      ]
        .map((lines) => `${lines.join("\n")}\n`)
        .join("\n"),
    errorText: errors.join("\n"),
    failed: errors.length > 0,
  };
}

const HEAD = [
  ...["point", "system", "ops/s", "p50 ms", "p99 ms", "max ms"],
  ...["leader µs", "followers µs", "driver µs", "failed", "ops/s ratio (min–max)"],
];

export function tablesOf(series: readonly Series[]): Table[] {
  return [...Map.groupBy(series, ({ part }) => part)].map(tableOf);
}

function tableOf([part, all]: [string, Series[]]): Table {
  const rows = all.map((series) => {
    const fixed = (measure: Measure, digits: number) => series.median(measure).toFixed(digits);
    const [ratio, low, high] = spreadOf(series.ratios("perSecond"))?.map((r) => r.toFixed(2)) ?? [];
    return [
      ...[series.point, series.system, count(series.median("perSecond"))],
      ...[fixed("p50Ms", 2), fixed("p99Ms", 2), fixed("maxMs", 1)],
      ...[fixed("leaderMicros", 1), fixed("followersMicros", 1), fixed("driverMicros", 1)],
      count(failuresOf([series])),
      ratio === undefined ? "" : `${ratio} × ${series.baseline} (${low}–${high})`,
    ];
  });
  return {
    title: `${part}: medians of the rounds; µs are CPU time per operation`,
    head: HEAD,
    rows,
  };
}

export const RATIO_MEASURES: readonly Measure[] = [
  "perSecond",
  "p99Ms",
  "leaderMicros",
  "followersMicros",
  "nodesMicros",
];

function ratioRecords({ part, point, system, baseline, ratios }: Series): object[] {
  return RATIO_MEASURES.flatMap((measure) => {
    const all = ratios(measure);
    const [median, min, max] = spreadOf(all) ?? [];
    const record = { part, point, system, baseline, measure, median, min, max, rounds: all.length };
    return all.length === 0 ? [] : [record];
  });
}

export function failuresOf(series: readonly Series[]): number {
  return sum(series.flatMap(({ samples }) => samples.map(({ failures }) => failures)));
}

/** The median ratio to the baseline as a figure; none if no round has both systems. */
export function ratioFigure(series: Series, measure: Measure): Figure[] {
  const [value] = spreadOf(series.ratios(measure)) ?? [];
  const { part, point, system, baseline } = series;
  const name = `${point}: ${AXES[measure] ?? measure}, ${system} / ${baseline}`;
  return value === undefined ? [] : [{ part, name, value, unit: "×", digits: 2 }];
}

export const AXES: Partial<Record<Measure, string>> = {
  perSecond: "operations per second",
  p50Ms: "median latency (ms)",
  p99Ms: "p99 latency (ms)",
  leaderMicros: "leader CPU (µs/op)",
  followersMicros: "followers' CPU (µs/op)",
  nodesMicros: "CPU of all nodes (µs/op)",
};

/** Plots medians by point and system: as lines if `xName` is given, and otherwise as bars. */
export function plotSeries(
  series: readonly Series[],
  chart: { name: string; title: string; xName?: string },
  measures: readonly Measure[] = ["perSecond"],
): Plot | undefined {
  if (series.length === 0) return undefined;
  const panels = measures.map((measure) => ({
    yName: AXES[measure] ?? measure,
    points: series.map(({ system, point, median }) => [system, point, median(measure)] as const),
  }));
  const subtitle = "Medians of the rounds. All nodes and the load driver share one machine.";
  return (chart.xName === undefined ? barChart : lineChart)({ ...chart, subtitle, panels });
}
