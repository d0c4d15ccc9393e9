/**
 * Flow control for one connection. Commands run only when the scheduler has time for them and their
 * replies can be sent, so a client that never reads uses limited memory.
 */

import type { Socket } from "bun";
import type { TextBytes } from "#base/encoding/utf8.ts";
import { Owner } from "#base/scheduling/owner.ts";
import type { Scheduler } from "#base/scheduling/scheduler.ts";
import { hasGivenUp, LEFTOVER_MS } from "#core/contracts/requests/origin.ts";
import { lookUp, storesNext } from "../commands/table/table.ts";
import { Mailbox } from "../pubsub/mailbox.ts";
import { Outbox, type Output } from "../resp/outbox.ts";
import { Parser } from "../resp/parser.ts";
import type { Reply } from "../resp/reply.ts";
import { Client, type Server } from "../session/client.ts";
import { refuseSize } from "../session/input-limits.ts";
import { ConnectionOrigin } from "../session/origin.ts";
import { CommandRunner } from "./command-runner.ts";
import { InputThrottle } from "./input-throttle.ts";
import type { Overflow } from "./overflow.ts";

/** Replies are batched up to about this size. Then other connections get a turn. */
const GATHERED_UNITS_MAX = 64 * 1024;
const GAVE_UP =
  "-TRYAGAIN The node is overloaded, so this command and the following ones did not run.\r\n";
/** How many copies of a reply become garbage: it is built as a string, flattened and encoded. */
const REPLY_COPIES = 3;

/** The connections of a port that received data in this turn, and those with replies to send. */
export interface Turn {
  readers: Connection[];
  writers: Connection[];
}

interface FromListener {
  readonly turn: Turn;
  readonly socketPath: string | undefined;
  readonly usesTls: boolean;
  /** Called when the connection has finished its work and is closed. */
  readonly done: () => void;
}

