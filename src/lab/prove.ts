/** `kvnode prove`: load, faults, and the linearizability checker judges what clients saw. */
import { type Command, Option } from "commander";
import { formatDuration } from "../base/duration.ts";
import { CommandEnd, CommandError, EXIT } from "../base/exit-code.ts";
import { stopSignals } from "../base/stop-signals.ts";
import { duration, list } from "../base/words.ts";
import { transport } from "../cli/access/transport.ts";
import {
  addExamples,
  addNodeOptions,
  asOption,
  type ClientOptions,
  clientOf,
} from "../cli/client-options.ts";
import { codeOfSignal } from "../cli/guard/signal-relay.ts";
import { isDenial, refusal } from "../cli/node-client.ts";
import { parseNode } from "../cli/node-url.ts";
import { goOnUnheard, printLine, printNote, printTable } from "../cli/output.ts";
import { refuseUnwritable, saveAs } from "../cli/transfer/save-as.ts";
import { parseTimeout } from "../config/setting.ts";
import { type FaultCommands, handOf } from "./prove/fault-commands.ts";
import type { Hand } from "./prove/faults.ts";
import { figuresOf, longestGap } from "./prove/figures.ts";
import { labHandOf } from "./prove/lab-hand.ts";
import { reportOf } from "./prove/report/report.ts";
import { findNodes, type TestedNodes } from "./prove/tested-nodes.ts";
import { runTrial, type Trial } from "./prove/trial.ts";
import { missingOf } from "./prove/whole.ts";
import { incidentText, judgementOf } from "./prove/words.ts";

interface ProveOptions extends ClientOptions, FaultCommands {
  /** In ms. */
  readonly for: number;
  /** A path. */
  readonly report?: string;
  /** URL. */
  readonly lab?: string;
}

const FOR_MS = 20_000;
const FOR_MS_MAX = 600_000;
/** Of the clients, which go on to another node then. */
const TIMEOUT_MS = 1_000;
/** Of everything else: it has to succeed. */
const PATIENCE_MS = 10_000;
/** A node may take its time to start. */
const LAB_MS = 30_000;

const COMMANDS = `
Faults happen only where you say how. --lab takes the address that kvnode cluster prints under
"Break it by hand". Elsewhere name commands. Each runs in a shell (sh -c), without a
terminal, as often as it is needed: {node} is the node's id, {host} and {port} its address.
What is put there consists of letters, digits and ._:- and needs no quotes.

One node at a time is broken, and the next one only when all are up to date again.
A node in memory is killed only where the write quorum can spare what it held. Where the
leader of a group without a controller is gone, this command promotes another one;
where nodes have tokens, that needs the role admin.

The exit code is 1 where a promise was broken or a node could not be mended, and 4 where
nothing could be shown.`;

/** Adds the command to the program. */
export function addProve(program: Command): void {
  const command = program
    .command("prove")
    .summary("test whether a cluster keeps its promises")
    .description(
      "Twelve clients write, read and delete keys of their own. Then a checker looks for an " +
        "order that explains all answers: without one, a promise was broken. In the end every " +
        "node runs and the keys are gone, also after Ctrl-C.",
    )
    .option("--report <file>", "write what was seen as a page of HTML")
    .addOption(
      new Option("--lab <url>", "break a local kvnode cluster by its page").argParser(
        asOption(parseNode),
      ),
    )
    .option("--kill <command>", "ends a node's process")
    .option("--start <command>", "starts it again")
    .option("--freeze <command>", "stops a node without ending it (kill -STOP)")
    .option("--thaw <command>", "lets it go on (kill -CONT)")
    .action(prove);
  command
    .addOption(
      new Option("--for <duration>", "how long load and faults go on")
        .argParser(asOption(parseTimeout(1_000, FOR_MS_MAX)))
        .default(FOR_MS, formatDuration(FOR_MS)),
    )
    .addHelpText("after", COMMANDS);
  addExamples(addNodeOptions(command, TIMEOUT_MS), [
    "kvnode prove --for 1m --report proof.html",
    "kvnode prove --lab http://127.0.0.1:5006",
    "kvnode prove --node http://db1:5000 --kill 'ssh {host} systemctl kill -s KILL kvnode' \\",
    "    --start 'ssh {host} systemctl start kvnode'",
    "kvnode prove --freeze 'docker pause {node}' --thaw 'docker unpause {node}'",
  ]);
}

async function prove(options: ProveOptions): Promise<void> {
  const hand = await handFor(options);
  const nodes = await findNodes(clientOf(options).within(PATIENCE_MS));
  await refuseReadOnly(nodes);
  for (const node of nodes.all) hand?.check(node);
  const missing = hand === undefined ? undefined : await missingOf(nodes);
  if (missing !== undefined) {
    throw new CommandError(`No fault is made where something is amiss. ${missing}`, EXIT.no);
  }
  if (options.report !== undefined) refuseUnwritable(options.report);
  // Whoever reads its output may go; nodes have to be mended and keys removed all the same.
  goOnUnheard();
  const stopped = new AbortController();
  for (const signal of stopSignals()) {
    process.on(signal, () => {
      if (!stopped.signal.aborted) printNote("Stopping: first everything is mended and removed.");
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
      hand,
      onIncident: (incident, sinceMs) => {
        printNote(`${duration(sinceMs).padStart(8)}  ${incidentText(incident)}`);
      },
    },
    stopped.signal,
  );
  show(trial);
  if (options.report !== undefined) await saveAs(options.report, [Buffer.from(reportOf(trial))]);
  conclude(trial, stopped.signal);
}

async function handFor(options: ProveOptions): Promise<Hand | undefined> {
  const byCommands = handOf(options);
  if (options.lab === undefined) return byCommands;
  if (byCommands === undefined) return labHandOf(clientOf(options).at(options.lab).within(LAB_MS));
  throw new CommandError("--lab makes all faults itself: leave out the commands.", EXIT.usage);
}

/** An empty batch changes nothing, and a node looks at the token before it looks at the body. */
async function refuseReadOnly({ all: [node] }: TestedNodes): Promise<void> {
  if (node === undefined || !transport().hasToken) return;
  const reply = await node.client.request({ method: "POST", path: "/batch", body: "{}" });
  if (isDenial(reply)) throw refusal(reply);
}

function show(trial: Trial): void {
  const { history, fromMs, untilMs, verdict, problems } = trial;
  const rows = figuresOf(history).map(({ kind, outcomes, latency }) => {
    const amounts = [outcomes.ok, outcomes.refused, outcomes.unknown];
    const times = latency === undefined ? [] : [latency.half, latency.most, latency.all];
    return [
      `${kind}s`,
      ...amounts.map((amount) => amount.toLocaleString("en")),
      ...times.map(duration),
    ];
  });
  printTable(["", "DONE", "REFUSED", "UNKNOWN", "HALF WITHIN", "99 % WITHIN", "ALL WITHIN"], rows);
  const gap = longestGap(history, { fromMs, untilMs });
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
