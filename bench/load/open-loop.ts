/**
 * A load at a fixed rate over the Redis protocol. Latency counts from the time at which a request
 * was due, so a server that stalls is charged for every request that had to wait.
 */
import { join } from "node:path";
import { BenchError } from "../runner/bench-error.ts";
import type { Target } from "./load-spec.ts";
import type { RedisOptions } from "./protocols/redis.ts";
import type { LatencyStatistics } from "./statistics.ts";

export const VALUE = "v".repeat(100);

/** Keys sort in the order of their numbers. */
export function keyOf(number: number): string {
  return `key:${String(number).padStart(8, "0")}`;
}

/** A new key at a random place among the first `keys`. */
export function newKeyAmong(keys: number): string {
  return `${keyOf(Math.floor(Math.random() * keys))}:${Math.random().toString(36).slice(2, 8)}`;
}

/** GET and SET alternate, on random keys. */
export interface OpenLoopSpec {
  readonly target: Target;
  readonly protocol: RedisOptions;
  readonly perSecond: number;
  readonly connections: number;
  readonly keys: number;
  /** Each SET adds a key, instead of replacing a value. */
  readonly inserts?: boolean;
  readonly ttlSeconds?: number;
  /** Unmeasured load, which precedes `seconds`. */
  readonly leadInSeconds?: number;
  readonly seconds: number;
  /** The servers whose pauses are measured. */
  readonly probed: readonly (Target & { readonly processId: number })[];
}

export interface OpenLoopResult {
  /** Of all requests that fell due. One without a reply counts with the time that it has waited. */
  readonly latency: LatencyStatistics;
  readonly unanswered: number;
  /** The first error reply. */
  readonly errorText: string | undefined;
  /** For how long requests fell due. */
  readonly seconds: number;
  /** The most CPU time that a server's main thread used between a PING and its reply. */
  readonly pauseMs: number;
  /** The median delay of the requests that found a free connection: the driver's own error. */
  readonly driverLateMs: number;
  readonly driverCores: number;
}

export interface ToThread {
  readonly spec: OpenLoopSpec;
  /** Shared memory, because the thread reads no messages during a load. Nonzero ends the load. */
  readonly stop: Int32Array;
}

export type FromThread = "started" | { result: OpenLoopResult } | { error: string };

/** One thread runs all loads, one at a time, so that its code stays optimized. */
export class OpenLoop implements Disposable {
  readonly #thread = new Worker(join(import.meta.dir, "open-loop-thread.ts"));

  /** Starts `task` together with the load, and ends the load early if the task ends first. */
  run(spec: OpenLoopSpec, task?: () => Promise<unknown>): Promise<OpenLoopResult> {
    const stop = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT));
    const end = () => Atomics.store(stop, 0, 1);
    return new Promise((resolve, reject) => {
      this.#thread.onerror = ({ message }) => reject(new BenchError(message));
      this.#thread.onmessage = ({ data }: MessageEvent<FromThread>) => {
        if (data === "started") task?.().then(end, end);
        else if ("result" in data) resolve(data.result);
        else reject(new BenchError(data.error));
      };
      this.#thread.postMessage({ spec, stop } satisfies ToThread);
    });
  }

  [Symbol.dispose](): void {
    this.#thread.terminate();
  }
}
