/**
 * When a group that heals itself acts without a person: a follower stands for the lead once it has
 * heard no leader for FAILOVER_TIMEOUT, and a leader that was short of its quorum for so long gives
 * the lead up. This file only keeps the time; whether a takeover is safe is decided elsewhere.
 */
import type { Cancel, Clock } from "../../base/clock.ts";
import type { Random } from "../../base/random.ts";

/**
 * Followers lose their leader at the same moment. They stand at different ones, this part of
 * FAILOVER_TIMEOUT apart at most, so that mostly the first has won before the next one begins.
 */
const SPREAD = 0.1;

export class ElectionTimer {
  readonly #timeoutMs: number;
  readonly #clock: Clock;
  readonly #random: Random;
  #dueAtMs = 0;
  #cancel: Cancel = () => {};
  #stopped = false;
  /** Since when the leader has been short of its quorum; undefined while it is not. */
  #shortSinceMs: number | undefined;

  constructor(timeoutMs: number, parts: { readonly clock: Clock; readonly random: Random }) {
    this.#timeoutMs = timeoutMs;
    this.#clock = parts.clock;
    this.#random = parts.random;
    this.reset();
  }

  /** Somebody leads at this moment, or has just been promised the lead. */
  reset(): void {
    this.lost(this.#clock.nowMs());
  }

  /** The leader is gone and spoke last at this time; `-Infinity`: it said that it leads no more. */
  lost(lastHeardMs: number): void {
    const nowMs = this.#clock.nowMs();
    const spreadMs = this.#random.next() * SPREAD * this.#timeoutMs;
    this.#dueAtMs = Math.max(nowMs, lastHeardMs + this.#timeoutMs) + spreadMs;
  }

  /** How long this node still waits before it stands; 0: no longer. */
  get leftMs(): number {
    return Math.max(0, this.#dueAtMs - this.#clock.nowMs());
  }

  /** Calls back when that wait is over, in the place of whoever asked before. */
  whenDue(startCampaign: () => void): void {
    this.#cancel();
    if (!this.#stopped) this.#cancel = this.#clock.after(this.leftMs, startCampaign);
  }

  /** A timer that is left would keep a stopped node's process alive for FAILOVER_TIMEOUT. */
  stop(): void {
    this.#stopped = true;
    this.#cancel();
  }

  /** A leader says now and then whether enough followers hear it; true: it should give up. */
  shouldStepDown(hasQuorum: boolean): boolean {
    const nowMs = this.#clock.nowMs();
    this.#shortSinceMs = hasQuorum ? undefined : (this.#shortSinceMs ?? nowMs);
    return this.#shortSinceMs !== undefined && nowMs - this.#shortSinceMs >= this.#timeoutMs;
  }
}
