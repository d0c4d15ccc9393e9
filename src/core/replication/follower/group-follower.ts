/**
 * Does the I/O for the state machine in follower.ts. It passes in the leader's messages. Once their
 * changes are stored, it sends one acknowledgement for the whole turn of the event loop.
 */

import type { IncarnationRecord } from "../../contracts/protocol/group-record.ts";
import type {
  ComparedMessage,
  EntriesMessage,
  HeartbeatMessage,
  ImageMessage,
  OfferSnapshotMessage,
  PageMessage,
} from "../../contracts/protocol/messages.ts";
import { Replica } from "../../entries/replica.ts";
import type { Link } from "../../links/network.ts";
import type { ReplicaContents } from "../replica-contents.ts";
import type { CatchUpBudget } from "./catch-up-budget.ts";
import { Follower } from "./follower.ts";

export interface FollowedLeader {
  readonly link: Link;
  readonly epoch: number;
  /** URL of the leader. */
  readonly address: string;
}

/** The messages that a leader sends during normal replication. */
export type FlowMessage =
  | EntriesMessage
  | PageMessage
  | ComparedMessage
  | HeartbeatMessage
  | OfferSnapshotMessage
  | ImageMessage;

export class GroupFollower {
  readonly core: Follower;
  /** Set by `follow` and cleared by `unfollow`. */
  leadership: FollowedLeader | undefined;
  /** The last epoch whose leader has told this node that it has stepped down. */
  resignedEpoch: number | undefined;
  readonly #group: number;
  /** The leader's incarnation records, held until this follower is synced. */
  #incarnationRecords: readonly IncarnationRecord[] = [];
  #leaves = false;
  /** Set if no acknowledgements are sent to the current leader; see `leave`. */
  #silent = false;

  constructor(group: number, contents: ReplicaContents | undefined, budget?: CatchUpBudget) {
    this.#group = group;
    this.core = new Follower(() => new Replica(), contents, budget);
  }

  /**
   * Marks this node as shutting down. It still learns who the next leader is, but sends it no
   * acknowledgements. A leader that counted on this node would accept writes that it cannot commit.
   */
  leave(): void {
    this.#leaves = true;
  }

  /** Starts following this leader. For `sharedUpTo`, see Follower.ledBy. */
  follow(leadership: FollowedLeader, sharedUpTo: number): void {
    this.leadership = leadership;
    this.#silent = this.#leaves;
    this.#incarnationRecords = [];
    this.core.ledBy(leadership.epoch, sharedUpTo);
  }

  /**
   * Stops following because the link closed or the leader was deposed. Received entries are kept.
   */
  unfollow(): void {
    this.leadership = undefined;
    this.core.unfollow();
  }

  resigned(link: Link, epoch: number): void {
    const { leadership } = this;
    if (leadership?.link === link && leadership.epoch === epoch) this.resignedEpoch = epoch;
  }

  /** Returns false and ignores the message if it is not from the current leader. */
  message(link: Link, message: FlowMessage): boolean {
    const { leadership } = this;
    if (leadership?.link !== link || leadership.epoch !== message.epoch) {
      return false;
    }
    const { epoch } = message;
    switch (message.type) {
      case "entries":
        this.core.takeEntries(epoch, message.entries);
        this.core.takeCommitted(epoch, message.commitWatermark);
        break;
      case "page":
        this.core.takePage(epoch, message.page);
        this.#incarnationRecords = message.page.last
          ? message.incarnationRecords
          : this.#incarnationRecords;
        break;
      case "offerSnapshot":
        this.core.bulk.takeOffer(epoch, message);
        break;
      case "image":
        this.core.bulk.takePiece(epoch, message);
        break;
      case "compared":
        this.core.takeCompared(epoch, message);
        break;
      case "heartbeat":
        this.core.takeHeartbeat(message);
        break;
    }
    return true;
  }

  /** Returns the leader's incarnation records once, as soon as this follower is synced. */
  takeIncarnationRecords(): readonly IncarnationRecord[] | undefined {
    if (this.#incarnationRecords.length === 0 || !this.core.synced) {
      return undefined;
    }
    const incarnationRecords = this.#incarnationRecords;
    this.#incarnationRecords = [];
    return incarnationRecords;
  }

  /**
   * Reports the progress of storing a snapshot. Without these reports, the leader could not tell a
   * follower that is storing a large snapshot from one that is stuck.
   */
  reportStoring(): void {
    const { storing } = this.core;
    if (this.leadership === undefined || storing === undefined) return;
    const { link, epoch } = this.leadership;
    link.send({ type: "storing", group: this.#group, epoch, ...storing });
  }

  /** Acknowledges what is stored, and asks the leader about keys that may have diverged. */
  sendReplies(storedCommit: number): void {
    const { leadership } = this;
    if (leadership === undefined || this.#silent) {
      return;
    }
    const { link, epoch } = leadership;
    const group = this.#group;
    const comparison = this.core.takeComparison();
    if (comparison !== undefined) {
      link.send({ type: "compare", group, epoch, ...comparison });
    }
    const received = this.core.bulk.takeRequest(epoch);
    if (received !== undefined) {
      link.send({
        type: "requestImage",
        group,
        epoch,
        received,
        receivedBytes: link.receivedBytes,
      });
    }
    const ack = this.core.takeAcknowledgement(storedCommit);
    if (ack !== undefined) {
      link.send({ type: "acknowledge", group, epoch, receivedBytes: link.receivedBytes, ack });
    }
  }
}
