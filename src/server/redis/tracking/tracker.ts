/** One connection's tracking: what it has read, and when it is told about a change. */

import { INJECTED_BUG } from "#core/contracts/injected-bug.ts";
import { keyScopeOf } from "../pubsub/channels.ts";
import { frameOf } from "../pubsub/envelope.ts";
import type { Frame } from "../pubsub/mailbox.ts";
import type { Subscriber } from "../pubsub/subscriber.ts";
import { bulks, nil, type Protocol, toBytes } from "../resp/reply.ts";
import type { Reader, Table } from "./table.ts";

/** A placeholder for the partition of a script's keys, which only the leader knows. */
export const ANY_PARTITION = -1;
/**
 * The most keys that are tracked for one command. If a command reads more, the client is told to
 * flush its cache instead, because registering all the keys would stall the node.
 */
const READ_KEYS_MAX = 20_000;

const HEADS = {
  2: "*3\r\n$7\r\nmessage\r\n$20\r\n__redis__:invalidate\r\n",
  3: ">2\r\n$10\r\ninvalidate\r\n",
} as const;
const BROKEN = ">2\r\n$21\r\ntracking-redir-broken\r\n";

export interface Mode {
  readonly bcast: boolean;
  readonly optin: boolean;
  readonly optout: boolean;
  readonly noloop: boolean;
  /** The connection that gets the invalidations, or 0. */
  readonly redirect: number;
}

type Connection = Subscriber["client"] & {
  readonly id: number;
  readonly admitted: boolean;
  readonly onlyListens: boolean;
  readonly unblock: unknown;
  readonly controls: { kill(): void };
  readonly server: {
    readonly clients: ReadonlyMap<number, Connection>;
    readonly channels: { readonly deliveries: { limit(): void } };
    readonly tracking: { readonly table: Table<Tracker> };
  };
  toSubscriber(): Subscriber;
};

export class Tracker {
  mode: Mode;
  readonly prefixes: string[] = [];
  /**
   * `caching` says whether CLIENT CACHING applies to the current command. `cachingNext` says the
   * same for the next command, and is undefined until that is known.
   */
  caching = false;
  cachingNext: boolean | undefined;
  /** The keys that the current command may write. */
  writing: string[] = [];
  isRedirectBroken = false;
  readonly client: Connection;
  readonly #table: Table<Tracker>;
  /** The partitions that the client has read since its cache was last flushed. */
  readonly #partitions = new Set<number>();
  #reader: Reader = { tracker: this };
  /**
   * Set while reads are in progress. `names` has the keys being read. `outdated` has the keys to
   * invalidate after the reply, or is `null` to invalidate all keys.
   */
  #reading: { readonly names: Set<string>; outdated: Set<string> | null } | undefined;
  /** The key prefix of the client's token. */
  #scope: string;
  /** Whether the last message to the client was a flush of its cache. */
  #isFlushed = false;

  constructor(client: Connection, mode: Mode) {
    this.mode = mode;
    this.client = client;
    this.#table = client.server.tracking.table;
    this.#scope = keyScopeOf(client.token);
  }

  get isReading(): boolean {
    return this.#reading !== undefined;
  }

  /** Called before a tracked read of this partition is forwarded. */
  begins(partition: number): void {
    this.#reading ??= { names: new Set(), outdated: new Set() };
    this.#partitions.add(partition);
    this.#isFlushed = false;
  }

