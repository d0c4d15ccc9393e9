/**
 * A Clock that only advances on request, so that hours pass in a moment and every run is the same.
 *
 * Callbacks run in order of time, then of insertion. Microtasks run between two callbacks, as
 * between turns of the real event loop. `endOfTurn` runs after everything else that is due now.
 *
 * The loop drains microtasks through the engine, without a real event loop turn. A step costs only
 * its own work (0.03 µs with no pending promise), and a whole run can be one synchronous call.
 */

import { drainMicrotasks } from "bun:jsc";
import type { Cancel } from "#base/clock.ts";
import { LongWork } from "#base/scheduling/long-work.ts";
import type { ProcessClock } from "#base/scheduling/process-clock.ts";
import { Scheduler } from "#base/scheduling/scheduler.ts";
import { FIRST_EPOCH_MS } from "#core/entries/formats/epoch.ts";
import { type Due, DueQueue } from "./due-queue.ts";

/** More steps than this indicate an endless loop. */
const STEPS_MAX = 5_000_000;

export class VirtualClock implements ProcessClock {
  readonly scheduler: Scheduler = new Scheduler(this);
  readonly longWork: LongWork = new LongWork(this);
  #nowMs = 0;
  #waiting = 0;
  readonly #due = new DueQueue();

  nowMs(): number {
    return this.#nowMs;
  }

  /** Starts at the time of epoch 1, so the first group's epoch is 1. */
  timeOfDayMs(): number {
    return FIRST_EPOCH_MS + this.#nowMs;
  }

  after(delayMs: number, run: () => void): Cancel {
    return this.#schedule(this.#nowMs + Math.max(0, delayMs), run, false);
  }

  at(deadlineMs: number, run: () => void): Cancel {
    return this.#schedule(Math.max(this.#nowMs, deadlineMs), run, false);
  }

  every(intervalMs: number, run: () => void): Cancel {
    let cancel: Cancel = () => {};
    const again = () => {
      cancel = this.#schedule(this.#nowMs + intervalMs, fire, true);
    };
    const fire = () => {
      again();
      run();
    };
    again();
    return () => cancel();
  }

  endOfTurn(run: () => void): void {
    this.#schedule(this.#nowMs, run, false);
  }

  /** The number of pending callbacks, not counting those of `every`. */
  get waiting(): number {
    return this.#waiting;
  }

  /** Advances by `ms` and runs the callbacks that come due. */
  async advance(ms: number): Promise<void> {
    this.advanceNow(ms);
  }

  /** Runs all pending callbacks, however far ahead, until only those of `every` remain. */
  async runUntilIdle(timeoutMs = 3_600_000): Promise<void> {
    if (!this.runUntilNow(() => this.#waiting === 0, timeoutMs)) {
      throw new Error(`still not idle after ${timeoutMs} virtual ms`);
    }
  }

  /** Steps until `holds` is true. Returns false if that takes more than `timeoutMs`. */
  async runUntil(holds: () => boolean, timeoutMs: number): Promise<boolean> {
    return this.runUntilNow(holds, timeoutMs);
  }

  /** Jumps ahead as if every process had been frozen. Callbacks that are overdue then run once. */
  skip(ms: number): void {
    this.#nowMs += ms;
  }

  /** The synchronous form of `advance`. */
  advanceNow(ms: number): void {
    const endMs = this.#nowMs + ms;
    this.runUntilNow(() => false, ms);
    this.#nowMs = endMs;
  }

  /** The synchronous form of `runUntil`. */
  runUntilNow(holds: () => boolean, timeoutMs: number): boolean {
    const endMs = this.#nowMs + timeoutMs;
    drainMicrotasks();
    for (let step = 0; step < STEPS_MAX; step++) {
      if (holds()) {
        return true;
      }
      const next = this.#due.take(endMs);
      if (next === undefined) {
        return false;
      }
      if (!next.repeating) {
        this.#waiting -= 1;
      }
      this.#nowMs = Math.max(this.#nowMs, next.atMs);
      next.done = true;
      next.run();
      drainMicrotasks();
    }
    throw new Error(`${STEPS_MAX} steps without an end`);
  }

  #schedule(atMs: number, run: () => void, repeating: boolean): Cancel {
    const due: Due = { atMs, run, repeating, done: false };
    this.#due.add(due);
    if (!repeating) {
      this.#waiting += 1;
    }
    return () => {
      if (!due.done) {
        due.done = true;
        this.#waiting -= repeating ? 0 : 1;
      }
    };
  }
}
