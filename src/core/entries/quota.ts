/**
 * How much a step of background work must do to gain on the clients. With steps of a fixed size it
 * falls behind for good once they write more than that between two steps.
 */
import type { Replica } from "./replica.ts";

/** A stored value causes up to two entries of work: itself and its tombstone. */
const GAIN = 3;
/**
 * For work that handles each value once, and is often behind because it arrives in batches. Writes
 * pile up during a step, so with a high gain each step of a busy node is longer than the last.
 */
export const STEADY_GAIN = 1.25;
/** A step is larger than this only if steps of this size do not keep up. */
export const STEP_ENTRIES = 32_768;
/** The gain of those larger steps. It is lower, to keep their turns short. */
export const DEBT_GAIN = 1.5;
/** A step pays at least this share of the debt, which spreads a burst over many turns. */
const DEBT_SHARE = 1 / 8;
/** Work looks at the clock after this many entries, which take a few tenths of a millisecond. */
const PORTION = 64;

/** How many entries to handle before the next look at the clock. A portion fits in a frame. */
export function portionOf(owed: number): number {
  return Math.min(Math.max(PORTION, owed), STEP_ENTRIES);
}

export class Quota {
  readonly #gain: number;
  #stored = Number.POSITIVE_INFINITY;
  /** The entries that are still owed for writes since the work last caught up. */
  #debt = 0;
  #isBehind = false;

  constructor(gain = GAIN) {
    this.#gain = gain;
  }

  /** The number of entries that this step owes for the writes since the previous one. */
  take({ stored }: Pick<Replica, "stored">): number {
    const since = Math.max(0, stored - this.#stored);
    this.#stored = stored;
    const debt = this.#isBehind ? this.#debt + Math.min(DEBT_GAIN, this.#gain) * since : 0;
    const usual = Math.min(STEP_ENTRIES, Math.max(this.#gain * since, debt));
    const entries = Math.ceil(Math.max(usual, DEBT_SHARE * debt));
    this.#debt = Math.max(0, debt - entries);
    this.#isBehind = false;
    return entries;
  }

  /** Like `take`, for work that pauses when it is done: it owes nothing for writes meanwhile. */
  owed(stored: number): number {
    const isBehind = this.#isBehind;
    const entries = this.take({ stored });
    return isBehind ? entries : 0;
  }

  /** Reports that work is left after this step, so that what a step can't do remains owed. */
  carryOver(): void {
    this.#isBehind = true;
  }
}
