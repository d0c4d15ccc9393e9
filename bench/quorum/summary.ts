/** `summary.md`: the report as a page with plots. */
import { factLines, markdownTable } from "../runner/tables.ts";
import { count, describeDelay, plural } from "../runner/words.ts";
import { explainConsistency } from "./explain-consistency.ts";
import { explainLatency, explainQueueing } from "./explain-latency.ts";
import { countRange, describeCluster, describeLoad, describeWrites } from "./format.ts";
import { longDelayResults, quorumRows, type Results, type Series } from "./results.ts";
import {
  consistencyTable,
  differenceLines,
  differenceTable,
  latencyTable,
  staleTable,
  type Table,
} from "./tables.ts";

const NOISE_NOTE =
  "The noise (±) is the 95% confidence interval over the means of the runs, by Welch's t-test " +
  "where two means are compared.";
const LATENCY_NOTE =
  "Times are in milliseconds. The mean and its standard deviation (SD) are taken over the means " +
  "of the runs; percentiles are taken over all acknowledged writes. Theory is the mean of the " +
  "k-th shortest of n uniform delays: min + (max − min) · k / (n + 1), or 0 at quorum 0.";
const STALE_NOTE =
  "The share of reads at a random follower that missed an acknowledged write, by the time from " +
  "the acknowledgement to the midpoint of the read. Theory is in parentheses: " +
  "(n − k)/n · E[max(0, 1 − t/(max − X))], where X is the k-th shortest of n delays.";

/** The page. `plots` names the plots that were drawn; a section without data is left out. */
export function summaryMarkdown(results: Results, plots: readonly string[]): string {
  const image = (name: string, text: string) =>
    plots.includes(name) ? `![${text}](${name}.png)` : "";
  const latencies = render(latencyTable(results, "quorum"));
  const long = longDelayResults(results);
  const series = long === undefined ? [results] : [results, long];
  const delayOf = ({ setting }: Results) =>
    long === undefined ? "" : `**Delay ${describeDelay(setting)}.** `;
  const queueing = explainQueueing(results);
  const differences = render(differenceTable(results));
  const stale = render(staleTable(results));
  const blocks = [
    "# Write quorum benchmark",
    results.consistency === undefined ? "**Ended early: these results are incomplete.**" : "",
    describeWrites(results),
    section("Mean write latency by write quorum", [
      image("latency", "Mean write latency by write quorum, measured and in theory"),
      delayOf(results) + explainLatency(results),
      queueing && `**One client and ${count(results.setting.clients)}.** ${queueing}`,
      long ? delayOf(long) + explainLatency(long, true) : "",
      latencies && NOISE_NOTE,
    ]),
    section("Consistency check: do the replicas match the leader?", [
      ...series.flatMap((each) => [delayOf(each).trim(), render(consistencyTable(each))]),
      explainConsistency(results),
      differences && `Differences from the leader at the end:\n\n${differences}`,
      differenceLines(results)
        .map((line) => `- ${line}`)
        .join("\n"),
    ]),
    section("Latency percentiles", [
      image("percentiles", "Latency percentiles by write quorum"),
      latencies,
      latencies && LATENCY_NOTE,
      image("distribution", "Latency distribution by write quorum"),
    ]),
    section("Throughput", [image("throughput", "Writes per second by write quorum")]),
    section("Stale reads", [
      image("staleness", "Stale reads by time since the acknowledgement"),
      stale,
      stale && STALE_NOTE,
    ]),
    section("Additional runs", [
      ...additionalRuns(results, "one-client", "With the same delay"),
      ...(long
        ? additionalRuns(long, "quorum", `With a delay of ${describeDelay(long.setting)}`)
        : []),
      ...additionalRuns(results, "no-delay", "Without simulated delay"),
    ]),
    section("Setup", [setup(results)]),
  ];
  return `${blocks.filter(Boolean).join("\n\n")}\n`;
}

function additionalRuns(results: Results, series: Series, title: string): string[] {
  const run = results.runs.find((each) => each.series === series);
  if (run === undefined) return [];
  const sent = quorumRows(results, series).flatMap((row) => row.writes);
  const writes = countRange(sent, "write");
  return [
    `${title}, ${plural(run.clients, "client")} and ${writes} per run:`,
    render(latencyTable(results, series)),
  ];
}

function setup(results: Results): string {
  const { setting, environment } = results;
  const rows = quorumRows(results, "quorum");
  const limit = Number.isFinite(setting.seconds) ? `, within ${setting.seconds} s in all` : "";
  const runs = rows.length === 0 ? "no runs" : describeLoad(setting, rows);
  const load = `${runs}, in random order (seed ${setting.seed})${limit}`;
  return factLines([["Cluster", describeCluster(setting)], ["Load", load], ...environment]).join(
    "\n",
  );
}

function section(title: string, blocks: readonly string[]): string {
  const filled = blocks.filter(Boolean);
  return filled.length === 0 ? "" : [`## ${title}`, ...filled].join("\n\n");
}

function render({ head, rows }: Table): string {
  return rows.length === 0 ? "" : markdownTable(head, rows).join("\n");
}
