/** The report for a terminal. It is kept short so that the main result stays on the screen. */
import { textBars } from "../plot/text-bars.ts";
import { terminalTable } from "../runner/tables.ts";
import { describeDelay, wrap } from "../runner/words.ts";
import { hasMismatch } from "./consistency.ts";
import { explainConsistency } from "./explain-consistency.ts";
import { explainLatency } from "./explain-latency.ts";
import { describeCluster, describeLoad, milliseconds } from "./format.ts";
import { longDelayResults, quorumRows, type Results } from "./results.ts";
import {
  consistencyTable,
  differenceLines,
  differenceTable,
  latencyTable,
  type Table,
} from "./tables.ts";

const COLUMNS = 80;

/** The latency plot and the consistency check, each with its explanation, then the details. */
export function terminalReport(results: Results): string {
  const long = longDelayResults(results);
  const blocks = [
    ["Mean write latency by write quorum", ...latencyChart(results)],
    wrap(explainLatency(results), COLUMNS),
    ...(long
      ? [
          ["The same with a long delay", ...latencyChart(long)],
          wrap(explainLatency(long, true), COLUMNS),
        ]
      : []),
    ["Consistency check: do the replicas match the leader?", ...render(consistencyTable(results))],
    long
      ? titled(`With a delay of ${describeDelay(long.setting)}`, render(consistencyTable(long)))
      : [],
    hasMismatch(results) ? [...render(differenceTable(results)), ...differenceLines(results)] : [],
    wrap(explainConsistency(results), COLUMNS),
    titled("Latency in ms, and throughput", render(narrowLatencyTable(results))),
  ];
  return blocks
    .filter((lines) => lines.length > 0)
    .map((lines) => lines.join("\n"))
    .join("\n\n");
}

function latencyChart(results: Results): string[] {
  const rows = quorumRows(results, "quorum");
  if (rows.length === 0) return [];
  const bars = rows.flatMap(({ quorum, meanMs, theoryMs, success }) => [
    {
      label: `${`quorum ${quorum}`.padEnd(10)}measured`,
      value: meanMs,
      text: success > 0 ? milliseconds(meanMs) : "all writes failed",
    },
    { label: `${"".padEnd(10)}theory`, value: theoryMs, text: milliseconds(theoryMs), light: true },
  ]);
  const { setting } = results;
  return [describeCluster(setting), describeLoad(setting, rows), "", ...textBars(bars)];
}

/** Leaves out theory, which the chart shows, and the maximum, so that the table fits. */
function narrowLatencyTable(results: Results): Table {
  const { head, rows } = latencyTable(results, "quorum");
  const isShown = (_: unknown, column: number) => !["theory", "max"].includes(head[column] ?? "");
  return { head: head.filter(isShown), rows: rows.map((row) => row.filter(isShown)) };
}

function render({ head, rows }: Table): string[] {
  return rows.length === 0 ? [] : [terminalTable(head, rows, "right")];
}

function titled(title: string, lines: readonly string[]): string[] {
  return lines.length === 0 ? [] : [title, ...lines];
}
