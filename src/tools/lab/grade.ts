/** `kvnode grade`: tests somebody else's solution of the replication assignment, from outside. */

import { statSync } from "node:fs";
import { type Command, InvalidArgumentError, Option } from "commander";
import { attempt } from "#base/attempt.ts";
import { CommandEnd } from "#base/process/exit-code.ts";
import { codeOfSignal, stopSignals } from "#base/process/stop-signals.ts";
import { kvnode } from "#base/text/terms.ts";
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
import { gradeClass, type LoadPlayground } from "./grade/class/grade-class.ts";
import type { Flags } from "./grade/class/roster.ts";
import type { FolderOptions } from "./grade/compose-runner.ts";
import { printGrade, reportOf } from "./grade/report.ts";
import { parseRead, parseWrite } from "./grade/routes.ts";
import { EXIT_CODES, runGrade } from "./grade/run.ts";

const QUORUM_MAX = 30;
const DELAY_MS_MAX = 10_000;
const REPLY_TIMEOUT_MS = 12_000;
const TIME_LIMIT_MS_MIN = 1_000;
const TIME_LIMIT_MS_MAX = 3_600_000;

/** A URL, `HOST:PORT` or a port, as opposed to the bare name of a service. */
const ADDRESS = /:|^\d+$/;

const examples = () => [
  kvnode("grade ./my-lab --report grade.html"),
  kvnode("grade submissions/* --report reports/"),
  kvnode(`grade --write 'POST /save {"k":"{key}","v":"{value}"}' --read '/load/{key}'`),
  kvnode("grade --leader 8000 --followers 8001,8002,8003,8004,8005 --quorum 3 \\"),
  "    --freeze 'docker pause {node}' --thaw 'docker unpause {node}'",
];

const help = () => `
Commands run in a shell. {node} is replaced by follower1, follower2 and so on,
{host} and {port} by that follower's address.
${exampleHelp(examples())}
Exit codes: 0 if all required checks pass, 1 if one fails, 4 if one is undecided,
3 if nothing could be tested, and 2 for invalid usage.
For several folders, it is the first of 1, 3 and 4 that any of them has.`;

export function addGrade(program: Command, loadPlayground: LoadPlayground): void {
  const command = program
    .command("grade")
    .summary("test your own leader and followers, and explain their bugs")
    .description("Tests a solution of the replication assignment. Grading a folder runs its code.")
    .argument("[folder...]", "Compose files, or folders with one (default: the current folder)");
  addCommonOptions(command);
  addFolderOptions(command);
  addRunningSystemOptions(command);
  // --help is added later, and would otherwise join the last group.
  command.optionsGroup("Options:");
  command.addHelpText("after", help);
  command.action((folders: string[]) => grade(folders, command, loadPlayground));
}

function addCommonOptions(command: Command): void {
  command
    .option("--report <file>", "write an HTML report, or those of a class to a directory")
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
    .option("--delay-variables <min,max>", "the two variables that set the delay", parsePair)
    .addOption(new Option("--delay-unit <unit>", "their unit").choices(["ms", "s"]))
    .option(
      "--build-limit <duration>",
      "how long the build may take (default: 10m)",
      asOption(parseTimeout(TIME_LIMIT_MS_MIN, TIME_LIMIT_MS_MAX)),
    );
}

function parsePair(text: string): string {
  if (!text.split(",")[1]) throw new InvalidArgumentError("Give two names, as in MIN,MAX.");
  return text;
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

async function grade(
  folders: readonly string[],
  command: Command,
  loadPlayground: LoadPlayground,
): Promise<never> {
  const options = command.opts<FolderOptions>();
  // Clean up even if the output pipe is closed.
  onClosedOutput("ignore");
  const signal = listenForStop();
  if (folders.length === 0 && ADDRESS.test(options.leader ?? "")) {
    throw new CommandEnd(await gradeOne(undefined, options, signal));
  }
  if (folders.length > 1 || isDirectory(options.report ?? "")) {
    const request = { folders, options, flags: typedFlagsOf(command) };
    throw new CommandEnd(await gradeClass(request, signal, loadPlayground));
  }
  throw new CommandEnd(await gradeOne(folders[0] ?? ".", options, signal));
}

/** Returns the exit code. */
async function gradeOne(
  folder: string | undefined,
  options: FolderOptions,
  signal: AbortSignal,
): Promise<number> {
  if (options.report !== undefined) refuseUnwritable(options.report);
  const { report, error } = await runGrade(folder, options, signal);
  if (options.json) printJson(report);
  else if (report.verdict !== "untested") printGrade(report);
  if (options.report !== undefined)
    await saveAs(options.report, [Buffer.from(reportOf(report))], 0o666);
  if (report.verdict === "untested") throw error;
  return EXIT_CODES[report.verdict];
}

function isDirectory(path: string): boolean {
  return path.endsWith("/") || attempt(() => statSync(path).isDirectory()) === true;
}

/** Returns the flags that the user typed, except those that only say where the result goes. */
function typedFlagsOf(command: Command): Flags {
  const { report, json, ...flags } = command.opts();
  const isTyped = (name: string) => command.getOptionValueSource(name) === "cli";
  return Object.fromEntries(Object.entries(flags).filter(([name]) => isTyped(name)));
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
