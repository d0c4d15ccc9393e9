/**
 * A replica's persistent metadata: its votes, the epoch that its state comes from, and its
 * watermarks. On disk it is stored in the same transaction as the entries that it describes.
 *
 * Until the node loses its data (within one *incarnation*), `promised`, `led` and `syncedEpoch`
 * only increase. So do the watermarks, except when the replica adopts another leader's state.
 */
import type { IncarnationRecord } from "../../entries/group/membership.ts";

export type { IncarnationRecord };

/** The properties that are fixed when a group is created. They are the same on every member. */
export interface GroupIdentity {
  /** A random ID that distinguishes this group from another with the same members. */
  readonly groupId: string;
  /**
   * The URLs of the founding members. A node's index is its slot, and slot 0 was the first leader.
   * Members that joined later are in the quorum entry (quorum-entry.ts). With a controller, these
   * are the members of the last leader's generation.
   */
  readonly members: readonly string[];
  /** The initial write quorum. A quorum entry (see quorum-entry.ts) overrides it. */
  readonly firstQuorum: number;
  /** Whether `firstQuorum` was not set explicitly, and so follows the number of voters. */
  readonly defaultQuorum?: boolean | undefined;
}

/** What the group clock and a node's wall clock showed at one moment. */
export interface ClockReading {
  /** The epoch of the leader that supplied this group clock time. */
  readonly epoch: number;
  /** A lower bound on the group clock, in ms. */
  readonly clockMs: number;
  /** The wall clock, in ms since 1970. */
  readonly timeOfDayMs: number;
}

/** How much a member is known to have stored and confirmed. */
export interface MemberPosition {
  readonly slot: number;
  readonly incarnation: string;
  /**
   * The highest epoch that the member has voted for or followed. `syncedEpoch` is the epoch that
   * its state derives from.
   */
  readonly promised: number;
  readonly syncedEpoch: number;
  /** In epoch `syncedEpoch`, the member has stored this sequence number or a higher one. */
  readonly sequence: number;
}

/**
 * How much each member has confirmed, as far as one node knows, including the node itself. It is
 * used to detect a member that restarts from an older copy of its data.
 */
export interface KnownPositions {
  /** The group that the positions belong to. They mean nothing in another group. */
  readonly groupId: string;
  readonly members: readonly MemberPosition[];
}

/** How much of an ended epoch's writes survived the next election. */
export interface EndedEpoch {
  readonly epoch: number;
  /** Every write up to this sequence number survived. */
  readonly complete: number;
  /** No write above this sequence number survived. */
  readonly last: number;
}

/**
 * How many ended epochs `GroupRecord.history` keeps. The history is stored with every group record,
 * so it must be short.
 */
export const EPOCHS_KEPT = 16;

/**
 * Describes the data of a node that was started from an outdated copy (rolled back). The node keeps
 * that data until it is rebuilt.
 */
export type RolledBackState = Pick<GroupRecord, "syncedEpoch" | "watermark" | "commitWatermark">;

/** A node's WRITE_QUORUM; see replication/node/quorum-setting.ts. */
export interface StoredQuorumSetting {
  /** The value at the node's last start, or null if it was unset. */
  readonly value: number | null;
  /** A change that has not applied yet, and the group's decision that it is to replace. */
  readonly pending?: { readonly target: number; readonly replaces: string } | undefined;
}

export interface GroupRecord {
  /** Undefined until this node has joined a group. */
  readonly identity: GroupIdentity | undefined;
  /** This node's slot, or -1 if it is not known yet. */
  readonly slot: number;
  /** A random ID that is regenerated whenever the node starts empty, and stored with its data. */
  readonly incarnation: string;
  /** The replica number (see AssignedReplica), or 0 without a controller. */
  readonly copy: number;
  /** The highest epoch that this node has voted for or followed, or 0. */
  readonly promised: number;
  /**
   * The previous value of `promised`. From it, a former leader that returns can tell whether
   * another node has led in the meantime.
   */
  readonly before: number;
  /** The last epoch in which this node was leader, or 0. */
  readonly led: number;
  /** The epoch of the leader that the replica's state comes from, or 0 if the replica is empty. */
  readonly syncedEpoch: number;
  /** The replica has every write up to this sequence number. */
  readonly watermark: number;
  /** Every write up to this sequence number is known to be committed. At most `watermark`. */
  readonly commitWatermark: number;
  /** Catch-up was interrupted, so the replica may contain part of a batch. */
  readonly partlyApplied?: boolean;
  /** Tombstones up to this sequence number may have been dropped. Absent while it is 0. */
  readonly horizon?: number;
  readonly incarnationRecords: readonly IncarnationRecord[];
  /**
   * The last epoch known to have had a forced election or quorum, or 0. That epoch may lack writes
   * that an older state considers committed, so no part of an older state is kept.
   */
  readonly forcedEpoch: number;
  /**
   * The group clock and the wall clock at the time when the record was stored. Absent before the
   * first TTL.
   */
  readonly clock?: ClockReading | undefined;
  /** How much each member has confirmed. Undefined until this node has had a leader. */
  readonly positions?: KnownPositions | undefined;
  /** The earlier epochs that the replica's state derives from, oldest first. */
  readonly history?: readonly EndedEpoch[] | undefined;
  /**
   * Set while the node counts as empty because it was started from an outdated copy of its data.
   * Its entries are still stored.
   */
  readonly rolledBack?: RolledBackState | undefined;
  /**
   * The members of the group that this empty node is joining. Set once the leader of a group that
   * has writes begins to send the node its data. From then on, the node never bootstraps another
   * group. An empty node that restarts keeps only this field and, if this field is set, its vote.
   */
  readonly admittedTo?: readonly string[] | undefined;
  /** Absent on a worker, and in the data of release 1.0.0-rc.2 and earlier. */
  readonly quorumSetting?: StoredQuorumSetting | undefined;
  /** The node's feature level. Set only in the record of the pseudo-group LEVEL_GROUP. */
  readonly featureLevel?: number;
  /** The node's block files. Set only in the record of the pseudo-group FILES_GROUP. */
  readonly files?: readonly BlockFile[];
}

export interface BlockFile {
  readonly group: number;
  readonly name: string;
  /** The length of the file's valid part. `checksum` is that of the last block in this part. */
  readonly bytes: number;
  readonly checksum: number;
}

export function emptyRecord(incarnation: string, copy = 0): GroupRecord {
  return {
    identity: undefined,
    slot: -1,
    incarnation,
    copy,
    promised: 0,
    before: 0,
    led: 0,
    syncedEpoch: 0,
    watermark: 0,
    commitWatermark: 0,
    incarnationRecords: [],
    forcedEpoch: 0,
  };
}
