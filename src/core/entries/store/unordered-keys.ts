/**
 * The client keys that were left out of the key index, because nothing was reading it. Each takes
 * one bit until a build sorts them in. The store may change between the steps of a build.
 */
import type { ImagePart, ImageReader, ImageWriter } from "../formats/image.ts";
import { sortedInSteps, type WordOf } from "./bulk-sort.ts";
import { IndexDemand } from "./index-demand.ts";
import { NumberSet } from "./number-set.ts";

/** How many keys one step adds to the index, in under a millisecond. */
const ADDED_AT_ONCE = 256;

interface KeyIndex {
  highest(): number;
  readonly wordOf: WordOf;
  addSorted(numbers: Int32Array): void;
}

export class UnorderedKeys implements ImagePart {
  /** The most keys that may be left out. */
  limit = 0;
  readonly demand = new IndexDemand();
  readonly #index: KeyIndex;
  #numbers = new NumberSet();
  #build: Generator<undefined> | undefined;

  constructor(index: KeyIndex) {
    this.#index = index;
  }

  get size(): number {
    return this.#numbers.size;
  }

  get isBuilding(): boolean {
    return this.#build !== undefined;
  }

  /** Takes a new key if it may be left out of the index, and returns whether it did. */
  admit(number: number): boolean {
    this.demand.added();
    // A build would mistake a new key for the removed one whose record number it has reused.
    if (!this.demand.isIdle || this.size >= this.limit || this.isBuilding) return false;
    this.#numbers.add(number);
    return true;
  }

  delete(number: number): boolean {
    return this.#numbers.delete(number);
  }

  clear(): void {
    this.#numbers = new NumberSet();
    this.#build = undefined;
  }

  /** Takes one step of the build. Returns false once every key is in the index. */
  step(): boolean {
    if (this.size > 0) {
      this.#build ??= this.#building();
      this.#build.next();
    }
    if (this.size === 0 && this.#build !== undefined) this.clear();
    return this.size > 0;
  }

  save(to: ImageWriter): void {
    this.#numbers.save(to);
  }

  *restore(from: ImageReader): Generator<undefined> {
    yield* this.#numbers.restore(from);
  }

  *#building(): Generator<undefined> {
    const index = this.#index;
    const numbers = this.#numbers;
    const includes = (number: number) => numbers.has(number);
    // A key that was removed meanwhile may sort anywhere. That does not affect the others' order.
    const wordOf: WordOf = (number, depth) => (includes(number) ? index.wordOf(number, depth) : 0);
    const sorted = yield* sortedInSteps({ includes, wordOf }, index.highest());
    for (let at = 0; at < sorted.length; at += ADDED_AT_ONCE) {
      yield;
      index.addSorted(sorted.subarray(at, at + ADDED_AT_ONCE).filter((it) => numbers.delete(it)));
    }
  }
}
