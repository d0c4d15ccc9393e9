/**
 * One watcher of a group: its position and its unread events. The buffer is limited, so a watcher
 * that reads too slowly later receives only the net changes.
 */

import type { Scheduler } from "#base/scheduling/scheduler.ts";
import { INJECTED_BUG } from "../contracts/injected-bug.ts";
import {
  NOW,
  type Watch,
  type WatchEvent,
  type WatchOptions,
} from "../contracts/requests/watch.ts";
import { chunkedBytes } from "../entries/formats/chunks.ts";
import type { Entry } from "../entries/formats/entry.ts";
import { asInitial, type ReadEntry } from "../entries/formats/reading.ts";
import { EVERY_DATABASE } from "../entries/keys/internal-keys.ts";
import type { Replica } from "../entries/replica.ts";
import type { ScannedPage, VersionScan } from "../entries/version-scan.ts";
import { DroppedDeletes } from "./dropped-deletes.ts";
import { EventWaiter } from "./event-waiter.ts";
import { FlushedKeys, type FlushSource, isFlushEntry, summaryOfFlush } from "./flushed-keys.ts";
import type { Standing } from "./resuming.ts";
import { ScanScheduler } from "./scan-scheduler.ts";
import { BEGUN, type ResumeToken, readToken, shorten } from "./token.ts";
import { hasChunks, UnreadEvents } from "./unread-events.ts";

/**
 * Limits on unread live events: the number of entries, and their values' size in UTF-16 code units.
 */
const WAITING_MAX = { entries: 1_000, units: 1024 * 1024 };
/** The same for a backup that follows, which must take a whole round of long pipelines. */
const FOLLOWING_MAX = { entries: 32_000, units: 8 * 1024 * 1024 };
/**
 * A watcher that has fallen behind gets the changes that it missed as one merged event. If that
 * event would exceed these limits, the watcher gets a reset and all keys instead.
 */
const GATHERED_MAX = { entries: 10_000, units: 8 * 1024 * 1024 };
/**
 * The size limit of a live event. Only a write to many large strings exceeds it. The watch then
 * goes back to scanning instead of queuing the event.
 */
const EVENT_UNITS_MAX = 128 * 1024 * 1024;

/** One page of the entries above a position. */
export interface Page {
  readonly entries: readonly Entry[];
  /** Everything committed up to this sequence number has been returned. */
  readonly position: number;
  /** Whether this is the last page, after which the watcher receives each write. */
  readonly live: boolean;
}

export type Scanner = Pick<GroupWatch, "prefix" | "follows" | "dropped" | "flushed" | "readPage">;

export interface WatchedFeed extends FlushSource {
  /** Live watchers have received everything up to this sequence number. */
  readonly position: number;
  /** Whether the feed knows the committed state, so that watchers may scan. */
  readonly started: boolean;
  /** Tombstones up to this sequence number may have been dropped. */
  readonly forgotten: number;
  /** When this changes, committed writes may have been lost and their sequence numbers reused. */
  readonly historyId: string;
  /** The watchers' unread pages. The feed hands them committed entries before they are replaced. */
  readonly unread: Set<UnreadEvents>;
  token(sequence: number): string;
  /** Call it only once the feed has started. A watch whose token is `later` must wait. */
  judge(token: ResumeToken, watch: GroupWatch): Standing;
  read(entries: Iterable<Entry>): ReadEntry[];
  committedAt(key: string): Entry | undefined;
  /** Returns undefined if the watcher must wait until it is woken. */
  scan(position: number, scanner: Scanner): Page | undefined;
  /** The dropped deletes of keys and members after this position; undefined if any is unknown. */
  droppedAfter(position: number): Entry[] | undefined;
  leave(watch: GroupWatch): void;
}

export interface Size {
  readonly entries: number;
  readonly units: number;
}

const NOTHING: Size = { entries: 0, units: 0 };

