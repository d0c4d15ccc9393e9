/**
 * The shell of a follower (follower.ts): it takes what its leader sends, and answers once that is
 * stored, with one acknowledgement for all that a turn of the event loop brought.
 */

import type { IncarnationRecord } from "../../api/group-record.ts";
import { Replica } from "../../entries/replica.ts";
import type { Link } from "../links/network.ts";
import type {
  ComparedMessage,
  EntriesMessage,
  HeartbeatMessage,
  PageMessage,
} from "../messages.ts";
import { Follower } from "./follower.ts";
import type { Holding } from "./holding.ts";

/** The leader that this follower hears now. */
export interface Leadership {
  readonly link: Link;
  readonly epoch: number;
  /** URL of the leader. */
  readonly address: string;
}

/** What a leader sends to its followers in the course of things. */
export type FlowMessage = EntriesMessage | PageMessage | ComparedMessage | HeartbeatMessage;

export class GroupFollower {
  readonly #group: number;
  readonly #follower: Follower;
  #leadership: Leadership | undefined;
  /** The notes of the leader whose state is being taken over. */
  #incarnationRecords: readonly IncarnationRecord[] = [];
  #leaves = false;
  /** It confirms nothing to the leader of now. */
  #silent = false;

  constructor(group: number, holding: Holding | undefined) {
    this.#group = group;
    this.#follower = new Follower(() => new Replica(), holding);
  }

  get core(): Follower {
    return this.#follower;
  }

  get leadership(): Leadership | undefined {
    return this.#leadership;
  }

  /**
   * This node is about to end. It still hears who leads next, and confirms nothing to that one: a
   * leader that counts on it would accept writes that nobody is left to confirm.
   */
  leave(): void {
    this.#leaves = true;
  }

  /** Follows this leader from now on; `keeps`: see Follower.ledBy. */
  follow(leadership: Leadership, keeps: number): void {
    this.#leadership = leadership;
    this.#silent = this.#leaves;
    this.#incarnationRecords = [];
    this.#follower.ledBy(leadership.epoch, keeps);
  }

  /** The link is gone, or the leader is deposed; what it has sent stays. */
  unfollow(): void {
    this.#leadership = undefined;
  }

  /** False if it is not from the leader that this follower hears; it is ignored then. */
  message(link: Link, message: FlowMessage): boolean {
    const leadership = this.#leadership;
    if (leadership?.link !== link || leadership.epoch !== message.epoch) {
      return false;
    }
    const { epoch } = message;
    switch (message.type) {
      case "entries":
        this.#follower.takeEntries(epoch, message.entries);
        this.#follower.takeCommitted(epoch, message.commitWatermark);
        break;
      case "page":
        this.#follower.takePage(epoch, message.page);
        this.#incarnationRecords = message.page.last
          ? message.incarnationRecords
          : this.#incarnationRecords;
        break;
      case "compared":
        this.#follower.takeCompared(epoch, message);
        break;
      case "heartbeat":
        this.#follower.takeHeartbeat(message);
        break;
    }
    return true;
  }

  /** The notes of a leader, once, as soon as this follower has taken over its state. */
  takeIncarnationRecords(): readonly IncarnationRecord[] | undefined {
    if (this.#incarnationRecords.length === 0 || !this.#follower.synced) {
      return undefined;
    }
    const incarnationRecords = this.#incarnationRecords;
    this.#incarnationRecords = [];
    return incarnationRecords;
  }

  /** Tells the leader what is on disk by now, and asks about keys in doubt. */
  sendReplies(): void {
    const leadership = this.#leadership;
    if (leadership === undefined || this.#silent) {
      return;
    }
    const { link, epoch } = leadership;
    const group = this.#group;
    const comparison = this.#follower.takeComparison();
    if (comparison !== undefined) {
      link.send({ type: "compare", group, epoch, ...comparison });
    }
    const ack = this.#follower.takeAcknowledgement();
    if (ack !== undefined) {
      link.send({ type: "acknowledge", group, epoch, receivedBytes: link.receivedBytes, ack });
    }
  }
}
