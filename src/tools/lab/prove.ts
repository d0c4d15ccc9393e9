/** `kvnode prove`: runs load and faults against a cluster, then checks for linearizability. */

import { type Command, Option } from "commander";
import { CommandEnd, CommandError, EXIT, UsageError } from "#base/process/exit-code.ts";
import { codeOfSignal, stopSignals } from "#base/process/stop-signals.ts";
import { formatDuration } from "#base/text/duration.ts";
import { kvnode } from "#base/text/terms.ts";
import { duration, list } from "#base/text/words.ts";
import { parseTimeout } from "#server/config/setting.ts";
import { onClosedOutput, printLine, printNote, printTable } from "../cli/io/output.ts";
import { type FoundNodes, findNodes } from "../cli/nodes/discovery.ts";
import { isDenial, refusal } from "../cli/nodes/replies.ts";
import { transport } from "../cli/nodes/transport.ts";
import {
  addExamples,
  addNodeOptions,
  asOption,
  type ClientOptions,
  clientOf,
  parseNode,
} from "../cli/options/client-options.ts";
import { refuseUnwritable, saveAs } from "../cli/transfer/save-as.ts";
import { type FaultInjector, missingOf } from "./prove/faults.ts";
import { FIGURES, figuresOf, incidentText, judgementOf, longestGap } from "./prove/figures.ts";
import { commandInjectorOf, type FaultCommands, labInjectorOf } from "./prove/injectors.ts";
import { trialReportOf } from "./prove/report.ts";
import { runTrial, type Trial } from "./prove/trial.ts";

interface ProveOptions extends ClientOptions, FaultCommands {
  /** The duration of the run in ms. */
  readonly for: number;
  readonly report?: string;
  /** The URL of a local cluster's own console. */
  readonly lab?: string;
}

const FOR_MS = 20_000;
const FOR_MS_MAX = 600_000;
/** The timeout of the load clients, which then try another node. */
const TIMEOUT_MS = 1_000;
/** The timeout of all other requests, which must succeed. */
const REQUEST_TIMEOUT_MS = 10_000;
/** The timeout of requests to the local cluster's console. Starting a node can take a while. */
const LAB_MS = 30_000;

const COMMANDS = `
Faults are injected only if you specify how. For a local cluster, pass --lab the
URL that kvnode cluster prints after "Start here". For any other cluster,
provide commands. Each runs in a shell (sh -c) without a terminal, as often as
needed. {node} is replaced by the node's ID, {host} and {port} by its address.
These values contain only letters, digits and ._:- so they need no quotes.

Only one node has a fault at a time, and the next fault waits until all nodes
are up to date. An in-memory node is killed only if the write quorum tolerates
losing its data. When the leader of a group without a controller is down, this
command promotes another node. With tokens, that requires the admin role.

The exit code is 1 if a guarantee was violated or a node could not be restored,
and 4 if the run was inconclusive.`;

export function addProve(program: Command): void {
  const command = program
    .command("prove")
    .summary("test whether a cluster keeps its guarantees")
    .description(
      "Twelve clients write, read and delete a set of test keys. A checker then verifies " +
        "that the results are linearizable; if they are not, a guarantee was violated. " +
        "Afterward, even after Ctrl-C, all nodes are restored and the test keys are deleted.",
    )
    .option("--report <file>", "write an HTML report to this file")
    .option("--lab <url>", "inject faults via kvnode cluster's console", asOption(parseNode))
    .option("--kill <command>", "command that kills a node's process")
    .option("--start <command>", "command that restarts a killed node")
    .option("--freeze <command>", "command that suspends a node (kill -STOP)")
    .option("--thaw <command>", "command that resumes a frozen node (kill -CONT)")
    .action(prove)
    .addOption(
      new Option("--for <duration>", "how long to run load and faults")
        .argParser(asOption(parseTimeout(1_000, FOR_MS_MAX)))
        .default(FOR_MS, formatDuration(FOR_MS)),
    )
    .addHelpText("after", COMMANDS);
  addExamples(addNodeOptions(command, TIMEOUT_MS), [
    kvnode("prove --for 1m --report proof.html"),
    kvnode("prove --lab http://127.0.0.1:5006"),
    kvnode("prove --node http://db1:5000 --kill 'ssh {host} systemctl kill -s KILL kvnode' \\"),
    "    --start 'ssh {host} systemctl start kvnode'",
    kvnode("prove --freeze 'docker pause {node}' --thaw 'docker unpause {node}'"),
  ]);
}

