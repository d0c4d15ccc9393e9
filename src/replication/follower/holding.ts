/** Types that describe a replica's state and how a follower reports it. */
import type { Entry } from "../../entries/entry.ts";
import type { Replica } from "../../entries/replica.ts";
import type { Watermark } from "./watermark.ts";

/** A replica's entries, their origin and how complete they are. */
export interface Holding {
  /** The epoch of the leader that the state comes from; 0 if the replica is empty. */
  readonly epoch: number;
  readonly replica: Replica;
  /** The replica has everything up to this sequence number. */
  readonly watermark: number;
  /** Everything up to this sequence number is known to be committed. */
  readonly commitWatermark: number;
  /** Set while catch-up is partly applied; see before.ts. */
  readonly half?: boolean;
}

/** What a follower reports when a leader connects. */
export interface FollowerSummary {
  /** The epoch of the leader that its state comes from; 0 if it is empty. */
  readonly synced: number;
  readonly watermark: number;
  readonly commitWatermark: number;
  /** The progress of the new state that it is building, if any. */
  readonly building: Building | undefined;
}

export interface Building {
  readonly epoch: number;
  /** The new state is complete up to this sequence number, apart from the remaining pages. */
  readonly watermark: number;
  /** Catch-up pages have been applied up to this sequence number. */
  readonly pagedTo: number;
}

/** A list of keys that a follower compares with its new leader; see incoming.ts. */
export interface Comparison {
  /** How many keys were compared before these. */
  readonly from: number;
  readonly keys: readonly string[];
}

/** The leader's entries for the keys of a Comparison, or for as many as fit in one page. */
export interface Compared {
  readonly from: number;
  /** How many keys have been answered, including these. */
  readonly upTo: number;
  readonly entries: readonly Entry[];
  /** The keys for which the leader has no entry. */
  readonly absent: readonly string[];
  /** The leader's horizon. Absent in protocol 3. */
  readonly horizon?: number;
}

/** The state that the leader's entries are applied to: the follower's own, or its replacement. */
export interface Target {
  readonly epoch: number;
  readonly replica: Replica;
  readonly watermark: Watermark;
  /** A snapshot uses nothing that the leader sent before this sequence number. Otherwise 0. */
  readonly since: number;
  pagedTo: number;
  commitWatermark: number;
  jump: Jump | undefined;
  /** Whether the watermark has been raised past all pages that were applied. */
  jumped: boolean;
}

/**
 * After the last page, the watermark may rise to `to` once all entries up to `needs` have arrived.
 */
export interface Jump {
  readonly to: number;
  readonly needs: number;
}
