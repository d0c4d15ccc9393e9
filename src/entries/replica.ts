/**
 * A replica's data: the newest entry received for each key, merged by version.
 *
 * Merging by version makes the order of arrival irrelevant: replicas that received the same entries
 * have the same state, despite reordering and duplicates. If entries were applied in arrival order,
 * two writes to one key could leave replicas different forever.
 *
 * A delete leaves a tombstone, an entry without a value. Otherwise a delayed older entry would
 * resurrect the key. The leader decides when tombstones are dropped (replication/leader/purge.ts).
 */

import { invariant } from "../base/invariant.ts";
import { madeProgress } from "../base/progress.ts";
import type { BodyBytes } from "./body.ts";
import { isMemberKey } from "./collections/member-entry.ts";
import type { DatabaseStats } from "./database-counts.ts";
import { type Digest, DigestWalk } from "./digest.ts";
import type { Entry, WalkedEntry } from "./entry.ts";
import type { ExpiryIndex } from "./expiry-index.ts";
import { isInternal } from "./internal-keys.ts";
import { type KeyRange, walkAll, walkRange } from "./key-walk.ts";
import { LiveKeys } from "./live-keys.ts";
import { sizeOf, unpacked } from "./packed-entry.ts";
import type { Recent } from "./recent.ts";
import { Removals } from "./removals.ts";
import { type BulkIndex, buildInBulk } from "./store/bulk-sort.ts";
import { CollectionIndex } from "./store/collection-index.ts";
import { EntryStore, type LoadOrder, type RunStart } from "./store/entry-store.ts";
import type { KeyRun } from "./store/key-run.ts";
import { NO_RECORD } from "./store/places.ts";
import { VersionIndex } from "./version-index.ts";
import { WriteBuffer } from "./write-buffer.ts";

export interface ListOptions extends KeyRange {
  /** At most this many entries, ≥ 1. */
  readonly limit: number;
  /** Lists each common prefix once, instead of its keys; see api/prefixes.ts. */
  readonly delimiters?: readonly string[] | undefined;
}

export class Replica {
  readonly #store = new EntryStore();
  readonly #records = this.#store.records;
  /** The replicated entries by sequence number. Injected entries (epoch 0) are excluded. */
  readonly #byVersion = new VersionIndex();
  /** The tombstones by sequence number. */
  readonly #tombstones = new VersionIndex();
  #tombstoneBytes = 0;
  #horizon = 0;
  #stored = 0;
  readonly #live = new LiveKeys(this.#store);
  readonly #collections = new CollectionIndex(this.#store);
  readonly #walks = new Set<DigestWalk>();
  #newest = 0;
  /** The highest epoch of any replicated entry ever stored, or -1. */
  #newestEpoch = -1;
  /** Every access to the store or an index must call `flush` first. */
  readonly #buffer = new WriteBuffer();
  readonly #removals = new Removals();
  /** Separate, so that a busy queue does not make watchers of keys start again. */
  readonly #memberRemovals = new Removals();
  /** Set while watchers need the recent history. */
  #recent: Recent | undefined;
  /** The entries that arrive while `indexing` sorts the records, and their memory. */
  #held: Entry[] | undefined;
  #heldBytes = 0;

  /** How many client keys have a value, in all databases. */
  get keys(): number {
    this.flush();
    return this.#store.size - this.#tombstones.size - this.#live.internal;
  }

  /** The memory of all entries, including tombstones and indexes, but not garbage. */
  get bytes(): number {
    this.flush();
    const expiring = this.#live.expiring;
    const indexBytes = INDEX_BYTES * this.#store.size + EXPIRY_INDEX_BYTES * expiring;
    const entryBytes = this.#store.liveBytes + this.#heldBytes;
    return entryBytes + indexBytes + MEMBER_INDEX_BYTES * this.#collections.members;
  }

  /** How many values were ever stored, including those that replaced others. */
  get stored(): number {
    this.flush();
    return this.#stored;
  }

  /** The highest sequence number ever stored, or 0. */
  get newest(): number {
    return this.#newest;
  }

  /** Deletes up to this sequence number may be forgotten. All later ones are known. */
  get forgotten(): number {
    return this.#removals.floor;
  }

  /** Records that the entries came from a source that may have forgotten deletes up to here. */
  mayLack(sequence: number): void {
    this.#removals.raise(sequence);
  }

