/**
 * Traces one write: when it was sent to each follower, when each acknowledged it, and which event
 * released the response.
 *
 * Only the first client write after `armed` is set is traced. Any other write costs one check of
 * `armed`, and each message one check of `sequence`.
 *
 * Follower clocks cannot be compared with the leader's, so the arrival time is estimated as half of
 * the link's round trip after sending. The time between the two network legs is the follower's own:
 * it applies the write, stores it, and ends its turn.
 */

import type { ReplicaTrace, WriteTrace } from "../../contracts/api/write-trace.ts";
import type { Acknowledgement } from "../../contracts/protocol/replica-state.ts";
import { type Entry, keep } from "../../entries/formats/entry.ts";
import type { PendingWrite } from "./pending-writes.ts";

/** The leader's observations of one follower, in ms on the leader's clock. */
interface Observed {
  delayMs?: number;
  leftAtMs?: number;
  confirmedAtMs?: number;
}

interface TracedWrite {
  readonly entry: Entry;
  readonly required: number;
  readonly minDelayMs: number;
  readonly maxDelayMs: number;
  readonly takenAtMs: number;
  /** Indexed by follower. */
  readonly copies: Observed[];
  storedAtMs?: number;
  answeredAtMs?: number;
  /** The index of the follower that released the response, or -1 for the leader's own storage. */
  releasedBy?: number;
}

/** A follower's details at the time the trace is read. */
export interface TracedFollower {
  readonly node: string;
  /** The fastest recent round trip of the follower's link; undefined if none was measured. */
  readonly roundTripMs: number | undefined;
  /** False if the follower does not count toward the write quorum. The trace then omits it. */
  readonly counts?: boolean;
}

/** The index that represents the leader's own storage. */
const OWN_STORAGE = -1;

export class WriteTracer {
  /** Set to trace the next client write, which replaces the previous trace. */
  armed = false;
  /** The traced write's sequence number; 0 if there is nothing left to observe. */
  sequence = 0;
  #traced: TracedWrite | undefined;

  /** Starts the trace of a write that is accepted but not yet sent. */
  begin(traced: Omit<TracedWrite, "copies">, followers: number): void {
    this.armed = false;
    this.sequence = traced.entry.sequence;
    keep(traced.entry);
    const copies = Array.from({ length: followers }, () => ({}));
    this.#traced = { ...traced, copies };
  }

  isAmong(entries: readonly Entry[]): boolean {
    return this.sequence !== 0 && entries.some(({ sequence }) => sequence === this.sequence);
  }

  /** Records a follower's acknowledgement and the writes that it committed. */
  confirmed(
    follower: number,
    ack: Acknowledgement,
    committed: readonly PendingWrite<unknown>[],
    nowMs: number,
  ): void {
    const holds = ack.watermark >= this.sequence || ack.above.includes(this.sequence);
    if (ack.synced && holds && this.#traced?.copies[follower]?.confirmedAtMs === undefined) {
      this.observe(follower, { confirmedAtMs: nowMs });
    }
    this.#released(follower, committed, nowMs);
  }

  /**
   * Records that the leader has stored everything up to the sequence number `handedToStorage`.
   * `committed` lists the writes that were committed as a result.
   */
  stored(
    handedToStorage: number,
    committed: readonly PendingWrite<unknown>[],
    nowMs: number,
  ): void {
    const traced = this.#traced;
    if (traced !== undefined && handedToStorage >= this.sequence) {
      traced.storedAtMs ??= nowMs;
    }
    this.#released(OWN_STORAGE, committed, nowMs);
  }

  /** Returns the trace so far. `followers` is indexed by follower. */
  look(leader: string, followers: readonly TracedFollower[]): WriteTrace | undefined {
    const traced = this.#traced;
    if (traced === undefined) {
      return undefined;
    }
    const { entry, required, minDelayMs, maxDelayMs, takenAtMs, releasedBy } = traced;
    const since = (atMs: number | undefined) => (atMs === undefined ? undefined : atMs - takenAtMs);
    const releaser =
      releasedBy === OWN_STORAGE ? leader : followers[releasedBy ?? followers.length]?.node;
    return {
      entry,
      required,
      minDelayMs,
      maxDelayMs,
      storedMs: since(traced.storedAtMs),
      answeredMs: since(traced.answeredAtMs),
      releasedBy: releaser,
      copies: followers.flatMap((follower, index) => {
        if (follower.counts === false) return [];
        const { delayMs, leftAtMs, confirmedAtMs } = traced.copies[index] ?? {};
        const seen = { leftMs: since(leftAtMs), confirmedMs: since(confirmedAtMs) };
        return { node: follower.node, delayMs, ...seen, ...estimate(seen, follower.roundTripMs) };
      }),
    };
  }

  observe(follower: number, seen: Observed): void {
    const copy = this.#traced?.copies[follower];
    if (copy !== undefined) {
      Object.assign(copy, seen);
    }
  }

  /**
   * Records the response time if the traced write is among these and its client is still waiting.
   */
  #released(by: number, committed: readonly PendingWrite<unknown>[], nowMs: number): void {
    const traced = this.#traced;
    if (traced === undefined) {
      return;
    }
    const write = committed.find(({ sequence }) => sequence === this.sequence);
    if (write?.waiter !== undefined) {
      traced.answeredAtMs = nowMs;
      traced.releasedBy = by;
    }
    const { copies, storedAtMs } = traced;
    if (storedAtMs !== undefined && copies.every((copy) => copy.confirmedAtMs !== undefined)) {
      this.sequence = 0;
    }
  }
}

/** Estimates when the write arrived at the follower and when the follower had stored it. */
function estimate(
  { leftMs, confirmedMs }: Pick<ReplicaTrace, "leftMs" | "confirmedMs">,
  roundTripMs: number | undefined,
): Pick<ReplicaTrace, "arrivedMs" | "heldMs"> {
  if (leftMs === undefined || confirmedMs === undefined || roundTripMs === undefined) {
    return { arrivedMs: undefined, heldMs: undefined };
  }
  // The round trip was measured separately, so cap it at the time that this exchange really took.
  const oneWayMs = Math.min(roundTripMs, confirmedMs - leftMs) / 2;
  return { arrivedMs: leftMs + oneWayMs, heldMs: confirmedMs - oneWayMs };
}
