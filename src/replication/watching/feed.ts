/**
 * Tells watchers of one group, at any of its nodes, what is committed: each write once and whole,
 * in the order in which it was written.
 *
 * A watcher first *scans*: it is given what stands above its position, a page at a time, oldest
 * first. When it has all that is committed it is *live*, and hears each write as it is committed.
 * Who reads too slowly scans again: nothing is kept for it.
 *
 * When another leader's state has come, everybody scans from where he was: what was committed is
 * there too, at the same sequence or under a later one.
 *
 * A takeover and a follower's catch-up keep only the newest entry of each key, so they deliver
 * batches with entries missing. The feed never reports a position inside such a range: it waits
 * until all of the range is committed, and watchers scan across it.
 */
import { INJECTED_BUG } from "../../api/injected-bug.ts";
import { NOW, type WatchOptions } from "../../api/watch.ts";
import type { Entry } from "../../entries/entry.ts";
import { isInternal } from "../../entries/internal-keys.ts";
import { Recent } from "../../entries/recent.ts";
import type { Replica } from "../../entries/replica.ts";
import type { ReadEntry } from "../../entries/sealed-value.ts";
import { GroupWatch, type Page, type Feed as WatchedFeed } from "./group-watch.ts";
import { formatToken, readToken, shorten } from "./token.ts";
import { Watches } from "./watches.ts";

/** What the feed needs of its group. */
export interface FeedSource {
  /** The state that serves reads; another object when another state has come. */
  readonly replica: Replica;
  /** The epoch of the leader from whom it comes; 0: nothing of it is to be told. */
  readonly epoch: number;
  /** Everything up to here is held and committed. */
  readonly committed: number;
  /** Writes up to here may have arrived with entries missing. */
  readonly compactedTo: number;
  /** Another one where the group has lost something that was committed, or is another group. */
  readonly historyId: string;
  read(entries: Iterable<Entry>): ReadEntry[];
}

/** About how many UTF-16 units one page of a scan has. */
const PAGE_BUDGET = 64 * 1024;

export class Feed implements WatchedFeed {
  readonly #source: FeedSource;
  readonly #watches = new Watches();
  #replica: Replica | undefined;
  #epoch = 0;
  #compactedTo = 0;
  #recent = new Recent(0);
  /** Live watchers have been told everything up to here. */
  #position = 0;
  /** Until this is committed, what was replaced before is not known. */
  #knownFrom = 0;
  #started = false;
  /** Somebody knows more than this node, and waits until it has caught up with him. */
  #awaited = false;

  constructor(source: FeedSource) {
    this.#source = source;
  }

  /** Nobody watches. */
  get idle(): boolean {
    return this.#watches.size === 0;
  }

  /** Live watchers have been told everything up to here. */
  get position(): number {
    return this.#position;
  }

  /** It knows what is committed, and watchers may scan. */
  get started(): boolean {
    // The replica changes before `turn` is called, which a failing disk can delay.
    return this.#started && !this.#isOutdated();
  }

