/** What commands know of their connection, and what they are. */

import { BATCH_BYTES_MAX, type Condition, type Operation } from "../api/transaction.ts";
import { scopeService } from "../security/scope.ts";
import type { Token } from "../security/tokens.ts";
import type { Cursors } from "./cursors.ts";
import { type Found, Keyspace } from "./keyspace.ts";
import type { Args } from "./parser.ts";
import type { RedisParts } from "./parts.ts";
import { type Protocol, type Reply, ReplyError } from "./reply.ts";
import type { Rewind } from "./rewind.ts";

/** What all connections of a node share. */
export interface Server extends RedisParts {
  readonly cursors: Cursors;
  readonly clients: Set<Client>;
  readonly counts: Counts;
}

/** Totals since the start, unless noted. */
export class Counts {
  connections = 0;
  refused = 0;
  commands = 0;
  /** Keys that a command looked up in order to read them, found and not found. */
  hits = 0;
  misses = 0;
  receivedBytes = 0;
  /** Clients that are in a WAIT now. */
  blocked = 0;
  /** Now; see `pendingBytes`. */
  heldBytes = 0;
}

/** A command on keys, as operations of the store. */
export interface Plan {
  readonly operations: readonly Operation[];
  /** From a result for each operation; may throw. */
  reply(results: readonly Found[], client: Client): Reply;
}

/** It has either `plan` or `run`. */
export interface Command {
  /** Words with its name; negative: so many at least. */
  readonly arity: number;
  /** The role of a token; `nothing`: also before AUTH. */
  readonly needs: "nothing" | "read" | "write";
  /** The places of its keys; the last from the end where it is negative. */
  readonly keys?: readonly [first: number, last: number, step: number];
  /** Its keys may be in several partitions. */
  readonly divisible?: true;
  /** The node's own replica may answer it. */
  readonly local?: boolean;
  /** It goes through all keys, and needs a Rewind in a MULTI. */
  readonly lists?: true;
  /** MULTI does not queue it. */
  readonly immediate?: true;
  readonly plan?: (args: Args, client: Client) => Plan;
  /** The reply that its plan would give, where there is a quicker way to it. */
  readonly fastPath?: (args: Args, client: Client) => Reply | undefined;
  readonly run?: (args: Args, client: Client, rewind?: Rewind) => Reply | Promise<Reply>;
  /** In its place behind EXEC, where nothing may block. */
  readonly runInMulti?: Command["run"];
}

/** By their names in small letters; subcommands as `client|id`. */
export type Commands = Readonly<Record<string, Command>>;

/** Since MULTI. */
export interface Queue {
  readonly commands: { readonly command: Command; readonly args: Args }[];
  /** One was refused, so EXEC does nothing. */
  aborted: boolean;
}

export class Client {
  readonly server: Server;
  readonly id: number;
  readonly ip: string;
  readonly port: number;
  readonly keyspace: Keyspace;
  readonly connectedAtMs = performance.now();
  protocol: Protocol = 2;
  /** As CLIENT SETNAME and SETINFO have said. */
  readonly labels = { name: "", "lib-name": "", "lib-ver": "" };
  token: Token | undefined;
  queue: Queue | undefined;
  readonly watched = new Map<string, Condition>();
  /** Of the queue and the watched keys. */
  heldBytes = 0;
  /** No further command is carried out. */
  quits = false;
  /** It sends nothing more, and may be gone. */
  ended = false;

  constructor(server: Server, ip: string, port: number) {
    this.server = server;
    this.id = ++server.counts.connections;
    this.ip = ip;
    this.port = port;
    this.keyspace = new Keyspace(server);
  }

  /** Whether it has a token that still holds, or needs none. */
  get admitted(): boolean {
    return this.token ? !this.token.revoked.aborted : this.server.access?.tokens === undefined;
  }

  useToken(token: Token | undefined): void {
    const { service } = this.server;
    this.token = token;
    this.keyspace.service = token === undefined ? service : scopeService(service, token);
  }

  /** Why it may not have so many bytes wait, as one command or as one transaction. */
  refuseSize(bytes: number): ReplyError | undefined {
    const { maxValueBytes, pendingBytes, counts } = this.server;
    const bytesMax = BATCH_BYTES_MAX + maxValueBytes;
    if (!this.admitted) return notAdmitted();
    if (bytes > bytesMax) {
      return new ReplyError(`ERR That is more than ${bytesMax} bytes at once; send it in parts.`);
    }
    if (counts.heldBytes - bytes <= pendingBytes) return undefined;
    return new ReplyError(
      "TRYAGAIN Too much is being received; try again, or raise PENDING_BYTES.",
    );
  }

  /** Forgets the queue and the watched keys. */
  discard(): void {
    this.queue = undefined;
    this.watched.clear();
    this.heldBytes = 0;
  }
}

export function notAdmitted(): ReplyError {
  return new ReplyError("NOAUTH Authentication required.");
}
