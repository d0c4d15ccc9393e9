/**
 * Plays written schedules with nothing else going wrong, and prints for each the rule that was
 * broken, `kept` if none was. With `--define KVNODE_SHORTCUT='"NAME"'` one of them breaks a
 * promise.
 */
import type { InjectedBug } from "../../../src/api/injected-bug.ts";
import type { SimulatedRun } from "../result.ts";
import { formatTrace } from "../trace.ts";

const SEED = 1;

/** A run in which only the schedule goes wrong. */
export interface LoneRun<Schedule, Misfortune extends string> {
  readonly seed: number;
  readonly schedule: Schedule;
  readonly keepsTrace: boolean;
  readonly change: {
    readonly rates: Readonly<Record<Misfortune, number>>;
    readonly ambush: number;
    readonly faultsMs: number;
  };
}

/** Plays those that the command line names, or all; with `--story` it prints what happened too. */
export function playNamed<Schedule extends string, Misfortune extends string>(
  schedules: Readonly<Record<Schedule, unknown>>,
  misfortunes: Readonly<Record<Misfortune, unknown>>,
  run: (options: LoneRun<Schedule, Misfortune>) => SimulatedRun,
): void {
  const asked = process.argv.slice(2);
  const named = asked.filter((each) => each !== "--story");
  const names = (named.length > 0 ? named : Object.keys(schedules)) as Schedule[];
  const never = Object.keys(misfortunes).map((name) => [name, 0]);
  const change = { rates: Object.fromEntries(never), ambush: 0, faultsMs: 500 };
  for (const schedule of names) {
    const keepsTrace = asked.includes("--story");
    const { violation, lines } = run({ seed: SEED, schedule, change, keepsTrace });
    const broken = violation === undefined ? "kept" : `${violation.rule}\n  ${violation.message}`;
    for (const line of [...formatTrace(lines, false), `${schedule}: ${broken}`]) {
      process.stdout.write(`${line}\n`);
    }
  }
}

/** What the script prints for these schedules, or all, in a process with this mistake built in. */
export async function outputOf(
  script: string,
  names: readonly string[],
  shortcut?: InjectedBug,
): Promise<string> {
  const define = shortcut === undefined ? [] : ["--define", `KVNODE_SHORTCUT="${shortcut}"`];
  const program = Bun.spawn({
    cmd: [process.execPath, ...define, script, ...names],
    stdout: "pipe",
    stderr: "inherit",
  });
  const output = await new Response(program.stdout).text();
  const exitCode = await program.exited;
  if (exitCode !== 0) {
    throw new Error(`${script} ended with exit code ${exitCode}`);
  }
  return output;
}
