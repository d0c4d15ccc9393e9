/**
 * The leader's view of one follower: its replication state and what it holds.
 *
 *            joins                last page acknowledged
 *    away ────────► catching up ────────────────────► streaming
 *     ▲                 │  ▲                              │
 *     │ connection lost │  │ queue mostly drained         │ queue full
 *     │ (from any)      ▼  │                              │
 *     └────────────── behind ◄────────────────────────────┘
 *
 * A learner that is no longer wanted becomes `removed`, which is final.
 *
 * Within one incarnation, the watermark and `pagedTo` never decrease.
 */
import { INJECTED_BUG } from "../../contracts/injected-bug.ts";
import type { Acknowledgement } from "../../contracts/protocol/replica-state.ts";
import { Quota } from "../../entries/quota.ts";

/** What a follower has of this leader's epoch when it connects. */
export interface HeldState {
  /** Whether the follower has a complete or partial state of this epoch. If not, it starts over. */
  readonly usable: boolean;
  readonly synced: boolean;
  readonly watermark: number;
  readonly pagedTo: number;
}

/** The state of a follower that starts from nothing. */
export const NOTHING: HeldState = { usable: false, synced: false, watermark: 0, pagedTo: 0 };

/** The sequence numbers that the next catch-up page covers. */
export interface PageRange {
  /** Exclusive lower limit. */
  readonly from: number;
  /** Inclusive upper limit. A full page ends earlier. */
  readonly until: number;
  readonly reset: boolean;
}

/**
 * How much more data a link can carry. `underused` means that the data in flight is too little to
 * keep the link busy for a whole round trip.
 */
export type LinkRoom = "full" | "free" | "underused";

/** The follower receives the entries it missed in pages, in addition to new entries. */
interface CatchingUp {
  readonly name: "catching up";
  /** The next page starts after this sequence number. */
  next: number;
  /** The pages end here. Higher sequence numbers are sent as new entries. */
  until: number;
  /** The last sequence number of each page in flight. */
  awaited: number[];
  /**
   * If set, the follower gets only pages, and no new entries, until a page reaches the newest
   * entry. This is for a follower that cannot keep up with both, and would never complete catch-up.
   */
  alone: boolean;
}

/** The replication state, which determines what is sent to a follower. */
type State =
  /** Nothing is sent: the follower has not reported its state on an open connection. */
  | { readonly name: "away" }
  | CatchingUp
  /** New entries are sent as they are written. */
  | { readonly name: "streaming" }
  /** Nothing new is sent until the follower's full queue has drained. */
  | { readonly name: "behind" }
  /** Nothing is ever sent again: the follower was a learner and is no longer wanted. */
  | { readonly name: "removed" };

const AWAY: State = { name: "away" };
const STREAMING: State = { name: "streaming" };
const BEHIND: State = { name: "behind" };
const REMOVED: State = { name: "removed" };
/** How many times a follower may fall behind during catch-up before it is sent only pages. */
const FALLS_MAX = 1;

export class Progress {
  /** A learner does not vote, and its acknowledgements do not count unless it is `outgoing`. */
  learner: boolean;
  /** Whether the follower is one of the previous voters of a joint configuration. */
  outgoing = false;
  /**
   * The position of this follower's bit in each pending write's `holders` (pending-writes.ts), or
   * -1 if it has no bit.
   */
  readonly lane: number;
  /**
   * While the follower gets only pages, computes how large they must be to outpace the new writes.
   */
  readonly quota = new Quota();
  /** The incarnation that the fields below describe; "" until a node has replied. */
  incarnation = "";
  /** The last watermark that the follower reported; 0 if it came back empty. */
  watermark = 0;
  /** The highest heartbeat round that the follower has answered on this connection. */
  round = 0;
  /**
   * The commit watermark that the follower would have after a crash; 0 until it has reported one as
   * a synced follower on this connection.
   */
  storedCommit = 0;
  /** Whether the follower has reported its state on the current connection. */
  connected = false;
  /** Whether new entries are withheld because the follower cannot keep up. */
  behind = false;
  /** Whether the follower has everything except the entries in flight. */
  streaming = false;
  /** Whether the follower has a complete replica of this epoch, or had one when last connected. */
  synced = false;
  /** The leader's newest sequence number when the follower connected. */
  #connectedAt = 0;
  /**
   * The leader's newest sequence number at the start of the connection on which the follower's
   * snapshot began. The snapshot needs no tombstones up to this sequence number.
   */
  #snapshotAt = 0;
  #state: State = AWAY;
  /** Whether the follower has last reported a complete or partial replica of this epoch. */
  #hasState = false;
  /**
   * The sequence number up to which the follower's acknowledgements have been counted. It is reset
   * on each new connection.
   */
  #counted = 0;
  /** The end of the last catch-up page that the follower acknowledged. */
  #pagedTo = 0;
  /** How many times the follower has fallen behind during catch-up since it was last up to date. */
  #falls = 0;

  constructor(options: { readonly learner: boolean; readonly lane?: number }) {
    this.learner = options.learner;
    this.lane = options.lane ?? 0;
  }

  /**
   * Changes the follower's role. Its next acknowledgement then counts for all writes that it holds,
   * not only for new ones.
   */
  setRole({ learner, outgoing }: { readonly learner: boolean; readonly outgoing: boolean }): void {
    this.learner = learner;
    this.outgoing = outgoing;
    this.#counted = 0;
  }

  /** Whether the follower is a voter that can acknowledge writes, now or once its queue drains. */
  get isPresent(): boolean {
    return !this.learner && this.connected && this.synced;
  }

