/**
 * Thrifty sending. Under sustained load, entries are sent immediately only to the fastest
 * followers, as many as the quorum needs. The others are *spared*: their entries are held for a
 * short time (a *window*) and then sent in one message, so they wake up once instead of many times.
 *
 * To a follower this looks like a slower network, so no guarantee is affected. Each window ends
 * with a message to all followers, and their replies show again which are fastest. A follower that
 * stalls therefore delays writes for one window. This file is pure; the timer is in sender.ts.
 */
import { pushAll } from "#base/structures/arrays.ts";
import { type Entry, keep } from "../../entries/formats/entry.ts";
import type { Progress } from "./progress.ts";

/** The longest time for which an entry is held back. */
export const THRIFT_WINDOW_MS = 2;
/**
 * How many turns without a pause count as sustained load. During a shorter burst, entries are sent
 * to all followers at once.
 */
export const THRIFT_AFTER_TURNS = 200;
const PAUSE_MS = 50;
/**
 * The most UTF-16 code units that are held back. The cost of a larger message depends mostly on its
 * size, so holding back more saves nothing.
 */
const HELD_UNITS_MAX = 128 * 1024;
/**
 * Held entries are sent in one piece, so they are also limited to this fraction of the link's
 * queue.
 */
const HELD_SHARE_MAX = 1 / 128;

export class Thrift {
  readonly #heldUnitsMax: number;
  readonly #afterTurns: number;
  /** The number of turns since the last pause. */
  #turns = 0;
  #lastTurnMs = Number.NEGATIVE_INFINITY;
  /** Whether the last turn went to all followers, so that their replies rank them. */
  #isRanked = false;
  #spared: readonly number[] = [];
  #held: Entry[] = [];
  #heldUnits = 0;
  #windowEndsMs = Number.NEGATIVE_INFINITY;
  /** For each follower, the position of its latest acknowledgement among all acknowledgements. */
  readonly #answered: number[] = [];
  #answers = 0;

  constructor(linkQueueBytes: number, afterTurns = THRIFT_AFTER_TURNS) {
    this.#afterTurns = afterTurns;
    this.#heldUnitsMax = Math.min(HELD_UNITS_MAX, HELD_SHARE_MAX * linkQueueBytes);
  }

  /** Whether entries are held back from this follower. */
  spares(follower: number): boolean {
    return this.#spared.includes(follower);
  }

  answered(follower: number): void {
    this.#answers += 1;
    this.#answered[follower] = this.#answers;
  }

  /**
   * Holds back a turn's entries from the followers that can be spared. Returns the time in ms until
   * all held entries must be sent; 0 means now.
   */
  take(
    turn: { readonly entries: readonly Entry[]; readonly units: number; readonly nowMs: number },
    leader: { readonly followers: readonly Readonly<Progress>[]; readonly writeQuorum: number },
  ): number {
    const { entries, units, nowMs } = turn;
    const gapMs = nowMs - this.#lastTurnMs;
    this.#lastTurnMs = nowMs;
    this.#turns = gapMs > PAUSE_MS ? 1 : this.#turns + 1;
    const opens = this.#spared.length === 0 && this.#isRanked && this.#turns > this.#afterTurns;
    if (opens) this.#windowEndsMs = nowMs + THRIFT_WINDOW_MS;
    // Holding a turn back saves a message only if the next turn comes within the window.
    const mayWait =
      nowMs + gapMs < this.#windowEndsMs && this.#heldUnits + units <= this.#heldUnitsMax;
    if (opens && mayWait) {
      this.#spared = this.#quickestFirst(leader.followers).slice(leader.writeQuorum);
    }
    this.#isRanked = !mayWait || this.#spared.length === 0;
    if (this.#spared.length === 0) {
      return 0;
    }
    if (mayWait) entries.forEach(keep);
    pushAll(this.#held, entries);
    this.#heldUnits += units;
    return mayWait ? this.#windowEndsMs - nowMs : 0;
  }

  /** Returns the held entries and their recipients, if any, and stops sparing them. */
  release(): { readonly followers: readonly number[]; readonly entries: Entry[] } | undefined {
    if (this.#spared.length === 0) {
      return undefined;
    }
    const released = { followers: this.#spared, entries: this.#held };
    this.#spared = [];
    this.#held = [];
    this.#heldUnits = 0;
    return released;
  }

  /** Returns the streaming followers, ordered by watermark and then by which acknowledged first. */
  #quickestFirst(followers: readonly Readonly<Progress>[]): number[] {
    const holds = (index: number) => followers[index]?.watermark ?? 0;
    const answered = (index: number) => this.#answered[index] ?? 0;
    return followers
      .map((_, index) => index)
      .filter((index) => followers[index]?.isPresent && followers[index].streaming)
      .sort((one, other) => holds(other) - holds(one) || answered(one) - answered(other));
  }
}
