/** The state of a client connection, and the interface that commands implement. */

import { randomInt } from "node:crypto";
import type { Socket } from "bun";
import type { StopSignal } from "#base/clock.ts";
import { hostAndPort, withoutMapping } from "#base/endpoints/loopback.ts";
import type { CollectionType } from "#base/keyspace/collection-types.ts";
import { Account } from "#base/scheduling/scheduler.ts";
import type { TimeSlice } from "#base/scheduling/time-slice.ts";
import type { Grant, Operation } from "#core/contracts/requests/operations.ts";
import { hasGivenUp, LEFTOVER_MS } from "#core/contracts/requests/origin.ts";
import type { Condition } from "#core/contracts/requests/transaction.ts";
import type { View } from "#core/engine/view.ts";
import { isConfined, scopeService } from "../../security/scope.ts";
import type { Token } from "../../security/tokens.ts";
import type { ChannelKind } from "../pubsub/envelope.ts";
import type { Mailbox } from "../pubsub/mailbox.ts";
import { Subscriber } from "../pubsub/subscriber.ts";
import type { Args, Parser } from "../resp/parser.ts";
import { type Protocol, type Reply, ReplyError } from "../resp/reply.ts";
import type { Tracker } from "../tracking/tracker.ts";
import type { CommandFacts, CommandGroup, ParentFacts, Positions } from "./command-facts.ts";
import { FreshReads, type Input } from "./fresh-reads.ts";
import { InputRoom } from "./input-memory.ts";
import { type Found, Keyspace } from "./keyspace.ts";
import type { ConnectionOrigin } from "./origin.ts";
import type { LeaderCommandParts, RedisParts } from "./parts.ts";
import { ReplyRoom } from "./reply-memory.ts";

/** The state shared by all connections of a node. */
export interface Server extends RedisParts {
  /** The open connections, by client ID. */
  readonly clients: Map<number, Client>;
  readonly monitors: Set<Client>;
}

/** What a command on keys may know about its caller, which is a connection or a script. */
export interface Session {
  readonly protocol: Protocol;
  readonly database: number;
  readonly token: Grant | undefined;
  /** In a script, the keys that it has declared. */
  readonly scriptKeys?: readonly string[];
  /**
   * Only the parts of a node that commands on keys need. The replay of an append-only file runs
   * these commands too, and can provide no other parts.
   */
  readonly server: Pick<LeaderCommandParts, "maxValueBytes" | "counts"> & {
    readonly service: Pick<LeaderCommandParts["service"], "partitioned">;
  };
}

/** The caller of a command that needs a running node. */
export interface NodeSession extends Session {
  readonly server: LeaderCommandParts & Pick<Server, "clients">;
}

/** A running script, as the caller of a command. */
export interface InScript extends NodeSession {
  database: number;
  readonly view: View;
  /** Whether the command is a listing of MULTI, which only runs like a script's command. */
  readonly isListing: boolean;
  /** Publishes the message after the commit, and returns the number of local subscribers. */
  publish(channel: string, message: string, kind: ChannelKind): number;
  /** The key after which a SCAN continues, or null at its start. */
  keyOfCursor(cursor: number): string | null;
  /** Stops the script if its time is up. */
  checkTime(): void;
}

export interface Plan {
  readonly operations: readonly Operation[];
  /** Builds the reply from one result per operation. May throw. */
  reply(results: readonly Found[], session: Session): Reply;
  /**
   * Builds one item of the reply. Set if the reply is an array with an item for each result, so
   * that a long reply can be built in time slices.
   */
  readonly item?: ((found: Found, session: Session) => Reply) | undefined;
  /** Called if the MULTI that contains the command fails. */
  failed?(error: unknown): void;
}

/** The kinds differ in where a command runs, and in what it can use there; see DESIGN.md. */
export type Command = KeyCommand | NodeCommand;

/** A command that becomes operations of a transaction, so MULTI and pipelines can merge it. */
export type KeyCommand = PlannedCommand | ViewCommand | ScriptCommand;

