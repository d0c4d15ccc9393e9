/**
 * Pauses reading from a connection while enough of its input is buffered. Many libraries send a
 * whole pipeline before they read any reply, so such connections may buffer more, up to a shared
 * budget.
 */

import type { Socket } from "bun";
import type { Budget } from "#base/memory/budget.ts";
import type { Parser } from "../resp/parser.ts";
import type { Client } from "../session/client.ts";
import { READ_AHEAD_FACTORS } from "../session/input-limits.ts";
import { Overflow } from "./overflow.ts";

/**
 * How much input a connection may buffer: `usual` normally, and `least` once the shared read-ahead
 * budget is used up.
 */
const READ_AHEAD_BYTES = { usual: 128 * 1024, least: 16 * 1024 };
/**
 * A client counts as deadlocked with the node if it can't send and has read nothing for this long.
 */
const DEADLOCK_MS = 3_000;
/**
 * How long the connection stays open after the last refusal, because the rest of the pipeline may
 * still be in the buffers of the OS.
 */
const LINGER_MS = 250;

export class InputThrottle {
  /** The size of the connection's unanswered input. */
  heldBytes = 0;
  isPaused = false;
  /** Set once the client's pipeline has outgrown the budget. */
  overflow: Overflow | undefined;
  readonly #socket: Socket<unknown>;
  readonly #client: Client;
  readonly #budget: Budget;
  readonly #resume: () => void;
  /**
   * The buffered input that has no memory reservation, and so counts toward the read-ahead budget.
   */
  #aheadBytes = 0;
  /**
   * Cancels the deadlock timer, which runs while neither the client nor the node makes progress.
   */
  #cancelDeadlock: (() => void) | undefined;

  /** `resume` is called when `overflow` is set, and again when the connection must then close. */
  constructor(socket: Socket<unknown>, client: Client, resume: () => void) {
    this.#socket = socket;
    this.#client = client;
    this.#budget = client.server.budgets.readAhead;
    this.#resume = resume;
  }

  /**
   * Called when input arrives. Returns false if the buffered input must be dropped. This check
   * can't be left to `update`, because the runtime keeps reading a socket within one event loop
   * turn.
   */
  received(waitingBytes: number): boolean {
    const { expectedBytes } = this.#client.input;
    if (waitingBytes <= Math.max(READ_AHEAD_BYTES.least, expectedBytes)) return true;
    // Two kinds of input are never dropped. The input of an overflowed pipeline is consumed at once
    // anyway. A command that has a memory reservation must be able to finish.
    const mayDrop = expectedBytes === 0 && this.overflow === undefined;
    const { usedBytes, bytesMax } = this.#budget;
    if (mayDrop && usedBytes > READ_AHEAD_FACTORS.drops * bytesMax) return false;
    this.#hold(this.heldBytes, waitingBytes - expectedBytes);
    if (this.#exceeds(waitingBytes)) this.#pause(true);
    return true;
  }

  /**
   * Whether there is memory for the MULTI to grow, or for a command of this size to arrive. If not,
   * the connection waits for memory.
   */
  hasRoom(commandBytes: number): boolean {
    const { input, heldBytes, admitted, ended } = this.#client;
    // An ended connection never waits for memory, because all its input is in memory already.
    if (ended || !admitted || this.overflow) return true;
    const bytes = heldBytes + commandBytes;
    return (input.expectedBytes === 0 && !this.#exceeds(bytes)) || input.reserve(bytes);
  }

  /**
   * Pauses or resumes the socket. `isBusy` is true while a command runs or waits to run, and
   * `isBlocked` while replies are unsent.
   */
  update(parser: Parser, isBusy: boolean, isBlocked: boolean): void {
    const client = this.#client;
    const { input } = client;
    const isIdle = !isBusy && !isBlocked;
    const waitingBytes = parser.heldBytes;
    const heldBytes = waitingBytes + client.heldBytes;
    // Most connections buffer nothing between their commands, so there is nothing to decide.
    const isEmpty = heldBytes + input.expectedBytes + this.heldBytes + this.#aheadBytes === 0;
    if (isEmpty && !this.isPaused && this.overflow === undefined) return;
    const isReserved = input.expectedBytes > 0 && !input.isWaiting;
    const reservedBytes = isReserved ? Math.min(heldBytes, input.expectedBytes) : 0;
    this.#hold(heldBytes + (isBusy ? input.expectedBytes : 0), heldBytes - reservedBytes);
    const filledBytes = client.unblock === undefined ? reservedBytes : input.expectedBytes;
    if (isReserved) input.update(filledBytes, isBusy && client.unblock === undefined);
    // A client that is waiting may buffer more input. If its socket were paused instead, the node
    // would not notice a disconnect.
    const isHeldUp = isBlocked || client.unblock !== undefined || client.controls.origin.isReading;
    const mayBorrow = isHeldUp && client.admitted && !this.#budget.isExceeded;
    const isAhead = isHeldUp ? waitingBytes > READ_AHEAD_BYTES.usual : this.#exceeds(waitingBytes);
    const refusesAll = this.overflow !== undefined;
    const pauses = !isIdle && isAhead && !mayBorrow && (isBusy || !refusesAll);
    this.#watchForDeadlock(refusesAll ? isIdle : pauses && isBlocked);
    this.#pause(pauses || (isIdle && input.isWaiting));
  }

  #exceeds(bytes: number): boolean {
    if (bytes <= READ_AHEAD_BYTES.least) return false;
    return bytes > READ_AHEAD_BYTES.usual || this.#budget.isExceeded;
  }

  #pause(pauses: boolean): void {
    if (pauses === this.isPaused || this.#client.closed) return;
    this.isPaused = pauses;
    if (pauses) this.#socket.pause();
    else this.#socket.resume();
  }

  /** Called when the client has read a part of its replies. */
  drained(): void {
    if (this.#cancelDeadlock === undefined) return;
    this.#watchForDeadlock(false);
    this.#watchForDeadlock(true);
  }

  end(): void {
    this.#client.input.release();
    this.#hold(0, 0);
    this.#watchForDeadlock(false);
    // Resume reading. If input were left unread, the OS would reset the connection, and the last
    // replies would be lost.
    if (this.isPaused) this.#socket.resume();
  }

  /**
   * Starts or stops the deadlock timer. When it first fires, the node starts to refuse the buffered
   * commands. When it fires after the last refusal, the connection is closed.
   */
  #watchForDeadlock(isStuck: boolean): void {
    if (isStuck === (this.#cancelDeadlock !== undefined)) return;
    this.#cancelDeadlock?.();
    const end = () => {
      this.#cancelDeadlock = undefined;
      this.#client.quits ||= this.overflow !== undefined;
      this.#client.input.release();
      this.overflow ??= new Overflow();
      this.#resume();
    };
    const delayMs = this.overflow ? LINGER_MS : DEADLOCK_MS;
    this.#cancelDeadlock = isStuck ? this.#budget.clock.after(delayMs, end) : undefined;
  }

  #hold(heldBytes: number, aheadBytes: number): void {
    this.#client.server.counts.heldBytes += heldBytes - this.heldBytes;
    this.#budget.usedBytes += aheadBytes - this.#aheadBytes;
    this.heldBytes = heldBytes;
    this.#aheadBytes = aheadBytes;
  }
}
