/**
 * What a leader knows of one follower: what it sends it (a state by name), and what that one holds.
 *
 *            joins                last page taken in
 *     away ────────► catching up ────────────────────► streaming
 *      ▲                 │  ▲                              │
 *      │ connection lost │  │ has taken in most of it      │ too much is under way
 *      │ (from any)      ▼  │                              │
 *      └────────────── behind ◄────────────────────────────┘
 *
 * A learner that nobody wants any more is `removed`, for good.
 *
 * Only grow: the watermark and the pages' end, as long as the same memory answers.
 */
import { INJECTED_BUG } from "../../api/injected-bug.ts";
import type { Entry } from "../../entries/entry.ts";

/** A follower's word on what it holds. */
export interface Acknowledgement {
  /** Its state is based on this leader's epoch; before that nothing that it holds counts. */
  readonly synced: boolean;
  /** It holds everything up to here. */
  readonly watermark: number;
  /** It has taken in the pages of catch-up up to here. */
  readonly pagedTo: number;
  /** Sequences above the watermark that it holds and has not named on this connection before. */
  readonly above: readonly number[];
  /** The highest beat that it has heard. */
  readonly round: number;
}

/** One page of catch-up: every key whose version lies in (from, upTo]. */
export interface CatchUpPage {
  readonly entries: readonly Entry[];
  /** It follows the page that ended here. */
  readonly from: number;
  readonly upTo: number;
  /** The first page for a follower that starts from nothing. */
  readonly reset: boolean;
  readonly last: boolean;
  /**
   * The leader's newest sequence when it made this page. A key that was overwritten above the
   * pages' end is in none of them, so the follower holds "everything" only once it has all live
   * entries up to here; its watermark jumps then and not before.
   */
  readonly needs: number;
}

/** What a follower has of this leader's epoch when it connects. */
export interface Held {
  /** Its state is of this epoch, complete (`synced`) or partly built; if not, it starts anew. */
  readonly usable: boolean;
  readonly synced: boolean;
  readonly watermark: number;
  readonly pagedTo: number;
}

/** What a follower has that starts from nothing. */
export const NOTHING: Held = { usable: false, synced: false, watermark: 0, pagedTo: 0 };

/** Which sequences the next page of catch-up is to cover. */
export interface PageRange {
  /** Above this one … */
  readonly from: number;
  /** … up to this one, or as far as a page goes. */
  readonly until: number;
  readonly reset: boolean;
}

/** Pages bring what it lacks, while new entries flow to it. */
interface CatchingUp {
  readonly name: "catching up";
  /** The next page starts above this sequence. */
  next: number;
  /** What lies above flows to it as new entries. */
  until: number;
  /** The end of the page that is under way, if one is. */
  awaited: number | undefined;
  /**
   * Nothing new flows to it until a page reaches the newest entry: new entries and pages together
   * are more than it can take, and it would never be whole.
   */
  alone: boolean;
}

/** What is sent to a follower. */
type State =
  /** Nothing: there is no connection on which it has said what it holds. */
  | { readonly name: "away" }
  | CatchingUp
  /** New entries, as they are written. */
  | { readonly name: "streaming" }
  /** Nothing new, until it has taken in what is under way to it: that has reached its bound. */
  | { readonly name: "behind" }
  /** Nothing any more: it was to learn and is not wanted now. */
  | { readonly name: "removed" };

const AWAY: State = { name: "away" };
const STREAMING: State = { name: "streaming" };
const BEHIND: State = { name: "behind" };
const REMOVED: State = { name: "removed" };
/** So often it may fall behind while it catches up before pages come alone. */
const FALLS_MAX = 1;

export class Progress {
  /** It is brought up to date to become a member later: nothing that it holds counts. */
  readonly learner: boolean;
  /** The id of the memory that all below is about; "" where nobody has answered yet. */
  incarnation = "";
  /** It holds everything up to here, as it last said; 0 when it came back blank. */
  watermark = 0;
  /** The highest beat that it has answered on this connection. */
  round = 0;
  #state: State = AWAY;
  /** Its replica of this epoch, as it last said: known also while it is away. */
  #replica: "blank" | "building" | "synced" = "blank";
  /** Its acknowledgements up to here are counted; 0 again on each connection. */
  #counted = 0;
  /** It has taken in the pages of catch-up up to here, as it last said. */
  #pagedTo = 0;
  /** How often it fell behind since it lacked nothing. */
  #falls = 0;

