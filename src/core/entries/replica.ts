/**
 * A replica's data: the newest entry received for each key, merged by version.
 *
 * Merging by version makes the order of arrival irrelevant: replicas that received the same entries
 * have the same state, despite reordering and duplicates. If entries were applied in arrival order,
 * two writes to one key could leave replicas different forever.
 *
 * A delete leaves a tombstone, an entry without a value. Otherwise a delayed older entry would
 * resurrect the key. The leader decides when tombstones are dropped (replication/leader/purge.ts).
 *
 * This file has what changes a replica, and what follows its changes. It extends the reads
 * (replica-reads.ts), which extend the counts (replica-counts.ts).
 */

import { invariant } from "#base/invariant.ts";
import { madeProgress } from "#base/work/progress.ts";
import { type Survivors, survivorsOf } from "./flush-survivors.ts";
import type { Entry } from "./formats/entry.ts";
import type { ImagePart, ImageReader, ImageWriter } from "./formats/image.ts";
import {
  type ChangeListener,
  type Digest,
  type DigestFollower,
  digesting,
} from "./indexes/digest.ts";
import { KeyUsage } from "./indexes/key-usage.ts";
import type { Recent } from "./indexes/recent.ts";
import { RemovalHistory } from "./indexes/removals.ts";
import type { KeyRange } from "./key-walk.ts";
import type { EvictionScope } from "./keys/databases.ts";
import { ReplicaReads } from "./replica-reads.ts";
import { blocksOf, type Extent, sampleFrom } from "./store/block-walk.ts";
import type { EntryStore, LoadOrder } from "./store/entry-store.ts";
import type { Victims } from "./victims.ts";

export interface ListOptions extends KeyRange {
  /** At most this many entries, ≥ 1. */
  readonly limit: number;
  /** Lists each common prefix once, instead of its keys; see contracts/requests/prefixes.ts. */
  readonly delimiters?: readonly string[] | undefined;
  /**
   * For a member's own status, which must neither wait for the key order nor keep it in use. Lists
   * the first keys of database 0 if they are in order, and otherwise any, without their values.
   */
  readonly isSample?: boolean;
}

export class Replica extends ReplicaReads implements ImagePart {
  readonly removals = new RemovalHistory();
  /**
   * The usage codes for LRU eviction, set by `trackUsage`. Code that reads a key for a client must
   * report the read here.
   */
  usage: KeyUsage | undefined;
  /** Set by every change, and cleared by whoever stores the changes. */
  isDirty = true;
  /**
   * Set during a local save, which keeps a copy of each entry that is deleted meanwhile. Returns
   * how many more bytes of such entries the save may keep.
   */
  saveBudget: (() => number) | undefined;
  #horizon = 0;
  #newest = 0;
  /** The highest epoch of any replicated entry ever stored, or -1. */
  #newestEpoch = -1;

  /**
   * How many bytes of entries background cleanup may delete now. It is limited while a save keeps
   * copies of deleted entries. If it is negative, cleanup must wait for the save.
   */
  get reclaimBytesMax(): number {
    return this.saveBudget?.() ?? Number.POSITIVE_INFINITY;
  }

  /** Returns how many values and tombstones of client keys were stored since the last call. */
  takeChangedKeys(): number {
    const { changedKeys } = this.data;
    this.data.changedKeys = 0;
    return changedKeys;
  }

  /** The highest sequence number ever stored, or 0. */
  get newest(): number {
    return this.#newest;
  }

  /** Starts recording replaced entries in `recent`, or stops if it is undefined. */
  record(recent: Recent | undefined): void {
    this.data.recent = recent;
  }

  /**
   * The sequence number up to which tombstones may have been dropped. A replica that is further
   * behind than this could miss deletes, and so cannot catch up from this replica.
   */
  get horizon(): number {
    return this.#horizon;
  }

  raiseHorizon(sequence: number): void {
    this.#horizon = Math.max(this.#horizon, sequence);
  }

