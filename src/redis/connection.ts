/**
 * The flow of one connection. Commands are carried out only while their replies can leave, so a
 * client that never reads costs a bounded amount, and is not cut off.
 */

import type { Socket } from "bun";
import { InvariantError } from "../base/invariant.ts";
import type { TextBytes } from "../base/utf8.ts";
import { Client, type Server } from "./client.ts";
import { dispatch, WRITING } from "./dispatch.ts";
import { errorReply } from "./errors.ts";
import type { Waiter } from "./keyspace.ts";
import { Outbox } from "./outbox.ts";
import { Parser } from "./parser.ts";
import { OK, type Reply } from "./reply.ts";

/** Replies leave together up to about this size; then other connections get their turn. */
const GATHERED_UNITS_MAX = 64 * 1024;
/** So much may always wait to be carried out. */
const READ_AHEAD_BYTES = 256 * 1024;

export class Connection {
  /** Those at which bytes have come in this turn of the event loop, and those that have replies. */
  static #readers: Connection[] = [];
  static #writers: Connection[] = [];

  /**
   * All reading, then all commands, then all writing: a call of the system costs the code after it
   * what the processor had cached and predicted.
   */
  static #readAll(): void {
    const readers = Connection.#readers;
    Connection.#readers = [];
    for (const connection of readers) connection.#feedParser();
    for (const connection of readers) connection.#execute();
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
  readonly #outbox: Outbox;
  readonly #done: () => void;
  /** What has come last, until the parser gets it. */
  #chunk: TextBytes | undefined;
  #busy = false;
  #paused = false;
  #closed = false;
  #finished = false;
  /** Its part of the server's `heldBytes`. */
  #heldBytes = 0;

  /** `done` is called when nothing is left to do. */
  constructor(socket: Socket<unknown>, server: Server, done: () => void) {
    this.#socket = socket;
    this.#outbox = new Outbox(socket);
    this.#done = done;
    this.client = new Client(server, socket.remoteAddress, socket.remotePort);
    this.#parser = new Parser((bytes) => this.client.refuseSize(bytes));
  }

  /** A command is under way. */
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

  /** The socket takes more. */
  drained(): void {
    this.#outbox.drain();
    this.#resume();
  }

  /** The client sends nothing more; what it has sent is carried out, as Redis would have by now. */
  ended(): void {
    this.client.ended = true;
    this.#resume();
  }

  closed(): void {
    this.#closed = true;
    this.#outbox.close();
    this.ended();
  }

  /** Ends behind the reply to the command that is under way. */
  quit(): void {
    this.client.quits = true;
    this.ended();
  }

  #resume(): void {
    this.#feedParser();
    this.#execute();
    Connection.#send([this]);
  }

  #execute(): void {
    if (this.#finished) return;
    const { client } = this;
    let units = 0;
    while (!this.#busy && !client.quits && !this.#outbox.blocked) {
      if (units > GATHERED_UNITS_MAX) {
        this.#busy = true;
        setImmediate(this.#answered, "");
        break;
      }
      const reply = this.#next();
      if (reply === undefined) break;
      if (reply === WRITING) {
        this.#busy = true;
      } else if (reply instanceof Promise) {
        this.#busy = true;
        reply.then(this.#answered, this.#failed);
      } else {
        units += reply.length;
        this.#outbox.add(reply);
      }
    }
  }

  #afterReplies(): void {
    if (this.#finished) return;
    const { client } = this;
    const isIdle = !this.#busy && !this.#outbox.blocked;
    if (isIdle && (client.quits || client.ended)) this.#finish();
    else this.#throttle(isIdle);
  }

  #next(): ReturnType<typeof dispatch> | undefined {
    try {
      const args = this.#parser.take();
      return args && dispatch(args, this.client, this.#parser, this.#waiter);
    } catch (error) {
      return Promise.reject(error);
    }
  }

  readonly #answered = (reply: Reply): void => {
    this.#busy = false;
    this.#outbox.add(reply);
    this.#execute();
    // Behind the other writes that the same acknowledgement has settled.
    if (Connection.#writers.push(this) === 1) queueMicrotask(Connection.#writeAll);
  };

  readonly #waiter: Waiter = {
    resolve: () => this.#answered(OK),
    reject: (error) => void Promise.try(errorReply, error).then(this.#answered, this.#failed),
  };

  /** A fault of kvnode's own. Nobody knows how many replies are due, so the connection ends. */
  readonly #failed = (error: unknown): void => {
    if (error instanceof InvariantError) throw error;
    const stack = error instanceof Error ? error.stack : String(error);
    this.client.server.logger.error("redis.failed", { stack });
    this.client.quits = true;
    this.#answered("-INDETERMINATE Something went wrong inside the node; its log says more.\r\n");
  };

  /**
   * Stops reading while enough waits. Many libraries send a whole pipeline before they read a
   * reply: for those more is read ahead, out of half of what all clients share.
   */
  #throttle(isIdle: boolean): void {
    const { client } = this;
    const { counts, pendingBytes } = client.server;
    const waitingBytes = this.#parser.heldBytes;
    this.#hold(waitingBytes + client.heldBytes);
    const mayBorrow =
      this.#outbox.blocked && client.admitted && counts.heldBytes < pendingBytes / 2;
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
    // With unread bytes the system would reset the connection, and the last replies be lost.
    if (this.#paused) this.#socket.resume();
    this.#socket.end();
    this.#done();
  }
}
