/**
 * What nodes say to each other. Each message about a group names the group and an epoch. So one
 * link between two nodes serves any number of groups, and the words of a deposed leader can be told
 * from those of the current one.
 *
 * A node that leads or wants to lead dials the others: `DialerMessage`s go from it to them, and
 * `AnswerMessage`s come back.
 */

import type { GroupIdentity, IncarnationRecord } from "../api/group-record.ts";
import type { Entry } from "../entries/entry.ts";
import type { FetchedPage } from "./election/state-merge.ts";
import type { VoteState } from "./election/vote-count.ts";
import type { Building, Compared, Comparison } from "./follower/holding.ts";
import type { Acknowledgement, CatchUpPage } from "./leader/progress.ts";

/** The first message on a link, from both ends: it says who is there. */
export interface HelloMessage {
  readonly type: "hello";
  readonly cluster: string;
  readonly node: string;
  /** Random, and new with each start: tells two nodes from one node that has two addresses. */
  readonly instance: string;
  /** The URL under which others reach this node. */
  readonly address: string;
}

/** "Go away, for this reason"; the link closes after it. */
export interface RefuseMessage {
  readonly type: "refuse";
  readonly reason: string;
}

/** From the dialler, to see whether the other node lives; that one answers with `pong`. */
export interface PingMessage {
  readonly type: "ping";
}

export interface PongMessage {
  readonly type: "pong";
  /** How many bytes have arrived on this link so far, the ping's included. */
  readonly receivedBytes: number;
}

/** From the dialler: this group uses the link no more; for it, the link is as good as closed. */
export interface LeaveMessage {
  readonly type: "leave";
  readonly group: number;
}

/** "What do you know?" Binds nobody; answered by `here`. */
export interface PreVoteMessage {
  readonly type: "preVote";
  readonly group: number;
  /** As in `lead`. */
  readonly copy: number;
  /**
   * The generation in which the sender is to lead; 0 where nobody appoints. A leader of an older
   * one takes no more writes, and answers when those that it has are settled, or after a while.
   */
  readonly generation: number;
}

/** What a leader or candidate says in its epoch, or hears in it. */
interface OfEpoch {
  readonly group: number;
  readonly epoch: number;
}

/** "I lead." Answered by `here`. */
export interface LeadMessage extends OfEpoch {
  readonly type: "lead";
  readonly identity: GroupIdentity;
  /** Which of the members the receiver is. */
  readonly slot: number;
  /** The copy number of the receiver's replica, see Copy; 0 where nobody appoints. */
  readonly copy: number;
  /** The leader has everything that was committed up to here in earlier epochs. */
  readonly vouched: number;
  /** See GroupRecord. */
  readonly forcedEpoch: number;
}

/** What this node knows of the group. */
export interface StateMessage {
  readonly type: "state";
  readonly group: number;
  /** The epoch of the `lead` that this answers; 0 where it answers an `inquire`. */
  readonly epoch: number;
  /** As in `lead`: this message may come late, when the replica has another copy number. */
  readonly copy: number;
  readonly identity: GroupIdentity | undefined;
  readonly promised: number;
  readonly voteState: VoteState;
  /** The state of a new leader that it builds, if it does. */
  readonly building: Building | undefined;
  /** URL of the leader that it hears at the moment, its own if it leads; "": none. */
  readonly leader: string;
}

/** "Promise me this epoch." Answered by `promise` or `fenced`. */
export interface RequestVoteMessage extends OfEpoch {
  readonly type: "requestVote";
  readonly identity: GroupIdentity;
  /** Which of the members the receiver is. */
  readonly slot: number;
  /** As in `lead`. */
  readonly copy: number;
  /** Only the answer to the last ask counts. */
  readonly number: number;
  /** Which of the members the candidate is, and the id of its memory. */
  readonly candidate: number;
  readonly incarnation: string;
  /** The candidate has lost its memory: whoever promises notes the new one. */
  readonly blank: boolean;
}

export interface VoteMessage extends OfEpoch {
  readonly type: "vote";
  readonly number: number;
  readonly voteState: VoteState;
}

/** "That epoch is over for me." */
export interface FencedMessage {
  readonly type: "fenced";
  readonly group: number;
  /** The epoch of the message that was refused. */
  readonly epoch: number;
  readonly promised: number;
}

/** "What do you hold above this sequence?" To a member that has promised; answered by `fetched`. */
export interface FetchMessage extends OfEpoch {
  readonly type: "fetch";
  readonly above: number;
}

export interface FetchedMessage extends OfEpoch, FetchedPage {
  readonly type: "fetched";
  /** The id of the sender's memory: entries of another memory are no part of its promise. */
  readonly incarnation: string;
}

/** "Note that this member has another memory"; answered by `noted` or `fenced`. */
export interface RecordIncarnationMessage extends IncarnationRecord {
  readonly type: "recordIncarnation";
  readonly group: number;
}

export interface IncarnationRecordedMessage extends OfEpoch {
  readonly type: "incarnationRecorded";
  readonly slot: number;
  readonly incarnation: string;
  /** The sender is blank itself, and has noted nothing. */
  readonly blank: boolean;
}

/** New entries, as they were written. */
export interface EntriesMessage extends OfEpoch {
  readonly type: "entries";
  readonly commitWatermark: number;
  readonly entries: readonly Entry[];
}

/** A page of catch-up. */
export interface PageMessage extends OfEpoch {
  readonly type: "page";
  readonly page: CatchUpPage;
  /** The notes of the leader, which a follower takes over when this page makes it synced. */
  readonly incarnationRecords: readonly IncarnationRecord[];
}

/** A follower asks its new leader about keys of which it is not sure; answered by `compared`. */
export interface CompareMessage extends OfEpoch, Comparison {
  readonly type: "compare";
}

export interface ComparedMessage extends OfEpoch, Compared {
  readonly type: "compared";
}

/** The leader's watermarks; a beat above 0 wants an acknowledgement. */
export interface HeartbeatMessage extends OfEpoch {
  readonly type: "heartbeat";
  readonly sequence: number;
  readonly commitWatermark: number;
  readonly stableWatermark: number;
  readonly round: number;
}

/** What the follower holds now. */
export interface AcknowledgeMessage extends OfEpoch {
  readonly type: "acknowledge";
  /** How many bytes have arrived on this link so far, for the leader's bound. */
  readonly receivedBytes: number;
  readonly ack: Acknowledgement;
}

/** From a node that leads or wants to lead. */
export type DialerMessage =
  | PreVoteMessage
  | LeadMessage
  | RequestVoteMessage
  | FetchMessage
  | RecordIncarnationMessage
  | EntriesMessage
  | PageMessage
  | ComparedMessage
  | HeartbeatMessage;

/** Back to it. */
export type AnswerMessage =
  | StateMessage
  | VoteMessage
  | FencedMessage
  | FetchedMessage
  | IncarnationRecordedMessage
  | CompareMessage
  | AcknowledgeMessage;

/** A message that concerns one group. */
export type GroupMessage = DialerMessage | AnswerMessage;

/** What concerns the link itself. */
export type LinkMessage = HelloMessage | RefuseMessage | PingMessage | PongMessage | LeaveMessage;

export type PeerMessage = LinkMessage | GroupMessage;

/** Whether this message goes from the node that was dialled to the dialler. */
export function isAnswer(message: GroupMessage): message is AnswerMessage {
  switch (message.type) {
    case "state":
    case "vote":
    case "fenced":
    case "fetched":
    case "incarnationRecorded":
    case "compare":
    case "acknowledge":
      return true;
    default:
      return false;
  }
}
