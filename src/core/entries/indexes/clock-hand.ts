/**
 * Finds more keys that are as idle as the last victim from a sample, by passing over the marks in
 * the order of the record numbers. A sample costs a dozen random lookups for each victim, while
 * the marks are consecutive in memory.
 *
 * The threshold holds until the period ends, because all ages grow then. The hand also stops where
 * idle keys are so rare that sampling is cheaper, as among the members of large collections.
 */
import type { EvictionScope } from "../keys/databases.ts";
import { NO_RECORD } from "../store/places.ts";

/** How many marks the hand may pass. Sampling one victim takes about as long as `perVictim`. */
const BUDGET = { first: 2_048, perVictim: 512, most: 16_384 };
/** Reading a record takes about as long as passing this many marks. */
const RECORD_COST = 16;

/** See `KeyUsage`. */
interface Usage {
  readonly period: number;
  idleness(number: number): number;
  isMarked(number: number): boolean;
  isEvictable(number: number, scope: EvictionScope): boolean;
}

export class ClockHand {
  readonly #usage: Usage;
  /** The record number that it looked at last. */
  #number = NO_RECORD;
  #idlenessMin = 0;
  #takesUnmarked = false;
  #period = 0;
  #budget = 0;

  constructor(usage: Usage) {
    this.#usage = usage;
  }

  /**
   * Members and protected keys have no marks either, so the hand reads unmarked records only if the
   * idlest key of the sample was one.
   */
  follow(sample: { readonly idlest: number; readonly victim: number }): void {
    const usage = this.#usage;
    this.#idlenessMin = usage.idleness(sample.victim);
    this.#takesUnmarked = !usage.isMarked(sample.idlest);
    this.#period = usage.period;
    // A key that was used a moment ago would reach a threshold of 0.
    this.#budget = this.#idlenessMin > 0 ? BUDGET.first : 0;
  }

  /** Yields evictable records, each at most once. No record has a number above `highest`. */
  *idle(scope: EvictionScope, highest: number): Generator<number> {
    const usage = this.#usage;
    if (this.#period !== usage.period) return;
    for (let left = highest; left > 0 && this.#budget > 0; left--) {
      const number = this.#number >= highest ? 1 : this.#number + 1;
      this.#number = number;
      this.#budget -= 1;
      if (!this.#isIdle(number)) continue;
      this.#budget -= RECORD_COST;
      if (!usage.isEvictable(number, scope)) continue;
      this.#budget = Math.min(BUDGET.most, this.#budget + BUDGET.perVictim);
      yield number;
    }
  }

  #isIdle(number: number): boolean {
    if (!this.#usage.isMarked(number)) return this.#takesUnmarked;
    return this.#usage.idleness(number) >= this.#idlenessMin;
  }
}
