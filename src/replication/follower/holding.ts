/** What a replica holds, where that comes from, and how a follower speaks of it. */
import type { Entry } from "../../entries/entry.ts";
import type { Replica } from "../../entries/replica.ts";
import type { Watermark } from "./watermark.ts";

/** What a replica holds and where it comes from. */
export interface Holding {
  /** The epoch of the leader that it comes from; 0: blank. */
  readonly epoch: number;
  readonly replica: Replica;
  /** It holds everything up to this sequence. */
  readonly watermark: number;
  /** Everything up to this sequence is committed, as far as this node has heard. */
  readonly commitWatermark: number;
  /** Catch-up has brought a part of what it was to bring; see before.ts. */
  readonly half?: boolean;
}

/** What a follower says of itself when a leader connects. */
export interface FollowerSummary {
  /** The epoch of the leader that its state comes from; 0: blank. */
  readonly synced: number;
  readonly watermark: number;
  readonly commitWatermark: number;
  /** The state that it builds beside its own, if it does. */
  readonly building: Building | undefined;
}

export interface Building {
  readonly epoch: number;
  /** That state is complete up to here, except for what the pages still have to bring. */
  readonly watermark: number;
  /** Pages of catch-up were taken in up to here. */
  readonly pagedTo: number;
}

/** Some keys that a follower asks its new leader about, see incoming.ts. */
export interface Comparison {
  /** How many keys the follower has asked about before these. */
  readonly from: number;
  readonly keys: readonly string[];
}

/** The leader's entries at those keys, or at the first of them. */
export interface Compared {
  readonly from: number;
  /** How many keys have their answer, these included. */
  readonly upTo: number;
  readonly entries: readonly Entry[];
  /** Keys that the leader knows nothing of. */
  readonly absent: readonly string[];
}

/** The state that takes what the leader sends: the follower's own, or one that is to replace it. */
export interface Target {
  readonly epoch: number;
  readonly replica: Replica;
  readonly watermark: Watermark;
  pagedTo: number;
  commitWatermark: number;
  jump: Jump | undefined;
  /** The pages' end has been reached. */
  jumped: boolean;
}

/** The pages have ended: the watermark may rise to `to` once all entries up to `needs` are here. */
export interface Jump {
  readonly to: number;
  readonly needs: number;
}
