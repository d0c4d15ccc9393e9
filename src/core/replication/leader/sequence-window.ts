/**
 * A ring buffer with one item per sequence number. Items are added in order and deleted in any
 * order. The ring spans from the oldest remaining item to the newest.
 *
 * A `Map` would work but leaves more garbage. Each time it grows or is compacted, the old table
 * points to the new one, so a single old table keeps every item ever stored alive until a full
 * collection. In a leader, that was most of the garbage from a write.
 *
 * Each call takes constant time. Memory is one cell per sequence number in the span.
 */
import { invariant } from "#base/invariant.ts";

/** The minimum number of cells. The number of cells is always a power of two. */
const SLOTS_MIN = 64;
/** An empty ring with more cells than this is shrunk, to free the memory of a large burst. */
const SLOTS_KEPT_MAX = 4_096;

export class SequenceWindow<T extends object> {
  /** The lowest sequence number in the ring, or the next one if the ring is empty. */
  first: number;
  /** The sequence number that was added last. */
  newest: number;
  size = 0;
  #cells: (T | undefined)[] = empty(SLOTS_MIN);

  /** The first item added must have the sequence number after `sequence`. */
  constructor(sequence: number) {
    this.first = sequence + 1;
    this.newest = sequence;
  }

  get(sequence: number): T | undefined {
    // The low bits of the sequence number select its cell.
    return sequence < this.first || sequence > this.newest
      ? undefined
      : this.#cells[sequence & (this.#cells.length - 1)];
  }

  /** Adds an item. `sequence` must directly follow the newest sequence number. */
  add(sequence: number, item: T): void {
    invariant(sequence === this.newest + 1, "sequence numbers are added in order");
    if (sequence - this.first === this.#cells.length) {
      this.#resize(2 * this.#cells.length);
    }
    this.newest = sequence;
    this.#cells[sequence & (this.#cells.length - 1)] = item;
    this.size += 1;
  }

  /** Deletes an item, which must exist. */
  delete(sequence: number): void {
    invariant(this.get(sequence) !== undefined, "the deleted sequence number is in the window");
    const mask = this.#cells.length - 1;
    this.#cells[sequence & mask] = undefined;
    this.size -= 1;
    while (this.first <= this.newest && this.#cells[this.first & mask] === undefined) {
      this.first += 1;
    }
    if (this.size === 0 && this.#cells.length > SLOTS_KEPT_MAX) {
      this.#cells = empty(SLOTS_MIN);
    }
  }

  /** Yields all items in order of sequence number. */
  *values(): IterableIterator<T> {
    for (let sequence = this.first; sequence <= this.newest; sequence++) {
      const item = this.get(sequence);
      if (item !== undefined) {
        yield item;
      }
    }
  }

  #resize(cells: number): void {
    const larger = empty<T>(cells);
    for (let sequence = this.first; sequence <= this.newest; sequence++) {
      larger[sequence & (cells - 1)] = this.get(sequence);
    }
    this.#cells = larger;
  }
}

function empty<T>(cells: number): (T | undefined)[] {
  return new Array<T | undefined>(cells).fill(undefined);
}