interface Signature {
  /** The number of arguments, including the name. A negative number is a minimum. */
  readonly arity: number;
  /** The required token role. `nothing` allows the command before AUTH. */
  readonly needs: "nothing" | "read" | "write" | "admin";
  readonly keys?: Positions;
  /** Returns the extra key that a STORE option names, if any. Must not throw. */
  readonly storeKey?: (args: Args) => string | undefined;
}

/** A command whose operations follow from its arguments alone. */
export interface PlannedCommand extends Signature {
  readonly kind: "plan";
  readonly plan: (args: Args, session: Session) => Plan;
  /** Whether the local replica may serve the command. */
  readonly local?: boolean;
  /** Set if the command's keys may be in several partitions. */
  readonly divisible?: true;
  /** Returns the reply without running the plan, if possible. May answer later commands too. */
  readonly fastPath?: (args: Args, client: Client, following: Parser) => Reply | undefined;
}

/** A command that runs as a function over the engine's view of the keys. */
export interface ViewCommand extends Signature {
  readonly kind: "view";
  /** Runs the command and returns its reply. May throw only before its first write. */
  readonly evaluate: (args: Args, session: Session, view: View) => Reply;
  /** Whether the local replica may serve the command. */
  readonly local?: boolean;
  /**
   * Returns the command's keys, if `keys` can't describe them. Before the command uses any other
   * key, it must check that key with `reach`.
   */
  readonly keysUsed?: (args: Args, session: Session) => readonly string[];
  readonly blocking?: Blocking;
  readonly check?: NodeCommand["check"];
}

/**
 * Describes a blocking command. Outside MULTI and scripts, the command is retried until its reply
 * is no longer nil.
 */
export interface Blocking {
  /** The command is tried again when a key of this type is written. */
  readonly type: CollectionType;
  /** The command waits only for its first `keyCount` keys. By default, it waits for all of them. */
  readonly keyCount?: number;
  /** Returns 0 for no timeout, or undefined if these arguments do not block. May throw. */
  readonly timeoutMs: (args: Args) => number | undefined;
  /** Returns the consumer group that the command reads from. */
  readonly group?: (args: Args) => string | undefined;
  /**
   * Returns the arguments to use for retries, in which each `$` is replaced by a fixed stream ID.
   */
  readonly pinned?: (args: Args, session: Session, view: View) => Args;
}

export interface ScriptCommand extends Signature {
  readonly kind: "script";
  readonly check?: NodeCommand["check"];
  readonly plan: (args: Args, session: NodeSession) => Plan;
  /** Returns a promise if the script must first be fetched from another node. */
  readonly prepare?: (args: Args, client: Client) => Promise<void> | undefined;
}

/**
 * A command that runs at the client's node. In MULTI, it runs after the transaction is applied, so
 * one that reads or writes the store needs a `planInMulti`.
 */
export interface NodeCommand extends Signature {
  readonly kind: "node";
  readonly run: (args: Args, client: Client) => Reply | Promise<Reply>;
  /** Throws if the client may not use these arguments. MULTI then does not queue the command. */
  readonly check?: (args: Args, client: Client) => void;
  /**
   * How MULTI treats the command. By default, the command is just queued.
   * - `immediate`: it runs at once instead.
   * - `selects`: it selects a database, so it also runs while EXEC plans the later commands.
   * - `lists`: it lists keys, and has a `planInMulti`.
   */
  readonly inMulti?: "immediate" | "selects" | "lists";
  /** Returns a plan that makes the command a part of EXEC's transaction. */
  readonly planInMulti?: (args: Args, client: Client) => Plan;
  /** Runs the command's `call` operations, such as those of `planInMulti`, at the leader. */
  readonly evaluate?: (args: Args, session: NodeSession, view: View) => Reply;
  /** Runs at the start of EXEC. */
  readonly prepare?: (args: Args, client: Client) => Promise<void>;
  /** Replaces `run` inside EXEC, where commands must not block. */
  readonly runInMulti?: NodeCommand["run"];
  /** Replaces `run` in a script. Scripts can't call a command that lacks this function. */
  readonly inScript?: (args: Args, script: InScript) => Reply;
  /** How the command changes the connection's subscriptions. */
  readonly subscription?: "subscribe" | "unsubscribe";
  /** Set if the command may run in subscriber mode. */
  readonly whileSubscribed?: true;
  /** The index of the first argument that may be a password, which MONITOR hides. */
  readonly secretFrom?: number;
  /** Set if the command only sends a message, so a pipeline can merge the writes around it. */
  readonly publishes?: true;
  /**
   * Keeps the command out of the slow log. Set for commands that block, or that delay their reply
   * to a wrong password.
   */
  readonly slowOnPurpose?: true;
}

