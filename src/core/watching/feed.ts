/**
 * Delivers a group's committed writes to watchers on any member. Each write is delivered once,
 * whole and in order.
 *
 * A watcher first *scans*: it receives the entries above its position, one page at a time, oldest
 * first. Once it has everything that is committed it is *live* and receives each write as it
 * commits. A watcher that reads too slowly goes back to scanning, so no backlog is kept for it.
 * A scan is background work, unless it is nearly done or falls behind (see scan-scheduler.ts).
 *
 * When the replica switches to another leader's state, every watcher scans from its position.
 * Committed writes are also in the new state, at the same or a higher sequence number.
 *
 * Elections and catch-up keep only the newest entry of each key, so they deliver batches with
 * entries missing. The feed never reports a position inside such a range. It waits until the whole
 * range is committed, and watchers scan across it.
 *
 * No watcher receives an entry that a committed flush hides; see flushed-keys.ts.
 */

import type { Scheduler } from "#base/scheduling/scheduler.ts";
import { INJECTED_BUG } from "../contracts/injected-bug.ts";
import type { WatchOptions } from "../contracts/requests/watch.ts";
import { idOfMember, isMemberKey } from "../entries/collections/member-entry.ts";
import { parseMetadata } from "../entries/collections/metadata.ts";
import { FLUSH_KEY } from "../entries/flush-entry.ts";
import { isChunkKey, withChunksJoined } from "../entries/formats/chunks.ts";
import type { Entry } from "../entries/formats/entry.ts";
import type { ReadEntry } from "../entries/formats/reading.ts";
import { hasMetadata } from "../entries/formats/value.ts";
import { Recent } from "../entries/indexes/recent.ts";
import { covers, EVERY_DATABASE } from "../entries/keys/internal-keys.ts";
import type { Replica } from "../entries/replica.ts";
import { stillCurrent } from "./bug-effects.ts";
import { type CommittedFlush, isFlushEntry, toCommittedFlush } from "./flushed-keys.ts";
import {
  GroupWatch,
  type Page,
  type Scanner,
  sizeOfEntries,
  type WatchedFeed,
} from "./group-watch.ts";
import { type ResumedState, type Standing, standingOf } from "./resuming.ts";
import { formatToken, type ResumeToken } from "./token.ts";
import type { UnreadEvents } from "./unread-events.ts";
import { Watches } from "./watches.ts";

/**
 * How long a node in contact with its leader waits for the later epoch of a watcher's token. After
 * that, the whole group has evidently been put back.
 */
const LATER_EPOCH_WAIT_MS = 5_000;

export interface FeedSource extends Pick<ResumedState, "history" | "isAlone"> {
  /** The state that serves reads. The object changes when the state is replaced. */
  readonly replica: Replica;
  /** The epoch of the leader that the state comes from; 0 if it must not be shown to watchers. */
  readonly epoch: number;
  /** Everything up to this sequence number is present and committed. */
  readonly committed: number;
  /** Writes up to this sequence number may have arrived with entries missing. */
  readonly compactedTo: number;
  /** Changes when the group may have lost committed writes or is replaced by another group. */
  readonly historyId: string;
  read(entries: Iterable<Entry>): ReadEntry[];
}

type IsShown = (prefix: string, key: string, follows?: boolean) => boolean;

export class Feed implements WatchedFeed {
  /** Live watchers have received everything up to this sequence number. */
  position = 0;
  flush: CommittedFlush | undefined;
  readonly unread = new Set<UnreadEvents>();
  readonly #source: FeedSource;
  readonly #scheduler: Scheduler;
  readonly #watches = new Watches();
  /** The watches whose tokens have a later epoch, and since when they have waited in contact. */
  readonly #ahead = new Map<GroupWatch, number | undefined>();
  #replica: Replica | undefined;
  #epoch = 0;
  #compactedTo = 0;
  #recent = new Recent(0);
  /**
   * The feed starts once this sequence number is committed. It can't start earlier, because it has
   * no record of the values that earlier writes replaced.
   */
  #knownFrom = 0;
  #started = false;
  /** Set if a watcher is waiting for this node to commit more. */
  #awaited = false;

  constructor(source: FeedSource, scheduler: Scheduler) {
    this.#source = source;
    this.#scheduler = scheduler;
  }

  get idle(): boolean {
    return this.#watches.size === 0;
  }

  get started(): boolean {
    // `#started` alone may be stale: the replica can change before `turn` runs, for example when
    // the disk is slow.
    return this.#started && !this.#isOutdated();
  }

