/**
 * The messages between nodes. Each group message carries its group and epoch, so one link serves
 * any number of groups, and a deposed leader's messages can be told from the current leader's.
 *
 * A leader or candidate dials the other members. It sends `DialerMessage`s and receives
 * `AnswerMessage`s.
 */

import type { Entry } from "../../entries/formats/entry.ts";
import type { Membership } from "../../entries/group/membership.ts";
import type { KeyUse } from "../../entries/indexes/key-usage.ts";
import type { DiskStatus } from "./disk.ts";
import type {
  ClockReading,
  EndedEpoch,
  GroupIdentity,
  IncarnationRecord,
  KnownPositions,
} from "./group-record.ts";
import type {
  Acknowledgement,
  Building,
  CatchUpPage,
  Compared,
  Comparison,
  FetchedPage,
  ImagePiece,
  SnapshotOffer,
  Storing,
  VoteState,
} from "./replica-state.ts";

/**
 * What a link carries: replication, forwarded requests (`calls`, see routing/calls), or
 * unreplicated messages such as pub/sub (`topics`, see routing/peers).
 */
export type LinkPurpose = "replication" | "calls" | "topics";

/** The first message on a link in each direction, which identifies the sender. */
export interface HelloMessage {
  readonly type: "hello";
  readonly cluster: string;
  readonly node: string;
  /**
   * Identifies the sender's process: a random ID that is new at each start, and the same on all of
   * its links. It distinguishes two nodes from one node with two addresses.
   */
  readonly instance: string;
  /** The URL at which other nodes reach the sender. */
  readonly address: string;
  /** What the dialer opens the link for. The reply always says `replication`. */
  readonly purpose: LinkPurpose;
  /** Whether the sender is not a member yet, and asks to be added because it has AUTO_JOIN. */
  readonly asksToJoin: boolean;
  /**
   * The ID of the sender's build (`Build.id`), if it can exchange raw images of its in-memory
   * store.
   */
  readonly build: string | undefined;
  /** The ID of a worker's cluster, or on a `calls` link the ID of a member's group. */
  readonly clusterId?: string | undefined;
  readonly hasDisk: boolean;
  /** The sender's LEADER_PRIORITY. */
  readonly leaderPriority: number;
  /** The highest feature level that the sender supports. */
  readonly featureLevelMax: number;
}

/** Rejects the connection with a reason. The link closes after this message. */
export interface RefuseMessage {
  readonly type: "refuse";
  readonly reason: string;
}

/** The dialer's keep-alive, answered by `pong`. */
export interface PingMessage {
  readonly type: "ping";
  /** The speed of the sender's disk. Absent on links for forwarded requests. */
  readonly disk?: DiskStatus | undefined;
}

export interface PongMessage {
  readonly type: "pong";
  /** How many bytes have arrived on this link, including the ping. */
  readonly receivedBytes: number;
  /** The speed of the sender's disk. Absent on links for forwarded requests. */
  readonly disk?: DiskStatus | undefined;
}

/** Sent by the dialer when a group stops using the link. The group treats the link as closed. */
export interface LeaveMessage {
  readonly type: "leave";
  readonly group: number;
}

/** A batch of forwarded requests or of their replies, or a piece of one; see routing/calls. */
export interface CallsMessage {
  readonly type: "calls";
  /** The offset of `bytes` in the stream of all batches that the sender has sent. */
  readonly offset: number;
  /** How many bytes of batches the sender has received, for flow control. */
  readonly confirmed: number;
  /** Whether these bytes complete a batch. */
  readonly last: boolean;
  readonly bytes: Uint8Array;
}

/** Requests the receiver's state without changing it. Answered by `state`. */
export interface PreVoteMessage {
  readonly type: "preVote";
  readonly group: number;
  /** The receiver's replica number (see AssignedReplica); 0 without a controller. */
  readonly copy: number;
  /**
   * The generation that the sender is assigned to lead, or about to lead after `kvnode promote`;
   * otherwise 0. A leader of an older generation stops accepting writes, and replies when its
   * pending writes commit or time out.
   */
  readonly generation: number;
  /**
   * Set if the sender could win an election but prefers the receiver as leader. The receiver then
   * campaigns without waiting for its election timer.
   */
  readonly defers?: boolean | undefined;
  /**
   * How much each member has confirmed, so that the receiver can detect that it runs on an outdated
   * copy of its data.
   */
  readonly positions?: KnownPositions | undefined;
}

