/** The messages between the members of the model. */
import type { IncarnationRecord } from "../../../src/api/group-record.ts";
import type { VoteState } from "../../../src/api/replica-state.ts";
import type { Version } from "../../../src/entries/version.ts";

/** An entry of the model. */
export interface Item extends Version {
  readonly key: string;
  /** The version that it was written with. An election may give it a new one. */
  readonly origin: Version;
  /** Only the quorum entry has a value. */
  readonly value?: string;
}

export type State = ReadonlyMap<string, Item>;

/** To a follower, from a leader or a candidate. */
export type FollowerMessage =
  | { type: "hello"; epoch: number }
  | { type: "recordIncarnation"; epoch: number; incarnationRecord: IncarnationRecord }
  | SyncMessage
  | AppendMessage
  | { type: "requestVote"; epoch: number; number: number; incarnation: string; blank: boolean }
  | { type: "fetch"; epoch: number };

/** To a leader. */
export type LeaderMessage =
  | { type: "here"; epoch: number; blank: boolean; incarnation: string }
  | {
      type: "incarnationRecorded";
      epoch: number;
      incarnationRecord: IncarnationRecord;
      blank: boolean;
      byIncarnation: string;
    }
  | { type: "synced"; epoch: number; watermark: number; incarnation: string }
  | { type: "ack"; epoch: number; sequence: number; watermark: number };

/** To a candidate. */
export type CandidateMessage =
  | { type: "vote"; epoch: number; number: number; answer: VoteState }
  | FetchedMessage;

export type Message =
  | FollowerMessage
  | LeaderMessage
  | CandidateMessage
  | { type: "fenced"; promised: number };

export interface SyncMessage {
  type: "sync";
  epoch: number;
  state: State;
  sequence: number;
  commitWatermark: number;
  admitted: boolean;
  incarnationRecords: readonly IncarnationRecord[];
}

export interface AppendMessage {
  type: "append";
  epoch: number;
  item: Item;
  commitWatermark: number;
}

export interface FetchedMessage {
  type: "fetched";
  epoch: number;
  incarnation: string;
  state: State;
}

/** Sends a message to the member in this slot. */
export type Send = (to: number, message: Message) => void;