  watch(options: WatchOptions): GroupWatch {
    const watch = new GroupWatch(this, options, this.#scheduler);
    this.#watches.add(watch);
    this.turn();
    return watch;
  }

  /** Closes all watches because this replica is shutting down. */
  end(): void {
    this.#watches.each((watch) => watch.close());
  }

  /** Closes the watches that require a leader. */
  cutOff(): void {
    this.#watches.each((watch) => watch.requireLeader && watch.close());
  }

  leave(watch: GroupWatch): void {
    this.#watches.delete(watch);
    this.#ahead.delete(watch);
    if (this.idle) {
      this.#replica?.record(undefined);
      this.#replica = undefined;
    }
  }

  get historyId(): string {
    return this.#source.historyId;
  }

  token(sequence: number): string {
    const { historyId } = this.#source;
    return formatToken({ historyId, sequence, epoch: this.#epoch });
  }

  judge(token: ResumeToken, watch: GroupWatch): Standing {
    const standing = standingOf(token, this.#source);
    if (standing === "later") this.#ahead.getOrInsert(watch, undefined);
    else this.#ahead.delete(watch);
    return standing;
  }

  /** Called periodically. `isInContact` is whether this replica receives its group's writes. */
  tick(nowMs: number, isInContact: boolean): void {
    for (const [watch, sinceMs = nowMs] of this.#ahead) {
      if (isInContact && nowMs - sinceMs >= LATER_EPOCH_WAIT_MS) {
        this.#ahead.delete(watch);
        watch.rejectToken();
      } else this.#ahead.set(watch, isInContact ? sinceMs : undefined);
    }
  }

  /** Called when something may have been written or committed. */
  turn(): void {
    const { epoch, committed, compactedTo } = this.#source;
    if (this.idle) {
      return;
    }
    if (epoch === 0 || committed < compactedTo) {
      this.#pause();
      return;
    }
    if (this.#isOutdated()) {
      this.#begin();
    }
    if (!this.#started && committed >= this.#knownFrom) {
      this.#started = true;
      this.#moveTo(committed);
      this.flush = toCommittedFlush(this.#storedAt(FLUSH_KEY, committed));
      this.#watches.each((watch) => watch.wake());
    } else if (this.#started && committed > this.position) {
      this.#notifyUpTo(committed);
    }
    if (this.#awaited) {
      this.#awaited = false;
      this.#watches.each((watch) => watch.wake());
    }
  }

  committedAt(key: string): Entry | undefined {
    const entry = this.#storedAt(key, this.position);
    return this.flush?.flushes.hides(entry) ? undefined : entry;
  }

  get replaced(): readonly Entry[] {
    return this.#recent.changedSince(this.position);
  }

  #storedAt(key: string, sequence: number): Entry | undefined {
    const current = this.#source.replica.getStored(key);
    const isUnchanged = current !== undefined && current.sequence <= sequence;
    return isUnchanged ? current : this.#recent.at(key, sequence, current);
  }

  /** Returns the next page for a watcher at this position, or undefined if it must wait. */
  scan(position: number, scanner: Scanner): Page | undefined {
    const { prefix, follows, dropped, flushed } = scanner;
    const replica = this.#replica;
    if (replica === undefined || !this.started) {
      return undefined;
    }
    const upTo = this.position;
    if (position > upTo) {
      this.#awaited = true;
      return undefined;
    }
    const page = scanner.readPage(replica, upTo);
    if (page === undefined) return undefined;
    const { end } = page;
    // Entries that an uncommitted write has replaced exist only in `#recent`.
    const replaced = this.replaced.filter(page.covers);
    const removed =
      dropped?.take(upTo) ?? (position === 0 ? [] : replica.removals.keys.between(position, end));
    const isShown = this.#visibility();
    const entries = [...page.entries, ...replaced, ...removed]
      .filter((entry) => isShown(prefix, entry.key, follows) && !this.flush?.flushes.hides(entry))
      .filter((entry) => !flushed.isKnown(entry))
      .sort((one, other) => one.sequence - other.sequence);
    return { entries, position: end, live: end === upTo && !flushed.hasUnsentDeletes };
  }

  droppedAfter(position: number): Entry[] | undefined {
    const replica = this.#source.replica;
    if (position === 0) return [];
    if (position < replica.removals.floor) return undefined;
    return replica.removals.between(position, Number.POSITIVE_INFINITY);
  }

  /**
   * Returns a function that tells whether a watch on `prefix` gets `key`. The function is valid
   * until the next write. A backup also gets the members of a collection, unless a committed delete
   * or flush has removed the collection. Only one that `follows` gets the chunks of a string.
   *
   * The writes after the feed's position and up to `upTo` keep the members of the collections that
   * they store, even if a later write has replaced those already.
   */
  #visibility(upTo = this.position): IsShown {
    let replacedIds: ReadonlySet<string> | undefined;
    return (prefix, key, follows = false) => {
      if (prefix !== EVERY_DATABASE || !isMemberKey(key)) return covers(prefix, key);
      if (isChunkKey(key) && !follows) return false;
      const id = idOfMember(key);
      const flushes = this.flush?.flushes;
      if (this.#source.replica.hasVisibleOwner(id, flushes)) return true;
      replacedIds ??= new Set(
        [...this.replaced, ...this.#writtenUpTo(upTo)]
          .filter((entry) => hasMetadata(entry.type) && !flushes?.hides(entry))
          .map(({ value = "" }) => parseMetadata(value).id),
      );
      return replacedIds.has(id);
    };
  }

  *#writtenUpTo(upTo: number): Generator<Entry> {
    for (let at = this.position + 1; at <= upTo; at++) yield* this.#recent.write(at) ?? [];
  }

  get forgotten(): number {
    return this.#replica?.removals.keys.floor ?? 0;
  }

  read(entries: Iterable<Entry>): ReadEntry[] {
    return this.#source.read(entries);
  }

  /** Pauses the feed, because the replica's state is outdated and its replacement is not ready. */
  #pause(): void {
    if (this.#replica !== undefined) {
      this.#replica.record(undefined);
      this.#replica = undefined;
      this.#started = false;
      this.#watches.each((watch) => watch.scanAgain());
    }
  }

  #isOutdated(): boolean {
    const { replica, epoch, compactedTo } = this.#source;
    const isReplaced = replica !== this.#replica || epoch !== this.#epoch;
    return isReplaced || compactedTo !== this.#compactedTo || this.#recent.incomplete;
  }

  #begin(): void {
    const { replica, epoch, compactedTo } = this.#source;
    this.#compactedTo = compactedTo;
    this.#replica?.record(undefined);
    this.#replica = replica;
    this.#epoch = epoch;
    this.#knownFrom = newestIn(replica, this.#source.committed);
    this.#recent = new Recent(this.#knownFrom);
    this.#recent.onDropped = (tombstone) => {
      this.#watches.eachBackup((watch) => watch.noteDropped(tombstone));
    };
    this.#started = false;
    replica.record(this.#recent);
    this.#watches.each((watch) => watch.scanAgain());
  }

  #moveTo(committed: number): void {
    for (const unread of this.unread) {
      for (const entry of this.replaced) unread.keep(entry);
    }
    this.position = committed;
    this.#recent.raise(committed);
  }