  /** The follower still needs the tombstones above this sequence number in order to catch up. */
  get needsAbove(): number {
    return this.synced ? this.storedCommit : Math.max(this.watermark, this.#snapshotAt);
  }

  /**
   * Returns the range that pages still have to cover; undefined if the follower is away or
   * streaming.
   */
  unsent(newest: number): Pick<PageRange, "from" | "until"> | undefined {
    const state = this.#state;
    if (state === BEHIND) return { from: Math.max(this.watermark, this.#pagedTo), until: newest };
    if (state.name !== "catching up") return undefined;
    return { from: state.next, until: state.alone ? newest : state.until };
  }

  get removed(): boolean {
    return this.#state === REMOVED;
  }

  /**
   * Handles the state that the follower reports on connecting. `newest` is the leader's newest
   * sequence number.
   */
  join(held: HeldState, newest: number): void {
    const { usable, synced, watermark, pagedTo } = held;
    this.#hasState = usable;
    this.synced = usable && synced;
    this.watermark = usable ? watermark : 0;
    this.#pagedTo = usable ? pagedTo : 0;
    this.round = 0;
    this.storedCommit = 0;
    if (!this.connected) {
      this.#connectedAt = newest;
    }
    if (!synced && this.#pagedTo === 0) {
      this.#snapshotAt = this.#connectedAt;
    }
    // Acknowledgements may have been lost with the previous connection, so let the next one count
    // for all writes that the follower holds.
    this.#counted = 0;
    this.#falls = 0;
    this.#enter(AWAY);
    this.catchUp(newest);
  }

  leave(): void {
    this.#enter(AWAY);
  }

  /** Pauses replication because the data in flight exceeds the limit. */
  fallBehind(): void {
    this.#falls += this.#state.name === "catching up" ? 1 : 0;
    this.#enter(BEHIND);
  }

  /**
   * Resumes sending new entries, and sends the missed entries in pages. A voter that has fallen
   * behind more than FALLS_MAX times gets only pages.
   */
  catchUp(newest: number): void {
    const state = this.#state;
    if (state.name === "catching up" && state.alone) {
      return;
    }
    const next = Math.max(this.watermark, this.#pagedTo);
    const alone = !this.learner && this.#falls > FALLS_MAX;
    this.#enter({ name: "catching up", next, until: newest, awaited: [], alone });
  }

  remove(): void {
    this.#enter(REMOVED);
    this.learner = true;
    this.outgoing = false;
  }

  /**
   * Applies an acknowledgement. Returns the sequence number up to which earlier acknowledgements
   * were counted, or undefined if this follower's acknowledgements do not count.
   */
  acknowledge(ack: Acknowledgement): number | undefined {
    this.round = Math.max(this.round, ack.round);
    this.watermark = Math.max(this.watermark, ack.watermark);
    this.#pagedTo = Math.max(this.#pagedTo, ack.pagedTo);
    if (this.#state.name === "catching up") {
      this.#takePaged(this.#state, ack.pagedTo);
    }
    if (INJECTED_BUG === "joining-counts" && this.learner && !ack.synced) return 0;
    if (!ack.synced) {
      return undefined;
    }
    this.#hasState = this.synced = true;
    this.storedCommit = Math.max(this.storedCommit, ack.storedCommit ?? 0);
    let counts = !this.learner || this.outgoing;
    if (INJECTED_BUG === "learner-counts" || INJECTED_BUG === "joining-counts") counts = true;
    if (this.lane < 0 || !counts) {
      return undefined;
    }
    const counted = this.#counted;
    this.#counted = Math.max(counted, ack.watermark);
    return counted;
  }

  /**
   * Returns the range of the next page, or undefined if no page may be sent now. A voter that is
   * not synced gets a second page while it stores the first, unless its link is full. The reason is
   * that writes may be waiting for that voter.
   */
  nextRange(newest: number, room: LinkRoom = "full"): PageRange | undefined {
    const state = this.#state;
    if (state.name !== "catching up") {
      return undefined;
    }
    const hurries =
      room !== "full" && this.#hasState && !this.synced && !this.learner && !state.alone;
    const mayOverlap = room === "underused" || (hurries && state.awaited.length === 1);
    if (state.awaited.length > 0 && !(mayOverlap && state.next < state.until)) {
      return undefined;
    }
    const reset = !this.#hasState && state.next === 0;
    if (reset || state.alone) {
      // Extend the pages to the newest entry, because this follower has missed the new entries so
      // far. An empty follower ignores them until its first page, which may have been delayed. A
      // follower that gets only pages is not sent them.
      state.until = newest;
    }
    return { from: state.next, until: state.until, reset };
  }

  /** Records that the page ending at `upTo` is in flight. */
  pageSent(upTo: number): void {
    const state = this.#state;
    if (state.name === "catching up") {
      state.awaited.push(upTo);
      state.next = upTo;
      state.alone &&= upTo < state.until;
      this.#enter(state);
    }
  }

  /** The flags are stored, not derived, because each write reads them for every follower. */
  #enter(state: State): void {
    this.#state = state;
    this.connected = state !== AWAY && state !== REMOVED;
    this.behind = state === BEHIND || (state.name === "catching up" && state.alone);
    this.streaming = state === STREAMING;
  }

  #takePaged(pages: CatchingUp, pagedTo: number): void {
    if (pages.awaited.some((end) => end <= pagedTo && end >= pages.until)) {
      this.#enter(STREAMING);
      this.#falls = 0;
    } else {
      pages.awaited = pages.awaited.filter((end) => end > pagedTo);
    }
  }
}
