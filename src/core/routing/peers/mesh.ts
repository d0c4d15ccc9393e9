/** Implements Peers with a topic link to each other node, dialed when it is first needed. */

import { InvariantError } from "#base/invariant.ts";
import type { Logger } from "#base/logging/log.ts";
import { peerBytesOf } from "#base/memory/shares.ts";
import type { ProcessClock } from "#base/scheduling/process-clock.ts";
import { maxOf } from "#base/structures/arrays.ts";
import type {
  AskOptions,
  Isolation,
  LinkEnd,
  LinkWatcher,
  Peers,
  Topic,
  TopicHandler,
} from "../../contracts/interfaces/peers.ts";
import type { HelloMessage } from "../../contracts/protocol/messages.ts";
import type { Link, LinkEvents, Network } from "../../links/network.ts";
import type { Node } from "../../replication/node/node.ts";
import { holdTooMuch, LINKS_MAX } from "../calls/callee.ts";
import { Destination, type DestinationParts, SILENT_BYTES_MAX } from "./destination.ts";
import type { PeerDirectory } from "./directory.ts";
import { IncomingLink } from "./incoming-link.ts";
import { type Message, type PeerAnswer, PROBE } from "./records.ts";

/**
 * The node counts as cut off after this many unanswered probes. Counting probes instead of seconds
 * keeps a pause of this process from looking like a network failure.
 */
const UNANSWERED_PROBES_MAX = 3;

export interface MeshOptions {
  readonly node: Pick<Node, "hello" | "settings" | "acceptors" | "builds">;
  readonly directory: PeerDirectory;
  readonly network: Network;
  readonly clock: ProcessClock;
  readonly logger: Logger;
}

export class Mesh implements Peers {
  readonly #options: MeshOptions;
  readonly #parts: DestinationParts;
  readonly #handlers = new Map<Topic, TopicHandler>();
  readonly #onDelay: ((from: string) => void)[] = [];
  readonly #destinations = new Map<string, Destination>();
  readonly #incoming = new Set<IncomingLink>();
  /** Whether `#destinations` has been compared with the directory in this turn. */
  #isCurrent = false;
  /** This node's slot when `#destinations` was last compared with the directory. */
  #slot: number | undefined;
  #watcher: LinkWatcher | undefined;
  #publishedAtMs: number | undefined;
  #lastQuestion = 0;
  #unansweredProbes = 0;
  /** The address of the node that responded last. */
  #lastHeard = "";
  #room: PromiseWithResolvers<void> | undefined;
  #closed = false;