async function prove(options: ProveOptions): Promise<void> {
  const injector = await injectorFor(options);
  const entry = clientOf(options, { acceptsController: true }).within(REQUEST_TIMEOUT_MS);
  const nodes = await findNodes(entry);
  await refuseReadOnly(nodes);
  for (const node of nodes.all) injector?.check(node);
  const missing = injector === undefined ? undefined : await missingOf(nodes);
  if (missing !== undefined) {
    throw new CommandError(`Faults are only injected into a healthy cluster. ${missing}`);
  }
  if (options.report !== undefined) refuseUnwritable(options.report);
  // Restore the nodes and delete the keys even if the output pipe is closed.
  onClosedOutput("ignore");
  const stopped = new AbortController();
  for (const signal of stopSignals()) {
    process.on(signal, () => {
      if (!stopped.signal.aborted)
        printNote("Stopping after restoring the nodes and deleting the keys.");
      stopped.abort(signal);
    });
  }
  const names = list(nodes.all.map(({ id }) => id));
  printNote(`Testing ${names} for ${duration(options.for)}.`);
  const trial = await runTrial(
    {
      nodes,
      forMs: options.for,
      timeoutMs: options.timeout,
      injector,
      onIncident: (incident, sinceMs) => {
        printNote(`${duration(sinceMs).padStart(8)}  ${incidentText(incident)}`);
      },
    },
    stopped.signal,
  );
  show(trial);
  if (options.report !== undefined)
    await saveAs(options.report, [Buffer.from(trialReportOf(trial))], 0o666);
  conclude(trial, stopped.signal);
}

async function injectorFor(options: ProveOptions): Promise<FaultInjector | undefined> {
  const byCommands = commandInjectorOf(options);
  if (options.lab === undefined) return byCommands;
  if (byCommands === undefined) return labInjectorOf(clientOf(options).at(options.lab, LAB_MS));
  throw new UsageError("--lab can't be combined with --kill, --start, --freeze or --thaw.");
}

/**
 * Throws if the token may not write. An empty batch changes nothing, and a node checks the token
 * before it validates the body.
 */
async function refuseReadOnly({ all: [node] }: FoundNodes): Promise<void> {
  if (node === undefined || !transport().hasToken) return;
  const reply = await node.client.post("/batch", {});
  if (isDenial(reply)) throw refusal(reply);
}

function show(trial: Trial): void {
  const { history, verdict, problems } = trial;
  const rows = figuresOf(history).map(({ kind, cells }) => [`${kind}s`, ...cells]);
  printTable(["", ...FIGURES.map((name) => name.toUpperCase())], rows);
  const gap = longestGap(trial);
  printLine(`Longest time without a write: ${duration(gap.untilMs - gap.fromMs)}.`);
  if (verdict.linearizable === false) printLine(verdict.explanation);
  for (const problem of problems) printNote(problem);
  printLine(judgementOf(trial).text);
}

function conclude(trial: Trial, { aborted, reason }: AbortSignal): void {
  const { kept } = judgementOf(trial);
  if (kept === false) throw new CommandEnd(EXIT.no);
  if (aborted) throw new CommandEnd(codeOfSignal(reason));
  if (trial.problems.length > 0) throw new CommandEnd(EXIT.no);
  if (kept === undefined) throw new CommandEnd(EXIT.indeterminate);
}
