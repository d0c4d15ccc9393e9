/**
 * The timer of automatic failover: a follower campaigns after FAILOVER_TIMEOUT without a leader,
 * or sooner if the leader has left or crashed. This file only measures time; the safety of an
 * election does not depend on it.
 */

import type { Cancel } from "#base/clock.ts";
import type { Random } from "#base/random.ts";
import type { LongWork } from "#base/scheduling/long-work.ts";
import type { ProcessClock } from "#base/scheduling/process-clock.ts";

/**
 * Maximum random delay before a campaign, as a fraction of FAILOVER_TIMEOUT. Followers lose their
 * leader at the same moment, and the delay usually lets one win before the next starts.
 */
const SPREAD = 0.1;
/**
 * The longest random delay before a campaign that follows a handover. It is short because a
 * stopping leader waits only 2 s for its successor.
 */
const HANDOVER_SPREAD_MS_MAX = 1_000;
/**
 * After a leader's failure, the voters campaign in order of their `rank` instead of at random, at
 * most this far apart. The first voter then need not wait, and no two start together by chance.
 */
const STAGGER_MS_MAX = 150;
/**
 * An extra delay before a campaign. If a paused leader resumes right at the timeout, this gives it
 * time to reconnect.
 */
const RECONNECT_MS = 100;

export class ElectionTimer {
  readonly #timeoutMs: number;
  readonly #owner: ProcessClock;
  readonly #clock: LongWork["ownClock"];
  readonly #random: Random;
  #dueAtMs = 0;
  #cancel: Cancel = () => {};

  constructor(timeoutMs: number, parts: { readonly clock: ProcessClock; readonly random: Random }) {
    this.#timeoutMs = timeoutMs;
    this.#owner = parts.clock;
    this.#clock = parts.clock.longWork.ownClock;
    this.#random = parts.random;
    this.reset();
  }

  /** Restarts the timer, because there is a leader or this node has just granted a vote. */
  reset(): void {
    this.#cancel();
    this.#dueAtMs = this.#clock.nowMs() + this.#timeoutMs + this.#spreadMs();
  }

  /** Restarts the timer for a named successor, which gets no more than the timeout. */
  awaitSuccessor(): void {
    this.#dueAtMs = this.#clock.nowMs() + this.#timeoutMs - this.#spreadMs();
  }

  /**
   * Shortens the timer to a random delay, because the leader has announced that it stepped down.
   */
  left(): void {
    this.#dueAtMs = this.#clock.nowMs() + this.#spreadMs(HANDOVER_SPREAD_MS_MAX);
  }

  /**
   * Restarts the timer after a lost link. The leader may still be running, so the full timeout
   * applies, counted from its last message.
   */
  lost(lastHeardMs: number, rank: number): void {
    const timedOutAtMs = Math.max(this.#clock.nowMs(), lastHeardMs + this.#timeoutMs);
    this.#dueAtMs = timedOutAtMs + RECONNECT_MS + this.#staggerMs(rank);
  }

  /**
   * Shortens the timer because the leader's process is gone. Only the delay that staggers the
   * voters by `rank` remains.
   */
  crashed(rank: number): void {
    this.#dueAtMs = Math.min(this.#dueAtMs, this.#clock.nowMs() + this.#staggerMs(rank));
  }

  expire(): void {
    this.#dueAtMs = this.#clock.nowMs();
  }

  /** Time left until this node may campaign; 0 once the timer has expired. */
  get leftMs(): number {
    return Math.max(0, this.#dueAtMs - this.#clock.nowMs());
  }

  /** Calls back when the timer expires, unless it is reset. Replaces any earlier callback. */
  whenDue(startCampaign: () => void): void {
    this.#cancel();
    const run = () => {
      // A timer may fire a fraction of a millisecond early. Mark it as expired, or the campaign
      // would wait for the next tick.
      this.expire();
      startCampaign();
    };
    this.#cancel = this.#clock.after(this.leftMs, run, this.#owner);
  }

  #spreadMs(limitMs = Number.POSITIVE_INFINITY): number {
    return this.#random.next() * Math.min(limitMs, SPREAD * this.#timeoutMs);
  }

  #staggerMs(rank: number): number {
    return rank * Math.min(STAGGER_MS_MAX, SPREAD * this.#timeoutMs);
  }
}