/** The fields of every message that belongs to an epoch. */
interface OfEpoch {
  readonly group: number;
  readonly epoch: number;
}

/** What a leader or candidate tells a member about the group and its place in it. */
interface ToMember extends OfEpoch {
  /** The group's members, if they have changed since it was created. */
  readonly membership?: Membership | undefined;
  readonly identity: GroupIdentity;
  /** The receiver's slot. */
  readonly slot: number;
  /** The receiver's replica number (see AssignedReplica); 0 without a controller. */
  readonly copy: number;
  /**
   * How much each member has confirmed. Before it replies, the receiver uses this to detect that it
   * runs on an outdated copy of its data.
   */
  readonly positions?: KnownPositions | undefined;
}

/** Announces the sender as the leader of this epoch. Answered by `state`. */
export interface LeadMessage extends ToMember {
  readonly type: "lead";
  readonly leaderSlot?: number | undefined;
  /** The leader has everything that earlier epochs committed up to this sequence number. */
  readonly sharedUpTo: number;
  /**
   * The last epoch that was won by a forced election, which may have lost writes; 0 if there is
   * none.
   */
  readonly forcedEpoch: number;
  /** The earlier epochs that the leader's state derives from, oldest first. */
  readonly history?: readonly EndedEpoch[] | undefined;
}

/** The sender's state in the group, in reply to `preVote` or `lead`. */
export interface StateMessage {
  readonly type: "state";
  readonly group: number;
  /** The epoch of the `lead` being answered, or 0 for a `preVote`. */
  readonly epoch: number;
  /** The sender's replica number. A late message may describe a replica that has been replaced. */
  readonly copy: number;
  readonly identity: GroupIdentity | undefined;
  readonly promised: number;
  readonly voteState: VoteState;
  /** The progress of the new state that the sender is receiving from a leader, if any. */
  readonly building: Building | undefined;
  /** URL of the sender's current leader, which may be the sender itself; "" if it has none. */
  readonly leader: string;
  /**
   * If the sender is empty: the address of a connected node that has the group's data. It keeps the
   * receiver from bootstrapping a second group.
   */
  readonly witness?: string | undefined;
  /** The sender's feature level; see `FeatureLevel.known`. */
  readonly featureLevel: number;
  /**
   * The sender's estimate of the group clock, with its wall clock; see replication/clock/DESIGN.md.
   */
  readonly clock?: ClockReading | undefined;
}

/**
 * Passes the feature level from a leader to a follower whose level is lower. The message has no
 * answer.
 */
export interface LevelMessage extends OfEpoch {
  readonly type: "level";
  readonly featureLevel: number;
}

/**
 * Tells a follower how much each member has confirmed, for detecting a member that restarts from an
 * outdated copy of its data. The message has no answer.
 */
export interface PositionsMessage extends OfEpoch {
  readonly type: "positions";
  readonly positions: KnownPositions;
}

/** Tells the followers who succeeds a leader that hands over. The message has no answer. */
export interface CampaignMessage extends OfEpoch {
  readonly type: "campaign";
  /**
   * The slot of the follower that campaigns at once. The other followers wait for that campaign.
   */
  readonly successor: number;
}

/**
 * Tells the followers that their leader has stepped down, so that its successor need not wait for
 * its read lease. The message has no answer.
 */
export interface ResignMessage extends OfEpoch {
  readonly type: "resign";
}

/**
 * Tells a member that the sender has moved to the address in its `hello`. The message has no
 * answer.
 */
export interface AnnounceMessage {
  readonly type: "announce";
  readonly group: number;
  readonly groupId: string;
  /** The sender's slot in the group. `incarnation` is the random ID of its stored data. */
  readonly slot: number;
  readonly incarnation: string;
}

