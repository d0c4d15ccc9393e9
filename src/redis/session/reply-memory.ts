/**
 * Bounds the memory of replies, whose size is unknown until they are built. Every command may use
 * an equal share of the budget. One that needs more is refused before it has any effect, waits for
 * a reservation, and runs again. It keeps the reservation until its reply has been sent.
 */

import { TOUCHED_BYTES_MAX } from "../../api/transaction.ts";
import { type KvError, refusal } from "../../base/errors.ts";
import { sharesOf } from "../../memory/shares.ts";
import { type Account, claimOf, type Wait } from "../../scheduling/scheduler.ts";
import { systemClock } from "../../scheduling/system-clock.ts";
import type { RedisParts } from "./parts.ts";

const EQUAL_SHARE_BYTES_MIN = 128 * 1024;
/** Commands that could run separately must not block the node for long together. */
const MERGED_BYTES_MAX = 4 * 1024 * 1024;
/** The first clients leave room for those that connect later. */
const SHARES_MIN = 8;
/** About this much of a large reply is built in a millisecond. */
const BYTES_PER_MS = 20_000;
/** Less than the time from which the scheduler takes a job for slow. */
const CHARGED_MS_MAX = 50;
/** Commands wait for a reservation until none has been released for this long. */
const STUCK_MS = 2_000;
/** While commands are refused, a client that holds a reservation must read this often. */
const UNREAD_MS_MAX = 10_000;
/** No client can read its replies during a long command. */
const OWN_CLOCK = systemClock.longWork.ownClock;

/** The reservations of all connections. */
export class ReplyMemory {
  /** The size of a reservation, and so the limit for one command or MULTI. */
  readonly reservationBytes: number;
  /** For the equal shares, and again for the reservations. */
  readonly #budgetBytes: number;
  readonly #clients: { readonly size: number };
  readonly #holders = new Map<ReplyRoom, number>();
  readonly #waiting = new Map<ReplyRoom, Wait & PromiseWithResolvers<void>>();
  #reservedBytes = 0;
  #cancelTimer: (() => void) | undefined;

  constructor(parts: RedisParts, clients: { readonly size: number }) {
    this.#clients = clients;
    this.#budgetBytes = sharesOf(parts).replies;
    this.reservationBytes = Math.min(TOUCHED_BYTES_MAX, this.#budgetBytes);
  }

  get equalShareBytes(): number {
    // A client that waits for a reservation does not use its share.
    const shares = Math.max(SHARES_MIN, this.#clients.size - this.#waiting.size);
    const bytes = Math.max(EQUAL_SHARE_BYTES_MIN, this.#budgetBytes / shares);
    return Math.min(this.reservationBytes, Math.floor(bytes));
  }

  reserve(room: ReplyRoom): Promise<void> {
    const sinceMs = performance.now();
    const wait = { sinceMs, usedMs: room.account.usedMs(sinceMs) };
    const waiter = this.#waiting.get(room) ?? { ...wait, ...Promise.withResolvers<void>() };
    this.#waiting.set(room, waiter);
    this.#grant();
    return waiter.promise;
  }

  /** Reduces a reservation to at most this size. */
  shrink(room: ReplyRoom, bytes: number): void {
    const before = this.#holders.get(room) ?? 0;
    if (bytes >= before) return;
    this.#reservedBytes -= before - bytes;
    if (bytes === 0) this.#holders.delete(room);
    else this.#holders.set(room, bytes);
    this.#grant();
  }

  #grant(): void {
    // The budget is for unsent replies. The one that is being built comes on top of it.
    while (this.#waiting.size > 0 && this.#reservedBytes <= this.#budgetBytes) {
      const nowMs = performance.now();
      const [room, { resolve }] = this.#waiting
        .entries()
        .reduce((best, one) => (claimOf(one[1], nowMs) > claimOf(best[1], nowMs) ? one : best));
      this.#waiting.delete(room);
      this.#holders.set(room, this.reservationBytes);
      this.#reservedBytes += this.reservationBytes;
      this.#cancelTimer?.();
      this.#cancelTimer = undefined;
      resolve();
    }
    if (this.#waiting.size > 0)
      this.#cancelTimer ??= OWN_CLOCK.after(STUCK_MS, () => this.#giveUp());
  }

  #giveUp(): void {
    this.#cancelTimer = undefined;
    // A command that is still running ends by itself. Only unread replies can be there for good.
    if (this.#holders.keys().some((room) => room.isReserved)) {
      this.#grant();
      return;
    }
    for (const { reject } of this.#waiting.values()) reject(noRoom());
    this.#waiting.clear();
    const unreadSinceMs = OWN_CLOCK.nowMs() - UNREAD_MS_MAX;
    for (const room of this.#holders.keys()) if (room.readAtMs < unreadSinceMs) room.disconnect();
  }
}

/** How much one connection's current command may read and write. */
export class ReplyRoom {
  /** Whether the current command has a reservation. */
  isReserved = false;
  /** Set while a merged pipeline starts. If it needs more room, it is divided instead. */
  isMerged = false;
  /** The client has stopped sending, and may have disconnected. */
  hasEnded = false;
  /** When the client last took a part of its replies. */
  readAtMs = 0;
  readonly account: Account;
  readonly disconnect: () => void;
  readonly #memory: ReplyMemory;
  #isSending = false;

  constructor(memory: ReplyMemory, account: Account, disconnect: () => void) {
    this.account = account;
    this.#memory = memory;
    this.disconnect = disconnect;
  }

  get bytesMax(): number {
    if (this.isMerged) return Math.min(MERGED_BYTES_MAX, this.#memory.equalShareBytes);
    return this.isReserved ? this.#memory.reservationBytes : this.#memory.equalShareBytes;
  }

  get mayGrow(): boolean {
    return !this.isMerged && this.bytesMax < this.#memory.reservationBytes;
  }

  /** Resolves when `bytesMax` is the limit for any command. Rejects if the memory stays in use. */
  async grow(): Promise<void> {
    if (this.isReserved) return;
    this.sent();
    const sinceMs = performance.now();
    await this.#memory.reserve(this);
    this.isReserved = true;
    // Otherwise the commands of clients that time out and reconnect would outlast the overload.
    if (this.hasEnded && performance.now() - sinceMs > STUCK_MS) {
      throw refusal(
        "overloaded",
        "The node is overloaded, so this command did not run; try again.",
      );
    }
  }

  /** Called with the size of each reply. */
  answered(bytes: number): void {
    if (!this.isReserved) return;
    this.isReserved = false;
    this.#isSending = true;
    this.readAtMs = OWN_CLOCK.nowMs();
    // If the command was forwarded, its size is all that this node knows of its cost.
    this.account.add(Math.min(CHARGED_MS_MAX, bytes / BYTES_PER_MS), performance.now());
    this.#memory.shrink(this, bytes);
  }

  /** Called when the client has taken a part of its replies. */
  read(): void {
    this.readAtMs = OWN_CLOCK.nowMs();
  }

  /** Called when no reply is unsent. */
  sent(): void {
    if (!this.#isSending) return;
    this.#isSending = false;
    this.#memory.shrink(this, 0);
  }
}

function noRoom(): KvError {
  return refusal(
    "overloaded",
    "Large replies that other clients have not read leave no memory for this one; try again, " +
      "request less at once, or raise MAX_MEMORY.",
  );
}
