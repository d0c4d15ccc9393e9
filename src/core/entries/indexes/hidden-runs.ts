/**
 * Finds the runs of neighboring keys that a flush entry hides, so that listings can jump over them.
 * The search compares only versions. Long runs are cached, so only the first listing has to scan
 * each.
 */

import { PAST_ALL_KEYS } from "#base/encoding/binary-keys.ts";
import { countWhile } from "#base/structures/arrays.ts";
import { madeProgress } from "#base/work/progress.ts";
import { type Flushes, isUpTo } from "../flush-entry.ts";
import type { Version } from "../formats/version.ts";
import { databaseOf, storedKey } from "../keys/databases.ts";
import { compareKeys } from "../keys/key-order.ts";
import type { EntryStore } from "../store/entry-store.ts";
import type { Records } from "../store/records.ts";
import type { CountsSinceFlush } from "./counts-since-flush.ts";
import type { LiveKeys } from "./live-keys.ts";
import type { VersionOrder } from "./version-order.ts";

/** One call reads at most this many records, which takes a few tenths of a millisecond. */
const READ_AT_ONCE = 2_048;
/** The shortest run of hidden keys that is cached. A shorter one is cheaper to scan again. */
const RUN_KEYS_MIN = 64;
/**
 * The most cached runs in one database. Each write into a run splits it, and at this limit all the
 * database's runs are forgotten.
 */
const RUNS_MAX = 4_096;

/**
 * The most entries that are scanned to find the keys written since a flush. Scanning this many
 * takes a few milliseconds. If more entries are newer than the flush entry, the scan is skipped.
 */
const NEWER_ENTRIES_MAX = 65_536;

/** Every stored key from `first` to below `end` is hidden. */
interface Run {
  readonly first: string;
  readonly end: string;
}

/** The parts of IndexedStore that HiddenRuns needs. */
interface Data {
  readonly store: EntryStore;
  readonly records: Records;
  readonly live: LiveKeys;
  readonly byVersion: VersionOrder;
  readonly sinceFlush: CountsSinceFlush;
}

/** The keys of one database; see KeyRanks. */
interface Ranks {
  readonly size: number;
  rank(key: string): number;
  keyAt(rank: number): string;
  numberAt(rank: number): number;
}

export class HiddenRuns {
  readonly #data: Data;
  /** The cached runs of hidden keys, by database and in key order. */
  readonly #runs = new Map<number, Run[]>();
  /** The version of the flushes for which the cached runs were found. */
  #version: Version | undefined;

  constructor(data: Data) {
    this.#data = data;
  }

  get isEmpty(): boolean {
    return this.#runs.size === 0;
  }

  /**
   * Returns how many consecutive keys of a database are hidden, from this rank on. The work per
   * call is limited, so the run may be longer than the result.
   */
  lengthAt(ranks: Ranks, rank: number): number {
    const flushes = this.#currentFlushes();
    if (flushes === undefined) return 0;
    const { records } = this.#data;
    const flush = flushes.hidingRecord(records, ranks.numberAt(rank));
    if (flush === undefined) return 0;
    const key = ranks.keyAt(rank);
    const database = databaseOf(key);
    if (this.#data.sinceFlush.of(database)?.keys === 0) return ranks.size - rank;
    const runs = this.#runs.getOrInsertComputed(database, () => this.#between(database, flushes));
    const at = endedBy(runs, key);
    const next = runs[at];
    const nextRank = next === undefined ? ranks.size : ranks.rank(next.first);
    if (next !== undefined && nextRank <= rank) return ranks.rank(next.end) - rank;
    const limit = Math.min(rank + READ_AT_ONCE, nextRank, ranks.rank(flush.prefix + PAST_ALL_KEYS));
    let end = rank + 1;
    while (end < limit && isUpTo(records.clientVersion(ranks.numberAt(end)), flush)) end++;
    madeProgress();
    if (end - rank < RUN_KEYS_MIN || runs.length >= RUNS_MAX) return end - rank;
    const run = { first: key, end: `${ranks.keyAt(end - 1)}\0` };
    const previous = runs[at - 1];
    if (previous === undefined || ranks.rank(previous.end) < rank) runs.splice(at, 0, run);
    else runs[at - 1] = { first: previous.first, end: run.end };
    return end - rank;
  }

  /**
   * Splits the cached run that contains this key, which is now visible. Call it after a client key
   * was given a value.
   */
  written(key: string, database: number): void {
    const runs = this.#currentFlushes() && this.#runs.get(database);
    if (runs === undefined) return;
    const at = endedBy(runs, key);
    const run = runs[at];
    if (run === undefined || compareKeys(key, run.first) < 0) return;
    if (runs.length >= RUNS_MAX) this.#runs.delete(database);
    else runs.splice(at, 1, { first: run.first, end: key }, { first: `${key}\0`, end: run.end });
  }

  /**
   * Returns the hidden runs of a flushed database, as the ranges between the keys that were written
   * since the flush. Returns none if those keys are too many or too costly to find.
   */
  #between(database: number, flushes: Flushes): Run[] {
    const { store, records, byVersion } = this.#data;
    const flushed = flushes.databases.get(database)?.sequence;
    if (flushed === undefined || byVersion.countAbove(flushed) > NEWER_ENTRIES_MAX) return [];
    const isNewKey = (it: number) => !records.isTombstone(it) && store.databaseOf(it) === database;
    const numbers = byVersion.above(flushed).filter(isNewKey).take(RUNS_MAX).toArray();
    if (numbers.length > RUNS_MAX / 2) return [];
    const keys = numbers.map((number) => records.key(number)).sort(compareKeys);
    const prefix = storedKey(database, "");
    const firsts = [prefix, ...keys.map((key) => `${key}\0`)];
    return firsts.map((first, at) => ({ first, end: keys[at] ?? prefix + PAST_ALL_KEYS }));
  }

  /**
   * Returns the current flushes. If they have changed, it forgets the cached runs, because an
   * election may have discarded the flush entry that hid those keys.
   */
  #currentFlushes(): Flushes | undefined {
    const flushes = this.#data.live.flushes;
    const version = flushes?.version;
    if (version?.epoch === this.#version?.epoch && version?.sequence === this.#version?.sequence) {
      return flushes;
    }
    this.#runs.clear();
    this.#version = version;
    return flushes;
  }
}

/** Returns how many of the sorted runs end at or before the key. */
function endedBy(runs: readonly Run[], key: string): number {
  return countWhile(runs.length, (at) => compareKeys((runs[at] as Run).end, key) <= 0);
}
