/**
 * The reads of a replica's entries: by key, in key order, by sequence number and by expiry time.
 *
 * A large flush only hides its keys at first. `get`, `header`, `peek`, `walk` and `run` leave them
 * out (visibility.ts). test/architecture/readers.test.ts lists the code that may get past that.
 */

import { madeProgress } from "#base/work/progress.ts";
import { catchUpPage, type PageQuota } from "./catch-up-page.ts";
import { EvictableKeys } from "./evictable-keys.ts";
import type { Flushes } from "./flush-entry.ts";
import type { BodyBytes } from "./formats/body.ts";
import type { Entry, WalkedEntry } from "./formats/entry.ts";
import type { Piece } from "./formats/json-string.ts";
import { KeyRanks } from "./key-ranks.ts";
import { type KeyRange, walkAll, walkRange } from "./key-walk.ts";
import { ALL_DATABASES, type EvictionScope } from "./keys/databases.ts";
import { OptionalIndexes } from "./optional-indexes.ts";
import { ReplicaCounts } from "./replica-counts.ts";
import type { CollectionIndex } from "./store/collection-index.ts";
import type { RunStart } from "./store/entry-store.ts";
import { ExpiryIndex } from "./store/expiry-index.ts";
import type { KeyRun } from "./store/key-run.ts";
import { NO_RECORD } from "./store/places.ts";
import { VersionScan } from "./version-scan.ts";
import { findVisible, hiddenRecordsOf, walkVisible } from "./visibility.ts";

export abstract class ReplicaReads extends ReplicaCounts {
  /** A reader of client keys in order, or of old entries by version, must ask here first. */
  readonly indexes = new OptionalIndexes(() => this.data);

  /**
   * Returns the key's entry, which may be a tombstone. Undefined also for a key that a flush hides.
   */
  get(key: string): Entry | undefined {
    const data = this.data;
    const number = findVisible(data, key);
    return number === NO_RECORD ? undefined : data.records.entry(number, key);
  }

  /**
   * Like `get`, but leaves the value empty unless it is a collection's metadata. The cost therefore
   * does not depend on the value's size.
   */
  header(key: string): WalkedEntry | undefined {
    const data = this.data;
    const number = findVisible(data, key);
    return number === NO_RECORD ? undefined : data.records.withoutValue(number, key);
  }

  /** When the key expires on the group clock. Undefined if it is absent or has no TTL. */
  expiryOf(key: string): number | undefined {
    const number = findVisible(this.data, key);
    return number === NO_RECORD ? undefined : this.data.records.expiresAtMs(number);
  }

  /** Like `get`, without decoding the entry. The bytes are valid only until the next write. */
  peek(key: string): BodyBytes | undefined {
    const data = this.data;
    const number = findVisible(data, key);
    return number === NO_RECORD ? undefined : data.records.body(number);
  }

  /**
   * Returns the pieces of the key's large JSON string. `divide` computes them, and they are cached
   * until the key is written again.
   */
  piecesOf(key: string, divide: () => readonly Piece[]): readonly Piece[] {
    const { store, pieces } = this.data;
    const number = store.find(key);
    return number === NO_RECORD ? divide() : pieces.getOrInsertComputed(number, divide);
  }

  /** Like `get`, but also returns the entry of a key that a flush hides. */
  getStored(key: string): Entry | undefined {
    const { store, records } = this.data;
    const number = store.find(key);
    return number === NO_RECORD ? undefined : records.entry(number, key);
  }

  /** Like `header`, but also returns the entry of a key that a flush hides. */
  storedHeader(key: string): WalkedEntry | undefined {
    const { store, records } = this.data;
    const number = store.find(key);
    return number === NO_RECORD ? undefined : records.withoutValue(number, key);
  }

  /**
   * Like `getStored` for this entry's key, without decoding. The result is valid until the next
   * write.
   */
  currentFor(entry: Entry): Entry | undefined {
    const { store, records } = this.data;
    const number = store.findFor(entry);
    return number === NO_RECORD ? undefined : records.packed(number);
  }

  /** The sequence number of the key's entry, or 0 if it has none. */
  sequenceOf(key: string): number {
    const { store, records } = this.data;
    const number = store.find(key);
    return number === NO_RECORD ? 0 : records.sequence(number);
  }

  /** Whether the key has a stored value that a flush hides. */
  isHidden(key: string): boolean {
    return this.flushes?.hides(this.storedHeader(key)) === true;
  }

  /** Whether the collection with this ID belongs to a key that these flushes do not hide. */
  hasVisibleOwner(id: string, flushes: Flushes | undefined): boolean {
    if (flushes === undefined) return this.collections.isOwned(id);
    const owner = this.collections.ownerOf(id);
    return owner !== undefined && !flushes.hides(this.storedHeader(owner));
  }

  /** The index of collections and their members. It is up to date only until the next write. */
  get collections(): CollectionIndex {
    return this.data.collections;
  }

