/**
 * The connections from this node to others: one for each address that any of its groups wants,
 * however many groups that are. It is dialled when the first wants it and closed a moment after the
 * last has given it up, since a group that gives up a link often wants it again.
 */
import type { Cancel, Clock } from "../../base/clock.ts";
import { type Logger, silentLogger } from "../../base/log.ts";
import type { Random } from "../../base/random.ts";
import { type AnswerMessage, type GroupMessage, type HelloMessage, isAnswer } from "../messages.ts";
import type { Builds } from "./builds.ts";
import type { Network } from "./network.ts";
import { PeerConnection, type PeerEvents } from "./peer-connection.ts";

/** How long an unused connection stays open. */
const LINGER_MS = 1_000;
/** How long a node has to say who it is, when it is asked whether it is still the same one. */
const CHECK_MS = 1_000;

export interface LinkPoolOptions {
  readonly hello: HelloMessage;
  readonly builds: Builds;
  /** See PeerConnection. */
  readonly silenceMs: number;
  readonly network: Network;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
}

/** One group that wants a connection. */
export interface Subscriber {
  readonly group: number;
  /** The connection is up now; not called where it was up before the group wanted it. */
  up(): void;
  /** The other node says something about this group. */
  message(message: AnswerMessage): void;
  /** The connection is lost. */
  down(): void;
}

/** A connection and the groups that want it. */
export class PooledConnection implements PeerEvents {
  readonly connection: PeerConnection;
  /** By group, so that an answer finds its way among many. Nearly always one each. */
  readonly #subscribers = new Map<number, readonly Subscriber[]>();
  readonly #unwanted: () => void;

  constructor(address: string, options: LinkPoolOptions, unwanted: () => void) {
    this.#unwanted = unwanted;
    this.connection = new PeerConnection({ ...options, address, events: this });
  }

  up(): void {
    this.#tell((subscriber) => subscriber.up());
  }

  message(message: GroupMessage): void {
    if (isAnswer(message)) {
      for (const subscriber of this.#subscribers.get(message.group) ?? []) {
        subscriber.message(message);
      }
    }
  }

  down(): void {
    this.#tell((subscriber) => subscriber.down());
  }

  get wanted(): boolean {
    return this.#subscribers.size > 0;
  }

  /** More than one subscriber uses it. */
  get shared(): boolean {
    const { size } = this.#subscribers;
    return size > 1 || [...this.#subscribers.values()].some(({ length }) => length > 1);
  }

  /** How many subscribers a group has: two for a moment when its candidate begins to lead. */
  subscribersOf(group: number): number {
    return this.#subscribers.get(group)?.length ?? 0;
  }

  add(subscriber: Subscriber): void {
    const { group } = subscriber;
    this.#subscribers.set(group, [...(this.#subscribers.get(group) ?? []), subscriber]);
  }

  remove(subscriber: Subscriber): void {
    const { group } = subscriber;
    const others = this.#subscribers.get(group)?.filter((other) => other !== subscriber) ?? [];
    if (others.length > 0) {
      this.#subscribers.set(group, others);
    } else if (this.#subscribers.delete(group) && !this.wanted) {
      this.#unwanted();
    }
  }

  /** Tells all that are still there, since what one of them does may make others come and go. */
  #tell(what: (subscriber: Subscriber) => void): void {
    const { connected } = this.connection;
    for (const subscriber of [...this.#subscribers.values()].flat()) {
      const there = this.#subscribers.get(subscriber.group)?.includes(subscriber) === true;
      if (there && this.connection.connected === connected) {
        what(subscriber);
      }
    }
  }
}

interface Kept {
  readonly pooled: PooledConnection;
  cancelEnd: Cancel;
}

export class LinkPool {
  readonly #options: LinkPoolOptions;
  readonly #kept = new Map<string, Kept>();
  /** By address, the connections that only ask who is there. */
  readonly #checks = new Map<string, PeerConnection>();
  #stopped = false;

  constructor(options: LinkPoolOptions) {
    this.#options = options;
  }

  /** What is known of the builds of other nodes. */
  get builds(): Builds {
    return this.#options.builds;
  }

  get clock(): Clock {
    return this.#options.clock;
  }

  get random(): Random {
    return this.#options.random;
  }

  /** How this node presents itself. */
  get hello(): HelloMessage {
    return this.#options.hello;
  }

  /** How many connections there are, up or not. */
  get size(): number {
    return this.#kept.size;
  }

  /** Gives the connection to this address, which the subscriber uses from now on. */
  subscribe(address: string, subscriber: Subscriber): PooledConnection {
    const { pooled } = this.#kept.get(address) ?? this.#open(address);
    pooled.add(subscriber);
    return pooled;
  }

  /**
   * Asks who answers at this address by now, and dials anew where that is another node: an open
   * connection goes on leading to the one that was there before.
   */
  check(address: string): void {
    const connection = this.#kept.get(address)?.pooled.connection;
    if (connection === undefined || this.#checks.has(address)) {
      return;
    }
    const found = new PeerConnection({
      ...{ ...this.#options, address, logger: silentLogger },
      events: {
        up() {
          if (connection.connected && connection.peer?.instance !== found.peer?.instance) {
            connection.redial();
          }
          found.stop("it was only asked who is there");
        },
        message() {},
        down() {},
      },
    });
    this.#checks.set(address, found);
    found.start();
    this.#options.clock.after(CHECK_MS, () => {
      this.#checks.delete(address);
      found.stop("it does not say who is there");
    });
  }

  /** Called every 500 ms: closes connections that were silent too long, and pings the others. */
  tick(): void {
    for (const { pooled } of [...this.#kept.values()]) {
      pooled.connection.tick();
    }
  }

  /** Closes every connection at once. */
  stop(): void {
    this.#stopped = true;
    for (const check of this.#checks.values()) {
      check.stop("this node stops");
    }
    for (const { pooled, cancelEnd } of this.#kept.values()) {
      cancelEnd();
      pooled.connection.stop("this node stops");
    }
    this.#kept.clear();
  }

  #open(address: string): Kept {
    const pooled = new PooledConnection(address, this.#options, () => this.#unwanted(address));
    const kept: Kept = { pooled, cancelEnd: () => {} };
    if (!this.#stopped) {
      this.#kept.set(address, kept);
      pooled.connection.start();
    }
    return kept;
  }

  #unwanted(address: string): void {
    const kept = this.#kept.get(address);
    if (kept === undefined) {
      return;
    }
    const end = () => {
      if (!kept.pooled.wanted) {
        this.#kept.delete(address);
        kept.pooled.connection.stop("nobody here wants it any more");
      }
    };
    kept.cancelEnd();
    kept.cancelEnd = this.#options.clock.after(
      kept.pooled.connection.connected ? LINGER_MS : 0,
      end,
    );
  }
}
