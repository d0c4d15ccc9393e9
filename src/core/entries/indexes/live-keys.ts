/** Counts a replica's records that have a value, and indexes those with a TTL by expiry time. */

import { FLUSH_KEY, Flushes } from "../flush-entry.ts";
import type { ImagePart, ImageReader, ImageWriter } from "../formats/image.ts";
import { ALL_DATABASES, type EvictionScope } from "../keys/databases.ts";
import { ChunkedArray } from "../store/chunked-array.ts";
import type { EntryStore } from "../store/entry-store.ts";
import { ExpiryIndex } from "../store/expiry-index.ts";
import { NO_RECORD } from "../store/places.ts";
import { RankedSet } from "../store/ranked-set.ts";
import { CountsSinceFlush } from "./counts-since-flush.ts";
import { DatabaseCounts } from "./database-counts.ts";

export class LiveKeys implements ImagePart {
  /**
   * The expiry times of internal keys. They have their own index, because eviction must not find
   * them.
   */
  readonly internalExpiries = new ExpiryIndex();
  /**
   * The expiry times of hash fields. A large hash has an item for each field with a TTL, and a
   * packed hash has one for its earliest field.
   */
  readonly fieldExpiries = new ExpiryIndex();
  /**
   * The counts of keys written since a flush. Read them through `IndexedStore.sinceFlush`, which
   * first updates them for new flushes.
   */
  readonly sinceFlush: CountsSinceFlush;
  readonly #store: EntryStore;
  readonly #databases = ALL_DATABASES.map(() => new DatabaseCounts());
  /**
   * The expiry indexes by database, so that eviction in one database never has to skip the keys of
   * another.
   */
  readonly #expiries: (ExpiryIndex | undefined)[] = [];
  readonly #positions = new ChunkedArray(Int32Array);
  /** By database, the keys without a TTL, so that eviction finds them without the order of keys. */
  readonly #lasting: (RankedSet | undefined)[] = [];
  #expiringKeys = 0;
  #internal = 0;
  /**
   * The cached flushes, which every read needs. Null if FLUSH_KEY may have changed since they
   * were parsed.
   */
  #flushes: Flushes | undefined | null = null;

  constructor(store: EntryStore) {
    this.#store = store;
    this.sinceFlush = new CountsSinceFlush(store);
  }

  /** The number of internal keys with a value, including the members of collections. */
  get internal(): number {
    return this.#internal;
  }

  get flushes(): Flushes | undefined {
    if (this.#flushes === null) {
      const number = this.#store.find(FLUSH_KEY);
      const entry = number === NO_RECORD ? undefined : this.#store.records.entry(number);
      this.#flushes = Flushes.of(entry);
    }
    return this.#flushes;
  }

  /** The number of records with a TTL, including internal keys and hash fields. */
  get expiring(): number {
    return this.#expiringKeys + this.internalExpiries.size + this.fieldExpiries.size;
  }

  get expiringKeys(): number {
    return this.#expiringKeys;
  }

