/** The large flushes whose keys a member may still have; see engine/flush/DESIGN.md. */
import { type Entry, versionOf } from "./formats/entry.ts";
import { compareVersions, type Version } from "./formats/version.ts";
import { clientKey, databaseOf } from "./keys/databases.ts";
import { covers, INTERNAL_PREFIX } from "./keys/internal-keys.ts";
import type { Records } from "./store/records.ts";

export const FLUSH_KEY = `${INTERNAL_PREFIX}flush`;

/** The value of FLUSH_KEY is a list of these, as JSON. */
interface StoredMark {
  readonly prefix: string;
  /** Absent if it is the entry's version, which a request does not know while it runs. */
  readonly version?: Version;
}

function isWhole({ prefix }: StoredMark): boolean {
  return clientKey(prefix) === "";
}

type Mark = Required<StoredMark>;

/** This class alone decides which keys are hidden. Readers get its verdict from `Replica`. */
export class FlushMarks {
  /** That of their entry. No flush among them is newer. */
  readonly version: Version;
  readonly #marks: readonly Mark[];

  private constructor(stored: readonly StoredMark[], own: Version) {
    this.version = own;
    this.#marks = stored.map(({ prefix, version = own }) => ({ prefix, version }));
  }

  /** Reads the entry of FLUSH_KEY. Returns undefined if no flush is in progress. */
  static of(entry: Entry | undefined): FlushMarks | undefined {
    if (entry?.value === undefined) return undefined;
    return new FlushMarks(JSON.parse(entry.value), versionOf(entry));
  }

  /** The value of FLUSH_KEY that adds a flush of these stored prefixes to the earlier ones. */
  static format(prefixes: readonly string[], earlier: FlushMarks | undefined): string {
    const kept = (earlier ? earlier.#marks : []).filter(({ prefix }) => !prefixes.includes(prefix));
    return JSON.stringify([...kept, ...prefixes.map((prefix) => ({ prefix }))]);
  }

  get prefixes(): string[] {
    return this.#marks.map(({ prefix }) => prefix);
  }

  /** The version of the last flush of each whole database. */
  get databases(): Map<number, Version> {
    const whole = this.#marks.filter(isWhole);
    return new Map(whole.map(({ prefix, version }) => [databaseOf(prefix), version]));
  }

  /** Whether any flush has covered only a part of a database. */
  get hasParts(): boolean {
    return !this.#marks.every(isWhole);
  }

  /** The value of FLUSH_KEY without those flushes, or undefined if no other is left. */
  withoutParts(): string | undefined {
    const whole = this.#marks.filter(isWhole);
    return whole.length === 0 ? undefined : JSON.stringify(whole);
  }

  /** Whether the last flush of this database has covered only a prefix. */
  coversPartOf(database: number): boolean {
    const last = this.#marks.findLast(({ prefix }) => databaseOf(prefix) === database);
    return last !== undefined && !isWhole(last);
  }

  hides(entry: Entry | undefined): boolean {
    return entry?.value !== undefined && this.#hiding(entry.key, versionOf(entry)) !== undefined;
  }

  /** A mark that hides this record, if there is one. It decodes no value. */
  hidingRecord(records: Records, number: number, key?: string): Mark | undefined {
    const written = records.clientVersion(number);
    if (compareVersions(written, this.version) > 0 || records.isTombstone(number)) return undefined;
    return this.#hiding(key ?? records.key(number), written);
  }

  #hiding(key: string, written: Version): Mark | undefined {
    return this.#marks.find((mark) => isUpTo(written, mark) && covers(mark.prefix, key));
  }
}

/** Whether a value with this client version is hidden, given that the mark covers its key. */
export function isUpTo(written: Version, { version }: Mark): boolean {
  return compareVersions(written, version) <= 0;
}

/** What a walk yields for a hidden entry, so that its caller can pause among many of them. */
export function masked({ key, epoch, sequence }: Entry): Entry {
  return { key, value: undefined, epoch, sequence };
}
