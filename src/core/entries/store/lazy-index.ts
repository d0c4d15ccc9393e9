/**
 * An index that puts new records in order only when a read needs that. Most locks, queued jobs and
 * scores are gone before then, above all on a follower, which saves two searches for each.
 *
 * A waiting number has one possible slot. If that is taken, it is indexed at once.
 */
import { type Compare, RankedIndex, type Weigh } from "./ranked-index.ts";

/** Indexing this many records takes a few milliseconds. */
const SLOTS = 2_048;
/** Marks a slot that is free again, but still listed in `#used`. */
const VACATED = -1;

export class LazyIndex {
  readonly #compare: Compare;
  readonly #target: (number: number) => void;
  readonly #weigh: Weigh | undefined;
  readonly #index: RankedIndex;
  readonly #slots = new Int32Array(SLOTS);
  readonly #used: number[] = [];
  #waiting = 0;
  #collisions = 0;

  /** `target` makes a record the target of `compare`. Any method may call it. */
  constructor(compare: Compare, target: (number: number) => void, weigh?: Weigh) {
    this.#compare = compare;
    this.#target = target;
    this.#weigh = weigh;
    this.#index = new RankedIndex(compare, weigh);
  }

  get size(): number {
    return this.#index.size + this.#waiting;
  }

  /** The index of all records. Set the target of a search after this call. */
  ordered(): RankedIndex {
    if (this.#waiting > 0) this.#indexWaiting();
    return this.#index;
  }

  /** An empty index with the same order. */
  emptied(): LazyIndex {
    return new LazyIndex(this.#compare, this.#target, this.#weigh);
  }

  add(number: number): void {
    const slot = number % SLOTS;
    const old = this.#slots[slot] as number;
    if (old > 0) {
      this.#at(number).add(number);
      // Long-lived records would otherwise keep the slots forever.
      if (++this.#collisions === SLOTS) this.#indexWaiting();
      return;
    }
    if (old !== VACATED) this.#used.push(slot);
    this.#slots[slot] = number;
    this.#waiting += 1;
  }

  remove(number: number): void {
    if (!this.#vacate(number)) this.#at(number).remove(number);
  }

  /** Call this after the store has given a record another number. */
  renumber(from: number, to: number): void {
    if (this.#vacate(from)) this.#at(to).add(to);
    else this.#at(to).renumber(from, to);
  }

  #vacate(number: number): boolean {
    if (this.#slots[number % SLOTS] !== number) return false;
    this.#slots[number % SLOTS] = VACATED;
    this.#waiting -= 1;
    return true;
  }

  #indexWaiting(): void {
    for (const slot of this.#used) {
      const number = this.#slots[slot] as number;
      this.#slots[slot] = 0;
      if (number > 0) this.#at(number).add(number);
    }
    this.#used.length = 0;
    this.#waiting = 0;
    this.#collisions = 0;
  }

  #at(number: number): RankedIndex {
    this.#target(number);
    return this.#index;
  }
}
