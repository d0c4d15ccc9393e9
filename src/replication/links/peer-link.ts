/**
 * One group's use of a connection that all groups of this node share. It is up when the connection
 * is, unless this group has sent the peer away. What is sent while it is down is dropped.
 */
import type { Cancel } from "../../base/clock.ts";
import type { Member } from "../members.ts";
import type { AnswerMessage, DialerMessage, HelloMessage } from "../messages.ts";
import type { LinkPool, PooledConnection, Subscriber } from "./link-pool.ts";
import { BACKOFF_FIRST_MS, BACKOFF_MAX_MS, SILENCE_MAX_MS } from "./peer-connection.ts";

/** What a group is told of its peers, each by its index. */
export interface PeerLinksEvents {
  /** From within this, `reject` may end the link. */
  peerUp(index: number): void;
  peerDown(index: number): void;
  peerMessage(index: number, message: AnswerMessage): void;
}

export interface PeerLinkOptions {
  readonly member: Member;
  readonly group: number;
  /** The peer's index among those of the group. */
  readonly index: number;
  readonly pool: LinkPool;
  readonly events: PeerLinksEvents;
  /** True, and the peer is sent away, if another node answers than was meant. */
  rejectsWrongNode(index: number): boolean;
}

/** The first message that the peer has not answered. */
interface Unanswered {
  /** Bytes sent on the connection up to it. */
  readonly sentBytes: number;
  /** When the peer was first known to have received it. */
  receivedMs: number | undefined;
}

export class PeerLink implements Subscriber {
  readonly address: string;
  readonly slot: number;
  /** The id of the worker that is meant, where a controller appoints. */
  readonly worker: string | undefined;
  readonly group: number;
  readonly #options: PeerLinkOptions;
  #pooled: PooledConnection | undefined;
  #unanswered: Unanswered | undefined;
  /** This group has taken the link down for a while, though the connection may be up. */
  #suspended = false;
  #cancelResume: Cancel = () => {};
  #rejection = "";
  #stopped = false;

  constructor(options: PeerLinkOptions) {
    const { address, slot, worker } = options.member;
    this.address = address;
    this.slot = slot;
    this.worker = worker;
    this.group = options.group;
    this.#options = options;
  }

  /** Who answered last at this address, or undefined if nobody ever did. */
  get peer(): HelloMessage | undefined {
    return this.#pooled?.connection.peer;
  }

  /** The greeting is over and the connection is up; `peerUp` was called, or will be this turn. */
  get connected(): boolean {
    return this.#pooled?.connection.connected === true && !this.#suspended;
  }

  /** Why the peer was sent away last, until it is of use again; "" if it was not. */
  get rejection(): string {
    return this.#rejection;
  }

  /** How many bytes the peer has not confirmed of those that all groups have sent it. */
  get outstandingBytes(): number {
    const connection = this.#pooled?.connection;
    return connection === undefined ? 0 : connection.sentBytes - connection.confirmedBytes;
  }

  /** The quickest of the connection's last round trips, in ms; undefined before the first. */
  get roundTripMs(): number | undefined {
    return this.#pooled?.connection.roundTripMs;
  }

  /** Begins to use the connection. `peerUp` is called when it is up, not where it is up already. */
  start(): void {
    const { pool } = this.#options;
    if (!this.#stopped) {
      this.#pooled ??= pool.subscribe(this.address, this);
    }
  }

  /** The connection is up. */
  up(): void {
    if (!this.#suspended) {
      this.#notifyUp();
    }
  }

  message(message: AnswerMessage): void {
    if (this.connected) {
      this.#unanswered = undefined;
      this.#options.events.peerMessage(this.#options.index, message);
    }
  }

  /** The connection is lost. */
  down(): void {
    this.#unanswered = undefined;
    if (!this.#suspended) {
      this.#options.events.peerDown(this.#options.index);
    }
  }

  /** Gives the connection up for good; the group is told nothing more. */
  stop(): void {
    this.#stopped = true;
    this.#leave();
    this.#cancelResume();
    this.#pooled?.remove(this);
    this.#pooled = undefined;
  }

  /** Sends a message, which is dropped while the link is down. */
  send(message: DialerMessage): void {
    if (!this.connected || this.#pooled === undefined) {
      return;
    }
    const { connection } = this.#pooled;
    connection.send(message);
    if (message.type !== "heartbeat" || message.round > 0) {
      this.#unanswered ??= { sentBytes: connection.sentBytes, receivedMs: undefined };
    }
  }

  /** The peer has received so many bytes on this connection. */
  confirmed(receivedBytes: number): void {
    this.#rejection = "";
    this.#pooled?.connection.confirmed(receivedBytes);
  }

  /**
   * Sends the peer away, which is of no use as it is, and asks again in a while, since a person may
   * mend that. Other groups keep their links to it.
   */
  reject(reason: string): void {
    const pooled = this.#pooled;
    if (pooled === undefined) {
      return;
    }
    if (reason !== this.#rejection) {
      this.#rejection = reason;
      pooled.connection.logRejection(reason);
    }
    if (!pooled.shared) {
      pooled.connection.disconnect(reason);
    } else if (this.connected) {
      this.#suspend(BACKOFF_MAX_MS);
    }
  }

  /**
   * Called now and then. Asks a peer anew that is there and says nothing about this group, though
   * it has received what it has to answer: it may be another node than the one meant.
   */
  checkSilence(): void {
    const unanswered = this.#unanswered;
    const connection = this.#pooled?.connection;
    if (unanswered === undefined || connection === undefined) {
      return;
    }
    const nowMs = this.#options.pool.clock.nowMs();
    if (connection.confirmedBytes >= unanswered.sentBytes) {
      unanswered.receivedMs ??= nowMs;
      if (nowMs - unanswered.receivedMs > SILENCE_MAX_MS) {
        this.#options.pool.check(this.address);
        this.#suspend(BACKOFF_FIRST_MS);
      }
    }
  }

  /** Takes the link down, and up again after about this time. */
  #suspend(durationMs: number): void {
    const { pool, events, index } = this.#options;
    this.#leave();
    this.#unanswered = undefined;
    this.#suspended = true;
    const jitter = 0.5 + pool.random.next() / 2;
    this.#cancelResume = pool.clock.after(durationMs * jitter, () => {
      this.#suspended = false;
      if (this.connected) {
        this.#notifyUp();
      }
    });
    events.peerDown(index);
  }

  #notifyUp(): void {
    const { events, index } = this.#options;
    if (!this.#options.rejectsWrongNode(index)) {
      events.peerUp(index);
    }
  }

  /** Tells the peer, which must not take this group's silence for a living leader's. */
  #leave(): void {
    const { group } = this;
    if (this.connected && this.#pooled?.subscribersOf(group) === 1) {
      this.#pooled.connection.send({ type: "leave", group });
    }
  }
}
