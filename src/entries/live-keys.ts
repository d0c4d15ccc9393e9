/** Counts a replica's records that have a value, and indexes those with a TTL by expiry time. */
import { DatabaseCounts } from "./database-counts.ts";
import { ALL_DATABASES } from "./databases.ts";
import { ExpiryIndex } from "./expiry-index.ts";
import type { EntryStore } from "./store/entry-store.ts";

export class LiveKeys {
  readonly expiries = new ExpiryIndex();
  /** Internal keys are indexed apart, because eviction must not find them. */
  readonly internalExpiries = new ExpiryIndex();
  readonly #store: EntryStore;
  readonly #databases = ALL_DATABASES.map(() => new DatabaseCounts());
  #internal = 0;

  constructor(store: EntryStore) {
    this.#store = store;
  }

  /** How many are internal, including the members of collections. */
  get internal(): number {
    return this.#internal;
  }

  /** How many have a TTL, including internal ones. */
  get expiring(): number {
    return this.expiries.size + this.internalExpiries.size;
  }

  countsOf(database: number): DatabaseCounts {
    return this.#databases[database] as DatabaseCounts;
  }

  add(number: number, expiresAtMs: number | undefined): void {
    const database = this.#store.databaseOf(number);
    if (database === undefined) this.#internal += 1;
    else this.countsOf(database).count(expiresAtMs, 1);
    if (expiresAtMs === undefined) return;
    (database === undefined ? this.internalExpiries : this.expiries).add(number, expiresAtMs);
  }

  /** Call this while the record is still in the store. */
  remove(number: number): void {
    const database = this.#store.databaseOf(number);
    if (database === undefined) {
      this.#internal -= 1;
      this.internalExpiries.remove(number);
      return;
    }
    const expiresAtMs = this.#store.records.expiresAtMs(number);
    this.countsOf(database).count(expiresAtMs, -1);
    if (expiresAtMs !== undefined) this.expiries.remove(number);
  }

  renumber(from: number, to: number): void {
    this.expiries.renumber(from, to);
    this.internalExpiries.renumber(from, to);
  }

  /** Releases the memory for record numbers that the store no longer uses. */
  trim(): void {
    this.expiries.trim(this.#store.highest);
    this.internalExpiries.trim(this.#store.highest);
  }
}
