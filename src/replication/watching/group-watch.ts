/**
 * One who watches a group: what it has been told, and what waits to be read. It keeps a bounded
 * amount: who reads too slowly is told later what has changed by then.
 */
import { INJECTED_BUG } from "../../api/injected-bug.ts";
import type { Watch, WatchEvent } from "../../api/watch.ts";
import { pushAll } from "../../base/arrays.ts";
import type { Entry } from "../../entries/entry.ts";
import type { ReadEntry } from "../../entries/sealed-value.ts";
import { BEGUN } from "./token.ts";

/** What may wait to be read, of live events: so many entries, and UTF-16 units of their values. */
const WAITING_MAX = { entries: 1_000, units: 1024 * 1024 };
/** What is told as one after an absence; where more has changed, everything is told. */
const GATHERED_MAX = { entries: 10_000, units: 8 * 1024 * 1024 };

/** A page of what stands above a position. */
export interface Page {
  readonly entries: readonly Entry[];
  /** All that is committed up to here has been given. */
  readonly position: number;
  /** It is the last one: from then on the watcher hears of each write. */
  readonly live: boolean;
}

/** What a watcher needs of the feed that tells it. */
export interface Feed {
  /** Live watchers have been told everything up to here. */
  readonly position: number;
  /** It knows what is committed, and watchers may scan. */
  readonly started: boolean;
  /** Removals up to here may be forgotten. */
  readonly forgotten: number;
  /** Another one: what was committed before may be gone, and its sequences are given out again. */
  readonly historyId: string;
  token(sequence: number): string;
  read(entries: Iterable<Entry>): ReadEntry[];
  /** What is committed at this key. */
  committedAt(key: string): Entry | undefined;
  /** Undefined where the watcher has to wait. */
  scan(position: number, prefix: string): Page | undefined;
  leave(watch: GroupWatch): void;
}

export interface GroupWatchOptions {
  readonly feed: Feed;
  readonly prefix: string;
  /** Only the key that is the prefix. */
  readonly exact: boolean;
  /** Nothing that stands already is told. */
  readonly fromNow: boolean;
  /** It has been told what was committed up to here. */
  readonly position: number;
  /** It knows the state of that time, even if that was nothing; else it is told everything. */
  readonly whole: boolean;
  /** What it knows is of another group. */
  readonly reset: boolean;
  readonly requireLeader: boolean;
  /** How many watches its reader has; undefined: this one. */
  readonly watches?: number | undefined;
}

/** How much is kept for a reader. */
interface Size {
  readonly entries: number;
  readonly units: number;
}

const NOTHING: Size = { entries: 0, units: 0 };

export class GroupWatch implements Watch {
  readonly prefix: string;
  readonly requireLeader: boolean;
  /** Called when there may be more to take, or when it has ended. */
  onWake: () => void = () => {};
  readonly #feed: Feed;
  /** All that was committed up to here has been read. */
  #position: number;
  /** What was removed up to here stood no more when it began with nothing. */
  #begunAt = 0;
  /** Its reader has a whole state, which must not be mixed with half of a later one. */
  #whole: boolean;
  #live = false;
  /** A gap has begun, and the reader has not been told yet. */
  #owesGap: boolean;
  #waiting: WatchEvent[] = [];
  #waitingSize = NOTHING;
  /** Changes that a scan has found for a reader with a whole state. */
  #gathered: Entry[] = [];
  #gatheredSize = NOTHING;
  #closed = false;
  #historyId: string;
  readonly #waitingMax: Size;
  readonly #exact: boolean;
  /** Begins where the feed is when it first reads. */
  #fromNow: boolean;

