/**
 * The keys that one eviction has chosen, by record number. A single node often needs none of their
 * names, and decoding them and looking them up again is much of an eviction's cost. An instance
 * is valid until the next write.
 */
import { invariant } from "#base/invariant.ts";
import type { Write } from "./formats/entry.ts";
import type { IndexedStore } from "./indexed-store.ts";

export class Victims {
  readonly #data: IndexedStore;
  readonly #numbers: readonly number[];
  #tombstones: Write[] | undefined;
  #isRemoved = false;

  constructor(data: IndexedStore, numbers: readonly number[]) {
    this.#data = data;
    this.#numbers = numbers;
  }

  get tombstones(): readonly Write[] {
    invariant(!this.#isRemoved, "the victims' keys are read before they are removed");
    const { records } = this.#data;
    this.#tombstones ??= this.#numbers.map((it) => ({ key: records.key(it), value: undefined }));
    return this.#tombstones;
  }

  /** Only `Replica.discard` may call this. */
  remove(): void {
    this.#isRemoved = true;
    this.#data.store.prefetchRemovals(this.#numbers);
    for (const number of this.#numbers) this.#data.removeRecord(number);
    this.#data.changedKeys += this.#numbers.length;
  }

  get size(): number {
    return this.#numbers.length;
  }
}