  expiriesOf(databases: readonly number[]): ExpiryIndex[] {
    return databases.flatMap((database) => this.#expiries[database] ?? []);
  }

  /** Returns disjoint sets of record numbers, which together are the keys in `scope`. */
  numbersIn({ databases, needsTtl }: EvictionScope): (ExpiryIndex | RankedSet)[] {
    const lasting = needsTtl ? [] : databases.flatMap((database) => this.#lasting[database] ?? []);
    return [...this.expiriesOf(databases), ...lasting];
  }

  count({ databases, needsTtl }: EvictionScope): number {
    const sizeOf = (it: number) => (needsTtl ? this.#expiries[it]?.size : this.countsOf(it).keys);
    return databases.reduce((sum, database) => sum + (sizeOf(database) ?? 0), 0);
  }

  countsOf(database: number): DatabaseCounts {
    return this.#databases[database] as DatabaseCounts;
  }

  save(to: ImageWriter): void {
    to.numbers(this.#expiringKeys, this.#internal);
    for (const part of [this.internalExpiries, this.fieldExpiries, this.#positions]) part.save(to);
    for (const database of ALL_DATABASES) {
      this.countsOf(database).save(to);
      to.numbers(this.#lasting[database] ? 1 : 0);
      this.#lasting[database]?.save(to);
      to.numbers(this.#expiries[database] ? 1 : 0);
      this.#expiries[database]?.save(to, true);
    }
  }

  *restore(from: ImageReader): Generator<undefined> {
    this.#expiringKeys = from.integer();
    this.#internal = from.integer();
    this.#flushes = null;
    for (const part of [this.internalExpiries, this.fieldExpiries, this.#positions]) {
      yield* part.restore(from);
    }
    for (const database of ALL_DATABASES) {
      this.countsOf(database).restore(from);
      if (from.integer() === 1) yield* this.#lastingOf(database).restore(from);
      if (from.integer() === 0) continue;
      this.#expiries[database] = new ExpiryIndex(this.#positions);
      yield* this.#expiries[database].restore(from, true);
    }
  }

  /** Counts and indexes a record that has a value. `database` is undefined for an internal key. */
  add(number: number, database: number | undefined, expiresAtMs: number | undefined): void {
    if (database === undefined) this.#countInternal(number, 1);
    else this.#countKey(database, number, expiresAtMs, 1);
    this.#indexFields(number);
    if (expiresAtMs === undefined) return;
    if (database !== undefined) {
      this.#expiries[database] ??= new ExpiryIndex(this.#positions);
      this.#expiries[database].add(number, expiresAtMs);
      this.#expiringKeys += 1;
    } else if (this.#store.records.memberKind(number) === 0)
      this.internalExpiries.add(number, expiresAtMs);
    else this.fieldExpiries.add(number, expiresAtMs);
  }

  /** Does what `remove` and `add` would, for a key that was written with the same expiry time. */
  reindexFields(number: number): void {
    if (this.fieldExpiries.size > 0) this.fieldExpiries.remove(number);
    this.#indexFields(number);
  }

  #indexFields(number: number): void {
    const { records } = this.#store;
    const earliestMs = records.hasMetadata(number) ? records.earliestMs(number) : undefined;
    if (earliestMs !== undefined) this.fieldExpiries.add(number, earliestMs);
  }

  /** Undoes `add`. Call it while the record is still in the store. */
  remove(number: number): void {
    if (this.fieldExpiries.size > 0) this.fieldExpiries.remove(number);
    const database = this.#store.databaseOf(number);
    if (database === undefined) {
      this.#countInternal(number, -1);
      this.internalExpiries.remove(number);
      return;
    }
    const expiresAtMs = this.#store.records.expiresAtMs(number);
    this.#countKey(database, number, expiresAtMs, -1);
    if (expiresAtMs === undefined) return;
    this.#expiries[database]?.remove(number);
    this.#expiringKeys -= 1;
  }

  #countKey(database: number, number: number, expiresAtMs: number | undefined, sign: 1 | -1): void {
    this.countsOf(database).count(expiresAtMs, sign);
    if (!this.sinceFlush.isEmpty) this.sinceFlush.count(database, number, sign);
    if (expiresAtMs === undefined) this.#lastingOf(database).change(number, sign);
  }

  #lastingOf(database: number): RankedSet {
    this.#lasting[database] ??= new RankedSet();
    return this.#lasting[database];
  }

  #countInternal(number: number, sign: 1 | -1): void {
    this.#internal += sign;
    // Drop the cached flushes if this may be FLUSH_KEY. Comparing the length rules out nearly all
    // other keys, without decoding them.
    if (this.#store.records.keyBytes(number) === FLUSH_KEY.length) this.#flushes = null;
  }

  renumber(from: number, to: number): void {
    const database = this.#store.databaseOf(to);
    if (this.#positions.get(from) > 0) {
      this.#expiries[database ?? 0]?.renumber(from, to);
    } else if (database !== undefined && !this.#store.records.isTombstone(to)) {
      this.#lastingOf(database).change(from, -1);
      this.#lastingOf(database).change(to, 1);
    }
    this.internalExpiries.renumber(from, to);
    this.fieldExpiries.renumber(from, to);
  }

  /** Releases the memory for record numbers that the store no longer uses. */
  trim(): void {
    for (const index of [...this.#expiries, ...this.#lasting]) index?.trim(this.#store.highest);
    this.internalExpiries.trim(this.#store.highest);
    this.fieldExpiries.trim(this.#store.highest);
  }
}