  constructor(options: GroupWatchOptions) {
    const { feed, prefix, exact, fromNow, position, whole, reset, watches = 1 } = options;
    this.#exact = exact;
    this.#fromNow = fromNow || exact;
    this.#feed = feed;
    this.#historyId = feed.historyId;
    this.#waitingMax = {
      entries: WAITING_MAX.entries / watches,
      units: WAITING_MAX.units / watches,
    };
    this.prefix = prefix;
    this.#position = position;
    this.#whole = whole;
    this.#owesGap = whole || reset;
    this.requireLeader = options.requireLeader;
    if (reset) {
      this.#waiting.push({ type: "reset", token: feed.token(0) });
    }
  }

  async next(): Promise<readonly WatchEvent[]> {
    for (;;) {
      if (this.#closed) {
        return [];
      }
      const events = this.take();
      if (events.length > 0) {
        return events;
      }
      await new Promise<void>((resolve) => {
        this.onWake = resolve;
      });
    }
  }

  get closed(): boolean {
    return this.#closed;
  }

  /** What there is to tell at once; nothing more comes before it is woken. */
  take(): readonly WatchEvent[] {
    const opensGap = this.#owesGap && INJECTED_BUG !== "gap-unannounced";
    this.#owesGap = false;
    const events = this.#takeEvents();
    return opensGap ? [{ type: "catching-up" }, ...events] : events;
  }

  #takeEvents(): readonly WatchEvent[] {
    for (;;) {
      const from = this.#position;
      const events = this.#waiting.length > 0 || this.#live ? this.#takeWaiting() : this.#scan();
      // A page without a key that it wants: nobody would wake it for the next one.
      const continues = !this.#live && this.#position > from;
      if (events.length > 0 || !continues) {
        return events;
      }
    }
  }

  close(): void {
    if (!this.#closed) {
      this.#closed = true;
      this.#feed.leave(this);
      this.onWake();
    }
  }

  /** The feed has something new: a scan may go on. */
  wake(): void {
    this.onWake();
  }

  /** A write was committed that concerns it. */
  notify(event: WatchEvent): void {
    const isOther = ({ key }: Entry) => this.#exact && key !== this.prefix;
    if (!this.#live || (event.type === "changes" && event.entries.every(isOther))) {
      return;
    }
    this.#waiting.push(event);
    this.#waitingSize = grown(this.#waitingSize, event.type === "changes" ? event.entries : []);
    if (isAbove(this.#waitingSize, this.#waitingMax) && this.#waiting.length > 1) {
      this.scanAgain();
    }
    this.onWake();
  }

  /** What has changed since it last read is to be found anew. */
  scanAgain(): void {
    if (this.#live) {
      this.#position = this.#readUpTo();
      this.#live = false;
      this.#owesGap = true;
      this.#waiting = [];
      this.#waitingSize = NOTHING;
    }
    this.#gather(undefined);
    if (this.#historyId !== this.#feed.historyId) {
      this.#historyId = this.#feed.historyId;
      // Who has been told nothing yet has nothing to forget.
      this.#waiting = this.#position > 0 ? [this.#reset()] : this.#waiting;
    }
    this.onWake();
  }

  /** Where nothing waits, it has heard all that the feed has told. */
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
    }
    return events;
  }

  #scan(): readonly WatchEvent[] {
    const feed = this.#feed;
    if (this.#fromNow) {
      return feed.started ? this.#begin() : [];
    }
    const knownTo = Math.max(this.#position, this.#begunAt);
    if (this.#position > 0 && feed.started && knownTo < feed.forgotten) {
      return [this.#reset()];
    }
    const isFirst = this.#position === 0;
    if (isFirst) {
      this.#begunAt = feed.forgotten;
    }
    const page = feed.scan(this.#position, this.prefix);
    if (page === undefined) {
      return [];
    }
    const { position, live } = page;
    const token = feed.token(position);
    // Who begins with nothing need not hear of what is gone.
    const living = isFirst ? page.entries.filter(({ value }) => value !== undefined) : page.entries;
    if (this.#whole) {
      this.#gather(living);
      if (isAbove(this.#gatheredSize, GATHERED_MAX)) {
        return [this.#reset()];
      }
      this.#position = position;
      return live ? this.#caughtUp(token, [this.#gathered]) : [];
    }
    const begin = isFirst ? BEGUN : feed.token(this.#position);
    this.#position = position;
    const each = living.map((entry) => [entry]);
    const events = live ? this.#caughtUp(token, each) : this.#eventsOf(token, each);
    // Who breaks off inside the page goes on where it began.
    return events.map((event, index) =>
      event.type === "changes" && index < events.length - 1 ? { ...event, token: begin } : event,
    );
  }

  /** Keeps these changes too; undefined: forgets all of them. */
  #gather(entries: readonly Entry[] | undefined): void {
    if (entries === undefined) {
      this.#gathered = [];
      this.#gatheredSize = NOTHING;
    } else {
      pushAll(this.#gathered, entries);
      this.#gatheredSize = grown(this.#gatheredSize, entries);
    }
  }

  #begin(): readonly WatchEvent[] {
    const feed = this.#feed;
    this.#fromNow = false;
    this.#position = feed.position;
    const current = this.#exact ? feed.committedAt(this.prefix) : undefined;
    return this.#caughtUp(feed.token(feed.position), current === undefined ? [] : [[current]]);
  }

  #caughtUp(token: string, changes: readonly (readonly Entry[])[]): readonly WatchEvent[] {
    const events = this.#eventsOf(token, changes);
    this.#gather(undefined);
    this.#whole = true;
    this.#live = true;
    return [...events, { type: "caught-up", token }];
  }

  #eventsOf(token: string, changes: readonly (readonly Entry[])[]): WatchEvent[] {
    return changes
      .filter((entries) => entries.length > 0)
      .map((entries) => ({ type: "changes", token, entries: this.#feed.read(entries) }));
  }

  #reset(): WatchEvent {
    this.#position = 0;
    this.#whole = false;
    this.#gather(undefined);
    return { type: "reset", token: this.#feed.token(0) };
  }
}

function grown({ entries, units }: Size, more: readonly Entry[]): Size {
  const moreUnits = more.reduce((sum, { value = "" }) => sum + value.length, 0);
  return { entries: entries + more.length, units: units + moreUnits };
}

function isAbove(size: Size, max: Size): boolean {
  return size.entries > max.entries || size.units > max.units;
}
