/** `kvnode grade`: tests somebody else's solution of the replication assignment, from outside. */
import { type Command, Option } from "commander";
import { CommandEnd, EXIT } from "#base/exit-code.ts";
import { codeOfSignal, stopSignals } from "#base/stop-signals.ts";
import { parseTimeout } from "#server/config/setting.ts";
import { onClosedOutput, printJson, printNote } from "../cli/io/output.ts";
import {
  asOption,
  exampleHelp,
  parseCount,
  timeoutOption,
  waitOption,
} from "../cli/options/client-options.ts";
import { refuseUnwritable, saveAs } from "../cli/transfer/save-as.ts";
import { composeSystem } from "./grade/compose.ts";
import { Findings, type Grade, verdictOf } from "./grade/findings.ts";
import { Probe } from "./grade/probe.ts";
import { printGrade, reportOf } from "./grade/report.ts";
import { runRounds } from "./grade/rounds.ts";
import { parseRead, parseWrite } from "./grade/routes.ts";
import { type Context, type GradeOptions, runningSystem, type System } from "./grade/system.ts";

const QUORUM_MAX = 30;
const DELAY_MS_MAX = 10_000;
const REPLY_TIMEOUT_MS = 12_000;
const TIME_LIMIT_MS_MIN = 1_000;
const TIME_LIMIT_MS_MAX = 3_600_000;

/** A URL, `HOST:PORT` or a port, as opposed to the bare name of a service. */
const ADDRESS = /:|^\d+$/;

const EXAMPLES = [
  "kvnode grade ./my-lab --report grade.html",
  `kvnode grade --write 'POST /save {"k":"{key}","v":"{value}"}' --read '/load/{key}'`,
  "kvnode grade --leader 8000 --followers 8001,8002,8003,8004,8005 --quorum 3 \\",
  "    --freeze 'docker pause {node}' --thaw 'docker unpause {node}'",
];

const HELP = `
Commands run in a shell. {node} is replaced by follower1, follower2 and so on,
{host} and {port} by that follower's address.
${exampleHelp(EXAMPLES)}
Exit codes: 0 if all required checks pass, 1 if one fails, 4 if one is undecided,
3 if nothing could be tested, and 2 for invalid usage.`;

export function addGrade(program: Command): void {
  const command = program
    .command("grade")
    .summary("test your own leader and followers, and explain their bugs")
    .description("Tests a solution of the replication assignment. Grading a folder runs its code.")
    .argument("[folder]", "a Compose file, or its folder (default: the current one)");
  addCommonOptions(command);
  addFolderOptions(command);
  addRunningSystemOptions(command);
  // --help is added later, and would otherwise join the last group.
  command.optionsGroup("Options:");
  command.addHelpText("after", HELP).action(grade);
}

function addCommonOptions(command: Command): void {
  command
    .option("--report <file>", "write an HTML report to this file")
    .option("--json", "print the result as JSON")
    .option("--leader <node>", "a running leader's URL, or a folder's SERVICE[:PORT]")
    .option("--followers <nodes>", "all followers in the same form, separated by commas")
    .option(
      "--quorum <count>",
      "the running quorum, or a folder's only one",
      parseCount(1, QUORUM_MAX),
    )
    .option("--write <template>", "METHOD /path [body], with {key} and {value}", parseWrite)
    .option("--read <template>", "[METHOD] /path [body], with {key}", parseRead)
    .option(
      "--delay <duration>",
      "the longest delay: set for a folder (300ms), assumed otherwise (1s)",
      asOption(parseTimeout(1, DELAY_MS_MAX)),
    )
    .addOption(timeoutOption(REPLY_TIMEOUT_MS))
    .addOption(waitOption("how long the nodes may take to start", "30s"))
    .option(
      "--time-limit <duration>",
      "how long all checks may take (default: 165s, more for delays above 1s)",
      asOption(parseTimeout(TIME_LIMIT_MS_MIN, TIME_LIMIT_MS_MAX)),
    )
    .option("--playground <url>", "where failures link to", "http://127.0.0.1:5000/playground");
}

function addFolderOptions(command: Command): void {
  command
    .optionsGroup("For a folder:")
    .option("--quorum-variable <name>", "the variable that sets the quorum")
    .option("--delay-variables <min,max>", "the two variables that set the delay")
    .addOption(new Option("--delay-unit <unit>", "their unit").choices(["ms", "s"]));
}

function addRunningSystemOptions(command: Command): void {
  command
    .optionsGroup("For a running system:")
    .option("--freeze <command>", "command that suspends a follower (kill -STOP)")
    .option("--thaw <command>", "command that resumes it (kill -CONT)")
    .option("--kill <command>", "command that kills a follower")
    .option("--start <command>", "command that starts it again")
    .option("--restart <command>", "command that restarts all nodes with {quorum}");
}

async function grade(folder: string | undefined, options: GradeOptions): Promise<void> {
  if (options.report !== undefined) refuseUnwritable(options.report);
  // Clean up even if the output pipe is closed.
  onClosedOutput("ignore");
  const signal = listenForStop();
  const findings = await runChecks(folder, options, signal);
  signal.throwIfAborted();

  const result = findings.toGrade(options.playground);
  await publish(result, options);
  const { tone } = verdictOf(result);
  if (tone === "broken") throw new CommandEnd(EXIT.no);
  if (tone === "open") throw new CommandEnd(EXIT.indeterminate);
}

/** Ctrl-C aborts the signal instead of ending the process, which must still undo its faults. */
function listenForStop(): AbortSignal {
  const stop = new AbortController();
  stop.signal.addEventListener("abort", () => printNote("Stopping after cleaning up."));
  for (const name of stopSignals()) {
    process.on(name, () => stop.abort(new CommandEnd(codeOfSignal(name))));
  }
  return stop.signal;
}

/** Cleans up before it returns or throws. */
async function runChecks(
  folder: string | undefined,
  options: GradeOptions,
  signal: AbortSignal,
): Promise<Findings> {
  await using undo = new AsyncDisposableStack();
  const findings = new Findings();
  const context = { options, findings, signal, undo };
  const system = await systemOf(folder, context);
  try {
    await runRounds(new Probe(system, context));
  } finally {
    // After Ctrl-C, any other error is only its consequence.
    signal.throwIfAborted();
  }
  return findings;
}

async function systemOf(folder: string | undefined, context: Context): Promise<System> {
  const isRunning = folder === undefined && ADDRESS.test(context.options.leader ?? "");
  if (isRunning) return runningSystem(context);
  return composeSystem(folder ?? ".", context);
}

async function publish(result: Grade, options: GradeOptions): Promise<void> {
  if (options.json) printJson(result);
  else printGrade(result);
  if (options.report !== undefined) {
    await saveAs(options.report, [Buffer.from(reportOf(result))]);
  }
}
