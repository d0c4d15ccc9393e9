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
  readonly change: {
    readonly rates: Readonly<Record<Fault, number>>;
    readonly targeting: number;
    readonly faultsMs: number;
  };
}

export function aloneRun<Schedule, Fault extends string>(
  schedule: Schedule,
  faults: Readonly<Record<Fault, unknown>>,
  keepsTrace: boolean,
): LoneRun<Schedule, Fault> {
  const never = Object.keys(faults).map((name) => [name, 0]);
  const change = { rates: Object.fromEntries(never), targeting: 0, faultsMs: 500 };
  return { seed: SEED, schedule, change, keepsTrace };
}

/** Runs the schedules named on the command line, or all. `--story` also prints their traces. */
export function playNamed<Schedule extends string, Fault extends string>(
  schedules: Readonly<Record<Schedule, unknown>>,
  faults: Readonly<Record<Fault, unknown>>,
  run: (options: LoneRun<NoInfer<Schedule>, Fault>) => SimulatedRun,
): void {
  const asked = process.argv.slice(2);
  const named = asked.filter((each) => each !== "--story");
  const names = (named.length > 0 ? named : Object.keys(schedules)) as Schedule[];
  for (const schedule of names) {
    const { violation, lines } = run(aloneRun(schedule, faults, asked.includes("--story")));
    const broken = violation === undefined ? "ok" : `${violation.rule}\n  ${violation.message}`;
    for (const line of [...formatTrace(lines, false), `${schedule}: ${broken}`]) {
      process.stdout.write(`${line}\n`);
    }
  }
}
