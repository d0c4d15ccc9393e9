/**
 * Tells one watcher about a large flush, without waiting for its sweep. A watcher that may have
 * received any of the hidden keys gets a delete of each before its position moves on. The sweep's
 * own deletes then tell it nothing, so it does not get those.
 */
import { FLUSH_KEY, FlushMarks } from "../entries/flush-marks.ts";
import type { Entry } from "../entries/formats/entry.ts";
import type { KeyRange } from "../entries/key-walk.ts";
import { databaseOf } from "../entries/keys/databases.ts";
import { EVERY_DATABASE } from "../entries/keys/internal-keys.ts";
import type { Replica } from "../entries/replica.ts";

/** Passing this many keys takes a few tenths of a millisecond. */
const PAGE_KEYS = 512;

/**
 * The mark as of a feed's position. A later one must not affect watchers, because an election could
 * still bring its keys back.
 */
export interface CommittedFlush {
  readonly entry: Entry;
  readonly marks: FlushMarks;
  /** The sequence numbers of the writes that have only deleted hidden keys. */
  readonly swept: Set<number>;
}

/** Reads the entry of FLUSH_KEY. Returns undefined if no flush is in progress. */
export function toCommittedFlush(entry: Entry | undefined): CommittedFlush | undefined {
  const marks = FlushMarks.of(entry);
  return entry && marks && { entry, marks, swept: new Set() };
}

export function isFlushEntry({ key }: Entry): boolean {
  return key === FLUSH_KEY;
}

export interface FlushSource {
  readonly flush: CommittedFlush | undefined;
  /** Everything up to this sequence number is committed. */
  readonly position: number;
  /** The committed entries that uncommitted writes have replaced. */
  readonly replaced: readonly Entry[];
}

export class FlushedKeys {
  readonly #feed: FlushSource;
  readonly #prefix: string;
  readonly #isExact: boolean;
  /** The watcher knows of all flushes up to this sequence number. */
  #knownTo = 0;
  /** What is left to walk for this flush, from the last range to the first. */
  #walk: { readonly flush: CommittedFlush; readonly ranges: KeyRange[] } | undefined;

  constructor(feed: FlushSource, prefix: string, isExact: boolean) {
    this.#feed = feed;
    this.#prefix = prefix;
    this.#isExact = isExact;
  }

  /** Records that the watcher has no key that the flushes up to this sequence number hide. */
  know(sequence: number): void {
    this.#knownTo = sequence;
    this.#walk = undefined;
  }

  /** Whether the watcher needs `nextDeletes` before anything else. */
  get areOwed(): boolean {
    const { flush } = this.#feed;
    if (flush === undefined || flush.entry.sequence <= this.#knownTo) return false;
    if (this.#walk?.flush !== flush) {
      const prefixes = flush.marks.prefixes.flatMap((prefix) => this.#sharedWith(prefix));
      this.#walk = { flush, ranges: prefixes.map((prefix) => ({ prefix, after: null })) };
    }
    return this.#walk.ranges.length > 0;
  }

  /** The next page of deletes, which have the version of the mark. Undefined if none are owed. */
  nextDeletes(replica: Replica): Entry[] | undefined {
    if (!this.areOwed || this.#walk === undefined) return undefined;
    const { flush, ranges } = this.#walk;
    const range = ranges.pop() as KeyRange;
    // A mark stays while a member is away, and each watcher that resumes would walk all its keys.
    const count = !replica.hasHiddenKeys ? 0 : this.#isExact ? 1 : PAGE_KEYS;
    const walk = replica.walkStored({ ...range, values: false });
    let entries: Entry[] = walk.take(count).toArray();
    const last = entries[PAGE_KEYS - 1];
    if (last !== undefined) ranges.push({ ...range, after: last.key });
    if (ranges.length === 0) {
      // The walk has missed these, and the watcher may end before their replacements are committed.
      entries = entries.concat(this.#feed.replaced);
      this.know(this.#feed.position);
    }
    const hidden = entries.filter((entry) => flush.marks.hides(entry));
    return hidden.map(({ key }) => ({ ...flush.entry, key, value: undefined }));
  }

  /** Whether this entry belongs to the sweep of a flush that the watcher already knew of. */
  isKnown({ sequence }: Entry): boolean {
    const { flush } = this.#feed;
    if (flush === undefined || flush.entry.sequence > this.#knownTo) return false;
    return sequence > this.#knownTo && flush.swept.has(sequence);
  }

  /** The prefix of the watched keys among those with this one, if there can be any. */
  #sharedWith(flushed: string): string[] {
    const watched = this.#prefix;
    if (watched === EVERY_DATABASE) return [flushed];
    if (databaseOf(watched) !== databaseOf(flushed)) return [];
    if (watched.startsWith(flushed)) return [watched];
    return flushed.startsWith(watched) && !this.#isExact ? [flushed] : [];
  }
}
