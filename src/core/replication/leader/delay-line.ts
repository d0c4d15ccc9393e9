/**
 * Simulates network delay by holding each item until its deadline.
 *
 * An entry gets an independent delay for each follower, so entries can overtake one another, as
 * separate requests do. Items that become due together are delivered together, earliest first. An
 * empty line costs nothing.
 */
import type { Cancel, Clock } from "#base/clock.ts";
import { DeadlineHeap } from "#base/structures/deadline-heap.ts";

export class DelayLine<T> {
  readonly #clock: Clock;
  readonly #deliver: (due: T[]) => void;
  readonly #held = new DeadlineHeap<T>();
  #wakeAtMs = Number.POSITIVE_INFINITY;
  #cancelWake: Cancel = () => {};

  /** `deliver` receives the items that are due, earliest first. The list is never empty. */
  constructor(clock: Clock, deliver: (due: T[]) => void) {
    this.#clock = clock;
    this.#deliver = deliver;
  }

  get size(): number {
    return this.#held.size;
  }

  /** Holds the item until the clock reaches `deadlineMs`. */
  hold(deadlineMs: number, item: T): void {
    this.#held.push(deadlineMs, item);
    if (deadlineMs < this.#wakeAtMs) {
      this.#wakeAt(deadlineMs);
    }
  }

  /** Drops all items without delivering them. */
  clear(): void {
    this.#held.clear();
    this.#cancelWake();
    this.#wakeAtMs = Number.POSITIVE_INFINITY;
  }

  /** Delivers all items now. */
  flush(): void {
    this.#cancelWake();
    this.#release(Number.MAX_VALUE);
  }

  #wakeAt(deadlineMs: number): void {
    this.#cancelWake();
    this.#wakeAtMs = deadlineMs;
    this.#cancelWake = this.#clock.at(deadlineMs, () => this.#release(this.#clock.nowMs()));
  }

  #release(untilMs: number): void {
    this.#wakeAtMs = Number.POSITIVE_INFINITY;
    const due: T[] = [];
    while (this.#held.earliest <= untilMs) {
      due.push(this.#held.pop() as T);
    }
    if (this.#held.size > 0) {
      this.#wakeAt(this.#held.earliest);
    }
    if (due.length > 0) {
      this.#deliver(due);
    }
  }
}