/** Requests a vote in this epoch. Answered by `vote` or `fenced`. */
export interface RequestVoteMessage extends ToMember {
  readonly type: "requestVote";
  /** Numbers the request. Only the reply to the latest one counts. */
  readonly number: number;
  /** The candidate's slot; `incarnation` is also the candidate's. */
  readonly candidate: number;
  readonly incarnation: string;
  /**
   * Whether the candidate is empty. If so, each voter records the candidate's new incarnation (the
   * ID of its data).
   */
  readonly empty: boolean;
}

export interface VoteMessage extends OfEpoch {
  readonly type: "vote";
  readonly number: number;
  readonly voteState: VoteState;
  /** The sender's estimate of the group clock, with its wall clock. */
  readonly clock?: ClockReading | undefined;
}

/** Rejects a message of `epoch` because the sender has seen a higher one. */
export interface FencedMessage extends OfEpoch {
  readonly type: "fenced";
  readonly promised: number;
}

/** Requests a voter's entries above a sequence number. Answered by `fetched`. */
export interface FetchMessage extends OfEpoch {
  readonly type: "fetch";
  readonly above: number;
}

export interface FetchedMessage extends OfEpoch, FetchedPage {
  readonly type: "fetched";
  /**
   * The sender's incarnation (the random ID of its stored data). The entries are usable only if the
   * sender voted with the same incarnation.
   */
  readonly incarnation: string;
}

/**
 * Asks the receiver to record a member's new incarnation, the ID that a node gets after losing its
 * data. Answered by `incarnationRecorded` or `fenced`.
 */
export interface RecordIncarnationMessage extends IncarnationRecord {
  readonly type: "recordIncarnation";
  readonly group: number;
}

export interface IncarnationRecordedMessage extends OfEpoch {
  readonly type: "incarnationRecorded";
  readonly slot: number;
  readonly incarnation: string;
  /** The sender is empty itself and has recorded nothing. */
  readonly empty: boolean;
}

/** New entries, sent as they are written. */
export interface EntriesMessage extends OfEpoch {
  readonly type: "entries";
  readonly commitWatermark: number;
  readonly entries: readonly Entry[];
}

export interface PageMessage extends OfEpoch {
  readonly type: "page";
  readonly page: CatchUpPage;
  /**
   * The leader's records of the members' data IDs (incarnations). The follower adopts them when it
   * becomes synced.
   */
  readonly incarnationRecords: readonly IncarnationRecord[];
}

export interface OfferSnapshotMessage extends OfEpoch, SnapshotOffer {
  readonly type: "offerSnapshot";
}

/**
 * Requests an image (a raw copy of the leader's in-memory store), or confirms that `received`
 * pieces of it have arrived. The leader may ignore a request.
 */
export interface RequestImageMessage extends OfEpoch {
  readonly type: "requestImage";
  readonly received: number;
  /** How many bytes have arrived on this link, for the leader's flow control. */
  readonly receivedBytes: number;
}

export interface ImageMessage extends OfEpoch, ImagePiece {
  readonly type: "image";
}

/** Asks the new leader about keys that may have diverged. Answered by `compared`. */
export interface CompareMessage extends OfEpoch, Comparison {
  readonly type: "compare";
}

export interface ComparedMessage extends OfEpoch, Compared {
  readonly type: "compared";
}

/** The leader's watermarks. A `round` above 0 requests an acknowledgement. */
export interface HeartbeatMessage extends OfEpoch {
  readonly type: "heartbeat";
  readonly sequence: number;
  readonly commitWatermark: number;
  /** Tombstones up to this sequence number may be dropped. */
  readonly stableWatermark: number;
  /**
   * Whether a member may still lack the tombstones up to `stableWatermark`. If so, dropping them
   * raises the replica's horizon (`Replica.horizon`), the point up to which it may lack deletes.
   */
  readonly raisesHorizon?: boolean;
  readonly round: number;
}

/** Reports what the follower has stored. */
export interface AcknowledgeMessage extends OfEpoch {
  readonly type: "acknowledge";
  /** How many bytes have arrived on this link, for the leader's flow control. */
  readonly receivedBytes: number;
  readonly ack: Acknowledgement;
}