/** An entry of the command table. A parent, such as CLIENT, need not be runnable by itself. */
export type Row = (CommandFacts & Command) | ParentFacts;

/** Rows by lowercase name. A subcommand is written as `client|id`, and follows its parent. */
export type Commands = Readonly<Record<string, Row & { readonly group: CommandGroup }>>;

/** A row as the table returns it. `typed` is its name as a user types it, such as `CLIENT ID`. */
export type NamedCommand = Command &
  CommandFacts & { readonly typed: string; readonly group: CommandGroup; readonly syntax: string };

export interface Queue {
  readonly commands: { readonly command: NamedCommand; readonly args: Args }[];
  /** Whether a command was rejected, so that EXEC will fail. */
  readonly aborted: boolean;
}

type Remote = Pick<Socket, "remoteAddress" | "remotePort" | "localAddress" | "terminate">;

interface Controls {
  readonly origin: ConnectionOrigin;
  /** Undefined unless the client has connected to the Unix socket. */
  readonly socketPath: string | undefined;
  readonly usesTls?: boolean;
  /** Whether replies are waiting for the client to read. */
  readonly hasUnsent: boolean;
  /** Sends a part of the current command's reply. */
  sendAhead(bytes: Reply): void;
  openMailbox(): Mailbox;
  /** Continues with the input that has arrived. */
  resume(): void;
  /** Closes the connection once its current command has ended. */
  kill(): void;
}

/**
 * Each process counts its connections from a random number, so that IDs differ between nodes and
 * restarts without any coordination. They have at most 14 digits, which Lua and PHP print exactly.
 */
const ID_BASE = randomInt(2 ** 46);

const SCAN_STOPPED =
  "TRYAGAIN The connection is closing, so this scan was stopped; keep it open, or use SCAN.";

export class Client implements NodeSession {
  readonly server: Server;
  readonly id: number;
  /** On the Unix socket, this is the socket's path, and the port is 0. */
  readonly ip: string;
  readonly port: number;
  readonly localAddress: string;
  readonly position: Input;
  readonly reads: FreshReads;
  readonly input: InputRoom;
  readonly room: ReplyRoom;
  readonly account = new Account();
  readonly keyspace: Keyspace;
  readonly connectedAtMs = performance.now();
  /** When the client's latest command started. */
  activeAtMs = this.connectedAtMs;
  /** The latest command, unless that was unknown or had the wrong number of arguments. */
  command: NamedCommand | undefined;
  /** Whether the latest command was started, and not refused or queued. */
  started = false;
  /** How many commands have run. */
  commands = 0;
  sentBytes = 0;
  /** How much of the current reply the sampler has counted for other commands. */
  innerReplyBytes = 0;
  /** The commands up to this position in the input are forwarded instead of redirected. */
  forwardsUpToBytes = 0;
  /** How many replies CLIENT REPLY still suppresses. */
  muted = 0;
  protocol: Protocol = 2;
  database = 0;
  /** Set by CLIENT SETNAME and CLIENT SETINFO. */
  readonly labels = { name: "", "lib-name": "", "lib-ver": "" };
  token: Token | undefined;
  queue: Queue | undefined;
  readonly watched = new Map<string, Condition>();
  /** The memory used by the queue and the watched keys. */
  heldBytes = 0;
  /** The number of arguments in the MULTI queue, plus the watched keys. */
  heldArgs = 0;
  /** Set once no further commands will run, so that the connection closes. */
  quits = false;
  /** The client has stopped sending, and may have disconnected. */
  ended = false;
  /** Set once no reply can reach the client. Its remaining reads of keys are then skipped. */
  closed = false;
  /** Whether the client is in WAIT, or a leader has blocked it. Stays set during a failover. */
  isBlocked = false;
  /** Cancels the client's wait. Set during WAIT, and during a command that may block on keys. */
  unblock: (() => void) | undefined;
  /** How CLIENT UNBLOCK has asked the client's wait to end. */
  unblockedBy: "timeout" | "error" | undefined;
  /** Set by the client's first SUBSCRIBE or related command. */
  subscriber: Subscriber | undefined;
  /** Set while CLIENT TRACKING is on. */
  tracker: Tracker | undefined;
  readonly controls: Controls;

