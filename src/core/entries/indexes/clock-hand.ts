/**
 * The hand of the CLOCK eviction algorithm. After a sample has picked a key to evict (the
 * *victim*), the hand finds more keys that are at least as idle. It scans the usage codes
 * (key-usage.ts) in order of record number. That is cheaper than sampling, which costs a dozen
 * random lookups for each victim, because the usage codes are consecutive in memory.
 *
 * The victim's idleness is a valid threshold only until the usage period ends, because all ages
 * grow then. The hand also stops where idle keys are so rare that sampling is cheaper, as among the
 * members of large collections.
 */
import type { EvictionScope } from "../keys/databases.ts";
import { NO_RECORD } from "../store/places.ts";

/**
 * How many usage codes the hand may scan: `first` at the start, `perVictim` more for each key that
 * it finds, and never more than `most`. Sampling one victim takes about as long as scanning
 * `perVictim` usage codes.
 */
const BUDGET = { first: 2_048, perVictim: 512, most: 16_384 };
/** Reading a record takes about as long as scanning this many usage codes. */
const RECORD_COST = 16;

/** The part of `KeyUsage` that the hand needs. */
interface Usage {
  readonly period: number;
  idleness(number: number): number;
  isKnown(number: number): boolean;
  isEvictable(number: number, scope: EvictionScope): boolean;
}

export class ClockHand {
  readonly #usage: Usage;
  /** The record number that the hand looked at last. */
  #number = NO_RECORD;
  #idlenessMin = 0;
  #takesUnknown = false;
  #period = 0;
  #budget = 0;

  constructor(usage: Usage) {
    this.#usage = usage;
  }

  /**
   * Sets the hand's threshold to the idleness of the key that a sample chose to evict. A record
   * without a usage code may be an idle key, but it may also be a collection member or a key that
   * can't be evicted. So the hand considers such records only if the sample's idlest key had
   * no code.
   */
  follow(sample: { readonly idlest: number; readonly victim: number }): void {
    const usage = this.#usage;
    this.#idlenessMin = usage.idleness(sample.victim);
    this.#takesUnknown = !usage.isKnown(sample.idlest);
    this.#period = usage.period;
    // With a threshold of 0, even a key that was used a moment ago would qualify, so do not scan.
    this.#budget = this.#idlenessMin > 0 ? BUDGET.first : 0;
  }

  /**
   * Yields the idle evictable records, each at most once. `highest` is the highest record number.
   */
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
    if (!this.#usage.isKnown(number)) return this.#takesUnknown;
    return this.#usage.idleness(number) >= this.#idlenessMin;
  }
}
