/**
 * The timer of automatic failover: a follower campaigns after FAILOVER_TIMEOUT without a leader.
 * This file only measures time; the safety of an election does not depend on it.
 */
import type { Cancel, Clock } from "../../base/clock.ts";
import type { Random } from "../../base/random.ts";

/**
 * Maximum random delay before a campaign, as a fraction of FAILOVER_TIMEOUT. Followers lose their
 * leader at the same moment, and the delay usually lets one win before the next starts.
 */
const SPREAD = 0.1;

export class ElectionTimer {
  readonly #timeoutMs: number;
  readonly #clock: Clock;
  readonly #random: Random;
  #dueAtMs = 0;
  #cancel: Cancel = () => {};
  #stopped = false;

  constructor(timeoutMs: number, parts: { readonly clock: Clock; readonly random: Random }) {
    this.#timeoutMs = timeoutMs;
    this.#clock = parts.clock;
    this.#random = parts.random;
    this.reset();
  }

  /** Restarts the timer, because there is a leader or this node has just granted a vote. */
  reset(): void {
    this.lost(this.#clock.nowMs());
  }

  /**
   * Restarts the timer from the lost leader's last message. `-Infinity` means that the leader
   * announced that it stepped down.
   */
  lost(lastHeardMs: number): void {
    const nowMs = this.#clock.nowMs();
    const spreadMs = this.#random.next() * SPREAD * this.#timeoutMs;
    this.#dueAtMs = Math.max(nowMs, lastHeardMs + this.#timeoutMs) + spreadMs;
  }

  expire(): void {
    this.#dueAtMs = this.#clock.nowMs();
  }

  /** Time left until this node may campaign; 0 once the timer has expired. */
  get leftMs(): number {
    return Math.max(0, this.#dueAtMs - this.#clock.nowMs());
  }

  /** Calls back when the timer expires. Replaces any earlier callback. */
  whenDue(startCampaign: () => void): void {
    this.#cancel();
    if (!this.#stopped) this.#cancel = this.#clock.after(this.leftMs, startCampaign);
  }

  /** A pending timer would keep a stopped node's process alive for FAILOVER_TIMEOUT. */
  stop(): void {
    this.#stopped = true;
    this.#cancel();
  }
}
