/**
 * The planned end of a leader, before another node leads, or the same one in a later generation: it
 * accepts nothing new, and settles what it has accepted.
 */
import type { Clock } from "../../base/clock.ts";

/** How long a leader may take to settle what it has accepted. */
export const HANDOVER_MS = 750;
/** How long it accepts no writes; if nobody has taken over by then, it accepts them again. */
const RESUME_AFTER_MS = 2_000;

export class Handover {
  readonly #clock: Clock;
  readonly #busy: () => boolean;
  #waiting: (() => void)[] = [];
  #resumesAtMs = Number.NEGATIVE_INFINITY;

  /** `busy`: whether accepted writes are still to be committed. */
  constructor(options: { readonly clock: Clock; readonly busy: () => boolean }) {
    this.#clock = options.clock;
    this.#busy = options.busy;
  }

  /** The leader must accept no writes at present. */
  get underWay(): boolean {
    const never = this.#resumesAtMs === Number.NEGATIVE_INFINITY;
    return !never && this.#clock.nowMs() < this.#resumesAtMs;
  }

  /** Calls back when all accepted writes are committed, or after HANDOVER_MS. */
  begin(drained: () => void): void {
    this.#resumesAtMs = this.#clock.nowMs() + RESUME_AFTER_MS;
    this.#waiting.push(drained);
    if (this.#busy()) {
      this.#clock.after(HANDOVER_MS, () => this.#notify());
    } else {
      this.#notify();
    }
  }

  /** To be called whenever accepted writes may have been committed. */
  check(): void {
    if (this.#waiting.length > 0 && !this.#busy()) {
      this.#notify();
    }
  }

  #notify(): void {
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const notify of waiting) {
      notify();
    }
  }
}
