/** A replica's store together with its indexes. Every write updates all of them. */

import { madeProgress } from "#base/work/progress.ts";
import type { Entry } from "./formats/entry.ts";
import type { ImagePart, ImageReader, ImageWriter } from "./formats/image.ts";
import type { Piece } from "./formats/json-string.ts";
import { isTombstone, isWholeValue, unpacked } from "./formats/packed-entry.ts";
import type { CountsSinceFlush } from "./indexes/counts-since-flush.ts";
import type { ChangeListener } from "./indexes/digest.ts";
import { HiddenRuns } from "./indexes/hidden-runs.ts";
import type { KeyUsage } from "./indexes/key-usage.ts";
import { LiveKeys } from "./indexes/live-keys.ts";
import type { Recent } from "./indexes/recent.ts";
import { VersionIndex } from "./indexes/version-index.ts";
import { VersionOrder } from "./indexes/version-order.ts";
import { ALL_DATABASES } from "./keys/databases.ts";
import { CollectionIndex } from "./store/collection-index.ts";
import { EntryStore } from "./store/entry-store.ts";
import { NO_RECORD } from "./store/places.ts";

/** The average memory of the indexes per entry. An entry with a TTL adds EXPIRY_INDEX_BYTES. */
const INDEX_BYTES = 36;
export const EXPIRY_INDEX_BYTES = 20;
const MEMBER_INDEX_BYTES = 6;
/** What an entry adds to `bytes` besides its key and body: header, padding and indexes. */
export const ENTRY_BYTES = 28 + INDEX_BYTES;
/** The memory of a tombstone besides its key: the record header and the indexes. */
const TOMBSTONE_BYTES = 76;
/**
 * After this many entries of one batch, the ordered indexes *gather* the batch's remaining changes,
 * and apply them together instead of searching for each.
 */
export const GATHERED_AFTER = 1_024;

export class IndexedStore implements ImagePart {
  readonly store = new EntryStore();
  readonly records = this.store.records;
  /** The replicated entries by sequence number. Injected entries (epoch 0) are excluded. */
  readonly byVersion = new VersionOrder(this.store);
  /** The tombstones by sequence number. */
  readonly tombstones = new VersionIndex();
  readonly live = new LiveKeys(this.store);
  readonly collections = new CollectionIndex(this.store, this.live.fieldExpiries);
  readonly hiddenRuns: HiddenRuns = new HiddenRuns(this);
  /** The digests and moments in progress. They are told of each change. */
  readonly walks = new Set<ChangeListener>();
  /** By record number, how each large JSON string that was read in part is divided into pieces. */
  readonly pieces = new Map<number, readonly Piece[]>();
  /**
   * The recent writes, with the entries that they replaced. Set while watchers need that history.
   */
  recent: Recent | undefined;
  /** How recently and often each key was used. Set while eviction goes by use (LRU). */
  usage: KeyUsage | undefined;
  /**
   * How many values and tombstones of client keys were stored since `Replica.takeChangedKeys` last
   * reset this count.
   */
  changedKeys = 0;
  #tombstoneBytes = 0;
  #stored = 0;
  /**
   * The sequence number of the last stored entry. `#inBatch` counts how many entries in a row have
   * had that sequence number.
   */
  #batch = 0;
  #inBatch = 0;

  get bytes(): number {
    const indexBytes = INDEX_BYTES * this.store.size + EXPIRY_INDEX_BYTES * this.live.expiring;
    const { liveBytes, hintBytes } = this.store;
    return liveBytes + hintBytes + indexBytes + MEMBER_INDEX_BYTES * this.collections.members;
  }

  get tombstoneBytes(): number {
    return this.#tombstoneBytes;
  }

  get stored(): number {
    return this.#stored;
  }

  get sinceFlush(): CountsSinceFlush {
    this.followFlushes();
    return this.live.sinceFlush;
  }