export class GroupWatch implements Watch {
  readonly prefix: string;
  readonly requireLeader: boolean;
  readonly follows: boolean;
  /** The deletes whose tombstones were dropped during the scan. It is set only for a backup. */
  readonly dropped: DroppedDeletes | undefined;
  readonly flushed: FlushedKeys;
  readonly #waiter = new EventWaiter<WatchEvent>();
  /** Called when more events may be available, or when the watch has closed. */
  onWake = this.#waiter.wake;
  readonly #feed: WatchedFeed;
  /** Everything committed up to this sequence number has been read. */
  #position: number;
  /**
   * Keys that were deleted up to this sequence number were already gone when the initial scan
   * began.
   */
  #begunAt = 0;
  /** Whether the client has a complete state, which must not be mixed with part of a later one. */
  #whole: boolean;
  #live = false;
  /** Whether the client still has to be sent `catching-up`, because the watch has fallen behind. */
  #mustAnnounceGap: boolean;
  #waiting: WatchEvent[] = [];
  #waitingSize = NOTHING;
  /** The rest of a page with large strings, which is delivered before any other event. */
  #unread: UnreadEvents | undefined;
  /**
   * The changes that a scan has collected for a client with a complete state, oldest first. A key
   * that changes again during the scan keeps only its later entry.
   */
  readonly #gathered = new Map<string, Entry>();
  /** The position that the client has reached, saved while a scan collects changes for it. */
  #gatheredFrom: number | undefined;
  #gatheredSize = NOTHING;
  #historyId: string;
  /** The token that the watch resumes from, until the feed has shown that it has that position. */
  #unjudged: ResumeToken | undefined;
  readonly #waitingMax: Size;
  readonly #exact: boolean;
  /** Whether the watch skips the history, and starts at the feed's position at the first read. */
  #fromNow: boolean;
  readonly #pace: ScanScheduler;
  readonly #pacer: Scheduler["pacer"];
  /** The scan's state while it is partway through the batch that follows `#position`. */
  #inBatch: VersionScan | undefined;
  #pages = 0;
  /**
   * The feed's position when the initial scan began. Entries up to this position are initial state,
   * so each key is sent only once, and deletes are left out.
   */
  #initialUpTo = 0;

  /** Throws `invalid_request` for a malformed token. */
  constructor(feed: WatchedFeed, options: WatchOptions, scheduler: Scheduler) {
    const { after, prefix, exact = false, requireLeader = false, watches = 1 } = options;
    const asked = after === undefined || after === NOW ? undefined : readToken(after);
    // A scan from 0 has no deletes, but a backup may have kept the lines after its last mark.
    const mayHaveKeys = options.follows === true && asked?.sequence === 0;
    const isKnown = asked?.historyId === shorten(feed.historyId) && !mayHaveKeys;
    this.#exact = exact;
    this.#fromNow = after === NOW || exact;
    this.#feed = feed;
    this.#historyId = feed.historyId;
    this.follows = options.follows === true;
    const { entries, units } = this.follows ? FOLLOWING_MAX : WAITING_MAX;
    this.#waitingMax = { entries: entries / watches, units: units / watches };
    this.prefix = prefix;
    this.dropped = prefix === EVERY_DATABASE ? new DroppedDeletes() : undefined;
    this.#pacer = scheduler.pacer;
    this.#pace = new ScanScheduler(
      scheduler,
      this.dropped !== undefined,
      options.isUrgent === true,
    );
    this.#position = isKnown ? asked.sequence : 0;
    this.#whole = isKnown;
    this.#unjudged = isKnown ? asked : undefined;
    this.flushed = new FlushedKeys(feed, prefix, exact);
    // A resumed watch normally gets a flush's deletes again, because a token from release 0.9 may
    // point past a flush although the client still has the flushed keys. An urgent watch skips
    // those deletes, because it continues a watch that had caught up, as a following backup does.
    if (options.isUrgent || this.follows) this.flushed.know(this.#position);
    this.#mustAnnounceGap = asked !== undefined;
    this.requireLeader = requireLeader;
    if (asked !== undefined && !isKnown) {
      // The client's state can't be continued.
      this.#waiting.push({ type: "reset", token: feed.token(0) });
    }
  }

  next(): Promise<readonly WatchEvent[]> {
    return this.#waiter.next(() => this.take());
  }

  /** How many pages the watch has scanned, including those without a matching key. */
  get pages(): number {
    return this.#pages;
  }

  /** The token of the committed state, if the client has taken every event up to it. */
  get current(): string | undefined {
    const feed = this.#feed;
    const isDrained = this.#live && this.#waiting.length === 0 && this.#unread === undefined;
    return isDrained && feed.started ? feed.token(feed.position) : undefined;
  }

  get closed(): boolean {
    return this.#waiter.closed;
  }

