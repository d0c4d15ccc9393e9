/**
 * A replica's replicated records in sequence order. A node without peers drops the index while
 * nothing reads it; see ../DESIGN.md. The records then fall into three ranges of sequence numbers:
 *
 * | range | the record |
 * |---|---|
 * | up to `#floor` | is missing, unless a build has added it (`#rebuilt`) |
 * | up to `#indexedTo` | is in the index |
 * | above that | is in `#latest`, and gets into the index at the next read |
 *
 * A read is always right. If it reaches below the floor, it first blocks for a pass over all
 * records, so a reader must wait for a build instead (optional-indexes.ts).
 */
import { madeProgress } from "#base/work/progress.ts";
import type { ImagePart, ImageReader, ImageWriter } from "../formats/image.ts";
import { type BulkIndex, buildInBulk, STEP } from "../store/bulk-sort.ts";
import type { EntryStore } from "../store/entry-store.ts";
import { IndexDemand } from "../store/index-demand.ts";
import { NumberSet } from "../store/number-set.ts";
import { NUMBER_MAX, VersionIndex } from "./version-index.ts";

export class VersionOrder implements ImagePart {
  readonly demand = new IndexDemand();
  readonly #store: EntryStore;
  #index = new VersionIndex();
  #size = 0;
  #floor = 0;
  #rebuilt = new NumberSet();
  #build: Generator<undefined> | undefined;
  #indexedTo = Number.POSITIVE_INFINITY;
  /** Record numbers in order of arrival. They may repeat, and their records may be gone. */
  #latest: number[] = [];
  /** No record in `#latest` has a higher sequence number. */
  #highest = 0;

  constructor(store: EntryStore) {
    this.#store = store;
  }

  /** The number of records, including those that are missing from the index. */
  get size(): number {
    return this.#size;
  }

  /** Records up to this sequence number may be missing from the index. It is 0 if none is. */
  get floor(): number {
    return this.#floor;
  }

  get isBuilding(): boolean {
    return this.#build !== undefined;
  }

  /** A sequence number that was used, and that no record exceeds, or 0. */
  get newest(): number {
    this.settle();
    return Math.max(this.#floor, this.#index.newest);
  }

  save(to: ImageWriter): void {
    this.settle();
    to.numbers(this.#size, this.#floor);
    for (const part of [this.#rebuilt, this.#index]) part.save(to);
  }

  *restore(from: ImageReader): Generator<undefined> {
    this.#size = from.integer();
    this.#floor = from.number();
    for (const part of [this.#rebuilt, this.#index]) yield* part.restore(from);
  }

  add(sequence: number, number: number): void {
    this.#size += 1;
    this.demand.added();
    this.#highest = Math.max(this.#highest, sequence);
    if (sequence > this.#indexedTo) this.#latest.push(number);
    else if (sequence > this.#floor) this.#index.add(sequence, number);
    else if (this.#floor === 0 || this.isBuilding) this.#addOld(sequence, number);
  }

  remove(sequence: number, number: number): void {
    this.#size -= 1;
    if (sequence > this.#indexedTo) return;
    if (this.#rebuilt.delete(number) || sequence > this.#floor) {
      this.#index.remove(sequence, number);
    }
  }

  renumber(sequence: number, from: number, to: number): void {
    this.remove(sequence, from);
    this.add(sequence, to);
  }

  /** See `VersionIndex.above`. With `after`, the read includes records at `sequence`. */
  above(sequence: number, after = NUMBER_MAX): Generator<number> {
    return this.#indexAbove(after < NUMBER_MAX ? sequence - 1 : sequence).above(sequence, after);
  }

  countAbove(sequence: number): number {
    return this.#indexAbove(sequence).countAbove(sequence);
  }

  /** Leaves out the records up to this sequence number, unless the index is in demand. */
  dropIfIdle(upTo: number): void {
    if (!this.demand.isIdle || this.isBuilding) {
      this.settle();
      return;
    }
    if (upTo <= this.#floor) return;
    const isKept = (number: number) => this.#sequenceOf(number) > upTo;
    this.#latest = upTo < this.#highest ? this.#latest.filter(isKept) : [];
    if (this.#index.size > 0) {
      for (const number of this.#index.above(upTo)) this.#latest.push(number);
      this.#highest = Math.max(this.#highest, this.#index.newest);
      this.#index = new VersionIndex();
      this.#rebuilt = new NumberSet();
    }
    this.#floor = this.#indexedTo = upTo;
  }

  /** Indexes the latest records, and from now on each new one. */
  settle(): void {
    const indexedTo = this.#indexedTo;
    this.#indexedTo = Number.POSITIVE_INFINITY;
    if (this.#latest.length === 0) return;
    for (const number of new Set(this.#latest.splice(0))) {
      madeProgress();
      const sequence = this.#sequenceOf(number);
      if (sequence > indexedTo) this.#index.add(sequence, number);
    }
  }

  /** Takes one step of the build. Returns false once every record is in the index. */
  step(): boolean {
    if (this.#floor === 0) return false;
    this.#build ??= this.#buildingAbove(0);
    this.#build.next();
    return this.#floor > 0;
  }

  #indexAbove(sequence: number): VersionIndex {
    this.demand.read();
    this.settle();
    if (this.#floor > Math.max(0, sequence)) {
      for (const _ of this.#buildingAbove(Math.max(0, sequence))) madeProgress(STEP);
    }
    return this.#index;
  }

  /** Lowers the floor. The store may change between the steps. */
  *#buildingAbove(floor: number): Generator<undefined> {
    const isMissing = (sequence: number, number: number) =>
      sequence > floor && sequence <= this.#floor && !this.#rebuilt.has(number);
    // The sort only makes the additions cheap, so it does not matter if a record changes meanwhile.
    const missing: BulkIndex = {
      includes: (number) => isMissing(this.#sequenceOf(number), number),
      wordOf: (number, depth) =>
        depth === 0 ? this.#sequenceOf(number) : depth === 1 ? number : 0,
      append: (number) => {
        const sequence = this.#sequenceOf(number);
        if (isMissing(sequence, number)) this.#addOld(sequence, number);
      },
    };
    yield* buildInBulk(missing, this.#store.highest);
    this.#floor = floor;
    if (floor > 0) return;
    this.#rebuilt = new NumberSet();
    this.#build = undefined;
  }

  #addOld(sequence: number, number: number): void {
    this.#rebuilt.add(number);
    this.#index.add(sequence, number);
  }

  /** The record's sequence number, or 0 if it is gone or was not replicated. */
  #sequenceOf(number: number): number {
    const { records } = this.#store;
    return this.#store.has(number) && records.epoch(number) > 0 ? records.sequence(number) : 0;
  }
}
