/**
 * Pauses reading from a connection while enough of its input is buffered. Many libraries send a
 * whole pipeline before they read any reply, so those may buffer more, up to a shared budget.
 */

import type { Socket } from "bun";
import { sharesOf } from "../../memory/shares.ts";
import { systemClock } from "../../scheduling/system-clock.ts";
import type { Parser } from "../resp/parser.ts";
import type { Client } from "../session/client.ts";
import type { Receiver } from "../session/input-memory.ts";
import { Overflow } from "./overflow.ts";

/** This much input may always be buffered. */
const READ_AHEAD_BYTES = 128 * 1024;
/** A client that can't send, and has read nothing for this long, is waiting for the node. */
const DEADLOCK_MS = 3_000;
/** After the last refusal, the rest of a pipeline may still be in the buffers of the OS. */
const LINGER_MS = 250;

export class InputThrottle implements Receiver {
  reservedBytes = 0;
  /** Set once the client's pipeline has outgrown the budget. */
  overflow: Overflow | undefined;
  readonly #socket: Socket<unknown>;
  readonly #client: Client;
  readonly #resume: () => void;
  #paused = false;
  /** The state of the large command or MULTI that is arriving or running, if there is one. */
  #large: "waiting" | "admitted" | undefined;
  #largeBytes = 0;
  /** This connection's share of the server's count of the same name. */
  #backlogBytes = 0;
  /** Runs while neither side makes progress. */
  #cancelDeadlock: (() => void) | undefined;

  /** `resume` is called when `overflow` is set, and when the connection must close after it. */
  constructor(socket: Socket<unknown>, client: Client, resume: () => void) {
    this.#socket = socket;
    this.#client = client;
    this.#resume = resume;
  }

  get isPaused(): boolean {
    return this.#paused;
  }

  /** The runtime keeps reading a socket within one turn, so this can't wait for `update`. */
  received(waitingBytes: number): void {
    if (waitingBytes > Math.max(READ_AHEAD_BYTES, this.reservedBytes)) this.#pause(true);
  }

  granted(): void {
    this.#large = "admitted";
    this.#pause(false);
  }

  /** Called after each reply. */
  answered(): void {
    if (this.#large !== undefined && this.#client.queue === undefined) this.#release();
  }

  /** `isBusy` while a command runs or waits for its turn, `isBlocked` while replies are unsent. */
  update(parser: Parser, isBusy: boolean, isBlocked: boolean): void {
    const client = this.#client;
    const { server } = client;
    const isIdle = !isBusy && !isBlocked;
    const waits = isIdle && this.#waitsForRoom(parser.expectedBytes + client.heldBytes);
    const waitingBytes = parser.heldBytes;
    const backlogBytes = isIdle && !waits ? 0 : Math.max(0, waitingBytes - READ_AHEAD_BYTES);
    const takenBytes = Math.max(client.heldBytes, isBusy ? this.#largeBytes : 0);
    this.#hold(waitingBytes - backlogBytes + takenBytes, backlogBytes);
    // A paused socket would not report that a waiting client has disconnected.
    const isHeldUp = isBlocked || client.unblock !== undefined || client.controls.origin.isReading;
    const hasBudget = server.counts.backlogBytes < sharesOf(server).input;
    const mayBorrow = isHeldUp && client.admitted && hasBudget;
    const refusesAll = this.overflow !== undefined;
    const pauses = backlogBytes > 0 && !mayBorrow && (isBusy || !refusesAll);
    this.#watchForDeadlock(refusesAll ? isIdle : pauses && isBlocked);
    this.#pause(pauses || waits);
  }

  #waitsForRoom(expectedBytes: number): boolean {
    const { admitted, server } = this.#client;
    if (expectedBytes <= READ_AHEAD_BYTES || !admitted || this.overflow) {
      if (this.#large !== undefined) this.#release();
      return false;
    }
    this.#largeBytes = expectedBytes;
    if (this.#large === undefined) {
      this.#large = "waiting";
      server.inputMemory.reserve(this, expectedBytes);
    }
    return this.#large === "waiting";
  }

  #release(): void {
    this.#large = undefined;
    this.#largeBytes = 0;
    this.#client.server.inputMemory.release(this);
  }

  #pause(pauses: boolean): void {
    if (pauses === this.#paused || this.#client.closed) return;
    this.#paused = pauses;
    if (pauses) this.#socket.pause();
    else this.#socket.resume();
  }

  /** Called when the client has taken a part of its replies. */
  drained(): void {
    if (this.#cancelDeadlock === undefined) return;
    this.#watchForDeadlock(false);
    this.#watchForDeadlock(true);
  }

  end(): void {
    this.#release();
    this.#hold(0, 0);
    this.#watchForDeadlock(false);
    // With unread input, the OS would reset the connection and the last replies would be lost.
    if (this.#paused) this.#socket.resume();
  }

  /** A deadlock starts the refusals. Once all of them are sent, the connection is closed. */
  #watchForDeadlock(isStuck: boolean): void {
    if (isStuck === (this.#cancelDeadlock !== undefined)) return;
    this.#cancelDeadlock?.();
    const end = () => {
      this.#cancelDeadlock = undefined;
      this.#client.quits ||= this.overflow !== undefined;
      this.overflow ??= new Overflow();
      this.#resume();
    };
    const delayMs = this.overflow ? LINGER_MS : DEADLOCK_MS;
    this.#cancelDeadlock = isStuck ? systemClock.longWork.ownClock.after(delayMs, end) : undefined;
  }

  #hold(heldBytes: number, backlogBytes: number): void {
    const { counts } = this.#client.server;
    counts.heldBytes += heldBytes - this.#client.inputBytes;
    counts.backlogBytes += backlogBytes - this.#backlogBytes;
    this.#client.inputBytes = heldBytes;
    this.#backlogBytes = backlogBytes;
  }
}