  constructor(server: Server, peer: Remote, input: Input, controls: Controls) {
    this.controls = controls;
    this.server = server;
    this.id = ID_BASE + ++server.counts.connections;
    const { socketPath } = controls;
    // The path is encoded, because replies show the address among space-separated fields.
    this.ip = socketPath ? encodeURI(socketPath) : withoutMapping(peer.remoteAddress);
    this.port = socketPath ? 0 : peer.remotePort;
    this.localAddress = socketPath ? this.address : hostAndPort(peer.localAddress, server.port);
    this.position = input;
    this.reads = new FreshReads(server.service, input);
    this.input = new InputRoom(server.budgets.commands, () => controls.resume());
    this.room = new ReplyRoom(server, this.account, {
      hasGivenUp: () => hasGivenUp(controls.origin, server.clock.nowMs()),
      terminate: () => peer.terminate(),
    });
    this.keyspace = new Keyspace(server, this);
    const anonymous = server.access?.tokens?.anonymous;
    if (anonymous !== undefined) this.useToken(anonymous);
  }

  get address(): string {
    return hostAndPort(this.ip, this.port);
  }

  /** Whether the client has a valid token or needs none. */
  get admitted(): boolean {
    return this.token ? !this.token.revoked.aborted : this.server.access?.tokens === undefined;
  }

  /** Whether the client may run all of the commands that need `admin`. */
  get isAdmin(): boolean {
    const { token } = this;
    if (token === undefined) return this.admitted;
    return this.admitted && token.role === "admin" && !isConfined(token);
  }

  /** Whether the client is in subscriber mode, which RESP3 does not have. */
  get onlyListens(): boolean {
    return this.subscriber !== undefined && this.subscriber.count > 0 && this.protocol === 2;
  }

  slice(signal: StopSignal): TimeSlice {
    return this.server.clock.scheduler.slice(signal);
  }

  /**
   * Returns a signal that aborts a key listing once the client has stopped sending. Such a client
   * may still be reading, so the listing always gets at least LEFTOVER_MS.
   */
  whileOpen(): StopSignal {
    const abandonAtMs = performance.now() + LEFTOVER_MS;
    return {
      throwIfAborted: () => {
        if (this.ended && performance.now() > abandonAtMs) throw new ReplyError(SCAN_STOPPED);
      },
    };
  }

  toSubscriber(): Subscriber {
    this.subscriber ??= new Subscriber(this, this.server.channels, this.controls.openMailbox());
    return this.subscriber;
  }

  useToken(token: Token | undefined): void {
    const { service } = this.server;
    this.token = token;
    this.subscriber?.useToken(token);
    this.tracker?.tokenChanged();
    this.keyspace.service = token === undefined ? service : scopeService(service, token);
  }

  /** Called when the node has loaded its data, and has replaced the parts in `server`. */
  nodeChanged(): void {
    this.reads.service = this.server.service;
    this.subscriber?.moveTo(this.server.channels);
    this.useToken(this.token);
  }

  stopTracking(): void {
    this.tracker?.close();
    this.tracker = undefined;
    this.reads.isTracked = false;
    this.server.tracking.trackers.delete(this.id);
  }

  /**
   * Called after a refused write. Closes the connection if this node is unavailable, which makes a
   * Sentinel client look for another node.
   */
  writeRefused(): void {
    this.quits ||= this.server.discovery.unavailable !== undefined;
  }

  /** Clears the queue and the watched keys. */
  discard(): void {
    this.queue = undefined;
    this.watched.clear();
    this.heldBytes = 0;
    this.heldArgs = 0;
  }
}

export function notAdmitted(): ReplyError {
  return new ReplyError("NOAUTH Authentication required.");
}
