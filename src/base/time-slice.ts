/**
 * Splits long work into slices by elapsed time, so that requests and heartbeats are served in
 * between. A count of items is no substitute, because an item may cost a microsecond or ten
 * milliseconds.
 *
 * Time stands still within a turn of the simulator, so a slice never ends there.
 */
import type { Clock } from "./clock.ts";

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

/** A job's write to a socket happens after the job, so the clock alone would admit too many. */
const SHARED_JOBS_MAX = 256;

/**
 * One slice in each turn for any number of short jobs, such as those of thousands of watchers that
 * one write has woken. The jobs that do not fit are retried in later turns, oldest first.
 */
export class SharedSlice {
  static readonly #ofClock = new WeakMap<SliceClock, SharedSlice>();

  /** The one that everything on this clock shares. */
  static of(clock: SliceClock): SharedSlice {
    const slice = SharedSlice.#ofClock.get(clock) ?? new SharedSlice(clock);
    SharedSlice.#ofClock.set(clock, slice);
    return slice;
  }

  readonly #clock: SliceClock;
  readonly #waiting = new Set<() => void>();
  /** Started by the first job of a turn. */
  #current: TimeSlice | undefined;
  #jobs = 0;

  private constructor(clock: SliceClock) {
    this.#clock = clock;
  }

  /** Whether a job may run now. If not, `retry` is called once in a later turn. */
  admits(retry: () => void): boolean {
    const isOver = this.#isOver();
    if (isOver) this.#waiting.add(retry);
    else this.#jobs += 1;
    return !isOver;
  }

  #isOver(): boolean {
    if (this.#current !== undefined) return this.#jobs === SHARED_JOBS_MAX || this.#current.over;
    this.#current = new TimeSlice(this.#clock);
    this.#clock.endOfTurn(() => void this.#renew());
    return false;
  }

  async #renew(): Promise<void> {
    this.#current = undefined;
    this.#jobs = 0;
    for (const retry of this.#waiting) {
      if (this.#isOver()) return;
      this.#waiting.delete(retry);
      retry();
      // A job usually continues in a microtask. Let it use its time before waking the next.
      await undefined;
    }
  }
}
