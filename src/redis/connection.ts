/**
 * Flow control for one connection. Commands run only while their replies can be sent, so a client
 * that never reads uses limited memory and is not disconnected.
 */

import type { Socket } from "bun";
import { systemClock } from "../base/clock.ts";
import { InvariantError } from "../base/invariant.ts";
import { inOwnTurn, SLICE_MS } from "../base/time-slice.ts";
import type { TextBytes } from "../base/utf8.ts";
import { Client, type Plan, type Server } from "./client.ts";
import { CommandTimer } from "./command-timer.ts";
import { dispatch } from "./dispatch.ts";
import { errorReply } from "./errors.ts";
import type { Waiter } from "./keyspace.ts";
import { Outbox, type Output } from "./outbox.ts";
import { Parser } from "./parser.ts";
import { Mailbox } from "./pubsub/mailbox.ts";
import type { Reply } from "./reply.ts";

/** Replies are batched up to about this size. Then other connections get a turn. */
const GATHERED_UNITS_MAX = 64 * 1024;
/** This much input may always be buffered. */
const READ_AHEAD_BYTES = 256 * 1024;

export class Connection {
  /** The connections that received data in this event loop turn, and those with replies to send. */
  static #readers: Connection[] = [];
  static #writers: Connection[] = [];

  /**
   * Parses all input, then runs all commands, then writes all replies. A system call evicts CPU
   * caches and branch predictions, so grouping the calls is faster.
   */
  static #readAll(): void {
    const readers = Connection.#readers;
    Connection.#readers = [];
    for (const connection of readers) connection.#feedParser();
    let nowMs = performance.now();
    for (const connection of readers) nowMs = connection.#execute(nowMs);
    Connection.#send(readers);
  }

  static #writeAll(): void {
    const writers = Connection.#writers;
    Connection.#writers = [];
    Connection.#send(writers);
  }

  static #send(connections: readonly Connection[]): void {
    for (const connection of connections) connection.#outbox.flush();
    for (const connection of connections) connection.#afterReplies();
  }

  readonly client: Client;
  readonly #socket: Socket<unknown>;
  readonly #parser: Parser;
  #outbox: Output;
  readonly #timer: CommandTimer;
  readonly #done: () => void;
  /** The latest chunk of input, until it is passed to the parser. */
  #chunk: TextBytes | undefined;
  /** The command that `#waiter` is waiting for. */
  #plan: Plan | undefined;
  #busy = false;
  #paused = false;
  #closed = false;
  #finished = false;
  /** This connection's share of the server's `heldBytes`. */
  #heldBytes = 0;

  /** `done` is called when nothing is left to do. */
  constructor(socket: Socket<unknown>, server: Server, done: () => void) {
    this.#socket = socket;
    this.#outbox = new Outbox(socket);
    this.#done = done;
    this.#parser = new Parser((bytes) => this.client.refuseSize(bytes));
    this.client = new Client(server, socket, this.#parser, () => this.#openMailbox());
    this.#timer = new CommandTimer(this.client);
  }

  get busy(): boolean {
    return this.#busy;
  }

  received(bytes: Buffer): void {
    if (this.client.quits) return;
    if (this.#chunk !== undefined) this.#feedParser();
    else if (Connection.#readers.push(this) === 1) setImmediate(Connection.#readAll);
    this.#chunk = bytes as TextBytes;
  }

  #feedParser(): void {
    const bytes = this.#chunk;
    this.#chunk = undefined;
    if (bytes !== undefined) this.#parser.push(bytes.latin1Slice(0, bytes.length));
  }

  /** Called when the socket can accept more data. */
  drained(): void {
    this.#outbox.drain();
    this.#resume();
  }

  /** Called when the client stops sending. Commands already received still run, as in Redis. */
  ended(): void {
    this.client.ended = true;
    this.client.unblock?.();
    this.#resume();
  }

  closed(): void {
    this.#closed = true;
    this.#outbox.close();
    this.ended();
  }

  /** Closes the connection after the reply to the current command. */
  quit(): void {
    this.client.quits = true;
    this.ended();
  }

  #openMailbox(): Mailbox {
    const { client } = this;
    const mailbox = new Mailbox({
      socket: this.#socket,
      earlier: this.#outbox,
      address: client.address,
      ledger: client.server.channels.deliveries,
      isListening: () => !client.quits && !client.ended && client.subscriber?.count !== 0,
    });
    if (this.#closed) mailbox.close();
    this.#outbox = mailbox;
    return mailbox;
  }

  #resume(): void {
    this.#feedParser();
    this.#execute(performance.now());
    Connection.#send([this]);
  }

  /** Takes and returns the current time, so that one reading ends a command and starts the next. */
  #execute(startedAtMs: number): number {
    if (this.#finished) return startedAtMs;
    const { client } = this;
    let units = 0;
    let nowMs = startedAtMs;
    while (!this.#busy && !client.quits && !this.#outbox.blocked) {
      // A short reply can be expensive too, such as that of STRLEN on a large value.
      if (units > 0 && nowMs > startedAtMs + SLICE_MS) {
        this.#busy = true;
        inOwnTurn(systemClock, this.#proceed);
        break;
      }
      if (units > GATHERED_UNITS_MAX) {
        this.#busy = true;
        setImmediate(this.#answered, "");
        break;
      }
      const reply = this.#next(nowMs);
      if (reply === undefined) break;
      if (typeof reply === "string" || reply instanceof Uint8Array) {
        units += reply.length;
        this.#outbox.add(reply);
        nowMs = performance.now();
        this.#timer.end(reply, nowMs);
        continue;
      }
      this.#busy = true;
      if (reply instanceof Promise) {
        if (client.unblock !== undefined) this.#timer.discard();
        reply.then(this.#answered, this.#failed);
      } else {
        this.#plan = reply;
        this.#timer.planned(reply);
        client.keyspace.start(reply.operations, this.#waiter, nowMs);
      }
      nowMs = performance.now();
    }
    return nowMs;
  }

  #afterReplies(): void {
    if (this.#finished) return;
    const { client } = this;
    const isIdle = !this.#busy && !this.#outbox.blocked;
    if (isIdle && (client.quits || client.ended)) this.#finish();
    else this.#throttle(isIdle);
  }

  #next(nowMs: number): ReturnType<typeof dispatch> {
    try {
      const args = this.#parser.take();
      if (args === undefined) return undefined;
      this.#timer.start(args, nowMs);
      const reply = dispatch(args, this.client, this.#parser, this.#proceed);
      if (reply === undefined) {
        this.client.keyspace.timing.start("leader", nowMs);
        this.#parser.putBack(args);
        this.#busy = true;
      }
      return reply;
    } catch (error) {
      return Promise.reject(error);
    }
  }

  readonly #answered = (reply: Reply): void => {
    const nowMs = performance.now();
    this.#outbox.add(reply);
    this.#timer.end(reply, nowMs);
    this.#proceedAt(nowMs);
  };

  readonly #proceed = (): void => this.#proceedAt(performance.now());

  #proceedAt(nowMs: number): void {
    this.#busy = false;
    this.#execute(nowMs);
    // Flush after the other writes that the same acknowledgement completed.
    if (Connection.#writers.push(this) === 1) queueMicrotask(Connection.#writeAll);
  }

  readonly #waiter: Waiter = {
    resolve: (results) => {
      let reply: Reply;
      try {
        reply = this.#takePlan().reply(results, this.client);
      } catch (error) {
        Promise.try(errorReply, error).then(this.#answered, this.#failed);
        return;
      }
      this.#answered(reply);
    },
    reject: (error) => {
      const reply = this.#takePlan().replyToError?.(error) ?? Promise.try(errorReply, error);
      reply.then(this.#answered, this.#failed);
    },
  };

  /** A finished plan is dropped, because it holds the command's arguments, which may be large. */
  #takePlan(): Plan {
    const plan = this.#plan as Plan;
    this.#plan = undefined;
    return plan;
  }

  /** Handles an internal error. The number of replies owed is unknown, so the connection closes. */
  readonly #failed = (error: unknown): void => {
    if (error instanceof InvariantError) throw error;
    const stack = error instanceof Error ? error.stack : String(error);
    this.client.server.logger.error("redis.failed", { stack });
    this.client.quits = true;
    this.#answered(
      "-INDETERMINATE An internal error occurred; see the node's log for details.\r\n",
    );
  };

  /**
   * Pauses reading while enough input is buffered. Many libraries send a whole pipeline before they
   * read any reply, so those clients may buffer more, up to half of the shared budget.
   */
  #throttle(isIdle: boolean): void {
    const { client } = this;
    const { counts, pendingBytes } = client.server;
    const waitingBytes = this.#parser.heldBytes;
    this.#hold(waitingBytes + client.heldBytes);
    // A paused socket would not report that a blocked client has disconnected.
    const isHeldUp = this.#outbox.blocked || client.unblock !== undefined;
    const mayBorrow = isHeldUp && client.admitted && counts.heldBytes < pendingBytes / 2;
    const pauses = !isIdle && waitingBytes > READ_AHEAD_BYTES && !mayBorrow;
    if (pauses === this.#paused || this.#closed) return;
    this.#paused = pauses;
    if (pauses) this.#socket.pause();
    else this.#socket.resume();
  }

  #hold(bytes: number): void {
    this.client.server.counts.heldBytes += bytes - this.#heldBytes;
    this.#heldBytes = bytes;
  }

  #finish(): void {
    if (this.#finished) return;
    this.#finished = true;
    this.#hold(0);
    this.client.subscriber?.close();
    // With unread input, the OS would reset the connection and the last replies would be lost.
    if (this.#paused) this.#socket.resume();
    this.#socket.end();
    this.#done();
  }
}
