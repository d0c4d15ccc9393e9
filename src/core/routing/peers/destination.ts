/** The messages for one address, and the link that is dialed when there are any. */
import type { Cancel } from "#base/clock.ts";
import type { Logger } from "#base/logging/log.ts";
import { Backlog } from "./backlog.ts";
import { type LinkParts, OutgoingLink } from "./outgoing-link.ts";
import type { Message, PeerAnswer } from "./records.ts";

/** Above this backlog, senders wait for a node that responds. */
export const CONGESTED_BYTES = 4 * 1024 * 1024;
/** Above this backlog, messages for a node that does not respond are dropped. */
export const SILENT_BYTES_MAX = 8 * 1024 * 1024;
/** The time between a failed attempt to connect and the next. */
export const RETRY_MS = 250;
/**
 * A connection attempt that fails within this time counts as refused. The next attempt will end as
 * quickly, so messages can afford to wait for it.
 */
const REFUSED_WITHIN_MS = 100;
/** The topics whose lost messages are not worth a warning in the log. */
const ROUTINE: readonly Message["topic"][] = ["discovery", "tracking", "rdb"];

export interface DestinationParts extends LinkParts {
  readonly logger: Logger;
  /** When this node last published a message. */
  publishedAtMs(): number | undefined;
  /** Called when a backlog stops being congested. */
  relieved(): void;
  heard(address: string): void;
}

type OnAnswer = (payload: PeerAnswer["payload"]) => void;

export class Destination {
  /** No published message that this node may have missed is newer than this. */
  missedAtMs: number | undefined;
  readonly #address: string;
  readonly #parts: DestinationParts;
  readonly #backlog = new Backlog<Message>();
  readonly #questions = new Map<number, OnAnswer>();
  #link: OutgoingLink | undefined;
  /** Set between a failed attempt to connect and the next. */
  #cancelRetry: Cancel | undefined;
  /** Whether the node is known not to respond in time. */
  #silent = false;
  /** Whether any message since the last loss was one whose loss matters to a client. */
  #matters = false;
  /** Whether the link's unconfirmed messages may include a published one. */
  #isPublishing = false;
  #stopped = false;

  constructor(address: string, parts: DestinationParts) {
    this.#address = address;
    this.#parts = parts;
    // The node may have had subscribers before this one knew of it.
    this.missedAtMs = parts.publishedAtMs();
  }

  get instance(): string | undefined {
    return this.#link?.instance;
  }

  get backlogBytes(): number {
    return this.#backlog.bytes;
  }

  get congested(): boolean {
    return this.#backlog.bytes > CONGESTED_BYTES && this.#reachable;
  }

  get #reachable(): boolean {
    return !this.#silent && this.#cancelRetry === undefined;
  }

  /**
   * Queues a message. Returns true if `onAnswer` will be called: with the answer, or with undefined
   * if the node turns out to be gone.
   */
  send(message: Message, onAnswer?: OnAnswer): boolean {
    // If the message expects an answer, redial without waiting for the retry timer. A node that
    // refused the last connection may be back, and if not, it refuses again at once.
    if (onAnswer !== undefined && !this.#silent) {
      this.#cancelRetry?.();
      this.#cancelRetry = undefined;
    }
    const isReachable = this.#reachable;
    this.#matters ||= !isRoutine(message);
    if (this.#backlog.bytes > (isReachable ? this.#parts.bytesMax : SILENT_BYTES_MAX)) {
      this.#warn("too many messages are waiting for it");
      if (message.topic === "publish") this.#missed();
      return false;
    }
    this.#backlog.add(message);
    if (this.#link !== undefined) this.#link.flushSoon();
    else if (this.#cancelRetry === undefined) this.#dial();
    if (onAnswer !== undefined && isReachable) this.#questions.set(message.question, onAnswer);
    return isReachable;
  }

  flush(): void {
    this.#link?.flush();
  }

  forget(question: number): void {
    this.#questions.delete(question);
  }

  /**
   * Called when the process `instance` at this address has dialed this node, and so is not silent.
   */
  dialedBy(instance: string): void {
    const linked = this.instance;
    if (linked === instance) return;
    this.#silent = false;
    if (linked !== undefined) this.#link?.close("the node has restarted");
  }

  stop(reason: string): void {
    this.#stopped = true;
    this.#cancelRetry?.();
    this.#link?.close(reason);
  }

  #dial(): void {
    const dialedAtMs = this.#parts.clock.nowMs();
    const waiting = this.#backlog.length;
    this.#link = new OutgoingLink(this.#address, this.#parts, {
      next: () => this.#next(),
      answered: ({ question, payload }) => {
        this.#questions.get(question)?.(payload);
        this.#questions.delete(question);
      },
      responds: (responds) => {
        this.#silent = !responds;
        if (responds) this.#parts.heard(this.#address);
        else this.#giveUp();
      },
      closed: (reason) => this.#closed(reason, dialedAtMs, waiting),
    });
  }

  #next(): Message | undefined {
    const wasCongested = this.congested;
    const message = this.#backlog.take();
    if (this.#link?.confirmed) this.#isPublishing = false;
    this.#isPublishing ||= message?.topic === "publish";
    if (wasCongested && !this.congested) this.#parts.relieved();
    return message;
  }

  /** `waiting` is the number of messages that were waiting when the link was dialed. */
  #closed(reason: string, dialedAtMs: number, waiting: number): void {
    const { clock } = this.#parts;
    const { instance, confirmed } = this.#link as OutgoingLink;
    this.#link = undefined;
    if (this.#isPublishing && !confirmed) this.#missed();
    this.#isPublishing = false;
    if (!this.#stopped && !confirmed) {
      this.#warn(reason);
      const isRefused = clock.nowMs() - dialedAtMs <= REFUSED_WITHIN_MS;
      if (instance === undefined) this.#silent = !isRefused;
      // After a refused connection, drop only the messages that were waiting at the dial. The node
      // may have started since, and must then get the later ones.
      const dropped = this.#silent ? this.#backlog.length : instance === undefined ? waiting : 0;
      this.#drop(dropped, this.#silent ? undefined : dialedAtMs);
      this.#cancelRetry = clock.after(RETRY_MS, () => {
        this.#cancelRetry = undefined;
        if (this.#backlog.length > 0) this.#dial();
      });
    } else if (!this.#stopped && this.#backlog.length > 0) {
      this.#dial();
      return;
    }
    this.#giveUp();
  }

  /** Drops the oldest messages, which were all queued by `untilMs`. */
  #drop(count: number, untilMs: number | undefined): void {
    let hasPublished = false;
    for (let left = count; left > 0; left--) {
      if (this.#backlog.take()?.topic === "publish") hasPublished = true;
    }
    if (hasPublished) this.#missed(untilMs);
    if (this.#backlog.length === 0) this.#matters = false;
  }

  #missed(untilMs = Number.POSITIVE_INFINITY): void {
    const atMs = Math.min(untilMs, this.#parts.publishedAtMs() ?? untilMs);
    this.missedAtMs = Math.max(atMs, this.missedAtMs ?? atMs);
  }

  /** Releases everyone who waits for this node. */
  #giveUp(): void {
    for (const onAnswer of this.#questions.values()) onAnswer(undefined);
    this.#questions.clear();
    this.#parts.relieved();
  }

  #warn(reason: string): void {
    if (this.#matters) this.#parts.logger.warn("peer.missed", { address: this.#address, reason });
  }
}

function isRoutine({ topic, question, payload }: Message): boolean {
  if (topic === "keyspace") return payload[0] === "";
  return topic === "subscriptions" ? question === 0 : ROUTINE.includes(topic);
}
