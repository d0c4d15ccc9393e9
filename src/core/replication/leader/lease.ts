/**
 * The leader's read lease. When C nodes have answered a heartbeat, no other leader had won its
 * votes by the time the heartbeat was sent. A later winner waits before it leads, so for LEASE_MS
 * from that time, this leader has every acknowledged write. DESIGN.md has the whole argument.
 */

import type { SendingParts } from "./sender.ts";

/** How long a confirmation lasts, on the leader's clock. */
export const LEASE_MS = 160;
/**
 * How long the winner of an election waits, on its own clock. A lease ends within 200 ms of real
 * time, and this wait lasts at least that long, even if each clock's speed is off by a fifth.
 */
export const LEASE_WAIT_MS = 240;

/** The least time before its end at which a lease is renewed. */
const MARGIN_MS_MIN = LEASE_MS / 4;

interface SentRound {
  readonly round: number;
  readonly atMs: number;
  readonly timeOfDayMs: number;
}

export class Lease {
  readonly #parts: SendingParts;
  /** The heartbeats that could still extend the lease, oldest first. */
  readonly #unconfirmed: SentRound[] = [];
  #endsAtMs = Number.NEGATIVE_INFINITY;
  /** The end by the wall clock, which unlike the monotonic one runs while the machine sleeps. */
  #endsAtTimeOfDayMs = Number.NEGATIVE_INFINITY;
  #renewsAtMs = Number.POSITIVE_INFINITY;
  /** Twice the time that the last confirmation took, because each renewal costs all nodes CPU. */
  #marginMs = LEASE_MS / 2;

  constructor(parts: SendingParts) {
    this.#parts = parts;
  }

  /**
   * Whether this leader certainly has every write that has been acknowledged so far. A call near
   * the end of the lease renews it, so steady reads never wait, and an idle group is silent.
   * Every GET calls this, so it must not allocate.
   */
  holds(): boolean {
    const { leader, clock, sender } = this.#parts;
    if (leader.confirmsAlone) return true;
    const nowMs = clock.nowMs();
    if (nowMs >= this.#endsAtMs || clock.timeOfDayMs() >= this.#endsAtTimeOfDayMs) return false;
    if (nowMs >= this.#renewsAtMs && !sender.heartbeatWanted) sender.requestHeartbeat();
    return true;
  }

  /** Must be called before the heartbeat of this round is sent. */
  sending(round: number): void {
    const { leader, clock } = this.#parts;
    // In a partition, the winner of an election does not wait.
    if (leader.assigned) return;
    const atMs = clock.nowMs();
    const unconfirmed = this.#unconfirmed;
    while ((unconfirmed[0]?.atMs ?? atMs) + LEASE_MS <= atMs) unconfirmed.shift();
    unconfirmed.push({ round, atMs, timeOfDayMs: clock.timeOfDayMs() });
    this.#renewsAtMs = atMs + LEASE_MS - this.#marginMs;
  }

  /** Extends the lease by the heartbeats that are now confirmed. */
  acknowledged(): void {
    const { leader, clock } = this.#parts;
    for (let sent = this.#unconfirmed[0]; sent !== undefined; sent = this.#unconfirmed[0]) {
      // The R nodes that may confirm a single read are too few: an election can do without them.
      if (leader.confirmations(sent.round) <= leader.writeQuorum) return;
      this.#unconfirmed.shift();
      this.#endsAtMs = sent.atMs + LEASE_MS;
      this.#endsAtTimeOfDayMs = sent.timeOfDayMs + LEASE_MS;
      const tookMs = clock.nowMs() - sent.atMs;
      this.#marginMs = Math.min(Math.max(2 * tookMs, MARGIN_MS_MIN), LEASE_MS / 2);
    }
  }
}
