/**
 * `npm run simulate`: runs seeds until all are done, the time is up, or an invariant is violated.
 * It then prints the trace of the failing run.
 *
 * Exit codes: 0 if all invariants held (or the injected bug was found), 1 if one was violated (or
 * the injected bug was not found), 2 for invalid usage.
 */

import { runJob } from "./command/job.ts";
import { readOptions, type SimulateOptions } from "./command/options.ts";
import { runPool } from "./command/pool.ts";
import { ProgressLine } from "./command/progress.ts";
import { count, formatRun, formatSums } from "./command/report.ts";
import { printTable } from "./command/table.ts";
import { Workers } from "./command/workers.ts";
import { hasReturns } from "./draw-parameters.ts";
import { hasFlushes } from "./flush-clients.ts";
import { INJECTED_BUGS } from "./injected-bugs.ts";

async function main(args: readonly string[]): Promise<number> {
  const options = readOptions(args);
  if (options.listsBugs) {
    console.log(Object.keys(INJECTED_BUGS).join("\n"));
    return 0;
  }
  if (options.measuredBugs !== undefined) {
    const failingAnyway = await printTable(options.measuredBugs, options);
    return failingAnyway.length === 0 ? 0 : 1;
  }
  return options.replays ? replay(options) : search(options);
}

function replay(options: SimulateOptions): number {
  const result = runJob(options, true);
  console.log(formatRun(result, options).join("\n"));
  return result.violation === undefined ? 0 : 1;
}

async function search(options: SimulateOptions): Promise<number> {
  const { partitioned, usesSchedules, careless, archives } = options;
  const line = new ProgressLine();
  using workers = new Workers({ size: options.workers });
  const done = await runPool({
    ...options,
    includes: options.only && { flushes: hasFlushes, returns: hasReturns }[options.only],
    run: (seed, bug) => workers.run({ seed, bug, partitioned, usesSchedules, careless, archives }),
    progress: ({ runs, sums }) => {
      const speed = `${(runs / line.seconds).toFixed(0)} runs/s`;
      line.show(`${count(runs)} runs, ${speed}, ${formatSums(sums)}`);
    },
  });
  line.clear();
  const { failure, runs, sums, failingAnyway } = done;
  if (failure !== undefined) {
    const again = runJob({ ...options, seed: failure.seed }, true);
    const shown = again.violation === undefined ? { ...again, ...failure } : again;
    console.log(formatRun(shown, options).join("\n"));
  }
  const speed = `${(runs / line.seconds).toFixed(0)} runs/s`;
  console.log(`${count(runs)} runs from seed ${options.seed} (${speed}): ${formatSums(sums)}`);
  for (const seed of failingAnyway) {
    console.log(`Seed ${seed} does not count, because it also fails without the injected bug.`);
  }
  console.log(verdict(options, runs, failure?.seed));
  return (failure === undefined) === (options.bug === undefined) ? 0 : 1;
}

function verdict(options: SimulateOptions, runs: number, failed: number | undefined): string {
  const { seed, partitioned, usesSchedules, careless, archives, bug } = options;
  if (bug === undefined) {
    const flags = `${partitioned ? " --partitioned" : ""}${usesSchedules ? "" : " --no-schedules"}`;
    const kind = careless ? " --careless" : archives ? " --archives" : flags;
    const again = `npm run simulate --${kind} --seed ${failed}`;
    return failed === undefined
      ? "All invariants held."
      : `An invariant was violated. To reproduce it, run: ${again}`;
  }
  return failed === undefined
    ? `${bug}: not found in ${count(runs)} seeds`
    : `${bug}: found after ${count(failed - seed + 1)} seeds`;
}

process.exitCode = await main(process.argv.slice(2));
if (process.exitCode !== 0) {
  process.exit();
}