  reads(name: string): void {
    const reading = this.#reading;
    if (reading?.outdated === null || !name.startsWith(this.#scope)) return;
    if (reading && reading.names.add(name).size > READ_KEYS_MAX) this.flush();
    else if (!this.mode.bcast) this.#table.add(name, this.#reader);
  }

  /**
   * Invalidates the keys that the client has just written. The leader's message about them might
   * arrive only after the reply, and after the client's next read.
   */
  wrote(): void {
    if (this.mode.noloop) return;
    for (const name of this.writing) this.#table.invalidate(name, (it) => it !== this.#reader);
  }

  /** Called after each reply. */
  answered(isInMulti: boolean): void {
    const reading = this.#reading;
    this.caching = this.cachingNext ?? (this.caching && isInMulti);
    this.cachingNext = this.#reading = undefined;
    this.writing = [];
    if (reading !== undefined) this.#send(reading.outdated && [...reading.outdated]);
    this.#isFlushed = false;
  }

  invalidate(names: readonly string[]): void {
    const reading = INJECTED_BUG === "invalidation-overtakes" ? undefined : this.#reading;
    const due = only(names, reading && ((name) => !reading.names.has(name)));
    for (const name of due === names ? [] : names) {
      if (reading?.names.has(name)) reading.outdated?.add(name);
    }
    // During a blocking read, don't defer any invalidation: send them all now, and repeat the
    // deferred ones after the reply. The read may take long, and the client would use outdated
    // cached values meanwhile.
    this.#send(this.client.unblock ? names : due);
  }

  /**
   * Invalidates keys for a client in BCAST mode. `writers` has the ID of the connection that has
   * changed each key, or 0 if several have.
   */
  broadcast(names: readonly string[], writers: ReadonlyMap<string, number>): void {
    const own = this.mode.noloop ? this.client.id : -1;
    const isWanted = (name: string) => name.startsWith(this.#scope) && writers.get(name) !== own;
    this.invalidate(only(names, this.mode.noloop || this.#scope !== "" ? isWanted : undefined));
  }

  mayHaveMissed(partition: number): void {
    const read = this.#partitions;
    if (this.mode.bcast || read.has(partition) || read.has(ANY_PARTITION)) this.flush();
  }

  /**
   * Called before FLUSHALL, FLUSHDB or a prefix delete, to flush the client's cache. If the last
   * message to the client was a flush, it is normally not repeated. The exception is a BCAST client
   * of an unpartitioned group: its other connections may have read the keys since, and the group
   * may not announce the deleted keys. A partitioned cluster always announces them.
   */
  deletes(prefix: string, isPartitioned: boolean): void {
    const isServed = this.#isFlushed && (isPartitioned || !this.mode.bcast);
    const overlaps = prefix.startsWith(this.#scope) || this.#scope.startsWith(prefix);
    if (overlaps && !isServed) this.flush();
  }

  tokenChanged(): void {
    const scope = keyScopeOf(this.client.token);
    if (scope !== this.#scope && this.#partitions.size + this.prefixes.length > 0) this.flush();
    this.#scope = scope;
  }

  flush(): void {
    this.#reader.tracker = undefined;
    this.#reader = { tracker: this };
    this.#partitions.clear();
    if (this.#reading !== undefined) this.#reading.outdated = null;
    this.#send(null);
  }

  close(): void {
    this.#reader.tracker = undefined;
    for (const prefix of this.prefixes) this.#table.deletePrefix(prefix, this);
  }

  /** Returns the connection that REDIRECT names, but only if it has the same token. */
  static targetOf({ server, token }: Connection, id: number): Connection | undefined {
    const target = server.clients.get(id);
    return target?.admitted && target.token?.name === token?.name ? target : undefined;
  }

  #send(names: readonly string[] | null): void {
    const { client } = this;
    const { redirect } = this.mode;
    if (!client.admitted || names?.length === 0) return;
    this.#isFlushed = names === null;
    const target = redirect === 0 ? client : Tracker.targetOf(client, redirect);
    if (target === undefined) {
      this.isRedirectBroken = true;
      if (client.protocol === 3) push(client, frameOf(`${BROKEN}:${redirect}\r\n`));
    } else if (target.protocol === 3 || (redirect !== 0 && target.onlyListens)) {
      push(target, pushOf(names, target.protocol));
    }
  }
}

/** Filters the names. Returns the same array if all pass, so that clients can share one frame. */
function only(names: readonly string[], test: ((name: string) => boolean) | undefined) {
  return test === undefined || names.every(test) ? names : names.filter(test);
}

let shared: { names: readonly string[] | null; frames: Partial<Record<Protocol, Frame>> };

function pushOf(names: readonly string[] | null, protocol: Protocol): Frame {
  if (shared?.names !== names) shared = { names, frames: {} };
  shared.frames[protocol] ??= frameOf(
    HEADS[protocol] + toBytes(names ? bulks(`*${names.length}\r\n`, names) : nil(protocol)),
  );
  return shared.frames[protocol];
}

function push(to: Connection, frame: Frame): void {
  if (to.quits) return;
  to.toSubscriber().mailbox.push(frame);
  to.server.channels.deliveries.limit();
}
