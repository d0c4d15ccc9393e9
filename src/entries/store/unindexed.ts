/**
 * Record numbers that have not been added to an index yet. A number has one possible slot, so no
 * call searches or allocates.
 */

/** Indexing this many records takes a few milliseconds. */
const SLOTS = 2_048;
/** Marks a slot that is free again, but still listed in `#used`. */
const VACATED = -1;

export class Unindexed {
  size = 0;
  readonly #slots = new Int32Array(SLOTS);
  readonly #used: number[] = [];
  #collisions = 0;

  /** Whether records that stay are keeping new ones out. */
  get isCrowded(): boolean {
    return this.#collisions >= SLOTS;
  }

  /** Returns false if the number's slot is taken. */
  add(number: number): boolean {
    const slot = number % SLOTS;
    const old = this.#slots[slot] as number;
    if (old > 0) {
      this.#collisions += 1;
      return false;
    }
    if (old !== VACATED) this.#used.push(slot);
    this.#slots[slot] = number;
    this.size += 1;
    return true;
  }

  /** Returns false if the number is not here. */
  remove(number: number): boolean {
    if (this.#slots[number % SLOTS] !== number) return false;
    this.#slots[number % SLOTS] = VACATED;
    this.size -= 1;
    return true;
  }

  /** Removes all numbers, and passes each to `take`. */
  drain(take?: (number: number) => void): void {
    for (const slot of this.#used) {
      const number = this.#slots[slot] as number;
      this.#slots[slot] = 0;
      if (number > 0) take?.(number);
    }
    this.#used.length = 0;
    this.size = 0;
    this.#collisions = 0;
  }
}
