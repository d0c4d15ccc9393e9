/**
 * Thrifty sending: while writes follow closely upon one another, they go at once only to as many
 * followers as the quorum needs, the quickest. The others are *spared*: they get the same entries
 * in one piece a moment later, and are woken once instead of many times.
 *
 * To a follower this is a slower network, so no promise rests on it. Each window ends with a
 * message to all, whose answers show anew who is quickest: a follower that stalls holds writes up
 * for one window. Pure; the sender has the timer.
 */
import type { Entry } from "../../entries/entry.ts";
import type { Progress } from "./progress.ts";

/** How long after a message to all the next one is due. */
export const THRIFT_WINDOW_MS = 2;
/** So many turns without a pause make a load; a few writes in a row still go to all at once. */
export const THRIFT_AFTER_TURNS = 200;
const PAUSE_MS = 50;
/** Beyond so many UTF-16 units a message costs by its bytes, and to hold it back saves nothing. */
const HELD_UNITS_MAX = 128 * 1024;
/** Nor is more held than this share of what may be under way: it leaves in one piece. */
const HELD_SHARE_MAX = 1 / 128;

export class Thrift {
  readonly #heldUnitsMax: number;
  readonly #afterTurns: number;
  /** Since the last pause. */
  #turns = 0;
  #spared: readonly number[] = [];
  #held: Entry[] = [];
  #heldUnits = 0;
  #windowEndsMs = Number.NEGATIVE_INFINITY;
  /** By follower, its place among all acknowledgements when it gave its last one. */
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

  /** A follower has acknowledged something. */
  answered(follower: number): void {
    this.#answers += 1;
    this.#answered[follower] = this.#answers;
  }

  /**
   * Holds the entries of a turn back for those who can be spared. Returns in how many ms all that
   * is held has to leave; 0: now.
   */
  take(
    turn: { readonly entries: readonly Entry[]; readonly units: number; readonly nowMs: number },
    leader: { readonly followers: readonly Readonly<Progress>[]; readonly writeQuorum: number },
  ): number {
    const { entries, units, nowMs } = turn;
    this.#turns = nowMs > this.#windowEndsMs + PAUSE_MS ? 1 : this.#turns + 1;
    const mayWait = nowMs < this.#windowEndsMs && this.#heldUnits + units <= this.#heldUnitsMax;
    if (!mayWait) {
      this.#windowEndsMs = nowMs + THRIFT_WINDOW_MS;
    } else if (this.#spared.length === 0 && this.#turns > this.#afterTurns) {
      this.#spared = this.#quickestFirst(leader.followers).slice(leader.writeQuorum);
    }
    if (this.#spared.length === 0) {
      return 0;
    }
    for (const entry of entries) {
      this.#held.push(entry);
    }
    this.#heldUnits += units;
    return mayWait ? this.#windowEndsMs - nowMs : 0;
  }

  /** What is held and for whom, if anything; nobody is spared any more. */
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

  /** Those who lack nothing but what is under way: who holds most, and who held it first. */
  #quickestFirst(followers: readonly Readonly<Progress>[]): number[] {
    const holds = (index: number) => followers[index]?.watermark ?? 0;
    const answered = (index: number) => this.#answered[index] ?? 0;
    return followers
      .flatMap(({ streaming, synced, learner }, index) =>
        streaming && synced && !learner ? index : [],
      )
      .sort((one, other) => holds(other) - holds(one) || answered(one) - answered(other));
  }
}