  /** Returns the events that are available now. No more arrive until `onWake` is called. */
  take(): readonly WatchEvent[] {
    if (this.#unread !== undefined) return this.#takeUnread(this.#unread);
    const opensGap = this.#mustAnnounceGap && INJECTED_BUG !== "gap-unannounced";
    this.#mustAnnounceGap = false;
    const taken = this.#takeEvents();
    const events: readonly WatchEvent[] = opensGap ? [{ type: "catching-up" }, ...taken] : taken;
    if (this.follows || !events.some(hasChunks)) return events;
    this.#unread = new UnreadEvents(events, (key) => this.#feed.committedAt(key));
    this.#feed.unread.add(this.#unread);
    return this.#takeUnread(this.#unread);
  }

  #takeUnread(unread: UnreadEvents): readonly WatchEvent[] {
    // Wait: the replica has changed, and `scanAgain` will soon reset this watch.
    if (!this.#feed.started) return [];
    const events = unread.take();
    if (unread.isEmpty) this.#dropUnread();
    return events;
  }

  #dropUnread(): void {
    if (this.#unread !== undefined) this.#feed.unread.delete(this.#unread);
    this.#unread = undefined;
  }

  #takeEvents(): readonly WatchEvent[] {
    for (;;) {
      const pages = this.#pages;
      const events = this.#waiting.length > 0 || this.#live ? this.#takeWaiting() : this.#scan();
      // Keep scanning after a page without matching keys, because nothing would wake the watch to
      // read the next page.
      const continues = !this.#live && this.#pages > pages;
      if (events.length > 0 || !continues) {
        return events;
      }
    }
  }

  close(): void {
    if (this.#waiter.close()) {
      this.#dropUnread();
      this.#leaveBatch();
      this.#feed.leave(this);
      this.onWake();
    }
  }

  /** Signals that the feed has advanced, so a scan can continue. */
  readonly wake = (): void => this.onWake();

  /** Queues a committed write whose entries match this watch's prefix. */
  notify(entries: readonly Entry[], size: Size, eventOf: () => WatchEvent): void {
    if (!this.#live || (this.#exact && !entries.some(({ key }) => key === this.prefix))) {
      return;
    }
    this.#waitingSize = sum(this.#waitingSize, size);
    const isFull = isAbove(this.#waitingSize, this.#waitingMax) && this.#waiting.length > 0;
    if (isFull || size.units > EVENT_UNITS_MAX) this.#leaveLive();
    else this.#waiting.push(eventOf());
    this.onWake();
  }

  /**
   * Reads the scan's next page. If the scheduler defers it, returns undefined and wakes the watch
   * later.
   */
  readPage(replica: Replica, upTo: number): ScannedPage | undefined {
    const position = this.#position;
    const lacksFlush = this.flushed.hasUnsentDeletes;
    const missing = missingIndex(replica, position, lacksFlush);
    if (missing !== undefined) {
      replica.indexes.whenBuilt(missing, this.#pacer, this.wake);
      return undefined;
    }
    const backlog = { replica, position, upTo, isWhole: this.#whole, lacksFlush };
    return this.#pace.run(backlog, this.wake, (quota) => {
      this.#pages += 1;
      const deletes = this.flushed.nextDeletes(replica);
      if (deletes !== undefined) return { entries: deletes, end: position, covers: () => false };
      const scan = this.#inBatch ?? replica.scan();
      const page = scan.next(position, upTo, quota);
      this.#inBatch = scan.isInsideBatch ? scan : undefined;
      return page;
    });
  }

  #leaveBatch(): void {
    this.#inBatch?.close();
    this.#inBatch = undefined;
  }

  noteDropped(tombstone: Entry): void {
    const isNeeded = tombstone.sequence > this.#position && !this.flushed.isKnown(tombstone);
    if (isNeeded) this.dropped?.add(tombstone);
  }

  /** Called when a flush is committed. The watch goes back to scanning, which sends the deletes. */
  noteFlush(): void {
    if (this.#live && !this.#takesFlush && this.flushed.hasUnsentDeletes) this.#leaveLive();
  }

  get #takesFlush(): boolean {
    return this.follows && this.#live && this.#feed.flush?.flushes.hasParts === false;
  }

