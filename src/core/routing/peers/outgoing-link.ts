/**
 * The dialing end of one topic link. It checks who has answered, sends the messages of a backlog,
 * and pings only while something that it sent is unconfirmed.
 */

import type { Cancel } from "#base/clock.ts";
import type { ByteReader, ByteWriter } from "#base/encoding/codec.ts";
import type { LongWork } from "#base/scheduling/long-work.ts";
import type { ProcessClock } from "#base/scheduling/process-clock.ts";
import type { HelloMessage } from "../../contracts/protocol/messages.ts";
import { type DialParts, dialLink, type LinkTraffic } from "../../links/handshake.ts";
import type { Link } from "../../links/network.ts";
import { BatchStream } from "../calls/batch-stream.ts";
import { IDLE_MS } from "../calls/outgoing-calls.ts";
import { admits, type PeerDirectory } from "./directory.ts";
import { MESSAGE, type Message, PEER_ANSWER, PEER_IDENTITY, type PeerAnswer } from "./records.ts";

const CHECK_EVERY_MS = 250;
/**
 * A silent link stays open this much longer than the timeout, so that a paused peer loses no
 * messages.
 */
export const PATIENCE_MS = 10_000;

export interface LinkParts extends DialParts {
  readonly directory: PeerDirectory;
  readonly clock: ProcessClock;
  /** How long a node may take to respond. */
  readonly timeoutMs: number;
  /** No backlog or answer grows beyond this size, even if its node responds. */
  readonly bytesMax: number;
  /**
   * Whether the process `instance` is this node itself, or is already linked at another address.
   */
  isReached(instance: string): boolean;
}

export interface OutgoingEvents {
  next(): Message | undefined;
  answered(answer: PeerAnswer): void;
  /** Called with true whenever the peer responds, and repeatedly with false while it is overdue. */
  responds(responds: boolean): void;
  closed(reason: string): void;
}

export class OutgoingLink {
  /** The peer's process; undefined until it has been accepted. */
  instance: string | undefined;
  readonly #parts: LinkParts;
  readonly #events: OutgoingEvents;
  readonly #work: LongWork;
  readonly #link: Link;
  readonly #stream: BatchStream;
  readonly #cancelCheck: Cancel;
  #greeted: HelloMessage | undefined;
  #identified = false;
  #closed = false;
  /** When the peer was last heard, or when the wait for it began, whichever is later. */
  #quietSinceMs: number;
  /** Whether a message was sent after the last ping. */
  #unconfirmed = false;
  /** Whether the handshake or a ping is unanswered. */
  #waits = true;

  constructor(address: string, parts: LinkParts, events: OutgoingEvents) {
    const { clock } = parts;
    this.#parts = parts;
    this.#events = events;
    this.#work = clock.longWork;
    this.#quietSinceMs = this.#work.ownClock.nowMs();
    this.#link = dialLink(address, parts, {
      advanced: () => this.#heard(),
      greeted: (peer) => {
        this.#greeted = peer;
      },
      message: (message) => this.#message(message),
      transferring: () => this.#heard(),
      closed: (reason, refusal) => {
        this.#closed = true;
        this.#cancelCheck();
        events.closed(refusal ?? reason);
      },
    });
    this.#stream = new BatchStream(this.#link, clock, {
      write: (to) => this.#write(to),
      read: (from) => this.#read(from),
    });
    this.#cancelCheck = clock.every(CHECK_EVERY_MS, () => this.#check());
  }

  /** Whether the peer has confirmed every message that was sent. */
  get confirmed(): boolean {
    return !this.#waits && !this.#unconfirmed;
  }

  /** Sends the available messages at the end of this turn. */
  flushSoon(): void {
    this.#stream.flushSoon();
  }

  flush(): void {
    if (this.instance !== undefined && !this.#closed) this.#stream.flush();
  }

  close(reason: string): void {
    this.#link.close(reason);
  }

  #message(message: LinkTraffic): void {
    if (message.type === "calls") {
      this.#stream.receive(message);
      if (this.#stream.heldBytes > this.#parts.bytesMax) this.close("an answer is too large");
    } else if (message.type === "pong" && this.#identified) {
      this.#waits = false;
    } else {
      this.close(`unexpected ${message.type}`);
    }
    this.#heard();
  }

  #heard(): void {
    this.#quietSinceMs = this.#work.ownClock.nowMs();
    if (this.instance !== undefined && !this.#closed) this.#events.responds(true);
  }

  #read(from: ByteReader): void {
    if (this.instance !== undefined) {
      this.#events.answered(PEER_ANSWER.read(from));
      return;
    }
    const { directory, isReached } = this.#parts;
    const { instance } = this.#greeted as HelloMessage;
    if (!admits(directory, PEER_IDENTITY.read(from))) {
      this.close("the node at this address is not a member");
    } else if (isReached(instance)) {
      this.close("another address points to the same node");
    } else if (!this.#closed) {
      this.instance = instance;
      this.#waits = false;
      this.#stream.flushSoon();
    }
  }

  #write(to: ByteWriter): boolean {
    if (this.instance === undefined || this.#closed) return false;
    if (!this.#identified) {
      const identity = this.#parts.directory.identity();
      if (identity === undefined) return false;
      this.#identified = true;
      PEER_IDENTITY.write(to, identity);
      return true;
    }
    const message = this.#events.next();
    if (message === undefined) return false;
    if (this.confirmed) this.#quietSinceMs = this.#work.ownClock.nowMs();
    this.#unconfirmed = true;
    MESSAGE.write(to, message);
    return true;
  }

  #check(): void {
    const { timeoutMs } = this.#parts;
    const work = this.#work;
    // A peer that reports a long command is not silent. Until this link's peer has identified
    // itself, assume that the last such report was from it.
    const peer = this.confirmed ? undefined : (this.#greeted?.instance ?? work.lastReporter);
    const quietMs = work.silentMs(work.aliveAtMs(peer, this.#quietSinceMs));
    if (this.confirmed) {
      if (quietMs >= IDLE_MS) this.close("no longer needed");
    } else if (!this.#waits) {
      this.#unconfirmed = false;
      this.#waits = true;
      this.#link.send({ type: "ping" });
    } else if (quietMs > timeoutMs + PATIENCE_MS) {
      this.close(`silent for more than ${timeoutMs + PATIENCE_MS} ms`);
    } else if (quietMs > timeoutMs - CHECK_EVERY_MS) {
      this.#events.responds(false);
    }
  }
}