  constructor(options: MeshOptions) {
    const { node } = options;
    this.#options = options;
    this.#parts = {
      ...options,
      hello: { ...node.hello, purpose: "topics" },
      builds: node.builds,
      timeoutMs: node.settings.replicationTimeoutMs,
      bytesMax: peerBytesOf(node.settings),
      isReached: (instance) =>
        instance === node.hello.instance ||
        this.#destinations.values().some((other) => other.instance === instance),
      publishedAtMs: () => this.#publishedAtMs,
      relieved: () => this.#relieved(),
      heard: (address) => {
        this.#lastHeard = address;
        this.#unansweredProbes = 0;
      },
    };
    node.acceptors.topics = (link, from) => this.#accept(link, from);
  }

  get instance(): string {
    return this.#parts.hello.instance;
  }

  get isJoining(): boolean {
    const { directory } = this.#options;
    return directory.identity() === undefined && !directory.isRemoved?.();
  }

  get requiredAction(): string | undefined {
    return this.#options.directory.requiredAction?.();
  }

  /** How many links other nodes have open to this one. */
  get links(): number {
    return this.#incoming.size;
  }

  /**
   * The memory of queued messages. Destinations share the same message objects, so only the largest
   * backlog counts. It is capped at SILENT_BYTES_MAX. Anything beyond that belongs to publishers
   * that are waiting in `room`, and is already counted as their input.
   */
  get backlogBytes(): number {
    const unsent = Array.from(this.#destinations.values(), ({ backlogBytes }) => backlogBytes);
    const unhandled = this.#incoming.values().reduce((sum, link) => sum + link.backlogBytes, 0);
    return Math.min(maxOf(unsent, 0), SILENT_BYTES_MAX) + unhandled;
  }

  get count(): number {
    return this.#options.directory.addresses().length;
  }

  get isolation(): Isolation | undefined {
    const { directory } = this.#options;
    if (directory.isRemoved?.()) return "removed";
    const isUnanswered = this.#unansweredProbes > UNANSWERED_PROBES_MAX;
    return isUnanswered && !directory.isInContact?.() ? "cut-off" : undefined;
  }

  /**
   * Probes the other nodes to keep `isolation` up to date. Call it every second. This node is not
   * isolated as long as any other node responds.
   */
  probe(): void {
    const { directory, clock } = this.#options;
    const isInContact = directory.isInContact?.() || clock.longWork.isAnyPeerWorking;
    const others = isInContact ? [] : [...this.#others()];
    const last = this.#destinations.get(this.#lastHeard);
    this.#unansweredProbes = others.length === 0 ? 0 : this.#unansweredProbes + 1;
    for (const other of last && this.#unansweredProbes === 1 ? [last] : others) other.send(PROBE);
  }

  broadcast(topic: Topic, payload: readonly string[]): void {
    const message = { topic, question: 0, payload };
    const others = this.#others();
    if (topic === "publish") this.#publishedAtMs = this.#options.clock.nowMs();
    for (const destination of others) destination.send(message);
  }

  tellEach(topic: Topic, payloadOf: (missedAtMs: number | undefined) => readonly string[]): void {
    for (const destination of this.#others()) {
      destination.send({ topic, question: 0, payload: payloadOf(destination.missedAtMs) });
      destination.flush();
    }
  }

  watchLinks(watcher: LinkWatcher): void {
    this.#watcher = watcher;
  }

  async ask(
    topic: Topic,
    payload: readonly string[],
    options: AskOptions = {},
  ): Promise<(readonly string[])[]> {
    const message = { topic, question: ++this.#lastQuestion, payload };
    const answers: (readonly string[])[] = [];
    const { promise, resolve } = Promise.withResolvers<void>();
    let replied = 0;
    const onAnswer = (answer: PeerAnswer["payload"]) => {
      if (answer !== undefined) {
        answers.push(answer);
        options.onAnswer?.(answer);
      }
      if (++replied === asked.length || (options.needsOne && answer !== undefined)) resolve();
    };
    const asked = [...this.#others()].filter((other) => other.send(message, onAnswer));
    if (asked.length === 0) return answers;
    // A caller with its own timeout prefers a partial result to a late one, so it gets the clock
    // that long commands on other nodes do not slow down.
    const { sharedClock, ownClock } = this.#options.clock.longWork;
    const cancel = (options.timeoutMs === undefined ? sharedClock : ownClock).after(
      options.timeoutMs ?? this.#parts.timeoutMs,
      resolve,
      this.#options.clock,
    );
    await promise;
    cancel();
    for (const destination of asked) destination.forget(message.question);
    return answers;
  }

  serve(topic: Topic, handler: TopicHandler, delayed?: (from: string) => void): void {
    this.#handlers.set(topic, handler);
    if (delayed !== undefined) this.#onDelay.push(delayed);
  }

  room(): Promise<void> | undefined {
    if (!this.#isCongested()) return undefined;
    this.#room ??= Promise.withResolvers();
    return this.#room.promise;
  }

  close(): void {
    this.#closed = true;
    this.#keepOnly([]);
    for (const link of this.#incoming) link.close("this node is stopping");
  }

  #others(): Iterable<Destination> {
    if (!this.#isCurrent && !this.#closed) {
      const { directory, clock } = this.#options;
      this.#isCurrent = true;
      clock.endOfTurn(() => {
        this.#isCurrent = false;
      });
      const slot = directory.identity()?.slot;
      // A member returns with a new slot, and other nodes refuse links that name the old slot.
      if (slot !== this.#slot) this.#keepOnly([]);
      this.#slot = slot;
      if (slot !== undefined) this.#keepOnly(directory.addresses());
    }
    return this.#destinations.values();
  }

  #keepOnly(addresses: readonly string[]): void {
    const destinations = this.#destinations;
    const wanted = new Set(addresses);
    for (const [address, destination] of destinations) {
      if (wanted.delete(address)) continue;
      destinations.delete(address);
      destination.stop("no longer needed");
    }
    for (const address of wanted) destinations.set(address, new Destination(address, this.#parts));
  }

  #isCongested(): boolean {
    for (const { congested } of this.#destinations.values()) if (congested) return true;
    return false;
  }

  #relieved(): void {
    if (this.#room === undefined || this.#isCongested()) return;
    this.#room.resolve();
    this.#room = undefined;
  }

  #accept(link: Link, { instance, address }: HelloMessage): LinkEvents | undefined {
    const identity = this.#options.directory.identity();
    if (identity === undefined || this.#closed || this.links >= LINKS_MAX) return undefined;
    const incoming: IncomingLink = new IncomingLink({
      ...this.#parts,
      link,
      instance,
      identity,
      admitted: () => {
        this.#supersede(incoming);
        this.#destinations.get(address)?.dialedBy(instance);
      },
      handle: (message) => this.#handle(message, instance),
      heard: () => this.#watcher?.heard(instance),
      delayed: () => {
        for (const notify of this.#onDelay) notify(instance);
      },
      held: () => {
        const isFull = holdTooMuch(this.#incoming, this.#parts.bytesMax);
        if (isFull) incoming.close("too many large messages are arriving at once");
      },
      closed: () => this.#ended(incoming, "closed"),
    });
    this.#incoming.add(incoming);
    return incoming;
  }

  /**
   * Closes the sender's older links, so that their delayed messages can't arrive after newer ones.
   */
  #supersede(newest: IncomingLink): void {
    for (const link of this.#incoming) {
      if (link === newest || link.instance !== newest.instance) continue;
      this.#ended(link, "replaced");
      link.close("replaced");
    }
  }

  #ended(link: IncomingLink, how: LinkEnd): void {
    if (!this.#incoming.delete(link) || !link.isAdmitted || this.#closed) return;
    this.#watcher?.ended(link.instance, link.hasUnread ? "unread" : how);
  }

  /** A bug in a handler fails only its message, unless it has violated an invariant. */
  #handle({ topic, payload }: Message, from: string): PeerAnswer["payload"] {
    try {
      return this.#handlers.get(topic)?.(payload, from);
    } catch (error) {
      if (error instanceof InvariantError) throw error;
      const stack = error instanceof Error ? error.stack : String(error);
      this.#options.logger.error("call.failed", { method: topic, stack });
      return undefined;
    }
  }
}