  /** Sends each write up to this sequence number to the live watchers. */
  #notifyUpTo(committed: number): void {
    const isShown = this.#visibility(INJECTED_BUG === "members-overtaken" ? 0 : committed);
    for (let sequence = this.position + 1; sequence <= committed; sequence++) {
      let write = this.#recent.write(sequence);
      if (write === undefined) {
        // No entry has this sequence number, for example after an election. Live watchers go back
        // to scanning to get past the missing number.
        this.#begin();
        this.turn();
        return;
      }
      if (this.#isSweep(write)) {
        this.flush?.swept.add(sequence);
        continue;
      }
      const flushEntry = write.find(isFlushEntry);
      if (flushEntry !== undefined) {
        this.flush = toCommittedFlush(flushEntry);
        this.#watches.each((watch) => watch.noteFlush());
      }
      if (INJECTED_BUG === "watch-overtaken") write = stillCurrent(write, this.#replica);
      this.#watches.notify(write, isShown, (entries) => {
        const chunks = { get: (key: string) => this.#storedAt(key, sequence) };
        const whole = entries.map((entry) => withChunksJoined(entry, chunks));
        return { type: "changes", token: this.token(sequence), entries: this.read(whole) };
      });
      if (this.#watches.following.size > 0) this.#notifyFollowing(write, isShown);
      if (flushEntry !== undefined) for (const watch of this.#watches.following) watch.queueFlush();
    }
    this.#moveTo(committed);
  }

  #notifyFollowing(write: readonly Entry[], isShown: IsShown): void {
    const entries = write.filter(({ key }) => isShown(EVERY_DATABASE, key, true));
    if (entries.length === 0) return;
    const size = sizeOfEntries(entries, false);
    const eventOf = () => ({ type: "changes", token: "", entries: this.read(entries) }) as const;
    for (const watch of this.#watches.following) watch.notify(entries, size, eventOf);
  }

  /**
   * Whether the write only cleans up keys that a flush has hidden, which no live watcher still has.
   */
  #isSweep(write: readonly Entry[]): boolean {
    const flushes = this.flush?.flushes;
    if (flushes === undefined) return false;
    return write.every(
      ({ key, value, sequence }) =>
        value === undefined && flushes.hides(this.#recent.at(key, sequence - 1, undefined)),
    );
  }
}

/**
 * Returns the highest sequence number among the replica's entries, and at least `committed`. The
 * highest number that the replica has ever seen would not do: an election may have discarded that
 * write, which then never commits.
 */
function newestIn(replica: Replica, committed: number): number {
  for (let newest = committed; ;) {
    const next = replica.firstAbove(newest);
    if (next === undefined) return newest;
    newest = next;
  }
}