  watch(options: WatchOptions): GroupWatch {
    const { after, prefix, exact = false, requireLeader = false, watches } = options;
    const asked = after === undefined || after === NOW ? undefined : readToken(after);
    const isKnown = asked?.historyId === shorten(this.#source.historyId);
    const watch = new GroupWatch({
      ...{ prefix, exact, fromNow: after === NOW, requireLeader, watches },
      position: isKnown ? asked.sequence : 0,
      whole: isKnown,
      reset: asked !== undefined && !isKnown,
      feed: this,
    });
    this.#watches.add(watch);
    this.turn();
    return watch;
  }

  /** Ends every watch: this replica is there no more. */
  end(): void {
    this.#watches.end();
  }

  /** Ends the watches that require a leader. */
  cutOff(): void {
    this.#watches.end((watch) => watch.requireLeader);
  }

  leave(watch: GroupWatch): void {
    this.#watches.delete(watch);
    if (this.idle) {
      this.#replica?.record(undefined);
      this.#replica = undefined;
    }
  }

  get historyId(): string {
    return this.#source.historyId;
  }

  token(sequence: number): string {
    return formatToken({ historyId: this.#source.historyId, sequence });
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
      this.#watches.wake();
    } else if (this.#started && committed > this.#position) {
      this.#notifyUpTo(committed);
    }
    if (this.#awaited) {
      this.#awaited = false;
      this.#watches.wake();
    }
  }

  /** What is committed at this key. */
  committedAt(key: string): Entry | undefined {
    return this.#recent.at(key, this.#position, this.#source.replica.get(key));
  }

  /** The next page for a watcher that scans from this position; undefined where it has to wait. */
  scan(position: number, prefix: string): Page | undefined {
    const replica = this.#replica;
    if (replica === undefined || !this.started) {
      return undefined;
    }
    const upTo = this.#position;
    if (position > upTo) {
      this.#awaited = true;
      return undefined;
    }
    const page = replica.above(position, upTo, PAGE_BUDGET);
    const last = page[page.length - 1]?.sequence ?? upTo;
    const live = replica.above(last, upTo, 1).length === 0;
    const end = live ? upTo : last;
    // What a write has replaced that is not committed yet stands nowhere else.
    const hidden = [...this.#recent.changedSince(upTo)];
    const replaced = hidden.filter(({ sequence }) => sequence > position && sequence <= end);
    const removed = position === 0 ? [] : replica.removed(position, end);
    const entries = [...page, ...replaced, ...removed]
      .filter((entry) => isWanted(entry, prefix))
      .sort((one, other) => one.sequence - other.sequence);
    return { entries, position: end, live };
  }

  /** Removals up to here may be forgotten. */
  get forgotten(): number {
    return this.#replica?.forgotten ?? 0;
  }

  read(entries: Iterable<Entry>): ReadEntry[] {
    return this.#source.read(entries);
  }

  /** The state that it told of counts no more, and the next one is not there yet. */
  #pause(): void {
    if (this.#replica !== undefined) {
      this.#replica.record(undefined);
      this.#replica = undefined;
      this.#started = false;
      this.#watches.scanAgain();
    }
  }

  #isOutdated(): boolean {
    const { replica, epoch, compactedTo } = this.#source;
    return replica !== this.#replica || epoch !== this.#epoch || compactedTo !== this.#compactedTo;
  }

  #begin(): void {
    const { replica, epoch, compactedTo } = this.#source;
    this.#compactedTo = compactedTo;
    this.#replica?.record(undefined);
    this.#replica = replica;
    this.#epoch = epoch;
    this.#knownFrom = newestIn(replica, this.#source.committed);
    this.#recent = new Recent(this.#knownFrom);
    this.#started = false;
    replica.record(this.#recent);
    this.#watches.scanAgain();
  }

  #moveTo(committed: number): void {
    this.#position = committed;
    this.#recent.raise(committed);
  }

  /** Tells live watchers of each write up to here. */
  #notifyUpTo(committed: number): void {
    for (let sequence = this.#position + 1; sequence <= committed; sequence++) {
      const write = this.#recent.write(sequence);
      if (write === undefined) {
        // No entry has this sequence, as after a takeover: live watchers scan across it.
        this.#begin();
        this.turn();
        return;
      }
      this.#watches.notify(this.#shown(write), (entries) => {
        return { type: "changes", token: this.token(sequence), entries: this.read(entries) };
      });
    }
    this.#moveTo(committed);
  }

  #shown(write: readonly Entry[]): readonly Entry[] {
    return INJECTED_BUG === "watch-overtaken"
      ? write.filter(({ key, sequence }) => this.#replica?.get(key)?.sequence === sequence)
      : write;
  }
}

/**
 * The newest sequence that stands there, at least `committed`. The newest that the replica has ever
 * seen may be of a write that a takeover has dropped, and never come to be committed.
 */
function newestIn(replica: Replica, committed: number): number {
  const above = replica.above(committed, Number.POSITIVE_INFINITY, Number.POSITIVE_INFINITY);
  return above.at(-1)?.sequence ?? committed;
}

function isWanted({ key }: Entry, prefix: string): boolean {
  return key.startsWith(prefix) && !isInternal(key);
}