  /**
   * Updates the counts of keys written since a flush, if there is a new flush entry. That takes a
   * pass over the entries that are newer than the flush entry, so it is cheapest soon after the
   * flush.
   */
  followFlushes(): void {
    const { store, live, byVersion } = this;
    if (store.loadOrder === undefined) live.sinceFlush.follow(live.flushes, byVersion);
  }

  /** The number of keys that are hidden by flushes of whole databases, and not deleted yet. */
  get flushedKeys(): number {
    const { live, sinceFlush } = this;
    if (sinceFlush.isEmpty) return 0;
    return ALL_DATABASES.reduce((sum, database) => {
      const all = live.countsOf(database);
      return sum + all.keys - (sinceFlush.of(database) ?? all).keys;
    }, 0);
  }

  /**
   * Returns a store to replace this one, which contains only the entries that have survived a
   * flush.
   */
  withOnly(survivors: readonly Entry[]): IndexedStore {
    const next = new IndexedStore();
    for (const entry of survivors) next.put(entry);
    next.#stored = this.#stored;
    next.changedKeys = this.changedKeys + this.flushedKeys;
    next.usage = this.usage?.copyFor(next);
    next.collections.onReleased = this.collections.onReleased;
    return next;
  }

  save(to: ImageWriter): void {
    to.numbers(this.#tombstoneBytes);
    for (const part of this.#imageParts) part.save(to);
  }

  *restore(from: ImageReader): Generator<undefined> {
    this.#tombstoneBytes = from.number();
    for (const part of this.#imageParts) yield* part.restore(from);
    this.#stored = this.store.size - this.tombstones.size;
  }

  get #imageParts() {
    return [this.store, this.byVersion, this.tombstones, this.live, this.collections];
  }

  /** Stores the entry if it is newer than the key's current one, and returns whether it was. */
  merge(entry: Entry): boolean {
    madeProgress();
    const current = this.store.findFor(entry);
    if (current !== NO_RECORD) {
      const epoch = this.records.epoch(current);
      const isNewer =
        entry.epoch > epoch ||
        (entry.epoch === epoch && entry.sequence > this.records.sequence(current));
      if (!isNewer) {
        if (entry.epoch > 0) {
          this.recent?.putOvertaken(unpacked(entry));
        }
        return false;
      }
    }
    this.put(entry, current);
    return true;
  }

  remove(key: string): void {
    const current = this.store.find(key);
    if (current !== NO_RECORD) this.removeRecord(current);
  }

  removeRecord(number: number): void {
    if (this.walks.size > 0) this.#announce(number, undefined);
    this.#takeOut(number);
    this.#uncount(number);
    this.collections.remove(number);
    this.store.remove(number);
    this.usage?.moved(number);
  }

  *compacting(): Generator<undefined> {
    const steps = this.store.compacting((from, to) => this.#renumber(from, to));
    // Compaction renumbers records, but an index that is gathering changes refers to them by
    // number. So apply those changes before each step.
    for (this.settle(); steps.next().done !== true; this.settle()) yield;
    this.live.trim();
    this.usage?.trim();
  }

  /** Updates the indexes after the store has given a record another number. */
  #renumber(from: number, to: number): void {
    if (this.records.isTombstone(to)) {
      this.tombstones.renumber(this.records.sequence(to), from, to);
    }
    if (this.records.epoch(to) > 0) {
      this.byVersion.renumber(this.records.sequence(to), from, to);
    }
    this.collections.renumber(from, to);
    this.live.renumber(from, to);
    this.usage?.moved(from, to);
    this.pieces.delete(from);
  }

  put(entry: Entry, current = this.store.findFor(entry)): void {
    madeProgress();
    const isWalked = this.walks.size > 0;
    if (isWalked) this.#announce(current, entry);
    if (this.recent !== undefined && entry.epoch > 0) {
      const added = unpacked(entry);
      const replaced = current === NO_RECORD ? undefined : this.records.entry(current, added.key);
      this.recent.put(added, replaced);
    }
    const exists = current !== NO_RECORD;
    const keepsCounts = exists && this.#keepsCounts(current, entry);
    const isPlain = keepsCounts && this.records.isWholeValue(current) && isWholeValue(entry);
    const keepsPlace = isPlain || (exists && this.collections.keepsPlace(current, entry));
    if (exists) {
      this.#takeOut(current);
      if (!keepsCounts) this.#uncount(current);
      if (!keepsPlace) this.collections.remove(current);
    }
    const number = this.store.put(entry, current);
    if (!keepsPlace) this.collections.add(number);
    if (isWalked) for (const walk of this.walks) walk.stored?.(number, entry);
    this.#count(number, entry, keepsCounts);
    if (keepsCounts && !isPlain) this.live.reindexFields(number);
    if (entry.epoch > 0 && !this.store.defersVersions) {
      this.byVersion.add(entry.sequence, number);
    }
    this.#countInBatch(entry.sequence);
  }

  /**
   * Ends a batch by applying the index changes that were gathered for it, so that no later reader
   * has to. Readers see no difference.
   */
  settle(): void {
    if (this.#inBatch >= GATHERED_AFTER) {
      this.store.keyIndex.settle();
      this.collections.memberIndex.settle();
    }
    this.#inBatch = 0;
  }

  #countInBatch(sequence: number): void {
    if (sequence !== this.#batch) this.settle();
    this.#batch = sequence;
    // Any read of an index ends its gathering, so gathering is restarted every GATHERED_AFTER
    // entries.
    if (++this.#inBatch % GATHERED_AFTER !== 0 || this.store.loadOrder !== undefined) return;
    this.store.keyIndex.gather();
    this.collections.memberIndex.gather();
  }

  /**
   * Whether the entry replaces a client's value or collection by another with the same expiry time,
   * as most writes do. That changes none of the counts in `live`.
   */
  #keepsCounts(number: number, entry: Entry): boolean {
    return (
      !this.records.isTombstone(number) &&
      !isTombstone(entry) &&
      this.records.expiresAtMs(number) === entry.expiresAtMs &&
      this.live.sinceFlush.isEmpty &&
      this.store.databaseOf(number) !== undefined
    );
  }

  /** Counts a record, and indexes it if it is a tombstone or expires. */
  #count(number: number, entry: Entry, keepsCounts: boolean): void {
    const database = this.store.databaseOf(number);
    if (database !== undefined) this.changedKeys += 1;
    if (!keepsCounts && this.records.isTombstone(number)) {
      this.tombstones.add(entry.sequence, number);
      this.#tombstoneBytes += TOMBSTONE_BYTES + this.records.keyBytes(number);
      return;
    }
    this.#stored += 1;
    if (!keepsCounts) this.live.add(number, database, entry.expiresAtMs);
    this.usage?.written(number);
    if (this.hiddenRuns.isEmpty || database === undefined) return;
    this.hiddenRuns.written(this.records.key(number), database);
  }

  /** Undoes `#count`. */
  #uncount(number: number): void {
    if (this.records.isTombstone(number)) {
      this.tombstones.remove(this.records.sequence(number), number);
      this.#tombstoneBytes -= TOMBSTONE_BYTES + this.records.keyBytes(number);
    } else {
      this.live.remove(number);
    }
  }

  #announce(number: number, next: Entry | undefined): void {
    for (const walk of this.walks) walk.changing(number, next);
    // All stores share the key that was last looked up, and the change relies on that key.
    if (next === undefined) this.store.setProbeOf(number);
    else this.store.findFor(next);
  }

  /** Removes a record from the version index. Call it before the record is replaced or removed. */
  #takeOut(number: number): void {
    if (this.pieces.size > 0) this.pieces.delete(number);
    if (this.records.epoch(number) > 0 && !this.store.defersVersions) {
      this.byVersion.remove(this.records.sequence(number), number);
    }
  }
}
