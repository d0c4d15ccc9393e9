/**
 * The records that have a TTL, ordered by expiry time, so that the leader finds the expired ones
 * without scanning the store.
 *
 * It is a min-heap in chunked arrays, with each record's position stored by record number.
 * Adding and removing cost O(log n) and about 16 bytes per record, however the expiry times are
 * distributed and however long the node has been running.
 */
import { DeadlineHeap } from "#base/structures/deadline-heap.ts";
import type { ImagePart, ImageReader, ImageWriter } from "../formats/image.ts";
import { ChunkedArray } from "./chunked-array.ts";

/**
 * The children of each heap node. Each level that a record moves through misses the CPU cache, and
 * four children instead of two halve the number of levels.
 */
const CHILDREN = 4;

export class ExpiryIndex implements ImagePart {
  /** The heap: expiry times in ms by the group clock, and the record number at each position. */
  readonly #times = new ChunkedArray(Float64Array);
  readonly #records = new ChunkedArray(Int32Array);
  /** By record number, its position in the heap plus one; 0 if it is not in the index. */
  readonly #positions: ChunkedArray;
  #size = 0;

  /**
   * Several indexes may share one `positions` array, if none of them is asked about a record that
   * is in another.
   */
  constructor(positions = new ChunkedArray(Int32Array)) {
    this.#positions = positions;
  }

  get size(): number {
    return this.#size;
  }

  numberAt(position: number): number {
    return this.#records.get(position);
  }

  save(to: ImageWriter, sharesPositions = false): void {
    to.numbers(this.#size);
    this.#times.save(to);
    this.#records.save(to);
    if (!sharesPositions) this.#positions.save(to);
  }

  *restore(from: ImageReader, sharesPositions = false): Generator<undefined> {
    this.#size = from.integer();
    yield* this.#times.restore(from);
    yield* this.#records.restore(from);
    if (!sharesPositions) yield* this.#positions.restore(from);
  }

  /** Adds a record that is not in the index. */
  add(record: number, expiresAtMs: number): void {
    this.#size += 1;
    this.#siftUp(this.#size - 1, record, expiresAtMs);
  }

  /** Removes a record; does nothing if it is not in the index. */
  remove(record: number): void {
    const hole = this.#positions.get(record) - 1;
    if (hole < 0) {
      return;
    }
    this.#positions.set(record, 0);
    this.#size -= 1;
    if (hole < this.#size) {
      const last = this.#records.get(this.#size);
      const lastMs = this.#timeAt(this.#size);
      if (lastMs < this.#timeAt(hole)) {
        this.#siftUp(hole, last, lastMs);
      } else {
        this.#siftDown(hole, last, lastMs);
      }
    }
  }

  timeOf(record: number): number | undefined {
    const position = this.#positions.get(record) - 1;
    return position < 0 ? undefined : this.#timeAt(position);
  }

  /** Gives a record another number; does nothing if it is not in the index. */
  renumber(from: number, to: number): void {
    const position = this.#positions.get(from) - 1;
    if (position >= 0) {
      this.#positions.set(from, 0);
      this.#place(position, to, this.#timeAt(position));
    }
  }

  /** Releases unused memory. No record in the index may have a number above `highest`. */
  trim(highest: number): void {
    this.#times.releaseAbove(this.#size);
    this.#records.releaseAbove(this.#size);
    this.#positions.releaseAbove(highest);
  }

  /**
   * Returns at most `limit` records that have expired at `nowMs`, earliest first. The records stay
   * in their indexes.
   */
  static expiredIn(indexes: readonly ExpiryIndex[], nowMs: number, limit: number): number[] {
    const expired: number[] = [];
    // In a heap, the next earliest record is always a root or a child of a record that was already
    // taken.
    const candidates = new DeadlineHeap<{ index: ExpiryIndex; position: number }>();
    const consider = (index: ExpiryIndex, position: number): void => {
      if (position < index.#size && index.#timeAt(position) <= nowMs) {
        candidates.push(index.#timeAt(position), { index, position });
      }
    };
    for (const index of indexes) consider(index, 0);
    for (let next = candidates.pop(); next && expired.length < limit; next = candidates.pop()) {
      const { index, position } = next;
      expired.push(index.#records.get(position));
      for (let child = 1; child <= CHILDREN; child++) consider(index, CHILDREN * position + child);
    }
    return expired;
  }

  #siftUp(from: number, record: number, expiresAtMs: number): void {
    let hole = from;
    while (hole > 0) {
      const parent = ((hole - 1) / CHILDREN) | 0;
      if (this.#timeAt(parent) <= expiresAtMs) {
        break;
      }
      this.#place(hole, this.#records.get(parent), this.#timeAt(parent));
      hole = parent;
    }
    this.#place(hole, record, expiresAtMs);
  }

  #siftDown(from: number, record: number, expiresAtMs: number): void {
    let hole = from;
    for (let first = CHILDREN * hole + 1; first < this.#size; first = CHILDREN * hole + 1) {
      let earliest = hole;
      let earliestMs = expiresAtMs;
      for (let child = first; child < Math.min(first + CHILDREN, this.#size); child++) {
        const childMs = this.#timeAt(child);
        if (childMs >= earliestMs) continue;
        earliest = child;
        earliestMs = childMs;
      }
      if (earliest === hole) break;
      this.#place(hole, this.#records.get(earliest), earliestMs);
      hole = earliest;
    }
    this.#place(hole, record, expiresAtMs);
  }

  #timeAt(position: number): number {
    return this.#times.get(position);
  }

  #place(position: number, record: number, expiresAtMs: number): void {
    this.#times.set(position, expiresAtMs);
    this.#records.set(position, record);
    this.#positions.set(record, position + 1);
  }
}
