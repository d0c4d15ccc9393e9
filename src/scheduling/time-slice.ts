/**
 * Splits long work into slices by elapsed time, so that requests and heartbeats are served in
 * between. A count of items is no substitute, because an item may cost a microsecond or ten
 * milliseconds.
 */
import type { Clock } from "../base/clock.ts";

export type SliceClock = Pick<Clock, "nowMs" | "endOfTurn">;

/** A write needs several turns of the event loop, and may wait for one slice in each. */
export const SLICE_MS = 4;

/** The work that waits for its next slice, oldest first. A process has one clock. */
const queues = new WeakMap<SliceClock, (() => void)[]>();

/**
 * Calls `run` in a later turn of the event loop. Only one caller runs in each turn, so a turn stays
 * short however much long work is in progress.
 */
export function inOwnTurn(clock: SliceClock, run: () => void): void {
  const queue = queues.get(clock) ?? [];
  queues.set(clock, queue);
  const runOldest = () => {
    const oldest = queue.shift();
    if (queue.length > 0) clock.endOfTurn(runOldest);
    oldest?.();
  };
  if (queue.push(run) === 1) clock.endOfTurn(runOldest);
}

/** The time that one piece of work may take before it yields. The first slice starts at once. */
export class TimeSlice {
  readonly #clock: SliceClock;
  readonly #lengthMs: number;
  #endsAtMs: number;

  constructor(clock: SliceClock, lengthMs = SLICE_MS) {
    this.#clock = clock;
    this.#lengthMs = lengthMs;
    this.#endsAtMs = clock.nowMs() + lengthMs;
  }

  /** Whether the work must stop or call `next`. It reads the clock, which takes about 40 ns. */
  get over(): boolean {
    return this.#clock.nowMs() >= this.#endsAtMs;
  }

  /** Resolves when the next slice starts; see `inOwnTurn`. */
  next(): Promise<void> {
    return new Promise((resolve) => {
      inOwnTurn(this.#clock, () => {
        this.#endsAtMs = this.#clock.nowMs() + this.#lengthMs;
        resolve();
      });
    });
  }
}

/** Runs a generator to its end. It may be paused at every `yield`. */
export async function runInSlices<T>(steps: Iterator<unknown, T>, slice: TimeSlice): Promise<T> {
  for (;;) {
    const step = steps.next();
    if (step.done) return step.value;
    if (slice.over) await slice.next();
  }
}

/** Runs a generator to its end without a pause. */
export function runAtOnce<T>(steps: Iterator<unknown, T>): T {
  for (;;) {
    const step = steps.next();
    if (step.done) return step.value;
  }
}