  /** Yields every entry, including tombstones and internal keys, in no particular order. */
  *all(): Generator<Entry> {
    const { store, records } = this.data;
    for (const number of store.numbers()) {
      yield records.entry(number);
    }
  }

  /**
   * Like `all`, but mostly in key order, and with undefined as a chance to pause. Concurrent writes
   * may be included.
   */
  *sorted(): Generator<Entry | undefined> {
    yield* walkAll(this.data);
  }

  /** Returns the entries that were injected through `/replicate`, which have epoch 0. */
  manualEntries(): Entry[] {
    return this.hasManualEntries ? [...this.all().filter(({ epoch }) => epoch === 0)] : [];
  }

  /**
   * Yields live entries in key order (see key-order.ts). Concurrent writes may be included. For
   * keys that a flush hides, it yields entries without a value, so that the caller can pause.
   */
  walk(range: KeyRange): Generator<WalkedEntry> {
    return walkVisible(this, range);
  }

  /** Like `walk`, but keys that a flush hides are yielded like any other. */
  *walkStored(range: KeyRange): Generator<WalkedEntry> {
    const replacements = this.buffer.replacements;
    for (const entry of walkRange(this.data.store, range)) {
      yield entry;
      if (this.buffer.replacements === replacements) continue;
      return yield* this.walkStored({ ...range, after: entry.key });
    }
  }

  /**
   * Gives access by rank to the keys with this prefix, which must be that of a whole database or of
   * a collection's members.
   */
  ranks(prefix: string): KeyRanks {
    return new KeyRanks(this.data, prefix);
  }

  /** Returns the headers of any `count` stored keys of database 0, which needs no key order. */
  someHeaders(count: number): WalkedEntry[] {
    const { live, records } = this.data;
    const headers: WalkedEntry[] = [];
    for (const numbers of live.numbersIn({ databases: [0], needsTtl: false })) {
      for (let rank = 0; rank < numbers.size && headers.length < count; rank++) {
        headers.push(records.withoutValue(numbers.numberAt(rank)));
      }
    }
    return headers;
  }

  /** The size of `ranks` for a database, which needs no key order. */
  storedKeysIn(database: number): number {
    return this.data.live.countsOf(database).keys;
  }

  /**
   * Returns the next `count` keys of a range as a KeyRun, which adds up the sizes of the keys that
   * are live at `nowMs`.
   */
  run(start: RunStart, count: number, nowMs: number): KeyRun {
    const data = this.data;
    return data.store.run(start, count, { nowMs, isHidden: hiddenRecordsOf(data) });
  }

  /**
   * Returns a catch-up page: the entries above `sequence` and up to `upTo`, as far as they fit in
   * `budget`.
   */
  above(sequence: number, upTo: number, budget: number, quota?: PageQuota): Entry[] {
    return catchUpPage(this.data, { above: sequence, upTo, budget, quota });
  }

  /**
   * Like `storedHeader`, for all client keys that were written or deleted after this sequence
   * number.
   */
  headersAbove(sequence: number): WalkedEntry[] {
    const { store, records, byVersion } = this.data;
    const numbers = byVersion.above(sequence).filter((number) => {
      madeProgress();
      return store.databaseOf(number) !== undefined;
    });
    return numbers.map((number) => records.withoutValue(number)).toArray();
  }

  scan(): VersionScan {
    return new VersionScan(this.data);
  }

  /** How many entries `above` would return without a budget. */
  countAbove(sequence: number, upTo: number): number {
    const { byVersion } = this.data;
    return Math.max(0, byVersion.countAbove(sequence) - byVersion.countAbove(upTo));
  }

  /** The sequence number at which `above` would start, without reading that whole batch. */
  firstAbove(sequence: number, upTo = Number.POSITIVE_INFINITY): number | undefined {
    const { records, byVersion } = this.data;
    const [number] = byVersion.above(sequence);
    if (number === undefined) return undefined;
    const first = records.sequence(number);
    return first <= upTo ? first : undefined;
  }

  /** Up to `limit` client keys that have expired at `nowMs` on the group clock. */
  expiredKeys(nowMs: number, limit: number): string[] {
    return this.#expiredIn(this.data.live.expiriesOf(ALL_DATABASES), nowMs, limit);
  }

  /** Up to `limit` internal keys that have expired at `nowMs` on the group clock. */
  expiredInternalKeys(nowMs: number, limit: number): string[] {
    return this.#expiredIn([this.data.live.internalExpiries], nowMs, limit);
  }

  /**
   * Returns up to `limit` stored keys of expired hash fields, and of packed hashes with an expired
   * field.
   */
  expiredFields(nowMs: number, limit: number): string[] {
    return this.#expiredIn([this.data.live.fieldExpiries], nowMs, limit);
  }

  #expiredIn(indexes: readonly ExpiryIndex[], nowMs: number, limit: number): string[] {
    const { records } = this.data;
    return ExpiryIndex.expiredIn(indexes, nowMs, limit).map((number) => records.key(number));
  }

  evictable(scope: EvictionScope): EvictableKeys {
    return new EvictableKeys(this.data, scope);
  }
}
