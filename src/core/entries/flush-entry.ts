/**
 * A large flush (such as FLUSHDB) first stores a *flush entry*, which hides all older keys with a
 * prefix. Those keys are then deleted in the background. This file reads that entry, which lists
 * the flushes whose keys a group member may still have; see engine/flush/DESIGN.md.
 */
import { type Entry, versionOf } from "./formats/entry.ts";
import { compareVersions, type Version } from "./formats/version.ts";
import { clientKey, databaseOf } from "./keys/databases.ts";
import { covers, INTERNAL_PREFIX } from "./keys/internal-keys.ts";
import type { Records } from "./store/records.ts";

export const FLUSH_KEY = `${INTERNAL_PREFIX}flush`;

/** One flush. The value of FLUSH_KEY is a JSON list of them. */
interface StoredFlush {
  readonly prefix: string;
  /**
   * The version of the flush. If absent, the flush has the version of the FLUSH_KEY entry itself.
   * The flushing request leaves it out, because it does not know that version while it runs.
   */
  readonly version?: Version;
}

function isWhole({ prefix }: StoredFlush): boolean {
  return clientKey(prefix) === "";
}

type Flush = Required<StoredFlush>;

/**
 * The current flushes. Only this class decides which keys they hide; readers ask through
 * `Replica`.
 */
export class Flushes {
  /** The version of the flush entry. None of its flushes is newer. */
  readonly version: Version;
  readonly #all: readonly Flush[];

  private constructor(stored: readonly StoredFlush[], own: Version) {
    this.version = own;
    this.#all = stored.map(({ prefix, version = own }) => ({ prefix, version }));
  }

  /** Reads the entry of FLUSH_KEY. Returns undefined if no flush is in progress. */
  static of(entry: Entry | undefined): Flushes | undefined {
    if (entry?.value === undefined) return undefined;
    return new Flushes(JSON.parse(entry.value), versionOf(entry));
  }

  /**
   * Returns the value of FLUSH_KEY that adds a flush of these stored prefixes to the earlier ones.
   */
  static format(prefixes: readonly string[], earlier: Flushes | undefined): string {
    const kept = (earlier ? earlier.#all : []).filter(({ prefix }) => !prefixes.includes(prefix));
    return JSON.stringify([...kept, ...prefixes.map((prefix) => ({ prefix }))]);
  }

  get prefixes(): string[] {
    return this.#all.map(({ prefix }) => prefix);
  }

  /** By database, the version of the last flush that covered the whole database. */
  get databases(): Map<number, Version> {
    const whole = this.#all.filter(isWhole);
    return new Map(whole.map(({ prefix, version }) => [databaseOf(prefix), version]));
  }

  /** Whether any flush has covered only a part of a database. */
  get hasParts(): boolean {
    return !this.#all.every(isWhole);
  }

  /**
   * Returns the value of FLUSH_KEY with only the flushes of whole databases, or undefined if there
   * are none.
   */
  withoutParts(): string | undefined {
    const whole = this.#all.filter(isWhole);
    return whole.length === 0 ? undefined : JSON.stringify(whole);
  }

  /** Whether the last flush of this database has covered only a prefix. */
  coversPartOf(database: number): boolean {
    const last = this.#all.findLast(({ prefix }) => databaseOf(prefix) === database);
    return last !== undefined && !isWhole(last);
  }

  hides(entry: Entry | undefined): boolean {
    return entry?.value !== undefined && this.#hiding(entry.key, versionOf(entry)) !== undefined;
  }

  /**
   * Returns a flush that hides this record, if any, without decoding the record's
   * value.
   */
  hidingRecord(records: Records, number: number, key?: string): Flush | undefined {
    const written = records.clientVersion(number);
    if (compareVersions(written, this.version) > 0 || records.isTombstone(number)) return undefined;
    return this.#hiding(key ?? records.key(number), written);
  }

  #hiding(key: string, written: Version): Flush | undefined {
    return this.#all.find((flush) => isUpTo(written, flush) && covers(flush.prefix, key));
  }
}

/**
 * Whether a value with this client version was written no later than the flush. If so, the flush
 * hides the value, provided that the key has its prefix.
 */
export function isUpTo(written: Version, { version }: Flush): boolean {
  return compareVersions(written, version) <= 0;
}

/**
 * Returns the entry without its value. A walk yields that for a hidden entry, so that its caller
 * can pause within a long run of hidden keys.
 */
export function masked({ key, epoch, sequence }: Entry): Entry {
  return { key, value: undefined, epoch, sequence };
}