  /**
   * Starts to record the use of the keys in `scope`, for LRU eviction. Without a scope, it stops
   * and drops the recorded usage.
   */
  trackUsage(scope: EvictionScope | undefined, onUnsent: () => void): void {
    this.usage = scope && (this.usage ?? new KeyUsage(this.data));
    this.data.usage = this.usage;
    if (scope !== undefined) this.usage?.track(scope, onUnsent);
  }

  /**
   * Turns on or off the BlockHints, which make the removal of keys faster for two bytes per key.
   */
  useHints(uses: boolean): void {
    this.data.store.useHints(uses);
  }

  /** Speeds up the lookups of these entries' keys; see EntryStore.prefetch. */
  prefetch(entries: readonly Entry[]): void {
    this.buffer.prefetch(entries);
  }

  /** Like `prefetch`, for keys that are about to be read, which first empties the buffer. */
  prefetchReads(keyed: readonly Pick<Entry, "key">[]): void {
    this.data.store.prefetch(keyed);
  }

  /**
   * Merges one entry. Returns true if it was newer than the key's current entry and replaced it.
   *
   * An entry with a higher sequence number than all others needs no lookup. `mayRepeat` extends
   * that shortcut to entries with the current highest sequence number, and so to a whole batch. The
   * method may then also return true for a duplicate.
   */
  apply(entry: Entry, mayRepeat = false): boolean {
    if (this.load.postpone(entry)) return true;
    const above = mayRepeat ? this.#newest - 1 : this.#newest;
    const isNewest = entry.sequence > above && entry.epoch === this.#newestEpoch;
    if (isNewest && !this.buffer.isObserved) this.buffer.add(entry);
    else if (!this.data.merge(entry)) return false;
    this.#noteStored(entry);
    return true;
  }

