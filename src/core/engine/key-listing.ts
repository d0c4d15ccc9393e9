/**
 * Lists keys and members within a request. Each of the request's writes is merged into the sorted
 * order only once, when its database or collection is next listed. So a script that alternates
 * between scanning and writing takes linear time.
 *
 * Expired keys and uncommitted tombstones are listed too, because a failover could bring them back.
 */

import { PAST_ALL_KEYS } from "#base/encoding/binary-keys.ts";
import { madeProgress } from "#base/work/progress.ts";
import type { ReadSource } from "../contracts/interfaces/proposer.ts";
import { isMemberKey, PREFIX_LENGTH } from "../entries/collections/member-entry.ts";
import type { Write } from "../entries/formats/entry.ts";
import { databaseOf, storedKey } from "../entries/keys/databases.ts";
import { covers, isInternal } from "../entries/keys/internal-keys.ts";
import { compareKeys } from "../entries/keys/key-order.ts";
import { OrderedKeys } from "./collections/ordered-keys.ts";

/** Discards a request's evaluation. The request runs again once the keys are in order. */
export class AwaitsKeyOrder extends Error {}

interface Lister {
  written(key: string): Write | undefined;
  discover(key: string): void;
}

export class KeyListing {
  readonly #view: Lister;
  readonly #source: ReadSource;
  /** The sorted keys, by the prefix of their database or collection. */
  readonly #orders = new Map<string, OrderedKeys>();
  readonly #unordered = new Map<string, string[]>();
  /** The uncommitted client keys. The request must wait for any that its reply depends on. */
  #uncommitted: Set<string> | undefined;
  /** The keys that a flush hides in the replica, but that the batch has written again. */
  readonly #overwritten = new Set<string>();

  constructor(view: Lister, source: ReadSource, writes: readonly Write[]) {
    this.#view = view;
    this.#source = source;
    for (const { key } of writes) this.changed(key);
  }

  changed(key: string): void {
    madeProgress();
    if (isInternal(key) && !isMemberKey(key)) return;
    this.#unordered.getOrInsertComputed(rootOf(key), () => []).push(key);
  }

  /** Yields the keys with the prefix that are not before `first`, until the next listing. */
  from(prefix: string, first = prefix): Generator<string> {
    const order = this.#orderOf(prefix);
    const start = order.rank(compareKeys(first, prefix) > 0 ? first : prefix);
    return order.slice(start, order.rank(prefix + PAST_ALL_KEYS));
  }

  /**
   * Like `from`, but looks at no more than `count` keys. It starts `fraction` (0 to 1) of the way
   * through the keys with the prefix, and wraps around at the end.
   */
  *around(prefix: string, fraction: number, count: number): Generator<string> {
    const order = this.#orderOf(prefix);
    const isAll = prefix === rootOf(prefix);
    const start = isAll ? 0 : order.rank(prefix);
    const end = isAll ? order.size : order.rank(prefix + PAST_ALL_KEYS);
    const size = end - start;
    const first = Math.floor(fraction * size);
    for (let tried = 0; tried < Math.min(count, size); tried++) {
      const key = order.keyAt(start + ((first + tried) % size));
      if (!this.#source.replica.isHidden(key) || this.#overwritten.has(key)) yield key;
    }
  }

  /**
   * About how many keys `from` yields. For a reply, use `count`. For a whole database, this does
   * not wait for the key order, but then leaves out the batch's writes.
   */
  size(prefix: string): number {
    const { replica } = this.#source;
    const isCounted = prefix === rootOf(prefix) && !replica.indexes.hasKeyOrder;
    return isCounted ? replica.storedKeysIn(databaseOf(prefix)) : this.#sizeOf(prefix);
  }

  /** The sizes of the replica's keys and values with this prefix, without the batch's writes. */
  storedBytes(prefix: string) {
    return this.#ranksOf(rootOf(prefix)).bytesWith(prefix);
  }

  count(prefix: string): number {
    const count = this.visible(prefix);
    for (const key of this.#uncommitted ?? []) if (covers(prefix, key)) this.reveal(key);
    return count;
  }

  /** Like `count`, but the request does not wait for uncommitted keys, so no reply may show it. */
  visible(prefix: string): number {
    let count = this.#sizeOf(prefix);
    for (const key of this.#overwritten) if (covers(prefix, key)) count += 1;
    return count - this.#ranksOf(rootOf(prefix)).countHidden(prefix);
  }

  /**
   * Makes the request wait for a listed key if that key is uncommitted. Must be called before the
   * reply depends on the key.
   */
  reveal(key: string): void {
    if (this.#uncommitted?.delete(key)) this.#view.discover(key);
  }

  #sizeOf(prefix: string): number {
    const order = this.#orderOf(prefix);
    return order.rank(prefix + PAST_ALL_KEYS) - order.rank(prefix);
  }

  #orderOf(prefix: string): OrderedKeys {
    if (!isMemberKey(prefix)) this.#uncommitted ??= this.#findUncommitted();
    const root = rootOf(prefix);
    const { replica } = this.#source;
    const order = this.#orders.getOrInsertComputed(
      root,
      () => new OrderedKeys(this.#ranksOf(root)),
    );
    for (const key of this.#unordered.get(root)?.splice(0) ?? []) {
      const write = this.#view.written(key);
      order.change(key, write === undefined || write.value !== undefined ? key : undefined);
      if (replica.isHidden(key)) this.#overwritten.add(key);
      madeProgress();
    }
    return order;
  }

  #ranksOf(root: string) {
    const { replica } = this.#source;
    if (!isMemberKey(root) && !replica.indexes.hasKeyOrder) throw new AwaitsKeyOrder();
    return replica.ranks(root);
  }

  #findUncommitted(): Set<string> {
    const { replica, commitWatermark = replica.newest } = this.#source;
    const keys = new Set<string>();
    if (this.#source.showsUnstored) return keys;
    for (const { key, value, sequence } of replica.headersAbove(commitWatermark)) {
      if (this.#source.isCommitted(sequence)) continue;
      keys.add(key);
      if (value === undefined) this.changed(key);
    }
    return keys;
  }
}

function rootOf(key: string): string {
  return isMemberKey(key) ? key.slice(0, PREFIX_LENGTH) : storedKey(databaseOf(key), "");
}
