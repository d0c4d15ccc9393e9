/**
 * Gives access by rank to the live keys of one database or collection, including those that a flush
 * hides. An instance is valid until the next write.
 */

import { PAST_ALL_KEYS } from "#base/encoding/binary-keys.ts";
import { madeProgress } from "#base/work/progress.ts";
import { isMemberKey, isScored } from "./collections/member-entry.ts";
import type { IndexedStore } from "./indexed-store.ts";
import { clientKey, databaseOf } from "./keys/databases.ts";
import { INTERNAL_PREFIX, isInternal } from "./keys/internal-keys.ts";

export class KeyRanks {
  readonly size: number;
  readonly #index: { rank(key: string): number; keyAt(rank: number): string };
  readonly #store: IndexedStore["store"];
  /**
   * The store, for finding the keys that a flush hides. Undefined if the keys are a collection's
   * members.
   */
  readonly #data: IndexedStore | undefined;
  readonly #start: number;
  /**
   * The rank at which the reserved keys start in the index. Database 0 lies on both sides of them,
   * so its ranks skip the `#reserved` keys from there on.
   */
  readonly #reservedStart: number = 0;
  readonly #reserved: number = 0;

  constructor(data: IndexedStore, prefix: string) {
    const { store, collections } = data;
    this.#data = isMemberKey(prefix) ? undefined : data;
    const index = isMemberKey(prefix) && !isScored(prefix) ? collections : store;
    if (prefix === "" || !isInternal(prefix)) store.orderKeys();
    this.#index = index;
    this.#store = store;
    // Database 0 starts after the empty key, which is internal.
    this.#start = index.rank(prefix || "\0");
    if (prefix === "") {
      this.#reservedStart = index.rank(INTERNAL_PREFIX);
      this.#reserved = index.rank(INTERNAL_PREFIX + PAST_ALL_KEYS) - this.#reservedStart;
    }
    this.size = this.rank(prefix + PAST_ALL_KEYS);
  }

  /** Returns how many keys of the database or collection sort before this key. */
  rank(key: string): number {
    const rank = this.#index.rank(key);
    const reserved = Math.min(this.#reserved, Math.max(0, rank - this.#reservedStart));
    return Math.max(0, rank - reserved - this.#start);
  }

  keyAt(rank: number): string {
    return this.#index.keyAt(this.#rankInIndex(rank));
  }

  /**
   * Returns how many consecutive keys from this rank on are hidden by a flush. A long run may
   * continue beyond the result.
   */
  hiddenFrom(rank: number): number {
    return this.#data?.hiddenRuns.lengthAt(this, rank) ?? 0;
  }

  /** Returns how many of the keys with this prefix are hidden by a flush. */
  countHidden(prefix: string): number {
    const data = this.#data;
    if (data?.live.flushes === undefined) return 0;
    const database = databaseOf(prefix);
    const isWhole = clientKey(prefix) === "" && !data.live.flushes.coversPartOf(database);
    const visible = isWhole ? data.sinceFlush.of(database) : undefined;
    if (visible !== undefined) return this.size - visible.keys;
    const end = this.rank(prefix + PAST_ALL_KEYS);
    let count = 0;
    for (let rank = this.rank(prefix); rank < end;) {
      madeProgress();
      const hidden = Math.min(this.hiddenFrom(rank), end - rank);
      count += hidden;
      rank += Math.max(1, hidden);
    }
    return count;
  }

  /**
   * Returns the record number of the key at this rank. Works only for a database, not a collection.
   */
  numberAt(rank: number): number {
    return this.#store.numberAt(this.#rankInIndex(rank));
  }

  /**
   * Returns the total sizes of the keys with this prefix, and of their values. Works only for a
   * database, not a collection.
   */
  bytesWith(prefix: string): { keyBytes: number; valueBytes: number } {
    const { records } = this.#store;
    let keyBytes = 0;
    let dataBytes = 0;
    for (
      let rank = this.rank(prefix), end = this.rank(prefix + PAST_ALL_KEYS);
      rank < end;
      rank++
    ) {
      const number = this.numberAt(rank);
      keyBytes += records.keyBytes(number);
      dataBytes += records.dataBytes(number);
    }
    return { keyBytes, valueBytes: dataBytes - keyBytes };
  }

  #rankInIndex(rank: number): number {
    const at = this.#start + rank;
    return at < this.#reservedStart ? at : at + this.#reserved;
  }
}
