/** The receiving end of one topic link. It handles messages in order, and answers questions. */

import type { Cancel } from "#base/clock.ts";
import { type ByteReader, type ByteWriter, FrameError } from "#base/encoding/codec.ts";
import { UNSTOPPABLE } from "#base/scheduling/time-slice.ts";
import type { PeerMessage } from "../../contracts/protocol/messages.ts";
import type { Link, LinkEvents } from "../../links/network.ts";
import { BatchStream } from "../calls/batch-stream.ts";
import { SILENCE_MS } from "../calls/incoming-calls.ts";
import { Backlog } from "./backlog.ts";
import { admits, type Identity } from "./directory.ts";
import type { LinkParts } from "./outgoing-link.ts";
import { MESSAGE, type Message, PEER_ANSWER, PEER_IDENTITY, type PeerAnswer } from "./records.ts";

/**
 * A removed member accepts `PUBLISH` until it learns of its removal. Its link stays open this long,
 * without effect, so that this node notices such a message and can disconnect its subscribers.
 */
const REMOVED_MS = 3_000;
const REMOVED = "the sender is no longer a member";

export interface IncomingLinkOptions extends Pick<LinkParts, "directory" | "clock" | "bytesMax"> {
  readonly link: Link;
  /** The `instance` in the sender's `hello`. */
  readonly instance: string;
  readonly identity: Identity;
  /** Called when the sender has been accepted, before its first message. */
  admitted(): void;
  handle(message: Message): PeerAnswer["payload"];
  /** Called whenever messages are handled, or a part of one arrives. */
  heard(): void;
  /** Called when another part of a large message has arrived. */
  delayed(): void;
  /** Called when a piece of a large batch has arrived. */
  held(): void;
  closed(): void;
}

export class IncomingLink implements LinkEvents {
  readonly instance: string;
  readonly #options: IncomingLinkOptions;
  readonly #stream: BatchStream;
  /** The messages that wait for a time slice. Handling one may mean thousands of deliveries. */
  readonly #unhandled = new Backlog<Message>();
  readonly #answers = new Backlog<PeerAnswer>();
  readonly #cancelCheck: Cancel;
  #sender: Identity | undefined;
  /** Set once the sender has been removed. */
  #cancelClose: Cancel | undefined;
  /** How many of the unhandled messages are published ones. */
  #unread = 0;
  #identified = false;
  /** Whether anything has arrived since the last check for silence. */
  #active = true;
  #behind = false;
  #closed = false;

  constructor(options: IncomingLinkOptions) {
    const { link, clock } = options;
    this.instance = options.instance;
    this.#options = options;
    this.#stream = new BatchStream(link, clock, {
      write: (to) => this.#write(to),
      read: (from) => this.#read(from),
    });
    this.#stream.flushSoon();
    this.#cancelCheck = clock.every(SILENCE_MS, () => {
      if (!this.#active) this.close(`silent for more than ${SILENCE_MS} ms`);
      this.#active = false;
    });
  }

  get isAdmitted(): boolean {
    return this.#sender !== undefined;
  }

  get hasUnread(): boolean {
    return this.#unread > 0;
  }

  get heldBytes(): number {
    return this.#stream.heldBytes;
  }

  get backlogBytes(): number {
    return this.#unhandled.bytes + this.#answers.bytes;
  }

  message(message: PeerMessage): void {
    const { link, directory, clock, held } = this.#options;
    this.#active = true;
    if (this.#sender !== undefined && !admits(directory, this.#sender)) {
      this.#cancelClose ??= clock.after(REMOVED_MS, () => this.close(REMOVED));
    }
    if (message.type === "calls") {
      this.#stream.receive(message);
      if (!message.last) held();
      else if (!this.#behind) this.#handleSome();
    } else if (message.type === "ping") {
      link.send({ type: "pong", receivedBytes: link.receivedBytes });
    } else {
      this.close(`unexpected ${message.type}`);
    }
  }

  transferring(): void {
    this.#active = true;
    if (this.isAdmitted) this.#options.heard();
    this.#options.delayed();
  }

  close(reason: string): void {
    this.#options.link.close(reason);
  }

  closed(): void {
    this.#closed = true;
    this.#cancelCheck();
    this.#cancelClose?.();
    this.#options.closed();
  }

  #read(from: ByteReader): void {
    const { directory, admitted } = this.#options;
    if (this.#sender === undefined) {
      const sender = PEER_IDENTITY.read(from);
      if (!admits(directory, sender)) throw new FrameError("the sender is not a member");
      this.#sender = sender;
      admitted();
      return;
    }
    if (this.#unhandled.bytes > this.#options.bytesMax) throw new FrameError("too many messages");
    const message = MESSAGE.read(from);
    if (message.topic === "publish") this.#unread += 1;
    this.#unhandled.add(message);
  }

  readonly #handleSome = (): void => {
    const { clock, heard } = this.#options;
    if (this.isAdmitted && !this.#closed) heard();
    const slice = clock.scheduler.slice(UNSTOPPABLE);
    while (!this.#closed && this.#unhandled.length > 0) {
      this.#handle(this.#unhandled.take() as Message);
      if (slice.over) break;
    }
    this.#behind = !this.#closed && this.#unhandled.length > 0;
    this.#stream.setPaused(this.#behind);
    if (this.#behind) clock.scheduler.inOwnTurn(this.#handleSome);
  };

  #handle(message: Message): void {
    const isRemoved = this.#cancelClose !== undefined;
    if (message.topic === "publish") {
      if (isRemoved) this.close(REMOVED);
      else this.#unread -= 1;
    }
    const payload = isRemoved ? undefined : this.#options.handle(message);
    if (message.question === 0) return;
    if (this.#answers.bytes > this.#options.bytesMax) this.close("too many questions");
    this.#answers.add({ question: message.question, payload });
    this.#stream.flushSoon();
  }

  #write(to: ByteWriter): boolean {
    if (!this.#identified) {
      this.#identified = true;
      PEER_IDENTITY.write(to, this.#options.identity);
      return true;
    }
    const answer = this.#answers.take();
    if (answer !== undefined) PEER_ANSWER.write(to, answer);
    return answer !== undefined;
  }
}