  #noteStored({ epoch, sequence }: Entry): void {
    this.isDirty = true;
    if (epoch === 0) return;
    if (sequence > this.#newest) this.#newest = sequence;
    if (epoch > this.#newestEpoch) this.#newestEpoch = epoch;
  }

  /**
   * Starts a load of many entries, mostly in this order, and stops updating the indexes that have
   * another order. Nothing may read those indexes, or list keys, until `indexing` has ended.
   */
  deferIndexes(order: LoadOrder): void {
    this.emptyBuffer();
    const { store } = this.data;
    store.loadOrder = order;
    invariant(!store.defersVersions || store.size === 0, "a load without versions starts empty");
  }

  /**
   * Whether a bulk load has deferred the indexes. Background work must not touch the entries
   * meanwhile.
   */
  get isLoading(): boolean {
    return this.data.store.loadOrder !== undefined;
  }

  /**
   * Builds the deferred indexes, in steps of about a millisecond. Between the steps, `apply` may
   * postpone an entry, and then returns true even if the entry is not newer. With `withBlocks`, the
   * first steps yield the blocks of a block file, as `blocks` does.
   */
  *indexing({ withBlocks = false } = {}): Generator<Uint8Array | undefined> {
    yield* this.load.indexing(this.data, (held) => this.apply(held), withBlocks);
  }

  /** Yields all entries as blocks for a block file. The replica may change; see `blocksOf`. */
  blocks(blockBytes?: number): Iterable<Uint8Array> {
    return blocksOf(this.data.store, blockBytes);
  }

  /** The total size of the blocks. */
  get blockBytes(): number {
    return this.data.store.liveBytes;
  }

  /** Measures all entries, and estimates those from this sequence number on. */
  sampleFrom(sequence: number, samples: number): { all: Extent; newer: Extent } {
    const { store } = this.data;
    const all = { records: store.size, bytes: store.liveBytes };
    return { all, newer: sampleFrom(store, sequence, samples) };
  }

  save(to: ImageWriter, { withUsage = true } = {}): void {
    const usage = withUsage ? this.usage : undefined;
    to.numbers(this.#newestEpoch, Number(usage !== undefined));
    this.data.save(to);
    usage?.save(to);
  }

  *restore(from: ImageReader): Generator<undefined> {
    this.#newestEpoch = from.number();
    this.usage = from.integer() === 1 ? new KeyUsage(this.data) : undefined;
    this.data.usage = this.usage;
    yield* this.data.restore(from);
    if (this.usage !== undefined) yield* this.usage.restore(from);
    this.#newest = this.data.byVersion.newest;
  }

  /** Moves the buffered entries into the store. This is invisible to readers. */
  emptyBuffer(): void {
    this.data.settle();
    this.data.followFlushes();
  }

  /** Stores an entry regardless of version, for when another leader's state replaces this one. */
  replace(entry: Entry): void {
    this.data.put(entry);
    this.#noteStored(entry);
  }

  /** Removes the key without leaving a tombstone. */
  forget(key: string): void {
    this.data.remove(key);
    this.isDirty = true;
  }

  /**
   * Deletes live keys under this sequence number, without tombstones. Whoever has read the replica
   * only up to an earlier number must start again.
   */
  discard(victims: Victims, sequence: number): void {
    invariant(!this.isBeingRead, "no reader misses the keys that are discarded");
    victims.remove();
    this.isDirty = true;
    this.removals.keys.raise(sequence);
    this.raiseHorizon(sequence);
  }

  /**
   * Whether a watcher, a backup, a digest or a moment is in progress, and must see each key
   * that is removed.
   */
  get isBeingRead(): boolean {
    const isListenedTo = this.buffer.isObserved || this.removals.listeners.size > 0;
    return isListenedTo || this.data.store.isIterated;
  }

  /**
   * Returns the entries that survive the current flush, or undefined if they are too many to copy,
   * no whole database is being flushed, or a load is in progress.
   */
  survivorsOfFlush(): Survivors | undefined {
    return this.isLoading ? undefined : survivorsOf(this.data);
  }

  /**
   * Drops all entries except `survivors` at once, without tombstones. All writes must be committed.
   */
  keepOnly(survivors: readonly Entry[]): void {
    invariant(!this.isBeingRead, "no reader misses the keys that a flush drops");
    this.buffer.keepOnly(survivors);
    this.usage = this.data.usage;
    this.isDirty = true;
    this.removals.keys.raise(this.#newest);
    this.raiseHorizon(this.#newest);
  }

  /**
   * Drops up to `limit` tombstones up to this sequence number, oldest first, and returns their
   * keys. Without `raisesHorizon`, every member must have received those tombstones. With it, a
   * member may lack them, and can then no longer catch up from this replica.
   */
  dropTombstones(upTo: number, raisesHorizon = false, limit = DROPPED_AT_ONCE): string[] {
    const { records, tombstones } = this.data;
    const dropped: Entry[] = [];
    let last = 0;
    for (const number of tombstones.above(0)) {
      madeProgress();
      if (dropped.length === limit || records.sequence(number) > upTo) {
        break;
      }
      const tombstone = records.entry(number);
      dropped.push(tombstone);
      last = tombstone.sequence;
      if (this.removals.add(tombstone)) this.data.recent?.onDropped?.(tombstone);
    }
    this.prefetch(dropped);
    for (const { key } of dropped) {
      madeProgress();
      this.forget(key);
    }
    if (raisesHorizon) {
      this.raiseHorizon(last);
    }
    return dropped.map(({ key }) => key);
  }

  /**
   * Hashes all live entries in short steps. The digest describes the replica as it is at the last
   * step.
   */
  *digesting(follower?: DigestFollower): Generator<number, Digest> {
    const { store, walks } = this.data;
    return yield* digesting(store, walks, follower);
  }

  /** Reports every change to `listener`, until `end` is called. */
  listen(listener: ChangeListener): { readonly store: EntryStore; end(): void } {
    const { store, walks } = this.data;
    walks.add(listener);
    return { store, end: () => walks.delete(listener) };
  }

  /**
   * Releases the memory that deleted keys have left, in steps of under a millisecond. The replica
   * may be used between them, and readers can't observe it.
   */
  compacting(): Generator<undefined> {
    return this.data.compacting();
  }
}

/** How many tombstones one call drops. Their keys are short, so this takes a few milliseconds. */
export const DROPPED_AT_ONCE = 2_048;
