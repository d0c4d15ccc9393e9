/** Builds the indexes that a load of many entries has deferred; see DESIGN.md. */

import type { Entry } from "./formats/entry.ts";
import { entrySizeOf, unpacked } from "./formats/packed-entry.ts";
import { ENTRY_BYTES, type IndexedStore } from "./indexed-store.ts";
import { blocksOf } from "./store/block-walk.ts";
import { type BulkIndex, buildInBulk } from "./store/bulk-sort.ts";

const HELD_AT_ONCE = 128;

export class BulkLoad {
  /** The entries that arrive while the records are being sorted. They are applied afterward. */
  #held: Entry[] | undefined;
  #heldBytes = 0;

  get heldBytes(): number {
    return this.#heldBytes;
  }

  /**
   * Keeps the entry for later if the records are being sorted, and so must not change. Returns
   * whether it kept the entry.
   */
  postpone(entry: Entry): boolean {
    if (this.#held === undefined) return false;
    this.#held.push(unpacked(entry));
    this.#heldBytes += ENTRY_BYTES + entrySizeOf(entry);
    return true;
  }

  *indexing(data: IndexedStore, apply: (held: Entry) => void, withBlocks: boolean) {
    const { store, collections } = data;
    const held: Entry[] = [];
    this.#held = held;
    if (withBlocks) yield* blocksOf(store);
    const keys = store.defersKeys ? [store.resetIndex()] : [];
    const versions = store.defersVersions ? [deferredVersions(data)] : [];
    for (const index of [...keys, ...versions, collections.deferredIndex()]) {
      const includes = (number: number) => store.has(number) && index.includes(number);
      yield* buildInBulk({ ...index, includes }, store.highest);
      yield;
    }
    store.loadOrder = undefined;
    this.#held = undefined;
    for (const [at, entry] of held.entries()) {
      apply(entry);
      if ((at + 1) % HELD_AT_ONCE === 0) yield;
    }
    this.#heldBytes = 0;
  }
}

function deferredVersions({ store, records, byVersion }: IndexedStore): BulkIndex {
  // Remember each sequence number. Reading the records again in sequence order, for `append`, would
  // cost two cache misses each.
  const sequences = new Float64Array(store.highest + 1);
  return {
    includes: (number) => records.epoch(number) > 0,
    wordOf(number, depth) {
      if (depth > 0) return number;
      const sequence = records.sequence(number);
      sequences[number] = sequence;
      return sequence + 1;
    },
    append: (number) => byVersion.add(sequences[number] || records.sequence(number), number),
  };
}
