/** The report for a terminal. It is kept short so that the main result stays on the screen. */
import { textBars } from "../plot/text-bars.ts";
import { terminalTable } from "../runner/tables.ts";
import { describeDelay, plural, wrap } from "../runner/words.ts";
import { hasMismatch } from "./consistency.ts";
import { explainConsistency } from "./explain-consistency.ts";
import { explainLatency, explainQueueing } from "./explain-latency.ts";
import { describeCluster, describeLoad, describeWrites, milliseconds } from "./format.ts";
import { longDelayResults, type QuorumRow, quorumRows, type Results } from "./results.ts";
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
  const queueing = explainQueueing(results);
  const blocks = [
    ["Mean write latency by write quorum", ...latencyChart(results)],
    wrap(explainLatency(results), COLUMNS),
    queueing ? wrap(queueing, COLUMNS) : [],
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
    wrap(describeWrites(results), COLUMNS),
  ];
  return blocks
    .filter((lines) => lines.length > 0)
    .map((lines) => lines.join("\n"))
    .join("\n\n");
}

function latencyChart(results: Results): string[] {
  const rows = quorumRows(results, "quorum");
  if (rows.length === 0) return [];
  const { setting } = results;
  const alone = quorumRows(results, "one-client");
  const name = alone.length > 0 ? plural(setting.clients, "client") : "measured";
  const barOf = (label: string, { meanMs, success }: QuorumRow) => {
    return { label, value: meanMs, text: success > 0 ? milliseconds(meanMs) : "all writes failed" };
  };
  const indent = "".padEnd(10);
  const bars = rows.flatMap((row) => [
    barOf(`quorum ${row.quorum}`.padEnd(10) + name, row),
    ...alone
      .filter(({ quorum }) => quorum === row.quorum)
      .map((one) => barOf(`${indent}1 client`, one)),
    {
      label: `${indent}theory`,
      value: row.theoryMs,
      text: milliseconds(row.theoryMs),
      light: true,
    },
  ]);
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
