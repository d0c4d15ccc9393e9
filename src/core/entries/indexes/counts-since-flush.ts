/**
 * Counts the keys that were written to a database after a flush of the whole database. The counts
 * are derived from the entries alone, so every replica has them, no matter how it received the
 * flush entry.
 */
import { madeProgress } from "#base/work/progress.ts";
import type { Flushes } from "../flush-entry.ts";
import { clientVersionAt } from "../formats/body.ts";
import { compareVersions, type Version } from "../formats/version.ts";
import type { EntryStore } from "../store/entry-store.ts";
import { DatabaseCounts } from "./database-counts.ts";
import type { VersionOrder } from "./version-order.ts";

interface Flushed {
  readonly version: Version;
  readonly counts: DatabaseCounts;
}

export class CountsSinceFlush {
  readonly #store: EntryStore;
  #flushes: Flushes | undefined;
  #databases = new Map<number, Flushed>();

  constructor(store: EntryStore) {
    this.#store = store;
  }

  get isEmpty(): boolean {
    return this.#databases.size === 0;
  }

  /**
   * Returns the counts of the keys since the flush. Undefined unless a flush entry covers the whole
   * database.
   */
  of(database: number): DatabaseCounts | undefined {
    return this.#databases.get(database)?.counts;
  }

  /** Counts a key that was added, or with `sign` −1, is about to be removed. */
  count(database: number, number: number, sign: 1 | -1): void {
    const flushed = this.#databases.get(database);
    if (flushed === undefined || !this.#isNewer(number, flushed.version)) return;
    flushed.counts.count(this.#store.records.expiresAtMs(number), sign);
  }

  /**
   * Switches to these flushes. Each new flush entry costs a pass over the entries that are newer
   * than it.
   */
  follow(flushes: Flushes | undefined, byVersion: VersionOrder): void {
    if (flushes === this.#flushes) return;
    const earlier = this.#databases;
    const added = new Map<number, Flushed>();
    this.#flushes = flushes;
    this.#databases = new Map();
    for (const [database, version] of flushes?.databases ?? []) {
      const known = earlier.get(database);
      const isKnown = known !== undefined && compareVersions(known.version, version) === 0;
      const flushed = isKnown ? known : { version, counts: new DatabaseCounts() };
      this.#databases.set(database, flushed);
      if (!isKnown) added.set(database, flushed);
    }
    for (const { number, counts } of this.#newer(added, byVersion)) {
      counts.count(this.#store.records.expiresAtMs(number), 1);
    }
  }

  /**
   * Yields the record numbers of all keys that were written to a flushed database after its flush.
   */
  numbers(byVersion: VersionOrder): IteratorObject<number> {
    return this.#newer(this.#databases, byVersion).map(({ number }) => number);
  }

  *#newer(databases: ReadonlyMap<number, Flushed>, byVersion: VersionOrder) {
    if (databases.size === 0) return;
    const store = this.#store;
    const sequences = databases.values().map(({ version }) => version.sequence);
    for (const number of byVersion.above(sequences.reduce((a, b) => Math.min(a, b)))) {
      madeProgress();
      if (store.records.isTombstone(number)) continue;
      const flushed = databases.get(store.databaseOf(number) ?? -1);
      if (flushed && this.#isNewer(number, flushed.version)) {
        yield { number, counts: flushed.counts };
      }
    }
  }

  /**
   * Whether the record was written after the flush entry, and so is visible. This is the opposite
   * of `Flushes.hides`, but does not decode the record.
   */
  #isNewer(number: number, flush: Version): boolean {
    const { records } = this.#store;
    const sequence = records.sequence(number);
    if (sequence <= flush.sequence) return false;
    const { bytes, bodyStart } = records.body(number);
    const written = clientVersionAt(bytes, bodyStart) ?? { epoch: records.epoch(number), sequence };
    return compareVersions(written, flush) > 0;
  }
}
