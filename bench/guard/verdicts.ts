/** Turns the guard's pairs into a verdict for each point and measure. */
import { barChart } from "../plot/charts.ts";
import { type Analysis, AXES, failuresOf, RATIO_MEASURES } from "../runner/report.ts";
import { type Measure, type Series, toRows } from "../runner/samples.ts";
import { COLD_OPERATIONS } from "../runner/session.ts";
import type { Table } from "../runner/tables.ts";
import { count } from "../runner/words.ts";
import { WORKLOADS, type WorkloadRow } from "../workloads.ts";
import { EQUAL_WITHIN, judgeRatios, type RatioEstimate } from "./ratio.ts";

/** `--fail-if-slower` fails if secured writes reach less than this share of plain throughput. */
const SECURED_SHARE_MIN = 0.8;
const HEAD = ["point", "measure", "baseline", "measured", "ratio", "95% interval", "verdict"];

export function analyze(series: readonly Series[], options: { failIfSlower: boolean }): Analysis {
  const of = (part: string) => series.filter((each) => each.part === part);
  const builds = compare(of("builds"), RATIO_MEASURES);
  const cold = compare(of("builds, cold"), RATIO_MEASURES);
  const security = compare(of("security"), ["perSecond"]);
  const costlySecurity = security.filter(({ high }) => high < SECURED_SHARE_MIN);
  const regressions = [...regressionsIn(builds), ...costlySecurity.map(describeRegression)];
  const failures = failuresOf(series);
  const points = builds.map((line) => [AXES[line.measure] ?? "", line.point, line.ratio] as const);
  const plot = barChart({
    name: "ratios",
    title: "Current build relative to the other build",
    subtitle: "Geometric mean of the pairs. Higher is better for throughput, lower for the rest.",
    panels: [{ yName: "current / other", points }],
  });
  return {
    tables: [
      buildsTable(`warm (equal: within ±${100 * EQUAL_WITHIN}%)`, builds),
      buildsTable(`cold (the first ${count(COLD_OPERATIONS)} requests)`, cold),
      tableOf("secured / plain", security, ({ low, high }) => {
        if (low >= SECURED_SHARE_MIN) return `at least ${SECURED_SHARE_MIN}`;
        return high < SECURED_SHARE_MIN ? `below ${SECURED_SHARE_MIN}` : "undecided";
      }),
    ],
    csv: {
      pairs: toRows(of("builds").flatMap(({ samples }) => samples)),
      ratios: toRows(builds),
      "cold-ratios": toRows(cold),
      "security-pairs": toRows(of("security").flatMap(({ samples }) => samples)),
      "security-ratios": toRows(security),
    },
    plots: points.length > 0 ? [plot] : [],
    errors: [
      ...(failures > 0 ? [`${failures} requests failed, so the comparison is not valid.`] : []),
      ...(options.failIfSlower ? regressions : []),
    ],
  };
}

type Line = ReturnType<typeof compare>[number];

export function buildsTable(title: string, lines: readonly Line[]): Table {
  return tableOf(`current / other, ${title}`, lines, describeVerdict);
}

export function regressionsIn(lines: readonly Line[]): string[] {
  return lines.filter(({ verdict }) => verdict === "slower").map(describeRegression);
}

function describeRegression({ system, point, measure }: Line): string {
  return `${system} is slower: ${point}, ${AXES[measure]}.`;
}

function compare(all: readonly Series[], measures: readonly Measure[]) {
  const lines = all.flatMap((series) =>
    measures
      .filter((measure) => measure !== "followersMicros" || involvesFollowers(series))
      .filter((measure) => series.ratios(measure).length > 0)
      .map((measure) => ({ series, measure })),
  );
  return lines.map(({ series: { point, system, baseline, ratios, median }, measure }) => {
    const other = all.find((each) => each.point === point && each.system === baseline);
    const judging = { moreIsFaster: measure === "perSecond", together: lines.length };
    const medians = { other: other?.median(measure) ?? Number.NaN, current: median(measure) };
    return { point, system, measure, ...medians, ...judgeRatios(ratios(measure), judging) };
  });
}

/** False for reads at the leader. A point's label starts with the name of its workload. */
function involvesFollowers({ point }: Series): boolean {
  const row: WorkloadRow = WORKLOADS[point.split(",")[0] as keyof typeof WORKLOADS];
  return row.readShare !== 1 || row.atFollower === true || row.reads === "spread";
}

function tableOf(
  title: string,
  lines: readonly Line[],
  verdictOf: (estimate: RatioEstimate) => string,
): Table {
  const text = (value: number) => value.toLocaleString("en-US", { maximumSignificantDigits: 4 });
  const rows = lines.map((line) => [
    ...[line.point, AXES[line.measure] ?? "", text(line.other), text(line.current)],
    ...[line.ratio.toFixed(3), `${line.low.toFixed(3)}–${line.high.toFixed(3)}`, verdictOf(line)],
  ]);
  return { title, head: HEAD, rows };
}

/** `equal`, or `undecided, likely slower (needs 3 more pairs)` */
function describeVerdict({ verdict, leaning, morePairs }: RatioEstimate): string {
  if (verdict !== "undecided") return verdict;
  const needed = Number.isFinite(morePairs) ? `${morePairs} more` : "over 1,000";
  return `undecided${leaning ? `, likely ${leaning}` : ""} (needs ${needed} pairs)`;
}