/**
 * Requests a read barrier: the position that a follower must reach before a local read is fresh.
 * Answered by `barrier`.
 */
export interface RequestBarrierMessage extends OfEpoch {
  readonly type: "requestBarrier";
  /** Numbers the request. The answer repeats it. */
  readonly number: number;
  /** How many bytes have arrived on this link, for the leader's flow control. */
  readonly receivedBytes: number;
}

/**
 * The leader's position at a moment after it received the request with this number. The leader
 * sends it only with proof that it still led after that request.
 */
export interface BarrierMessage extends OfEpoch {
  readonly type: "barrier";
  readonly number: number;
  /** The sequence number of the newest write, committed or not. */
  readonly sequence: number;
  /** The group clock in whole milliseconds. */
  readonly clockMs: number;
}

/** A follower's memory limit and use, sent when it joins and after changes. */
export interface MemoryMessage extends OfEpoch {
  readonly type: "memory";
  /** The follower's MAX_MEMORY. */
  readonly limitBytes: number;
  /**
   * The size of the data (`Replica.bytes`) in all the follower's groups. `replicaBytes` is the size
   * in this group alone.
   */
  readonly dataBytes: number;
  readonly replicaBytes: number;
}

export interface StoringMessage extends OfEpoch, Storing {
  readonly type: "storing";
}

/**
 * Tells a follower that replication to it pauses because it lacks memory, or that replication
 * resumes.
 */
export interface PauseMessage extends OfEpoch {
  readonly type: "pause";
  /** The MAX_MEMORY with which the follower could catch up, or 0 if replication resumes. */
  readonly neededBytes: number;
}

/**
 * Tells a follower which keys were read in the group, for LRU eviction
 * (replication/group/group-cache.ts). The message has no answer.
 */
export interface UsageMessage extends OfEpoch {
  readonly type: "usage";
  /** The databases in which the sender's settings allow eviction. */
  readonly databases: readonly number[];
  readonly uses: readonly KeyUse[];
}

/**
 * Tells the leader which keys were read at a follower, for LRU eviction. A report without keys is
 * answered by `usage`.
 */
export interface ReportUsageMessage extends Omit<UsageMessage, "type"> {
  readonly type: "reportUsage";
  /** Whether the sender requests the usage of all keys that were ever read. */
  readonly wantsAll: boolean;
  /** How many bytes the leader should evict for the sender's other partitions. */
  readonly neededBytes: number;
}

/** A message from a leader or candidate. */
export type DialerMessage =
  | PreVoteMessage
  | LeadMessage
  | LevelMessage
  | CampaignMessage
  | ResignMessage
  | AnnounceMessage
  | PositionsMessage
  | RequestVoteMessage
  | FetchMessage
  | RecordIncarnationMessage
  | EntriesMessage
  | PageMessage
  | OfferSnapshotMessage
  | ImageMessage
  | ComparedMessage
  | HeartbeatMessage
  | PauseMessage
  | UsageMessage
  | BarrierMessage;

/** A message to a leader or candidate. */
export type AnswerMessage =
  | StateMessage
  | VoteMessage
  | FencedMessage
  | FetchedMessage
  | IncarnationRecordedMessage
  | CompareMessage
  | AcknowledgeMessage
  | MemoryMessage
  | StoringMessage
  | RequestImageMessage
  | ReportUsageMessage
  | RequestBarrierMessage;

export type GroupMessage = DialerMessage | AnswerMessage;

/** A message about the link itself. */
export type LinkMessage = HelloMessage | RefuseMessage | PingMessage | PongMessage | LeaveMessage;

export type PeerMessage = LinkMessage | GroupMessage | CallsMessage;

/** Whether this message is sent to the dialer rather than by it. */
export function isAnswer(message: GroupMessage): message is AnswerMessage {
  switch (message.type) {
    case "state":
    case "vote":
    case "fenced":
    case "fetched":
    case "incarnationRecorded":
    case "compare":
    case "acknowledge":
    case "memory":
    case "storing":
    case "requestImage":
    case "reportUsage":
    case "requestBarrier":
      return true;
    default:
      return false;
  }
}
