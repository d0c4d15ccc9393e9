/**
 * Runs scripted schedules without random faults. For each it prints the violated rule, or `ok`. Use
 * `--define KVNODE_INJECTED_BUG='"NAME"'` to inject a bug that one of them detects.
 */

import type { SimulatedRun } from "../result.ts";
import { formatTrace } from "../trace-text.ts";

const SEED = 1;

/** A run whose only faults are those of the schedule. */
export interface LoneRun<Schedule, Fault extends string> {
  readonly seed: number;
  readonly schedule: Schedule;
  readonly keepsTrace: boolean;
  readonly skipsEpilogue: boolean;
  readonly change: {
    readonly rates: Readonly<Record<Fault, number>>;
    readonly targeting: number;
    readonly faultsMs: number;
  };
}

export function aloneRun<Schedule, Fault extends string>(
  schedule: Schedule,
  faults: Readonly<Record<Fault, unknown>>,
  { keepsTrace = false, skipsEpilogue = false } = {},
): LoneRun<Schedule, Fault> {
  const never = Object.keys(faults).map((name) => [name, 0]);
  const change = { rates: Object.fromEntries(never), targeting: 0, faultsMs: 500 };
  return { seed: SEED, schedule, change, keepsTrace, skipsEpilogue };
}

/**
 * Runs the schedules named on the command line, or all. `--story` also prints their traces, and
 * `--epilogue` plays the epilogue after each of them, as the long tier does.
 */
export function playNamed<Schedule extends string, Fault extends string>(
  schedules: Readonly<Record<Schedule, unknown>>,
  faults: Readonly<Record<Fault, unknown>>,
  run: (options: LoneRun<NoInfer<Schedule>, Fault>) => SimulatedRun,
): void {
  const asked = process.argv.slice(2);
  const named = asked.filter((each) => each !== "--story" && each !== "--epilogue");
  const options = {
    keepsTrace: asked.includes("--story"),
    skipsEpilogue: !asked.includes("--epilogue"),
  };
  const names = (named.length > 0 ? named : Object.keys(schedules)) as Schedule[];
  for (const schedule of names) {
    const { violation, lines } = run(aloneRun(schedule, faults, options));
    const broken = violation === undefined ? "ok" : `${violation.rule}\n  ${violation.message}`;
    for (const line of [...formatTrace(lines, false), `${schedule}: ${broken}`]) {
      process.stdout.write(`${line}\n`);
    }
  }
}
