/** A write trace: the leader's timeline of one write at each follower. */
import type { Version } from "../entries/version.ts";

/** All times are in ms since the leader accepted the write, on the leader's clock. */
export interface WriteTrace {
  readonly entry: Version & { readonly key: string };
  /** The write quorum. */
  readonly required: number;
  /** The simulated network's delay range when the write started. */
  readonly minDelayMs: number;
  readonly maxDelayMs: number;
  /** When the leader stored the write. Undefined until then. */
  readonly storedMs: number | undefined;
  /**
   * When the client was answered. Undefined while it waits, and forever if the quorum timed out.
   */
  readonly answeredMs: number | undefined;
  /** The node whose acknowledgement completed the write, or the leader if its disk was last. */
  readonly releasedBy: string | undefined;
  /** One for each voting follower, in the order of the leader's list. */
  readonly copies: readonly ReplicaTrace[];
}

/** The timeline for one follower. Steps that have not happened or are unknown are undefined. */
export interface ReplicaTrace {
  readonly node: string;
  /** The delay added by the simulated network. */
  readonly delayMs: number | undefined;
  /** Also undefined if the follower was disconnected, in which case catch-up delivers the write. */
  readonly leftMs: number | undefined;
  /** Estimated as half the link's round-trip time after the write was sent. */
  readonly arrivedMs: number | undefined;
  /** Estimated as half the link's round-trip time before the acknowledgement arrived. */
  readonly heldMs: number | undefined;
  readonly confirmedMs: number | undefined;
}

/** A write trace as `GET /lab/write` returns it, with null instead of undefined. */
export interface SeenWrite {
  readonly key: string;
  readonly version: string;
  readonly required: number;
  /** The delays with a unit, as in `/config`. */
  readonly minDelay: string;
  readonly maxDelay: string;
  readonly storedMs: number | null;
  readonly answeredMs: number | null;
  readonly releasedBy: string | null;
  readonly copies: readonly ObservedReplica[];
}

export interface ObservedReplica {
  readonly node: string;
  readonly delayMs: number | null;
  readonly leftMs: number | null;
  readonly arrivedMs: number | null;
  readonly heldMs: number | null;
  readonly confirmedMs: number | null;
}
