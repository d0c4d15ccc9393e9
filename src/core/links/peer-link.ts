/**
 * One group's view of a connection that all groups of this node share. The link is up when the
 * connection is, unless this group has rejected the peer. Messages sent while it is down are
 * dropped.
 */

import type { Cancel } from "#base/clock.ts";
import type { DiskStatus } from "../contracts/protocol/disk.ts";
import type { AnswerMessage, DialerMessage, HelloMessage } from "../contracts/protocol/messages.ts";
import type { LinkPool, LinkSubscriber, PooledConnection } from "./link-pool.ts";
import {
  BACKOFF_FIRST_MS,
  BACKOFF_MAX_MS,
  type PeerConnection,
  SILENCE_MAX_MS,
} from "./peer-connection.ts";

/** A transfer counts as in progress for this long after its last part arrived. */
export const ADVANCING_MS = 1_000;

/** A group's callbacks for its peers, which are identified by index. */
export interface PeerLinksEvents {
  /** Called when a peer's link comes up. It may call `reject` to take the link down again. */
  peerUp(index: number): void;
  peerDown(index: number): void;
  peerMessage(index: number, message: AnswerMessage): void;
}

export interface PeerLinkOptions {
  readonly member: Member;
  readonly group: number;
  /** The peer's index within the group. */
  readonly index: number;
  readonly pool: LinkPool;
  readonly events: PeerLinksEvents;
  /** Rejects the peer and returns true if it is not the expected node. */
  rejectsWrongNode(peer: PeerLink): boolean;
}

/** The oldest message that the peer has not answered. */
interface Unanswered {
  /** The number of bytes sent on the connection up to and including this message. */
  readonly sentBytes: number;
  /** When the peer was first known to have received this message. */
  receivedMs: number | undefined;
}

export class PeerLink implements LinkSubscriber {
  readonly address: string;
  readonly slot: number;
  /** The expected worker ID, in a partitioned cluster. */
  readonly worker: string | undefined;
  readonly group: number;
  /** Why the peer was last rejected; "" if it was not, or is usable again. */
  rejection = "";
  readonly #options: PeerLinkOptions;
  #pooled: PooledConnection | undefined;
  #unanswered: Unanswered | undefined;
  /** The value of `sentBytes` after this group's last `lead`, entries or page. */
  #dataEnd = 0;
  /** Set while this group treats the link as down, although the connection may be up. */
  #suspended = false;
  #cancelResume: Cancel = () => {};
  #stopped = false;

  constructor(options: PeerLinkOptions) {
    const { address, slot, worker } = options.member;
    this.address = address;
    this.slot = slot;
    this.worker = worker;
    this.group = options.group;
    this.#options = options;
  }

  /** The `hello` of the node that last replied at this address, if any. */
  get peer(): HelloMessage | undefined {
    return this.#pooled?.connection.peer;
  }

  /** Whether the link is up. `peerUp` has been called, or will be in this turn. */
  get connected(): boolean {
    return !this.#suspended && this.#pooled?.connection.connected === true;
  }

  /** Whether the connection is up, even if this group is restarting its link. */
  get isReachable(): boolean {
    return this.#pooled?.connection.connected === true;
  }

  /** How many of the bytes that all groups sent to the peer are unconfirmed. */
  get outstandingBytes(): number {
    const connection = this.#pooled?.connection;
    return connection === undefined ? 0 : connection.sentBytes - connection.confirmedBytes;
  }

  /**
   * The connection's sent and arrived bytes, for all groups together, and its fastest round trip.
   */
  get counts(): Pick<PeerConnection, "sentBytes" | "arrivedBytes" | "emptyRoundTripMs"> {
    return this.#pooled?.connection ?? { sentBytes: 0, arrivedBytes: 0, emptyRoundTripMs: 0 };
  }

