/**
 * A pool of processes that share the seeds. Seeds are handed out in order. After a failure no
 * higher seeds are handed out, but lower ones are completed. The reported failure is therefore the
 * lowest failing seed, regardless of the number of processes.
 */
import type { RunSums } from "../result.ts";
import type { SeedResult } from "./worker.ts";

export interface PoolOptions {
  readonly seed: number;
  readonly runs: number;
  readonly minutes: number;
  readonly workers: number;
  /** The command that starts a worker. */
  readonly command: readonly string[];
  /** The same without the injected bug. If given, a failure counts only if this worker passes. */
  readonly control?: readonly string[] | undefined;
  /** Called after each seed. */
  readonly progress?: (done: PoolResult) => void;
}

export interface PoolResult {
  /** The number of seeds that were run. */
  runs: number;
  /** Undefined until a seed has run. */
  sums: RunSums | undefined;
  failure: SeedResult | undefined;
  /** The seeds that also fail without the injected bug. */
  readonly failingAnyway: number[];
}

/** Resolves when all seeds have run, the time is up, or the first failure is known. */
export async function runPool(options: PoolOptions): Promise<PoolResult> {
  const result: PoolResult = { runs: 0, sums: undefined, failure: undefined, failingAnyway: [] };
  const endMs = performance.now() + options.minutes * 60_000;
  const end = options.seed + options.runs;
  let next = options.seed;
  const nextSeed = () => {
    const isOver = next >= end || result.failure !== undefined || performance.now() > endMs;
    return isOver ? undefined : next++;
  };
  const take = async (done: SeedResult) => {
    result.runs += 1;
    result.sums = added(done.sums, result.sums);
    options.progress?.(result);
    if (done.violation === undefined) return;
    if (options.control !== undefined && (await fails(options.control, done.seed))) {
      result.failingAnyway.push(done.seed);
    } else if (done.seed < (result.failure?.seed ?? Number.POSITIVE_INFINITY)) {
      result.failure = done;
    }
  };
  const size = Math.min(options.workers, options.runs);
  await Promise.all(Array.from({ length: size }, () => work(options.command, nextSeed, take)));
  return result;
}

async function fails(command: readonly string[], seed: number): Promise<boolean> {
  const { failure } = await runPool({ command, seed, runs: 1, workers: 1, minutes: Infinity });
  return failure !== undefined;
}

function added(one: RunSums, other: RunSums | undefined): RunSums {
  const sums = { ...one };
  for (const name of Object.keys(sums) as (keyof RunSums)[]) sums[name] += other?.[name] ?? 0;
  return sums;
}

/** Runs one worker. Rejects if it exits before its work is done. */
function work(
  command: readonly string[],
  nextSeed: () => number | undefined,
  take: (done: SeedResult) => Promise<void>,
): Promise<void> {
  const { promise, resolve, reject } = Promise.withResolvers<void>();
  let finished = false;
  const child = Bun.spawn([...command], {
    stdio: ["ignore", "inherit", "inherit"],
    async ipc(message: "ready" | SeedResult, worker) {
      if (message !== "ready") {
        await take(message);
      }
      const seed = nextSeed();
      if (seed === undefined) {
        finished = true;
        worker.kill();
      } else {
        worker.send(seed);
      }
    },
  });
  void child.exited.then((code) => {
    if (finished) {
      resolve();
    } else {
      reject(new Error(`a worker exited with code ${code} before finishing its seed`));
    }
  });
  return promise;
}
