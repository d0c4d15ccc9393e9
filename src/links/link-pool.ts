/**
 * This node's outgoing connections: one per address, shared by all groups that need it. A
 * connection is opened for its first subscriber and closed shortly after the last one leaves,
 * because a group that releases a link often needs it again.
 */
import type { DiskStatus } from "../api/disk.ts";
import {
  type AnswerMessage,
  type GroupMessage,
  type HelloMessage,
  isAnswer,
} from "../api/messages.ts";
import type { Cancel, Clock } from "../base/clock.ts";
import { type Logger, silentLogger } from "../base/log.ts";
import type { Random } from "../base/random.ts";
import type { Builds } from "./builds.ts";
import type { Network } from "./network.ts";
import { PeerConnection, type PeerEvents } from "./peer-connection.ts";

/** How long an unused connection stays open. */
const LINGER_MS = 1_000;
/** How long a node has to identify itself during `check`. */
const CHECK_MS = 1_000;

export interface LinkPoolOptions {
  readonly hello: HelloMessage;
  readonly builds: Builds;
  /** This node's disk, which pings report. */
  readonly disk?: { readonly status: DiskStatus };
  /** See PeerConnection. */
  readonly silenceMs: number;
  readonly network: Network;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
}

/** A group that uses a connection. */
export interface Subscriber {
  readonly group: number;
  /**
   * Called when the connection comes up, but not if it was already up when the group subscribed.
   */
  up(): void;
  /** Called with the peer's messages for this group. */
  message(message: AnswerMessage): void;
  /** Called when the connection is lost. */
  down(): void;
}

export class PooledConnection implements PeerEvents {
  readonly connection: PeerConnection;
  /** Indexed by group, to route replies quickly. A group almost always has one subscriber. */
  readonly #subscribers = new Map<number, readonly Subscriber[]>();
  readonly #unwanted: () => void;

  constructor(address: string, options: LinkPoolOptions, unwanted: () => void) {
    this.#unwanted = unwanted;
    this.connection = new PeerConnection({ ...options, address, events: this });
  }

  up(): void {
    this.#notify((subscriber) => subscriber.up());
  }

  message(message: GroupMessage): void {
    if (isAnswer(message)) {
      for (const subscriber of this.#subscribers.get(message.group) ?? []) {
        subscriber.message(message);
      }
    }
  }

  down(): void {
    this.#notify((subscriber) => subscriber.down());
  }

  get wanted(): boolean {
    return this.#subscribers.size > 0;
  }

  /** Whether the connection has more than one subscriber. */
  get shared(): boolean {
    const { size } = this.#subscribers;
    return size > 1 || [...this.#subscribers.values()].some(({ length }) => length > 1);
  }

  /**
   * Returns a group's number of subscribers, which is briefly two when its candidate becomes
   * leader.
   */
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

  /** Notifies the subscribers that remain, because one callback may add or remove others. */
  #notify(what: (subscriber: Subscriber) => void): void {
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
  /** The temporary connections opened by `check`, by address. */
  readonly #checks = new Map<string, PeerConnection>();
  #stopped = false;

  constructor(options: LinkPoolOptions) {
    this.#options = options;
  }

  /** What is known about the other nodes' builds. */
  get builds(): Builds {
    return this.#options.builds;
  }

  get clock(): Clock {
    return this.#options.clock;
  }

  get random(): Random {
    return this.#options.random;
  }

  get hello(): HelloMessage {
    return this.#options.hello;
  }

  /** The number of connections, up or down. */
  get size(): number {
    return this.#kept.size;
  }

  subscribe(address: string, subscriber: Subscriber): PooledConnection {
    const { pooled } = this.#kept.get(address) ?? this.#open(address);
    pooled.add(subscriber);
    return pooled;
  }

  /**
   * Checks which node now answers at this address, and reconnects if it has changed. An open
   * connection keeps reaching the node that was there before.
   */
  check(address: string): void {
    const connection = this.#kept.get(address)?.pooled.connection;
    if (connection === undefined || this.#checks.has(address)) {
      return;
    }
    const found = new PeerConnection({
      ...this.#options,
      address,
      logger: silentLogger,
      events: {
        up() {
          if (connection.connected && connection.peer?.instance !== found.peer?.instance) {
            connection.redial();
          }
          found.stop("the identity check has finished");
        },
        message() {},
        down() {},
      },
    });
    this.#checks.set(address, found);
    found.start();
    this.#options.clock.after(CHECK_MS, () => {
      this.#checks.delete(address);
      found.stop("the identity check timed out");
    });
  }

  /** Called every 500 ms to close connections that were silent for too long and ping the others. */
  tick(): void {
    for (const { pooled } of [...this.#kept.values()]) {
      pooled.connection.tick();
    }
  }

  /** Closes all connections immediately. */
  stop(): void {
    this.#stopped = true;
    for (const check of this.#checks.values()) {
      check.stop("this node is stopping");
    }
    for (const { pooled, cancelEnd } of this.#kept.values()) {
      cancelEnd();
      pooled.connection.stop("this node is stopping");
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
        kept.pooled.connection.stop("the connection is no longer needed");
      }
    };
    kept.cancelEnd();
    kept.cancelEnd = this.#options.clock.after(
      kept.pooled.connection.connected ? LINGER_MS : 0,
      end,
    );
  }
}