  constructor(options: { readonly learner: boolean }) {
    this.learner = options.learner;
  }

  /** It has said on this connection what it holds. */
  get connected(): boolean {
    return this.#state !== AWAY && this.#state !== REMOVED;
  }

  /** It has a complete replica of this epoch, or had one when it was last here. */
  get synced(): boolean {
    return this.#replica === "synced";
  }

  /** Too much is under way to it: nothing new is sent. */
  get behind(): boolean {
    const state = this.#state;
    return state.name === "behind" || (state.name === "catching up" && state.alone);
  }

  /** It lacks nothing but what is under way to it. */
  get streaming(): boolean {
    return this.#state === STREAMING;
  }

  get removed(): boolean {
    return this.#state === REMOVED;
  }

  /** It has connected and says what it holds. `newest` is the leader's newest sequence. */
  join(held: Held, newest: number): void {
    const { usable, synced, watermark, pagedTo } = held;
    this.#replica = usable ? (synced ? "synced" : "building") : "blank";
    this.watermark = usable ? watermark : 0;
    this.#pagedTo = usable ? pagedTo : 0;
    this.round = 0;
    // An acknowledgement may have been lost with the last connection: count from the beginning.
    this.#counted = 0;
    this.#falls = 0;
    this.#state = AWAY;
    this.catchUp(newest);
  }

  /** Its connection is lost. */
  leave(): void {
    this.#state = AWAY;
  }

  /** More is under way to it than the bound allows. */
  fallBehind(): void {
    this.#falls += this.#state.name === "catching up" ? 1 : 0;
    this.#state = BEHIND;
  }

  /** New entries flow to it from here on, and pages bring what lies between; or pages alone do. */
  catchUp(newest: number): void {
    const state = this.#state;
    if (state.name === "catching up" && state.alone) {
      return;
    }
    const next = Math.max(this.watermark, this.#pagedTo);
    const alone = !this.learner && this.#falls > FALLS_MAX;
    this.#state = { name: "catching up", next, until: newest, awaited: undefined, alone };
  }

  /** Nobody wants this learner any more. */
  remove(): void {
    this.#state = REMOVED;
  }

  /**
   * It says what it holds. Returns up to where that was counted before, or undefined where nothing
   * that it holds counts.
   */
  acknowledge(ack: Acknowledgement): number | undefined {
    this.round = Math.max(this.round, ack.round);
    this.watermark = Math.max(this.watermark, ack.watermark);
    this.#pagedTo = Math.max(this.#pagedTo, ack.pagedTo);
    if (this.#state.name === "catching up") {
      this.#takePaged(this.#state, ack.pagedTo);
    }
    if (!ack.synced) {
      return undefined;
    }
    this.#replica = "synced";
    if (this.learner && INJECTED_BUG !== "learner-counts") {
      return undefined;
    }
    const counted = this.#counted;
    this.#counted = Math.max(counted, ack.watermark);
    return counted;
  }

  /** What the next page is to cover; undefined where none is due, or one is under way. */
  nextRange(newest: number): PageRange | undefined {
    const state = this.#state;
    if (state.name !== "catching up" || state.awaited !== undefined) {
      return undefined;
    }
    const reset = this.#replica === "blank" && state.next === 0;
    if (reset || state.alone) {
      // It takes nothing in before its first page, which may have had to wait.
      state.until = newest;
    }
    return { from: state.next, until: state.until, reset };
  }

  /** The page that ends here is under way. */
  pageSent(upTo: number): void {
    const state = this.#state;
    if (state.name === "catching up") {
      state.awaited = upTo;
      state.alone &&= upTo < state.until;
    }
  }

  #takePaged(pages: CatchingUp, pagedTo: number): void {
    const { awaited, until } = pages;
    if (awaited === undefined || pagedTo < awaited) {
      return;
    }
    if (awaited >= until) {
      this.#state = STREAMING;
      this.#falls = 0;
    } else {
      pages.next = awaited;
      pages.awaited = undefined;
    }
  }
}
