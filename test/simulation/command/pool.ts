/**
 * Runs several seeds at once. Seeds are handed out in order. After a failure no higher seeds are
 * handed out, but lower ones are completed. The reported failure is therefore the lowest failing
 * seed, regardless of the number of processes.
 */
import type { InjectedBug } from "#core/contracts/injected-bug.ts";
import type { RunSums } from "../result.ts";
import type { JobResult } from "./workers.ts";

export interface PoolOptions {
  readonly seed: number;
  readonly runs: number;
  readonly minutes: number;
  /** How many seeds run at once. */
  readonly workers: number;
  /** If given, a failure counts only if its seed passes without this bug. */
  readonly bug: InjectedBug | undefined;
  /** The seeds that it rejects are skipped, and do not count toward `runs`. */
  readonly includes?: ((seed: number) => boolean) | undefined;
  readonly run: (seed: number, bug: InjectedBug | undefined) => Promise<JobResult>;
  /** Called after each seed. */
  readonly progress?: (done: PoolResult) => void;
}

export interface PoolResult {
  /** The number of seeds that were run. */
  runs: number;
  /** Undefined until a seed has run. */
  sums: RunSums | undefined;
  failure: JobResult | undefined;
  /** The seeds that also fail without the injected bug. */
  readonly failingAnyway: number[];
}

/** Resolves when all seeds have run, the time is up, or the first failure is known. */
export async function runPool(options: PoolOptions): Promise<PoolResult> {
  const result: PoolResult = { runs: 0, sums: undefined, failure: undefined, failingAnyway: [] };
  const endMs = performance.now() + options.minutes * 60_000;
  let left = options.runs;
  let next = options.seed;
  const nextSeed = () => {
    while (options.includes?.(next) === false) next += 1;
    const isOver = left-- <= 0 || result.failure !== undefined || performance.now() > endMs;
    return isOver ? undefined : next++;
  };
  const take = async (done: JobResult) => {
    result.runs += 1;
    result.sums = added(done.sums, result.sums);
    options.progress?.(result);
    if (done.violation === undefined) return;
    if (options.bug !== undefined && (await options.run(done.seed, undefined)).violation) {
      result.failingAnyway.push(done.seed);
    } else if (done.seed < (result.failure?.seed ?? Number.POSITIVE_INFINITY)) {
      result.failure = done;
    }
  };
  const work = async () => {
    for (let seed = nextSeed(); seed !== undefined; seed = nextSeed()) {
      await take(await options.run(seed, options.bug));
    }
  };
  await Promise.all(Array.from({ length: options.workers }, work));
  return result;
}

function added(one: RunSums, other: RunSums | undefined): RunSums {
  const sums = { ...one };
  for (const name of Object.keys(sums) as (keyof RunSums)[]) sums[name] += other?.[name] ?? 0;
  return sums;
}
