/** How much a replica holds: its counts of keys, and its memory. Nothing here returns an entry. */

import { madeProgress } from "#base/work/progress.ts";
import { BulkLoad } from "./bulk-load.ts";
import type { Flushes } from "./flush-entry.ts";
import type { IndexedStore } from "./indexed-store.ts";
import type { CountsSinceFlush } from "./indexes/counts-since-flush.ts";
import type { DatabaseStats } from "./indexes/database-counts.ts";
import { NO_RECORD } from "./store/places.ts";
import { WriteBuffer } from "./write-buffer.ts";

export abstract class ReplicaCounts {
  protected readonly buffer = new WriteBuffer();
  protected readonly load = new BulkLoad();

  protected get data(): IndexedStore {
    return this.buffer.data;
  }

  /** The number of entries, including tombstones and internal keys. */
  get size(): number {
    return this.data.store.size;
  }

  /** How many client keys have a value, in all databases, including those that a flush hides. */
  get keys(): number {
    const { store, tombstones, live } = this.data;
    return store.size - tombstones.size - live.internal;
  }

  /** Like `keys`, without the keys that are hidden by a flush of their whole database. */
  get visibleKeys(): number {
    return this.keys - this.data.flushedKeys;
  }

  /** How many internal keys have a value, apart from the members of collections. */
  get internalKeys(): number {
    const { live, collections } = this.data;
    return live.internal - collections.members;
  }

  get expiringKeys(): number {
    return this.buffer.expiringKeys;
  }

  get hasExpiringKeys(): boolean {
    return this.data.live.expiring > 0;
  }

  get hasExpiringFields(): boolean {
    return this.data.live.fieldExpiries.size > 0;
  }

  get hasManualEntries(): boolean {
    return this.size > this.data.byVersion.size;
  }

  /** Counts the keys of one database. `nowMs` reads the group clock. */
  databaseStats(database: number, nowMs: () => number): DatabaseStats {
    const { live, sinceFlush } = this.data;
    return (sinceFlush.of(database) ?? live.countsOf(database)).stats(nowMs);
  }

  get countsSinceFlush(): CountsSinceFlush {
    return this.data.sinceFlush;
  }

  /**
   * Whether `databaseStats` still counts keys that a flush hides, as after a flush of only a
   * prefix.
   */
  countsHiddenKeys(database: number): boolean {
    return this.flushes?.coversPartOf(database) === true;
  }

  /** The flushes whose keys are hidden until they are deleted. Set during a large flush. */
  get flushes(): Flushes | undefined {
    return this.data.live.flushes;
  }

  /**
   * Whether `flushes` may still hide any stored key. A flush entry can stay for days after its keys
   * are deleted.
   */
  get hasHiddenKeys(): boolean {
    const { flushes } = this;
    return flushes !== undefined && (flushes.hasParts || this.data.flushedKeys > 0);
  }

  /** How many values were ever stored, including those that replaced others. */
  get stored(): number {
    return this.data.stored;
  }

  /** The memory of all entries, including tombstones and indexes, but not garbage. */
  get bytes(): number {
    return this.data.bytes + this.load.heldBytes;
  }

  /** The approximate size of the image that `save` writes. */
  get imageBytes(): number {
    return this.bytes + this.data.store.garbage;
  }

  /**
   * An upper bound on the part of `bytes` that clients have deleted, but that background cleanup
   * has not yet replaced with tombstones. The result is infinite while a flush hides any keys,
   * because their size is not tracked.
   */
  get deletedBytes(): number {
    return this.hasHiddenKeys ? Number.POSITIVE_INFINITY : this.data.collections.orphans.bytes;
  }

  get tombstones(): number {
    return this.data.tombstones.size;
  }

  /** The approximate part of `bytes` that tombstones take. */
  get tombstoneBytes(): number {
    return this.data.tombstoneBytes;
  }

  /** Estimates the memory of the tombstones up to this sequence number. */
  tombstoneBytesUpTo(sequence: number): number {
    const { tombstones, tombstoneBytes } = this.data;
    const [oldest] = tombstones.above(0);
    if (oldest === undefined || this.data.records.sequence(oldest) > sequence) return 0;
    return tombstoneBytes * (1 - tombstones.countAbove(sequence) / tombstones.size);
  }

  /** Returns the sequence number of the last of the `count` oldest tombstones, or 0. */
  oldestTombstonesEnd(count: number): number {
    const { records, tombstones } = this.data;
    let last = NO_RECORD;
    for (const number of tombstones.above(0).take(count)) {
      madeProgress();
      last = number;
    }
    return last === NO_RECORD ? 0 : records.sequence(last);
  }
}