  /** Whether the peer has yet to confirm a `lead`, `entries` or `page` message of this group. */
  get hasDataInFlight(): boolean {
    return (this.#pooled?.connection.confirmedBytes ?? 0) < this.#dataEnd;
  }

  /**
   * Whether this group has unconfirmed data, and a large message is being transferred right now.
   */
  get isDataCrossing(): boolean {
    return this.hasDataInFlight && this.#isRecent(this.#pooled?.connection.transferredAtMs);
  }

  /** When a large message that may be delaying a request or its answer last made progress. */
  get delayedAtMs(): number {
    return this.#pooled?.connection.delayedAtMs ?? Number.NEGATIVE_INFINITY;
  }

  /** Whether a large message is delaying the link right now. */
  get isDelayed(): boolean {
    return this.#isRecent(this.delayedAtMs);
  }

  /**
   * The size of the largest unconfirmed message, which is exempt from the limit on bytes in flight.
   */
  get exemptBytes(): number {
    return this.#pooled?.connection.largest.bytes ?? 0;
  }

  /** The peer's disk as it last reported it, if it has. */
  get disk(): DiskStatus | undefined {
    return this.#pooled?.connection.disk;
  }

  /** The peer's last sign of life on `ownClock`: a message, or progress in a long command. */
  get aliveAtMs(): number {
    return this.#pooled?.connection.aliveAtMs ?? Number.NEGATIVE_INFINITY;
  }

  /** The connection's fastest recent round trip in ms; undefined before the first. */
  get roundTripMs(): number | undefined {
    return this.#pooled?.connection.roundTripMs;
  }

  get lastRoundTripMs(): number {
    return this.#pooled?.connection.lastRoundTripMs ?? 0;
  }

  /** Whether the connection is new, and its handshake has advanced within this time. */
  hasAdvancedWithin(durationMs: number): boolean {
    return this.#isRecent(this.#pooled?.connection.advancedAtMs, durationMs);
  }

  /**
   * Subscribes to the connection. `peerUp` is called when it comes up, but not if it is already up.
   */
  start(): void {
    const { pool } = this.#options;
    if (!this.#stopped) {
      this.#pooled ??= pool.subscribe(this.address, this);
    }
  }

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

  down(): void {
    this.#dataEnd = 0;
    this.#unanswered = undefined;
    if (!this.#suspended) {
      this.#options.events.peerDown(this.#options.index);
    }
  }

  /** Releases the connection permanently. The group gets no further callbacks. */
  stop(): void {
    this.#stopped = true;
    this.#leave();
    this.#cancelResume();
    this.#pooled?.remove(this);
    this.#pooled = undefined;
  }

  /** Sends a message, or drops it if the link is down. */
  send(message: DialerMessage): void {
    if (!this.connected || this.#pooled === undefined) {
      return;
    }
    const { connection } = this.#pooled;
    connection.send(message);
    const { type } = message;
    if (type === "entries" || type === "page" || type === "lead") {
      this.#dataEnd = connection.sentBytes;
    }
    if (expectsAnswer(message)) {
      this.#unanswered ??= { sentBytes: connection.sentBytes, receivedMs: undefined };
    }
  }

  /** Records how many bytes the peer has received on this connection. */
  confirmed(receivedBytes: number): void {
    this.rejection = "";
    this.#pooled?.connection.confirmed(receivedBytes);
  }

  /**
   * Disconnects an unusable peer and retries later, in case an operator fixes the cause. Other
   * groups keep their links to it.
   */
  reject(reason: string): void {
    const pooled = this.#pooled;
    if (pooled === undefined) {
      return;
    }
    if (reason !== this.rejection) {
      this.rejection = reason;
      pooled.connection.logRejection(reason);
    }
    if (!pooled.shared) {
      pooled.connection.disconnect(reason);
    } else if (this.connected) {
      this.#suspend(BACKOFF_MAX_MS);
    }
  }

  /**
   * Called periodically. Restarts the link if a live peer has received a request for this group but
   * does not answer it. The silence may mean that a different node is now at that address.
   */
  checkSilence(): void {
    const unanswered = this.#unanswered;
    const connection = this.#pooled?.connection;
    if (unanswered === undefined || connection === undefined) {
      return;
    }
    const work = this.#options.pool.parts.clock.longWork;
    if (connection.confirmedBytes >= unanswered.sentBytes) {
      unanswered.receivedMs ??= work.ownClock.nowMs();
      const aliveAtMs = work.aliveAtMs(this.peer?.instance, unanswered.receivedMs);
      // The answer may just be slow, if it is large or behind a large message. It counts as missing
      // only once a later ping has been answered, because that pong can't overtake it.
      const isMissing = connection.drainedAtMs > aliveAtMs + SILENCE_MAX_MS / 2;
      if (isMissing && work.silentMs(aliveAtMs) > SILENCE_MAX_MS) {
        this.#options.pool.check(this.address);
        this.#suspend(BACKOFF_FIRST_MS);
      }
    }
  }

  #isRecent(atMs = Number.NEGATIVE_INFINITY, withinMs = ADVANCING_MS): boolean {
    return this.#options.pool.parts.clock.longWork.ownClock.nowMs() - atMs < withinMs;
  }

  /** Takes the link down, and brings it up again after roughly this time. */
  #suspend(durationMs: number): void {
    const { pool, events, index } = this.#options;
    this.#leave();
    this.#unanswered = undefined;
    this.#suspended = true;
    const jitter = 0.5 + pool.parts.random.next() / 2;
    this.#cancelResume = pool.parts.clock.after(durationMs * jitter, () => {
      this.#suspended = false;
      if (this.connected) {
        this.#notifyUp();
      }
    });
    events.peerDown(index);
  }

  #notifyUp(): void {
    const { events, index } = this.#options;
    if (!this.#options.rejectsWrongNode(this)) {
      events.peerUp(index);
    }
  }

  /** Sends `leave`, so that the peer does not mistake this group's silence for an idle leader. */
  #leave(): void {
    const { group } = this;
    if (this.connected && this.#pooled?.subscribersOf(group) === 1) {
      this.#pooled.connection.send({ type: "leave", group });
    }
  }
}

function expectsAnswer(message: DialerMessage): boolean {
  switch (message.type) {
    case "heartbeat":
      return message.round > 0;
    case "barrier":
    case "campaign":
    case "level":
    case "pause":
    case "positions":
    case "resign":
    case "usage":
      return false;
    default:
      return true;
  }
}

/** One member of a group, as seen by the others. */
export interface Member {
  /** The member's fixed number in its group. */
  readonly slot: number;
  /** The node's URL. */
  readonly address: string;
  /** The node's ID, in a partitioned cluster. */
  readonly worker?: string;
}
