/** `kvnode grade`: tests somebody else's solution of the replication assignment, from outside. */
import { type Command, Option } from "commander";
import { CommandEnd, EXIT } from "#base/exit-code.ts";
import { codeOfSignal, stopSignals } from "#base/stop-signals.ts";
import { parseTimeout } from "#server/config/setting.ts";
import { onClosedOutput, printJson, printNote } from "../cli/io/output.ts";
import { asOption, parseCount, timeoutOption, waitOption } from "../cli/options/client-options.ts";
import { refuseUnwritable, saveAs } from "../cli/transfer/save-as.ts";
import { composeSystem } from "./grade/compose.ts";
import { Findings, verdictOf } from "./grade/findings.ts";
import { Probe } from "./grade/probe.ts";
import { printGrade, reportOf } from "./grade/report.ts";
import { runRounds } from "./grade/rounds.ts";
import { parseRead, parseWrite } from "./grade/routes.ts";
import { type GradeOptions, runningSystem } from "./grade/system.ts";

const HELP = `
In commands, {node} is follower1, follower2 and so on, at {host} and {port}.

Examples:
  kvnode grade ./my-lab --report grade.html
  kvnode grade --leader 8000 --followers 8001,8002,8003,8004,8005 --quorum 3

Exit codes: 0 if all required checks pass, 1 if one fails, 4 if one is undecided,
3 if nothing could be tested, and 2 for invalid usage.`;

export function addGrade(program: Command): void {
  const delay = "the longest delay: set for a folder (300ms), assumed otherwise (1s)";
  const limit = "how long all checks may take (default: 165s, more for delays above 1s)";
  program
    .command("grade")
    .summary("test your own leader and followers, and explain their bugs")
    .description("Tests a solution of the replication assignment. Grading a folder runs its code.")
    .argument("[folder]", "a Compose file, or its folder (default: the current one)")
    .option("--report <file>", "write an HTML report to this file")
    .option("--json", "print the result as JSON")
    .option("--leader <node>", "a running leader's URL, or a folder's SERVICE[:PORT]")
    .option("--followers <nodes>", "all followers in the same form, separated by commas")
    .option("--quorum <count>", "the running quorum, or a folder's only one", parseCount(1, 30))
    .option("--write <template>", "METHOD /path [body], with {key} and {value}", parseWrite)
    .option("--read <template>", "[METHOD] /path [body], with {key}", parseRead)
    .option("--delay <duration>", delay, asOption(parseTimeout(1, 10_000)))
    .addOption(timeoutOption(12_000))
    .addOption(waitOption("how long the nodes may take to start", "30s"))
    .option("--time-limit <duration>", limit, asOption(parseTimeout(1_000, 3_600_000)))
    .option("--playground <url>", "where failures link to", "http://127.0.0.1:5000/playground")
    .option("--quorum-variable <name>", "a folder's variable that sets the quorum")
    .option("--delay-variables <min,max>", "its two variables that set the delay")
    .addOption(new Option("--delay-unit <unit>", "their unit").choices(["ms", "s"]))
    .option("--freeze <command>", "command that suspends a follower (kill -STOP)")
    .option("--thaw <command>", "command that resumes it (kill -CONT)")
    .option("--kill <command>", "command that kills a follower")
    .option("--start <command>", "command that starts it again")
    .option("--restart <command>", "command that restarts all nodes with {quorum}")
    .addHelpText("after", HELP)
    .action(grade);
}

async function grade(folder: string | undefined, options: GradeOptions): Promise<void> {
  if (options.report !== undefined) refuseUnwritable(options.report);
  // Clean up even if the output pipe is closed.
  onClosedOutput("ignore");
  const stopped = new AbortController();
  const { signal } = stopped;
  signal.addEventListener("abort", () => printNote("Stopping after cleaning up."));
  for (const name of stopSignals()) {
    process.on(name, () => stopped.abort(new CommandEnd(codeOfSignal(name))));
  }
  const findings = new Findings();
  {
    await using undo = new AsyncDisposableStack();
    const context = { options, findings, signal, undo };
    const isRunning = folder === undefined && /:|^\d+$/.test(options.leader ?? "");
    const system = isRunning ? runningSystem(context) : await composeSystem(folder ?? ".", context);
    await runRounds(new Probe(system, context)).finally(() => signal.throwIfAborted());
  }
  signal.throwIfAborted();
  const result = findings.toGrade(options.playground);
  if (options.json) printJson(result);
  else printGrade(result);
  if (options.report !== undefined) await saveAs(options.report, [Buffer.from(reportOf(result))]);
  const { tone } = verdictOf(result);
  if (tone !== "kept") throw new CommandEnd(tone === "broken" ? EXIT.no : EXIT.indeterminate);
}
