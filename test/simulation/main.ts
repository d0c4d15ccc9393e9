/**
 * `npm run simulate`: runs seeds until all are done, the time is up, or an invariant is violated.
 * It then prints the trace of the failing run.
 *
 * Exit codes: 0 if all invariants held (or the injected bug was found), 1 if one was violated (or
 * the injected bug was not found), 2 for invalid usage.
 */
import { INJECTED_BUG } from "../../src/api/injected-bug.ts";
import { CLUSTER_BUGS, INJECTED_BUGS } from "../../src/simulation/injected-bugs.ts";
import { readOptions, type SimulateOptions } from "./command/options.ts";
import { runPool } from "./command/pool.ts";
import { ProgressLine } from "./command/progress.ts";
import { count, formatRun, formatSums } from "./command/report.ts";
import { serveSeeds } from "./command/worker.ts";
import { drawParameters } from "./draw-parameters.ts";
import { drawClusterParameters } from "./partitioned/draw-parameters.ts";
import { runClusterSeed } from "./partitioned/run.ts";
import { CLUSTER_SCHEDULES } from "./partitioned/schedules/schedules.ts";
import { runSeed } from "./run.ts";
import { SCHEDULES } from "./schedules/schedules.ts";

const SELF = import.meta.path;

async function main(args: readonly string[]): Promise<number> {
  const options = readOptions(args);
  if (options.isWorker) {
    serveSeeds(runnerOf(options));
    return new Promise(() => {});
  }
  if (options.listsBugs) {
    return listBugs();
  }
  if (options.measuresBugs) {
    return measureBugs(options);
  }
  const { bug } = options;
  if (bug !== undefined && !Object.hasOwn(INJECTED_BUGS, bug)) {
    console.error(`There is no injected bug named "${bug}". Use --shortcuts to list them.`);
    return 2;
  }
  if (bug !== INJECTED_BUG) {
    return runWithBug(bug, args);
  }
  return options.replays ? replay(options) : search(options);
}

function listBugs(): number {
  for (const name of Object.keys(INJECTED_BUGS)) {
    console.log(name);
  }
  return 0;
}

/** Prints the rows of the tables in DESIGN.md and partitioned/DESIGN.md. */
async function measureBugs(options: SimulateOptions): Promise<number> {
  for (const bug of Object.keys(INJECTED_BUGS)) {
    const partitioned = Object.hasOwn(CLUSTER_BUGS, bug);
    const schedules = Object.entries(partitioned ? CLUSTER_SCHEDULES : SCHEDULES);
    const [schedule] = schedules.find(([, { finds }]) => finds === bug) ?? [];
    const draw = partitioned ? drawClusterParameters : drawParameters;
    const { failure } = await runPool({ ...options, ...commandsOf(bug, partitioned) });
    const mark = failure && draw(failure.seed).schedule === schedule ? " (scripted)" : "";
    const seeds = failure ? `${failure.seed - options.seed + 1}${mark}` : "";
    console.log(`| \`${bug}\` | ${seeds} | ${schedule ? `\`${schedule}\`` : ""} |`);
  }
  return 0;
}

/** An injected bug is a compile-time constant, so it needs a new process. */
async function runWithBug(name: string | undefined, args: readonly string[]): Promise<number> {
  const child = Bun.spawn([...runtime(name), ...args], {
    stdio: ["inherit", "inherit", "inherit"],
  });
  return child.exited;
}

function runtime(bug: string | undefined): string[] {
  const define = bug === undefined ? [] : ["--define", `KVNODE_SHORTCUT="${bug}"`];
  return [process.execPath, ...define, SELF];
}

/** The commands that start the workers of a search. */
function commandsOf(bug: string | undefined, partitioned: boolean) {
  const flags = ["--worker", ...(partitioned ? ["--partitioned"] : [])];
  const control = bug === undefined ? undefined : [...runtime(undefined), ...flags];
  return { command: [...runtime(bug), ...flags], control };
}

function runnerOf({ partitioned }: SimulateOptions) {
  return partitioned ? runClusterSeed : runSeed;
}

function replay(options: SimulateOptions): number {
  const result = runnerOf(options)({ seed: options.seed, keepsTrace: true });
  console.log(formatRun(result, options).join("\n"));
  return result.violation === undefined ? 0 : 1;
}

async function search(options: SimulateOptions): Promise<number> {
  const line = new ProgressLine();
  const done = await runPool({
    ...options,
    ...commandsOf(INJECTED_BUG, options.partitioned),
    progress: ({ runs, sums }) => {
      const speed = `${(runs / line.seconds).toFixed(0)} runs/s`;
      line.show(`${count(runs)} runs, ${speed}, ${formatSums(sums)}`);
    },
  });
  line.clear();
  const { failure, runs, sums, failingAnyway } = done;
  if (failure !== undefined) {
    const again = runnerOf(options)({ seed: failure.seed, keepsTrace: true });
    const shown = again.violation === undefined ? { ...again, ...failure } : again;
    console.log(formatRun(shown, options).join("\n"));
  }
  const speed = `${(runs / line.seconds).toFixed(0)} runs/s`;
  console.log(`${count(runs)} runs from seed ${options.seed} (${speed}): ${formatSums(sums)}`);
  for (const seed of failingAnyway) {
    console.log(`Seed ${seed} does not count, because it also fails without the injected bug.`);
  }
  console.log(verdict(options, failure?.seed));
  return (failure === undefined) === (INJECTED_BUG === undefined) ? 0 : 1;
}

function verdict({ seed, runs, partitioned }: SimulateOptions, failed: number | undefined): string {
  if (INJECTED_BUG === undefined) {
    const again = `npm run simulate --${partitioned ? " --partitioned" : ""} --seed ${failed}`;
    return failed === undefined
      ? "All invariants held."
      : `An invariant was violated. To reproduce it, run: ${again}`;
  }
  return failed === undefined
    ? `${INJECTED_BUG}: not found in ${count(runs)} seeds`
    : `${INJECTED_BUG}: found after ${count(failed - seed + 1)} seeds`;
}

process.exitCode = await main(process.argv.slice(2));
if (process.exitCode !== 0) {
  process.exit();
}
