/** Counts one kind of transient memory, and lets requests wait for it. See DESIGN.md. */
import type { Clock } from "../clock.ts";
import { claimOf, type SchedulerWait } from "../scheduling/scheduler.ts";

/** Memory also becomes free without any event, such as when the runtime has sent a response. */
const POLL_MS = 4;
/** Holders are reviewed after this many new ones, even if nobody needs their room. */
const REVIEW_EVERY = 256;
/** A request that is still arriving after this time keeps only the memory that it has filled. */
export const ARRIVAL_MS_MAX = 2_000;

export interface Share {
  readonly bytes: number;
  readonly budgets: Budget[];
}

/** A request or connection that has a reservation, or waits for one. */
export interface Holder {
  /** Whether only its client can end the reservation, by sending or by reading. */
  readonly waitsForClient: boolean;
  /** Called when memory is short, so that it can release what it no longer needs. */
  review?(): void;
  /** Called when others are refused. */
  hurry?(): void;
}

export interface Patience {
  /** It is refused when the queue has not moved for this long, and only clients can move it. */
  readonly stuckMs: number;
  /** The time that its client has used lately. Cheap clients go first. */
  readonly usedMs: number;
}

interface Waiter extends SchedulerWait, Patience {
  readonly holder: Holder;
  readonly bytes: number;
  readonly resolve: (isGranted: boolean) => void;
}

export class Budget {
  /** Includes the reservations. Code that never waits adds and subtracts its bytes itself. */
  usedBytes = 0;
  /** Its limit while the other budgets of its share are empty. */
  readonly bytesMax: number;
  readonly clock: Pick<Clock, "nowMs" | "after">;
  readonly #share: Share;
  /** The reservations, oldest first. */
  readonly #held = new Map<Holder, number>();
  readonly #waiters = new Map<Holder, Waiter>();
  #grantedAtMs = Number.NEGATIVE_INFINITY;
  #reviewAtSize = REVIEW_EVERY;
  #isPolling = false;

  constructor(share: Share, bytesMax: number, clock: Budget["clock"]) {
    this.#share = share;
    this.bytesMax = bytesMax;
    this.clock = clock;
    share.budgets.push(this);
  }

  /** What the other budgets leave of the share, but at least an equal part, so none starves. */
  get limitBytes(): number {
    const { bytes, budgets } = this.#share;
    let leftBytes = bytes + this.usedBytes;
    for (const budget of budgets) leftBytes -= budget.usedBytes;
    return Math.min(this.bytesMax, Math.max(leftBytes, bytes / budgets.length));
  }

  get isExceeded(): boolean {
    return this.usedBytes > this.limitBytes;
  }

  get waiting(): number {
    return this.#waiters.size;
  }

  heldBy(holder: Holder): number {
    return this.#held.get(holder) ?? 0;
  }

  /** Sets a reservation, whether or not there is room. */
  hold(holder: Holder, bytes: number): void {
    this.usedBytes += bytes - this.heldBy(holder);
    if (bytes === 0) this.#held.delete(holder);
    else this.#held.set(holder, bytes);
  }

  /** Ends the holder's wait, and reduces its reservation to this size. */
  release(holder: Holder, keptBytes = 0): void {
    this.#waiters.get(holder)?.resolve(false);
    this.#waiters.delete(holder);
    this.hold(holder, Math.min(keptBytes, this.heldBy(holder)));
    this.#grant();
  }

  /** Sets a reservation if there is room, and nobody is ahead in the queue. */
  tryReserve(holder: Holder, bytes: number): boolean {
    const isNew = !this.#held.has(holder);
    if (isNew && this.#waiters.size > 0) return false;
    if (isNew && (this.isExceeded || this.#held.size >= this.#reviewAtSize)) this.#review();
    const isGranted = this.#hasRoomFor(holder);
    if (isGranted) this.hold(holder, bytes);
    return isGranted;
  }

  /** Waits for a reservation. Resolves to false if it is refused or released first. */
  reserve(holder: Holder, bytes: number, patience: Patience): Promise<boolean> {
    const { promise, resolve } = Promise.withResolvers<boolean>();
    if (this.tryReserve(holder, bytes)) resolve(true);
    else {
      const sinceMs = this.clock.nowMs();
      this.#waiters.set(holder, { ...patience, holder, bytes, sinceMs, resolve });
      this.#pollSoon();
    }
    return promise;
  }

  /** Whether slow clients fill the budget. The largest may be above any limit, and is left out. */
  get isClogged(): boolean {
    if (!this.isExceeded) return false;
    const { totalBytes, largestBytes } = this.#ofSlowClients();
    return totalBytes - largestBytes > this.limitBytes;
  }

  hurryHolders(): void {
    for (const holder of this.#held.keys()) holder.hurry?.();
  }

  #hasRoomFor(holder: Holder): boolean {
    if (!this.isExceeded) return true;
    if (this.usedBytes - this.#ofSlowClients().largestBytes <= this.limitBytes) return true;
    // The oldest request may always grow, or several could each wait for the others to end.
    const oldest = this.#held.keys().find(({ waitsForClient }) => !waitsForClient) ?? holder;
    return oldest === holder && !this.isClogged;
  }

  #ofSlowClients() {
    let [totalBytes, largestBytes] = [0, 0];
    for (const [{ waitsForClient }, bytes] of this.#held) {
      if (!waitsForClient) continue;
      totalBytes += bytes;
      largestBytes = Math.max(largestBytes, bytes);
    }
    return { totalBytes, largestBytes };
  }

  #grant(): void {
    while (this.#waiters.size > 0) {
      const nowMs = this.clock.nowMs();
      const { holder, bytes, resolve } = this.#nextWaiter(nowMs);
      if (!this.#hasRoomFor(holder)) return;
      this.#waiters.delete(holder);
      this.hold(holder, bytes);
      this.#grantedAtMs = nowMs;
      resolve(true);
    }
  }

  /** Requests that have begun go before new ones. */
  #nextWaiter(nowMs: number): Waiter {
    const begun = this.#held.keys().find((holder) => this.#waiters.has(holder));
    if (begun !== undefined) return this.#waiters.get(begun) as Waiter;
    const waiters = this.#waiters.values();
    return waiters.reduce((best, one) => (claimOf(one, nowMs) > claimOf(best, nowMs) ? one : best));
  }

  #review(): void {
    for (const budget of this.#share.budgets) {
      for (const holder of budget.#held.keys()) holder.review?.();
    }
    this.#reviewAtSize = this.#held.size + REVIEW_EVERY;
  }

  #pollSoon(): void {
    if (this.#isPolling || this.#waiters.size === 0) return;
    this.#isPolling = true;
    this.clock.after(POLL_MS, () => {
      this.#isPolling = false;
      for (const holder of this.#waiters.keys()) holder.review?.();
      this.#review();
      this.#grant();
      if (this.isClogged) this.#refuseStuck();
      this.#pollSoon();
    });
  }

  #refuseStuck(): void {
    const nowMs = this.clock.nowMs();
    const isStuck = (one: Waiter) =>
      nowMs - Math.max(one.sinceMs, this.#grantedAtMs) >= one.stuckMs;
    const stuck = this.#waiters.values().filter(isStuck).toArray();
    for (const { holder, resolve } of stuck) {
      this.#waiters.delete(holder);
      resolve(false);
    }
    if (stuck.length > 0) this.hurryHolders();
  }
}