  /** The deletes with after < sequence ≤ upTo whose tombstones were dropped, oldest first. */
  removed(after: number, upTo: number): Entry[] {
    return this.#removals.between(after, upTo);
  }

  /** Like `forgotten`, including the deletes of members. */
  get forgottenWithMembers(): number {
    return Math.max(this.forgotten, this.#memberRemovals.floor);
  }

  /** Like `removed`, followed by the deletes of members. */
  removedWithMembers(after: number, upTo: number): Entry[] {
    return [...this.removed(after, upTo), ...this.#memberRemovals.between(after, upTo)];
  }

  /** Starts recording replaced entries in `recent`, or stops if it is undefined. */
  record(recent: Recent | undefined): void {
    this.flush();
    this.#recent = recent;
  }

  get tombstones(): number {
    this.flush();
    return this.#tombstones.size;
  }

  /** The approximate part of `bytes` that tombstones take. */
  get tombstoneBytes(): number {
    this.flush();
    return this.#tombstoneBytes;
  }

  /**
   * Tombstones up to this sequence number may be missing, so a replica that ends below it cannot
   * catch up from this one.
   */
  get horizon(): number {
    return this.#horizon;
  }

  raiseHorizon(sequence: number): void {
    this.#horizon = Math.max(this.#horizon, sequence);
  }

  /** Returns the sequence number of the last of the `count` oldest tombstones, or 0. */
  oldestTombstonesEnd(count: number): number {
    this.flush();
    let left = count;
    let last = NO_RECORD;
    for (const number of this.#tombstones.above(0)) {
      madeProgress();
      if (left <= 0) {
        break;
      }
      left -= 1;
      last = number;
    }
    return last === NO_RECORD ? 0 : this.#records.sequence(last);
  }

  /** The manually inserted entries; see Version. */
  manualEntries(): Entry[] {
    this.flush();
    const hasAny = this.#store.size > this.#byVersion.size;
    return hasAny ? [...this.all().filter(({ epoch }) => epoch === 0)] : [];
  }

  get hasExpiringKeys(): boolean {
    this.flush();
    return this.#live.expiring > 0;
  }

  get expiringKeys(): number {
    this.flush();
    return this.#live.expiries.size;
  }

  /** Counts the keys of one database. `nowMs` reads the group clock. */
  databaseStats(database: number, nowMs: () => number): DatabaseStats {
    this.flush();
    return this.#live.countsOf(database).stats(nowMs);
  }

  /** How many internal keys have a value, apart from the members of collections. */
  get internalKeys(): number {
    this.flush();
    return this.#live.internal - this.#collections.members;
  }

  /** It is up to date until the next write. */
  get collections(): CollectionIndex {
    this.flush();
    return this.#collections;
  }

  /** Up to `limit` client keys that have expired at `nowMs` on the group clock. */
  expiredKeys(nowMs: number, limit: number): string[] {
    return this.#expiredIn(this.#live.expiries, nowMs, limit);
  }

  /** Up to `limit` internal keys that have expired at `nowMs` on the group clock. */
  expiredInternalKeys(nowMs: number, limit: number): string[] {
    return this.#expiredIn(this.#live.internalExpiries, nowMs, limit);
  }

  #expiredIn(index: ExpiryIndex, nowMs: number, limit: number): string[] {
    this.flush();
    return index.expired(nowMs, limit).map((number) => this.#records.key(number));
  }

  /** The key's entry, which may be a tombstone. */
  get(key: string): Entry | undefined {
    this.flush();
    const number = this.#store.find(key);
    return number === NO_RECORD ? undefined : this.#records.entry(number, key);
  }

  /** Like `get` for this entry's key, without decoding either. It is valid until the next write. */
  currentFor(entry: Entry): Entry | undefined {
    this.flush();
    const number = this.#store.findFor(entry);
    return number === NO_RECORD ? undefined : this.#records.packed(number);
  }

  /** Like `get`, but a value other than metadata is empty, so its size costs no time. */
  outline(key: string): WalkedEntry | undefined {
    this.flush();
    const number = this.#store.find(key);
    return number === NO_RECORD ? undefined : this.#records.withoutValue(number, key);
  }

  /** Like `get`, without decoding the entry. The bytes are valid only until the next write. */
  peek(key: string): BodyBytes | undefined {
    this.flush();
    const number = this.#store.find(key);
    return number === NO_RECORD ? undefined : this.#records.body(number);
  }

  /** The sequence number of the key's entry, or 0 if it has none. */
  sequenceOf(key: string): number {
    this.flush();
    const number = this.#store.find(key);
    return number === NO_RECORD ? 0 : this.#records.sequence(number);
  }

  /** Speeds up the lookups of these entries' keys; see EntryStore.prefetch. */
  prefetch(entries: readonly Entry[]): void {
    this.#store.prefetch(entries);
  }

  /**
   * Merges one entry. Returns true if it was newer than the key's current entry and replaced it.
   * With `mayRepeat`, a duplicate may count as newer, so that a whole batch needs no lookups.
   */
  apply(entry: Entry, mayRepeat = false): boolean {
    if (this.#held !== undefined) {
      this.#held.push(unpacked(entry));
      this.#heldBytes += ENTRY_BYTES + sizeOf(entry);
      return true;
    }
    const above = mayRepeat ? this.#newest - 1 : this.#newest;
    const isNewest = entry.sequence > above && entry.epoch === this.#newestEpoch;
    if (!isNewest || this.#recent !== undefined || this.#walks.size > 0) {
      this.flush();
      return this.#merge(entry);
    }
    this.#newest = entry.sequence;
    if (this.#buffer.add(entry)) {
      this.flush();
    }
    return true;
  }

  /**
   * Starts a load of many entries, mostly in this order, and stops updating the indexes that have
   * another order. Only `apply` and `bytes` may be used until `indexing` has ended.
   */
  deferIndexes(order: LoadOrder): void {
    invariant(order === "version" || this.bytes === 0, "a load in key order starts empty");
    this.#store.loadOrder = order;
  }

  /**
   * Builds the deferred indexes, in steps of about a millisecond. An entry that is applied between
   * the steps may count as newer although it is not.
   */
  *indexing(): Generator<undefined> {
    this.flush();
    const store = this.#store;
    invariant(store.highest === store.size, "no key is forgotten during a load");
    const held: Entry[] = [];
    this.#held = held;
    const other = store.loadOrder === "key" ? this.#deferredVersions() : store.resetIndex();
    for (const index of [other, this.#collections.deferredIndex()]) {
      yield* buildInBulk(index, store.size);
      yield;
    }
    store.loadOrder = undefined;
    this.#held = undefined;
    for (const [at, entry] of held.entries()) {
      this.apply(entry);
      if ((at + 1) % HELD_AT_ONCE === 0) yield;
    }
    this.#heldBytes = 0;
  }

  #deferredVersions(): BulkIndex {
    const records = this.#records;
    // Reading the records again in sequence order would cost two cache misses each.
    const sequences = new Float64Array(this.#store.size + 1);
    return {
      includes: (number) => records.epoch(number) > 0,
      wordOf(number, depth) {
        if (depth > 0) return number;
        const sequence = records.sequence(number);
        sequences[number] = sequence;
        return sequence + 1;
      },
      append: (number) =>
        this.#byVersion.add(sequences[number] || records.sequence(number), number),
    };
  }

  /** Moves the buffered entries into the store. This is invisible to readers. */
  flush(): void {
    if (!this.#buffer.empty) {
      this.#putAll(this.#buffer.take());
    }
  }

  #putAll(entries: readonly Entry[]): void {
    if (entries.length > 1) {
      this.#store.prefetch(entries);
    }
    for (const entry of entries) {
      this.#put(entry, this.#store.findFor(entry));
    }
  }

  #merge(entry: Entry): boolean {
    madeProgress();
    const current = this.#store.findFor(entry);
    if (current !== NO_RECORD) {
      const epoch = this.#records.epoch(current);
      const isNewer =
        entry.epoch > epoch ||
        (entry.epoch === epoch && entry.sequence > this.#records.sequence(current));
      if (!isNewer) {
        if (entry.epoch > 0) {
          this.#recent?.putOvertaken(unpacked(entry));
        }
        return false;
      }
    }
    this.#put(entry, current);
    return true;
  }

  /** Stores an entry regardless of version, for when another leader's state replaces this one. */
  replace(entry: Entry): void {
    this.flush();
    this.#put(entry, this.#store.findFor(entry));
  }

  /** Removes the key without leaving a tombstone. */
  forget(key: string): void {
    this.flush();
    const current = this.#store.find(key);
    if (current !== NO_RECORD) {
      this.#takeOut(current);
      this.#collections.remove(current);
      this.#store.remove(current);
    }
  }

  /** Yields every entry, including tombstones and internal keys, in no particular order. */
  *all(): Generator<Entry> {
    this.flush();
    for (const number of this.#store.numbers()) {
      yield this.#records.entry(number);
    }
  }

  /** Like `all`, mostly in key order; see `walkAll`. Concurrent writes may be included. */
  *sorted(): Generator<Entry | undefined> {
    this.flush();
    yield* walkAll(this.#store, this.#collections, this.#tombstones);
  }

  /** Yields live entries in key order (see key-order.ts). Concurrent writes may be included. */
  *ordered(range: KeyRange): Generator<Entry> {
    for (const entry of this.walk(range)) {
      if (entry.value !== undefined) {
        yield entry;
      }
    }
  }

  /** Like `ordered`, but includes tombstones, so that each step takes a short time. */
  *walk(range: KeyRange): Generator<WalkedEntry> {
    this.flush();
    yield* walkRange(this.#store, range);
  }

  /** The next `count` entries of a range, for adding up those that are live at `nowMs`. */
  run(start: RunStart, count: number, nowMs: number): KeyRun {
    this.flush();
    return this.#store.run(start, count, nowMs);
  }

  /**
   * A page of catch-up: the replicated entries, including tombstones, with sequence < s ≤ upTo,
   * oldest first. The page ends with the entry that exceeds `budget` UTF-16 units, plus any others
   * with the same sequence number, so that a batch is never split. With a `quota`, it goes on
   * until it has that many entries or has exceeded that budget too.
   */
  above(sequence: number, upTo: number, budget: number, quota = NO_QUOTA): Entry[] {
    this.flush();
    const page: Entry[] = [];
    let spent = 0;
    let last = 0;
    for (const number of this.#byVersion.above(sequence)) {
      madeProgress();
      const at = this.#records.sequence(number);
      const isFull = spent >= budget && (page.length >= quota.entries || spent >= quota.budget);
      if ((isFull && at !== last) || at > upTo) {
        break;
      }
      last = at;
      const entry = this.#records.entry(number);
      page.push(entry);
      spent += sizeOf(entry) + ENTRY_OVERHEAD;
    }
    return page;
  }

  /** The sequence number at which `above` would start, without reading that whole batch. */
  firstAbove(sequence: number, upTo = Number.POSITIVE_INFINITY): number | undefined {
    this.flush();
    const [number] = this.#byVersion.above(sequence);
    if (number === undefined) return undefined;
    const first = this.#records.sequence(number);
    return first <= upTo ? first : undefined;
  }

  /**
   * Drops up to `limit` tombstones up to this sequence number, oldest first, and returns
   * their keys. Unless `raisesHorizon` is set, every member must have them.
   */
  dropTombstones(upTo: number, raisesHorizon = false, limit = DROPPED_AT_ONCE): string[] {
    this.flush();
    const dropped: string[] = [];
    let last = 0;
    for (const number of this.#tombstones.above(0)) {
      madeProgress();
      if (dropped.length === limit || this.#records.sequence(number) > upTo) {
        break;
      }
      const tombstone = this.#records.entry(number);
      dropped.push(tombstone.key);
      last = tombstone.sequence;
      this.#remember(unpacked(tombstone));
    }
    for (const key of dropped) {
      madeProgress();
      this.forget(key);
    }
    if (raisesHorizon) {
      this.raiseHorizon(last);
    }
    return dropped;
  }

  #remember(dropped: Entry): void {
    const isMember = isMemberKey(dropped.key);
    if (isMember || !isInternal(dropped.key)) {
      (isMember ? this.#memberRemovals : this.#removals).add(dropped);
      this.#recent?.onDropped?.(dropped);
    }
  }

  /** A digest of all live entries. It scans all of them. */
  digest(): Digest {
    const steps = this.digesting();
    for (;;) {
      const step = steps.next();
      if (step.done) {
        return step.value;
      }
    }
  }

  /** Like `digest`, in steps of about a millisecond. The result is as of the last step. */
  *digesting(): Generator<undefined, Digest> {
    this.flush();
    const walk = new DigestWalk();
    this.#walks.add(walk);
    try {
      let left = DIGEST_STEP;
      for (const number of this.#store.numbers()) {
        const entry = this.#records.entry(number);
        walk.visit(number, entry);
        left -= sizeOf(entry) + ENTRY_OVERHEAD;
        if (left <= 0) {
          yield;
          left = DIGEST_STEP;
        }
      }
      return walk.digest;
    } finally {
      this.#walks.delete(walk);
    }
  }

  /**
   * Releases the memory that deleted keys have left, in steps of under a millisecond. The replica
   * may be used between them, and readers can't observe it.
   */
  *compacting(): Generator<undefined> {
    yield* this.#store.compacting((from, to) => this.#renumber(from, to));
    this.#live.trim();
  }

  /** Updates the indexes after the store has given a record another number. */
  #renumber(from: number, to: number): void {
    if (this.#records.isTombstone(to)) {
      this.#tombstones.renumber(this.#records.sequence(to), from, to);
    }
    if (this.#records.epoch(to) > 0) {
      this.#byVersion.renumber(this.#records.sequence(to), from, to);
    }
    this.#collections.renumber(from, to);
    this.#live.renumber(from, to);
  }

  #put(entry: Entry, current: number): void {
    madeProgress();
    if (this.#recent !== undefined && entry.epoch > 0) {
      const replaced = current === NO_RECORD ? undefined : this.#records.entry(current);
      this.#recent.put(unpacked(entry), replaced);
    }
    const keepsPlace = current !== NO_RECORD && this.#collections.keepsPlace(current, entry);
    if (current !== NO_RECORD) {
      this.#takeOut(current);
      if (!keepsPlace) this.#collections.remove(current);
    }
    const number = this.#store.put(entry, current);
    if (!keepsPlace) this.#collections.add(number);
    if (this.#walks.size > 0) {
      for (const walk of this.#walks) {
        walk.changed(number, entry, "add");
      }
    }
    this.#addToIndexes(number, entry);
    if (entry.epoch > 0) {
      if (this.#store.loadOrder !== "key") this.#byVersion.add(entry.sequence, number);
      this.#newest = Math.max(this.#newest, entry.sequence);
      if (entry.epoch > this.#newestEpoch) {
        this.#newestEpoch = entry.epoch;
      }
    }
  }

  /** Counts a record, and indexes it if it is a tombstone or expires. */
  #addToIndexes(number: number, { sequence, expiresAtMs }: Entry): void {
    if (this.#records.isTombstone(number)) {
      this.#tombstones.add(sequence, number);
      this.#tombstoneBytes += TOMBSTONE_BYTES + this.#records.keyBytes(number);
      return;
    }
    this.#stored += 1;
    this.#live.add(number, expiresAtMs);
  }

  /** Removes a record's entry from the indexes and digests before it leaves the store. */
  #takeOut(number: number): void {
    if (this.#walks.size > 0) {
      const entry = this.#records.entry(number);
      for (const walk of this.#walks) {
        walk.changed(number, entry, "remove");
      }
    }
    if (this.#records.isTombstone(number)) {
      this.#tombstones.remove(this.#records.sequence(number), number);
      this.#tombstoneBytes -= TOMBSTONE_BYTES + this.#records.keyBytes(number);
    } else {
      this.#live.remove(number);
    }
    if (this.#records.epoch(number) > 0 && this.#store.loadOrder !== "key") {
      this.#byVersion.remove(this.#records.sequence(number), number);
    }
  }
}

/** What the indexes take for each entry on average, and in addition for one with a TTL. */
const INDEX_BYTES = 36;
export const EXPIRY_INDEX_BYTES = 20;
const MEMBER_INDEX_BYTES = 6;
/** What an entry adds to `bytes` besides its key and body: header, padding and indexes. */
export const ENTRY_BYTES = 28 + INDEX_BYTES;
/** The size counted for an entry on top of its strings, which limits pages of tiny entries. */
const ENTRY_OVERHEAD = 24;
const HELD_AT_ONCE = 128;
const NO_QUOTA = { entries: 0, budget: 0 };
/** The record header and the indexes of a tombstone. */
const TOMBSTONE_BYTES = 76;
/** How many tombstones one call drops. Their keys are short, so this takes a few milliseconds. */
export const DROPPED_AT_ONCE = 2_048;
/** How much is hashed in one step, in bytes. */
const DIGEST_STEP = 262_144;