export class Connection {
  /**
   * Parses all input, then runs all commands, then writes all replies. A system call evicts CPU
   * caches and branch predictions, so grouping the calls is faster.
   */
  readonly #readAll = (): void => {
    const { readers } = this.#turn;
    this.#turn.readers = [];
    for (const connection of readers) connection.#feedParser();
    let nowMs = this.#clock.nowMs();
    for (const connection of readers) nowMs = connection.#execute(nowMs);
    Connection.#send(readers);
  };

  readonly #writeAll = (): void => {
    const { writers } = this.#turn;
    this.#turn.writers = [];
    Connection.#send(writers);
  };

  static #send(connections: readonly Connection[]): void {
    for (const connection of connections) connection.#outbox.flush();
    for (const connection of connections) connection.#afterReplies();
  }

  readonly client: Client;
  readonly origin: ConnectionOrigin;
  readonly socketPath: string | undefined;
  readonly usesTls: boolean;
  readonly #socket: Socket<unknown>;
  readonly #clock: Owner;
  readonly #scheduler: Scheduler;
  readonly #turn: Turn;
  readonly #parser: Parser;
  #outbox: Output;
  readonly #runner: CommandRunner;
  readonly #throttle: InputThrottle;
  readonly #done: () => void;
  /** The latest chunk of input, until it is passed to the parser. */
  #chunk: TextBytes | undefined;
  #busy = false;
  #killed = false;
  /**
   * When a periodic check first found the connection idle. Traffic only clears this field, so that
   * no request has to read the clock.
   */
  #idleSinceMs: number | undefined;
  #hasDroppedInput = false;
  #abandonAtMs = Number.POSITIVE_INFINITY;

  constructor(socket: Socket<unknown>, server: Server, from: FromListener) {
    const { turn, socketPath, usesTls, done } = from;
    this.socketPath = socketPath;
    this.usesTls = usesTls;
    this.#socket = socket;
    this.#clock = new Owner(server.clock);
    this.#scheduler = server.clock.scheduler;
    this.#turn = turn;
    this.#outbox = new Outbox(this);
    this.#done = done;
    this.#parser = new Parser({
      refuseSize: (bytes, args) => refuseSize(this.client, bytes, args),
      hasRoom: (bytes) => this.#throttle.hasRoom(bytes),
      storesNext,
      counts: server.counts,
    });
    this.origin = new ConnectionOrigin(server.clock, {
      hasEnded: () => this.client.ended,
      isPaused: () => this.#throttle.isPaused,
      resume: () => this.resume(),
      // The client has some time to read the refusals, and then needs a new connection.
      abandoned: () => this.#clock.after(LEFTOVER_MS, () => this.quit()),
    });
    this.client = new Client(server, socket, this.#parser, this);
    this.#runner = new CommandRunner(this.client, this.#parser, this.#answered);
    this.#throttle = new InputThrottle(socket, this.client, () => this.resume());
  }

  get busy(): boolean {
    return this.#busy;
  }

  /**
   * Returns since when the connection has been idle, and must be called periodically. A client that
   * waits for the node or for messages is not idle.
   */
  idleSinceMs(nowMs: number): number {
    const { input, subscriber, server } = this.client;
    const listens = (subscriber?.count ?? 0) > 0 || server.monitors.has(this.client);
    if (this.#busy || input.isWaiting || listens) this.#idleSinceMs = undefined;
    else this.#idleSinceMs ??= nowMs;
    return this.#idleSinceMs ?? nowMs;
  }

  received(bytes: Buffer): void {
    this.#idleSinceMs = undefined;
    if (this.client.quits || this.#hasDroppedInput) return;
    if (this.#chunk !== undefined) this.#feedParser();
    // Schedule on the node's clock, not this connection's, because `#readAll` serves other
    // connections too.
    else if (this.#turn.readers.push(this) === 1) this.client.server.clock.endOfTurn(this.#readAll);
    this.#chunk = bytes as TextBytes;
    this.origin.receivedBytes += bytes.length;
    if (this.#throttle.received(this.#parser.heldBytes + bytes.length)) return;
    this.#hasDroppedInput = true;
    this.#chunk = undefined;
    this.#parser.discard();
  }

  #feedParser(): void {
    const bytes = this.#chunk;
    this.#chunk = undefined;
    if (bytes !== undefined) this.#parser.push(bytes);
  }

  /** Called when the socket can accept more data. */
  drained(): void {
    this.client.room.read();
    this.#throttle.drained();
    // Restart the request's waiting time only if replies were really blocked. The runtime also
    // reports a drain right after the client has stopped sending.
    if (this.#outbox.blocked) this.origin.dueAtMs = Number.POSITIVE_INFINITY;
    this.#outbox.drain();
    this.resume();
  }

  /** Called when the client stops sending. Commands already received still run, as in Redis. */
  ended(): void {
    this.client.ended = true;
    this.client.unblock?.();
    this.resume();
  }

  closed(): void {
    this.client.closed = true;
    this.#abandonAtMs = this.#clock.nowMs() + LEFTOVER_MS;
    this.#outbox.close();
    this.ended();
  }

  /** Closes the connection after the reply to the current command. */
  quit(): void {
    this.client.quits = true;
    this.ended();
  }

  /** Like `quit`, but does not wait for a client that is not reading. */
  kill(): void {
    this.#killed = true;
    this.quit();
  }

  terminate(): void {
    this.#socket.terminate();
  }

  write(bytes: Reply): number {
    const taken = this.#socket.write(bytes);
    if (taken > 0) {
      this.client.server.counts.sentBytes += taken;
      this.client.sentBytes += taken;
      this.#idleSinceMs = undefined;
    }
    return taken;
  }

  get hasUnsent(): boolean {
    return this.#outbox.blocked;
  }

  sendAhead(bytes: Reply): void {
    this.#outbox.add(bytes);
    this.#outbox.flush();
  }

  openMailbox(): Mailbox {
    const { client } = this;
    const receives = () =>
      client.subscriber?.count !== 0 ||
      client.server.monitors.has(client) ||
      (client.command?.kind === "node" && client.command.subscription === "unsubscribe");
    const mailbox = new Mailbox({
      socket: this,
      earlier: this.#outbox,
      address: client.address,
      ledger: client.server.channels.deliveries,
      isListening: () => !client.quits && !client.ended && receives(),
    });
    if (this.client.closed) mailbox.close();
    this.#outbox = mailbox;
    return mailbox;
  }

  resume(): void {
    this.#feedParser();
    this.#execute(this.#clock.nowMs());
    Connection.#send([this]);
  }

  /**
   * Runs the commands that are ready. Takes and returns the current time, so that one reading of
   * the clock ends a command and starts the next.
   */
  #execute(startedAtMs: number, gatheredUnits = 0): number {
    if (this.#clock.hasEnded || this.#busy) return startedAtMs;
    this.origin.waitsSinceMs = Math.min(this.origin.waitsSinceMs, startedAtMs);
    const { overflow } = this.#throttle;
    const nowMs = overflow
      ? this.#refuseAll(overflow)
      : this.#runCommands(startedAtMs, gatheredUnits);
    this.#scheduler.charge(nowMs - startedAtMs, this.client.account, nowMs);
    return nowMs;
  }

  #refuseAll(overflow: Overflow): number {
    do this.#busy = !this.#scheduler.admits(this.#proceed, this.client.account);
    while (!this.#busy && overflow.step(this.#parser, this.#outbox));
    return this.#clock.nowMs();
  }

  #runCommands(startedAtMs: number, gatheredUnits: number): number {
    const { client, origin } = this;
    client.quits ||= startedAtMs > this.#abandonAtMs;
    let units = gatheredUnits;
    let nowMs = startedAtMs;
    while (!this.#busy && !client.quits && !this.#outbox.blocked) {
      if (this.#hasDroppedInput) {
        this.#giveUp();
        break;
      }
      const next = this.#parser.peek();
      if (next === undefined || (client.heldBytes > 0 && !this.#throttle.hasRoom(0))) break;
      const pausedMs = client.input.takeWaitedMs();
      origin.dueAtMs = Math.min(origin.dueAtMs, nowMs - pausedMs);
      if (pausedMs > LEFTOVER_MS) {
        // The client may have disconnected during the wait for memory, so read on to find out.
        this.#busy = true;
        void origin.readWaiting(0).then(this.#proceed);
        break;
      }
      if (hasGivenUp(origin, nowMs)) {
        this.#giveUp();
        break;
      }
      if (units > GATHERED_UNITS_MAX) {
        this.#busy = true;
        this.#clock.endOfTurn(this.#proceed);
        break;
      }
      // While the scheduler pauses slow jobs, scripts wait here. A script that waited in the engine
      // instead would keep its place ahead of cheaper commands.
      const isScript =
        this.#scheduler.isPaused && !(next instanceof Error) && lookUp(next)?.kind === "script";
      if (!this.#scheduler.admits(this.#proceed, client.account, isScript, nowMs)) {
        this.#busy = true;
        break;
      }
      const reply = this.#runner.start(nowMs, this.#proceed);
      if (typeof reply === "string" || reply instanceof Uint8Array) {
        units += reply.length;
        nowMs = this.#add(reply);
        continue;
      }
      this.#busy = true;
      if (reply === undefined) break;
      this.#runner.complete(reply, nowMs);
      nowMs = this.#clock.nowMs();
    }
    return nowMs;
  }

  #giveUp(): void {
    this.client.quits = true;
    this.#outbox.add(GAVE_UP);
  }

  #afterReplies(): void {
    if (this.#clock.hasEnded) return;
    const { client } = this;
    if (!this.#outbox.blocked) client.room.sent();
    // If the next command must wait until the client reads its replies, release that command's
    // memory reservation.
    else if (!this.#busy) client.room.answered(0);
    const isIdle = !this.#busy && !this.#outbox.blocked;
    if (isIdle && (client.quits || client.ended)) this.#finish();
    else if (this.#killed && !this.#busy) this.terminate();
    else this.#throttle.update(this.#parser, this.#busy, this.#outbox.blocked);
    const isDrained = isIdle && this.#throttle.heldBytes === 0;
    if (isDrained) this.origin.waitsSinceMs = this.origin.dueAtMs = Number.POSITIVE_INFINITY;
  }

  /** Queues a command's reply and ends the command. Returns the current time. */
  #add(reply: Reply): number {
    const { room, input, queue, server, muted, command } = this.client;
    this.#outbox.add(muted > 0 ? "" : reply);
    if (muted > 0 && (reply.length > 0 || command?.kind === "node")) this.client.muted -= 1;
    // An empty reply means that the command will run again, so it keeps its memory reservations.
    if (reply.length > 0 || this.client.closed) {
      room.answered(reply.length);
      if (queue === undefined) input.release();
      if (this.client.tracker !== undefined) {
        this.client.reads.isTracked = false;
        this.client.tracker.answered(queue !== undefined);
      }
      this.origin.dueAtMs = Number.POSITIVE_INFINITY;
    }
    if (reply.length > GATHERED_UNITS_MAX) server.madeGarbage(REPLY_COPIES * reply.length);
    const nowMs = this.#clock.nowMs();
    this.#runner.timer.end(reply, nowMs);
    const freedBytes = this.#parser.releaseValues();
    if (freedBytes > 0) server.madeGarbage(-freedBytes);
    return nowMs;
  }

  readonly #answered = (reply: Reply): void => this.#proceedAt(this.#add(reply), reply.length);

  readonly #proceed = (): void => this.#proceedAt(this.#clock.nowMs(), 0);

  #proceedAt(nowMs: number, gatheredUnits: number): void {
    this.#busy = false;
    this.#execute(nowMs, gatheredUnits);
    // Flush in a microtask. One acknowledgement may complete the commands of many connections, and
    // their replies are then sent together.
    if (this.#turn.writers.push(this) === 1) queueMicrotask(this.#writeAll);
  }

  #finish(): void {
    if (this.#clock.hasEnded) return;
    this.#clock.end();
    this.client.room.answered(0);
    this.client.room.sent();
    this.client.stopTracking();
    this.client.subscriber?.close();
    this.#parser.discard();
    this.#throttle.end();
    this.#socket.end();
    this.#done();
  }
}
