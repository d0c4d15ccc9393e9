/** What replicas report about their state, and the pages of entries that they exchange. */

import type { Entry } from "../../entries/formats/entry.ts";
import type { QuorumState } from "../../entries/group/quorum-entry.ts";
import type { EndedEpoch, GroupRecord, MemberPosition, RolledBackState } from "./group-record.ts";

type Epochs = Pick<GroupRecord, "before" | "led" | "syncedEpoch" | "forcedEpoch">;
type Watermarks = Pick<GroupRecord, "watermark" | "commitWatermark" | "horizon">;
type Incarnations = Pick<GroupRecord, "incarnation" | "incarnationRecords">;

/** The state that a member reports with its vote. The candidate uses the same for itself. */
export interface VoteState extends Epochs, Watermarks, Incarnations {
  readonly empty: boolean;
  /** The highest sequence number that the member holds or has seen in use. */
  readonly sequence: number;
  /** The quorum according to the member's quorum entry. */
  readonly quorum: QuorumState;
  /** Undefined until the member knows its group. */
  readonly provenance?: Provenance | undefined;
}

/** The parts of a member's group record that concern rolled-back data; see GroupRecord. */
export interface Provenance {
  readonly slot: number;
  readonly positions: readonly MemberPosition[];
  readonly history: readonly EndedEpoch[];
  readonly rolledBack: RolledBackState | undefined;
}

/** Whether the member has state, or counts as empty but has kept its data after a rollback. */
export function hasData({ empty, provenance }: VoteState): boolean {
  return !empty || provenance?.rolledBack !== undefined;
}

/** Describes the data that a member still has, even if it counts as empty after a rollback. */
export function withKeptData(answer: VoteState): VoteState {
  return { ...answer, ...answer.provenance?.rolledBack };
}

/** A follower's report of what it has stored. */
export interface Acknowledgement {
  /** Whether its state derives from this leader's epoch. Until then, nothing it holds counts. */
  readonly synced: boolean;
  /** It has everything up to this sequence number. */
  readonly watermark: number;
  /** It has applied catch-up pages up to this sequence number. */
  readonly pagedTo: number;
  /**
   * Sequence numbers above the watermark that it holds and has not yet reported on this connection.
   */
  readonly above: readonly number[];
  /** The highest heartbeat round that it has received. */
  readonly round: number;
  /**
   * The commit watermark that it would have after a crash. The stored record trails the
   * acknowledgements. The default is 0.
   */
  readonly storedCommit?: number;
}

/** One catch-up page: every key whose sequence number is in (from, upTo]. */
export interface CatchUpPage {
  /** Extents may follow, above `upTo` (extents.ts). */
  readonly entries: readonly Entry[];
  /** The end of the previous page. */
  readonly from: number;
  readonly upTo: number;
  /** Whether this is the first page for an empty follower. */
  readonly reset: boolean;
  readonly last: boolean;
  /**
   * The leader's newest sequence number when it built this page. A key that was overwritten after
   * the end of the pages is in none of them. The follower's state is therefore complete only when
   * it also has all new entries up to `needs`, and only then does its watermark jump.
   */
  readonly needs: number;
  /** The leader's horizon and commit watermark when it built this page. The default is 0. */
  readonly horizon?: number;
  readonly commitWatermark?: number;
}

export interface Building {
  readonly epoch: number;
  /** The new state is complete up to this sequence number, apart from the remaining pages. */
  readonly watermark: number;
  /** Catch-up pages have been applied up to this sequence number. */
  readonly pagedTo: number;
}

/** A list of keys that a follower compares with its new leader; see follower/overlay.ts. */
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
  /** The leader's horizon. The default is 0. */
  readonly horizon?: number;
}

/** One page of a source's entries. */
export interface FetchedPage {
  /** The page starts after this sequence number, as requested. */
  readonly above: number;
  /** The source has no other entries up to this sequence number. */
  readonly upTo: number;
  readonly last: boolean;
  readonly entries: readonly Entry[];
}

/** How far a follower is with indexing, staging or loading a snapshot. */
export interface Storing {
  readonly done: number;
  /** An estimate in the same unit, which `done` may exceed. */
  readonly total: number;
}

/** Tells a follower that a snapshot would be quicker than a catch-up; see follower/BULK.md. */
export interface SnapshotOffer extends Pick<CatchUpPage, "from" | "needs"> {
  /** The memory that the snapshot will take. */
  readonly bytes: number;
}

export interface ImagePiece {
  /** The leader's newest sequence number when it took the image. */
  readonly upTo: number;
  /** Its position among the image's `count` pieces. */
  readonly index: number;
  readonly count: number;
  readonly bytes: Uint8Array;
  readonly checksum: number;
}

/** What a node needs to exchange images. */
export interface Build {
  /** Digits that are equal only for builds with the same memory layout. */
  readonly id: string;
  crc32(data: Uint8Array | string, previous?: number): number;
}
