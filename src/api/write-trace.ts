/** One write under the microscope: what its leader knows of each copy of it. */
import type { Entry } from "../entries/entry.ts";

/** All times are ms since the leader took the write, on its own clock. */
export interface WriteTrace {
  readonly entry: Entry;
  /** How many followers had to confirm it. */
  readonly required: number;
  /** The bounds of the simulated network as it began. */
  readonly minDelayMs: number;
  readonly maxDelayMs: number;
  /** The leader's own storage has it; undefined: not yet. */
  readonly storedMs: number | undefined;
  /** Undefined while it waits for its quorum, and for good where that took too long. */
  readonly answeredMs: number | undefined;
  /** The node whose confirmation was the last that the answer needed; the leader for its disk. */
  readonly releasedBy: string | undefined;
  /** One for each follower, in the order of the leader's list. */
  readonly copies: readonly ReplicaTrace[];
}

/** The copy for one follower. What has not happened, or is not known, is undefined. */
export interface ReplicaTrace {
  readonly node: string;
  /** How long the simulated network held it back. */
  readonly delayMs: number | undefined;
  /** Undefined also where it was not connected: catch-up brings the write then. */
  readonly leftMs: number | undefined;
  /** An estimate: half of the link's round trip after it left. */
  readonly arrivedMs: number | undefined;
  /** An estimate: half of the link's round trip before the confirmation came. */
  readonly heldMs: number | undefined;
  readonly confirmedMs: number | undefined;
}

/** What `GET /lab/write` says of a write; null where a trace has undefined. */
export interface SeenWrite {
  readonly key: string;
  readonly version: string;
  readonly required: number;
  /** With their units, as in `/config`. */
  readonly minDelay: string;
  readonly maxDelay: string;
  readonly storedMs: number | null;
  readonly answeredMs: number | null;
  readonly releasedBy: string | null;
  readonly copies: readonly SeenCopy[];
}

export interface SeenCopy {
  readonly node: string;
  readonly delayMs: number | null;
  readonly leftMs: number | null;
  readonly arrivedMs: number | null;
  readonly heldMs: number | null;
  readonly confirmedMs: number | null;
}
