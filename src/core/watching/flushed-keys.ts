/**
 * Tells one watcher about a large flush. Such a flush hides its keys at once with a *flush entry*,
 * and a background *sweep* deletes them later. A watcher that may have any of the hidden keys gets
 * a delete for each before its position advances, and does not get the sweep's deletes again.
 */
import { FLUSH_KEY, Flushes } from "../entries/flush-entry.ts";
import type { Entry } from "../entries/formats/entry.ts";
import type { KeyRange } from "../entries/key-walk.ts";
import { databaseOf } from "../entries/keys/databases.ts";
import { EVERY_DATABASE } from "../entries/keys/internal-keys.ts";
import type { Replica } from "../entries/replica.ts";

/** The keys in one page of deletes. Reading them takes a few tenths of a millisecond. */
const PAGE_KEYS = 512;

/**
 * The flush entry as of a feed's committed position. An
 * uncommitted flush entry must not affect watchers, because an election could still undo the flush.
 */
export interface CommittedFlush {
  readonly entry: Entry;
  readonly flushes: Flushes;
  /** The sequence numbers of the writes that have only deleted hidden keys. */
  readonly swept: Set<number>;
}

/** Reads the entry of FLUSH_KEY. Returns undefined if no flush is in progress. */
export function toCommittedFlush(entry: Entry | undefined): CommittedFlush | undefined {
  const flushes = Flushes.of(entry);
  return entry && flushes && { entry, flushes, swept: new Set() };
}

export function isFlushEntry({ key }: Entry): boolean {
  return key === FLUSH_KEY;
}

/** The entry that tells a following backup which databases this flush has emptied, if any. */
export function summaryOfFlush({ entry, flushes }: CommittedFlush): Entry | undefined {
  const { key, epoch, sequence } = entry;
  const own = [...flushes.databases].filter(([, version]) => version.sequence === sequence);
  const value = JSON.stringify(own.map(([database]) => database));
  return own.length === 0 ? undefined : { key, value, epoch, sequence };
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
  /** The key ranges that are still to be scanned for this flush. They are taken from the end. */
  #walk: { readonly flush: CommittedFlush; readonly ranges: KeyRange[] } | undefined;

  constructor(feed: FlushSource, prefix: string, isExact: boolean) {
    this.#feed = feed;
    this.#prefix = prefix;
    this.#isExact = isExact;
  }

  /** Records that the watcher holds none of the keys flushed up to this sequence number. */
  know(sequence: number): void {
    this.#knownTo = sequence;
    this.#walk = undefined;
  }

  /** Whether the watcher needs `nextDeletes` before anything else. */
  get hasUnsentDeletes(): boolean {
    const { flush } = this.#feed;
    if (flush === undefined || flush.entry.sequence <= this.#knownTo) return false;
    if (this.#walk?.flush !== flush) {
      const prefixes = flush.flushes.prefixes.flatMap((prefix) => this.#sharedWith(prefix));
      this.#walk = { flush, ranges: prefixes.map((prefix) => ({ prefix, after: null })) };
    }
    return this.#walk.ranges.length > 0;
  }

  /**
   * The next page of deletes for flushed keys, with the flush's version. Undefined if none is left.
   */
  nextDeletes(replica: Replica): Entry[] | undefined {
    if (!this.hasUnsentDeletes || this.#walk === undefined) return undefined;
    const { flush, ranges } = this.#walk;
    const range = ranges.pop() as KeyRange;
    // Skip the scan if no hidden key is left. While a member is away, the flush entry remains even
    // after its keys are deleted, so each resuming watcher would otherwise scan the whole range.
    const count = !replica.hasHiddenKeys ? 0 : this.#isExact ? 1 : PAGE_KEYS;
    const walk = replica.walkStored({ ...range, values: false });
    let entries: Entry[] = walk.take(count).toArray();
    const last = entries[PAGE_KEYS - 1];
    if (last !== undefined) ranges.push({ ...range, after: last.key });
    if (ranges.length === 0) {
      // Add the entries that uncommitted writes have replaced. The scan has missed these entries,
      // and the watch may end before the writes commit.
      entries = entries.concat(this.#feed.replaced);
      this.know(this.#feed.position);
    }
    const hidden = entries.filter((entry) => flush.flushes.hides(entry));
    return hidden.map(({ key }) => ({ ...flush.entry, key, value: undefined }));
  }

  /**
   * Whether this entry is the background delete of a flushed key that the watcher knows is gone.
   */
  isKnown({ sequence }: Entry): boolean {
    const { flush } = this.#feed;
    if (flush === undefined || flush.entry.sequence > this.#knownTo) return false;
    return sequence > this.#knownTo && flush.swept.has(sequence);
  }

  /**
   * Intersects the watched prefix with a flushed one. The result is empty if no key can have both.
   */
  #sharedWith(flushed: string): string[] {
    const watched = this.#prefix;
    if (watched === EVERY_DATABASE) return [flushed];
    if (databaseOf(watched) !== databaseOf(flushed)) return [];
    if (watched.startsWith(flushed)) return [watched];
    return flushed.startsWith(watched) && !this.#isExact ? [flushed] : [];
  }
}
