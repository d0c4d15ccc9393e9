/**
 * A pool of processes that share the seeds. Seeds are handed out in order, in small batches. After
 * a failure no higher seeds are handed out, but lower ones are completed. The reported failure is
 * therefore the lowest failing seed, regardless of the number of processes.
 */
import type { RunSums } from "../result.ts";
import { addSums, type BatchResult, noSums } from "./batch.ts";

const BATCH = 10;

export interface PoolOptions {
  readonly seed: number;
  readonly runs: number;
  readonly minutes: number;
  readonly workers: number;
  /** The command that starts a worker. */
  readonly command: readonly string[];
  /** Called after each batch. */
  readonly progress: (done: PoolResult) => void;
}

export interface PoolResult {
  /** The number of seeds that were run. */
  runs: number;
  readonly sums: RunSums;
  failure: BatchResult["failure"];
}

/** Resolves when all seeds have run, the time is up, or the first failure is known. */
export async function runPool(options: PoolOptions): Promise<PoolResult> {
  const result: PoolResult = { runs: 0, sums: noSums(), failure: undefined };
  const endMs = performance.now() + options.minutes * 60_000;
  const end = options.seed + options.runs;
  let next = options.seed;
  const nextBatch = () => {
    const last = result.failure?.seed ?? Number.POSITIVE_INFINITY;
    if (next >= end || next > last || performance.now() > endMs) {
      return undefined;
    }
    const from = next;
    const count = Math.min(BATCH, end - from);
    next += count;
    return { from, count };
  };
  const take = (done: BatchResult) => {
    const { failure } = done;
    result.runs += failure === undefined ? done.count : failure.seed - done.from + 1;
    addSums(result.sums, done.sums);
    if (failure !== undefined && failure.seed < (result.failure?.seed ?? Infinity)) {
      result.failure = failure;
    }
    options.progress(result);
  };
  const size = Math.min(options.workers, Math.ceil(options.runs / BATCH));
  const workers = Array.from({ length: size }, () => work(options.command, nextBatch, take));
  await Promise.all(workers);
  return result;
}

/** Runs one worker. Rejects if it exits before its work is done. */
function work(
  command: readonly string[],
  nextBatch: () => { from: number; count: number } | undefined,
  take: (done: BatchResult) => void,
): Promise<void> {
  const { promise, resolve, reject } = Promise.withResolvers<void>();
  let finished = false;
  const child = Bun.spawn([...command], {
    stdio: ["ignore", "inherit", "inherit"],
    ipc(message: "ready" | BatchResult, worker) {
      if (message !== "ready") {
        take(message);
      }
      const batch = nextBatch();
      if (batch === undefined) {
        finished = true;
        worker.kill();
      } else {
        worker.send(batch);
      }
    },
  });
  void child.exited.then((code) => {
    if (finished) {
      resolve();
    } else {
      reject(new Error(`a worker exited with code ${code} before finishing its batch`));
    }
  });
  return promise;
}