  /** Called after the other entries of the flush's write, because the flush hides those too. */
  queueFlush(): void {
    const { flush } = this.#feed;
    if (flush === undefined || !this.#takesFlush) return;
    this.flushed.know(flush.entry.sequence);
    const summary = summaryOfFlush(flush);
    if (summary === undefined) return;
    this.#waiting.push({ type: "changes", token: "", entries: [summary] });
    this.onWake();
  }

  /** Resets a watch that still waits for the later epoch of its token. */
  rejectToken(): void {
    if (this.#unjudged === undefined) return;
    this.#waiting = [this.#reset()];
    this.onWake();
  }

  /** Switches back to scanning, because the feed was interrupted. */
  scanAgain(): void {
    this.dropped?.abandon();
    this.#initialUpTo = 0;
    // A client that has only part of the first batch needs a reset. It has no position yet, so it
    // could not be told which of its keys were deleted.
    const isLost = this.#inBatch !== undefined && this.#position === 0 && !this.#whole;
    this.#leaveBatch();
    this.#leaveLive();
    // Unread events also need a reset, because the chunks of their strings may be gone.
    if (isLost || this.#unread !== undefined) this.#waiting = [this.#reset()];
    this.#dropUnread();
  }

  /** Drops the queued events, and goes back to scanning from the last position that was read. */
  #leaveLive(): void {
    if (this.#live) {
      this.#position = this.#readUpTo();
      if (this.follows && this.#waiting.some(hasFlush) && INJECTED_BUG !== "flush-dropped") {
        // The client now needs that flush's deletes after all, and nobody has collected them.
        this.flushed.know(this.#position);
        this.dropped?.abandon();
      }
      this.#live = false;
      this.#mustAnnounceGap = true;
      this.#waiting = [];
      this.#waitingSize = NOTHING;
    }
    // The collected changes are discarded below, so any deletes of a flush must be sent again.
    if (this.#gatheredFrom !== undefined) this.flushed.know(0);
    this.#position = this.#gatheredFrom ?? this.#position;
    this.#gather(undefined);
    if (this.#historyId !== this.#feed.historyId) {
      this.#historyId = this.#feed.historyId;
      // A client that has received nothing yet needs no reset.
      this.#waiting = this.#position > 0 ? [this.#reset()] : this.#waiting;
    }
    this.onWake();
  }

  /** The position that the client has read. With no events queued, that is the feed's position. */
  #readUpTo(): number {
    return this.#waiting.length > 0
      ? this.#position
      : Math.max(this.#position, this.#feed.position);
  }

  #takeWaiting(): readonly WatchEvent[] {
    const events = this.#waiting;
    this.#waiting = [];
    this.#waitingSize = NOTHING;
    if (this.#live) {
      this.#position = this.#feed.position;
      this.dropped?.take(this.#position);
    }
    return events;
  }

  #scan(): readonly WatchEvent[] {
    const feed = this.#feed;
    if (this.#fromNow) {
      return feed.started ? this.#begin() : [];
    }
    if (feed.started && this.#unjudged !== undefined) {
      const standing = feed.judge(this.#unjudged, this);
      if (standing !== "kept") return standing === "lost" ? [this.#reset()] : [];
      // A replica that is behind the token may yet go on in another epoch, without those writes.
      if (feed.position >= this.#position) this.#unjudged = undefined;
    }
    if (feed.started && !this.#knowsDeletes()) {
      return [this.#reset(this.#pages > 0)];
    }
    const isFirst = this.#position === 0 && this.#inBatch === undefined;
    if (isFirst) {
      this.#begunAt = Math.max(feed.forgotten, feed.position);
      this.#initialUpTo = feed.position;
      this.flushed.know(feed.position);
    }
    const page = feed.scan(this.#position, this);
    if (page === undefined) {
      return [];
    }
    const { position } = page;
    const token = position === 0 && !page.live ? BEGUN : feed.token(position);
    // A client that starts from nothing does not need deletions.
    const living = page.entries.filter(
      ({ value, sequence }) => value !== undefined || sequence > this.#initialUpTo,
    );
    // A client with a complete state gets all changes as one event, so that it never sees a mix of
    // states. A backup is exempt, because it needs a complete state only at its end.
    if (this.#whole && this.dropped === undefined) {
      return this.#gatherPage({ ...page, entries: living }, token);
    }
    const begin = this.#position === 0 ? BEGUN : feed.token(this.#position);
    this.#position = position;
    return this.#separately({ ...page, entries: living }, begin, token);
  }

  /**
   * Makes one event for each entry. A client that disconnects within the page resumes at `begin`.
   */
  #separately({ entries, live }: Page, begin: string, token: string): readonly WatchEvent[] {
    // A backup gets a page as one event, which is cheaper. Chunked strings still need separate
    // events, so that they can be joined one at a time.
    const isOne = this.dropped !== undefined && !entries.some(({ type }) => type === "chunks");
    const each = isOne ? [entries] : entries.map((entry) => [entry]);
    const events = live ? this.#caughtUp(token, each) : this.#eventsOf(token, each);
    return events.map((event, index) =>
      event.type === "changes" && index < events.length - 1 ? { ...event, token: begin } : event,
    );
  }

  /** Whether the replica still knows every delete after the watcher's position. */
  #knowsDeletes(): boolean {
    const { dropped } = this;
    if (dropped === undefined) {
      const knownTo = Math.max(this.#position, this.#begunAt);
      const hasNothing = this.#position === 0 && this.#inBatch === undefined;
      return hasNothing || knownTo >= this.#feed.forgotten;
    }
    if (this.#inBatch !== undefined) return dropped.isComplete;
    const earlier = dropped.isComplete ? undefined : this.#feed.droppedAfter(this.#position);
    if (earlier !== undefined) dropped.begin(earlier);
    return dropped.isComplete;
  }

  #gatherPage({ entries, position, live }: Page, token: string): readonly WatchEvent[] {
    this.#gather(entries);
    if (isAbove(this.#gatheredSize, GATHERED_MAX)) return [this.#reset()];
    this.#position = position;
    return live ? this.#caughtUp(token, [[...this.#gathered.values()]]) : [];
  }

  /** Collects these changes. With undefined, discards all collected changes. */
  #gather(entries: readonly Entry[] | undefined): void {
    if (entries === undefined) {
      this.#gathered.clear();
      this.#gatheredFrom = undefined;
      this.#gatheredSize = NOTHING;
    } else {
      this.#gatheredFrom ??= this.#position;
      for (const entry of entries) {
        this.#gathered.delete(entry.key);
        this.#gathered.set(entry.key, entry);
      }
      this.#gatheredSize = sum(this.#gatheredSize, sizeOfEntries(entries));
    }
  }

  #begin(): readonly WatchEvent[] {
    const feed = this.#feed;
    this.#fromNow = false;
    this.#position = feed.position;
    this.flushed.know(feed.position);
    const current = this.#exact ? feed.committedAt(this.prefix) : undefined;
    return this.#caughtUp(feed.token(feed.position), current === undefined ? [] : [[current]]);
  }

  #caughtUp(token: string, changes: readonly (readonly Entry[])[]): readonly WatchEvent[] {
    const events = this.#eventsOf(token, changes);
    this.#gather(undefined);
    this.#whole = true;
    this.#live = true;
    this.#pace.caughtUp();
    return [...events, { type: "caught-up", token }];
  }

  #eventsOf(token: string, changes: readonly (readonly Entry[])[]): WatchEvent[] {
    return changes
      .filter((entries) => entries.length > 0)
      .map((entries) => ({ type: "changes", token, entries: this.#read(entries) }));
  }

  #read(entries: readonly Entry[]): ReadEntry[] {
    const read = this.#feed.read(entries);
    const upTo = this.#initialUpTo;
    if (upTo === 0 || this.dropped === undefined) return read;
    return read.map((one, at) => ((entries[at] as Entry).sequence <= upTo ? asInitial(one) : one));
  }

  #reset(wasTooSlow = false): WatchEvent {
    this.#pace.restart(wasTooSlow);
    this.#leaveBatch();
    this.#position = 0;
    this.#whole = false;
    this.#unjudged = undefined;
    this.#gather(undefined);
    return { type: "reset", token: this.#feed.token(0) };
  }
}

function hasFlush(event: WatchEvent): boolean {
  return event.type === "changes" && event.entries.some(isFlushEntry);
}

/** The index that must be built before a scan can read its next page, if any. */
function missingIndex(replica: Replica, position: number, lacksFlush: boolean) {
  const { indexes } = replica;
  if (!indexes.hasVersionsAbove(position)) return "versions";
  return lacksFlush && replica.hasHiddenKeys && !indexes.hasKeyOrder ? "keyOrder" : undefined;
}

/** How much of a watcher's buffer these entries take, with or without the chunks of strings. */
export function sizeOfEntries(entries: readonly Entry[], isJoined = true): Size {
  let units = 0;
  for (const entry of entries) {
    units += (entry.value?.length ?? 0) + (isJoined ? chunkedBytes(entry) : 0);
  }
  return { entries: entries.length, units };
}

function sum(one: Size, other: Size): Size {
  return { entries: one.entries + other.entries, units: one.units + other.units };
}

function isAbove(size: Size, max: Size): boolean {
  return size.entries > max.entries || size.units > max.units;
}
