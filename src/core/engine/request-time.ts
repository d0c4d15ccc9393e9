/** The time as one request sees it, and the conversion of TTLs to times of the group clock. */

import type { ReadSource } from "../contracts/interfaces/proposer.ts";
import type { TimeToLive } from "../contracts/requests/operations.ts";
import { TTL_MS_MAX } from "../contracts/requests/transaction.ts";
import type { CollectionMember } from "../entries/collections/member-entry.ts";
import { clockOriginOf, readWallClock } from "./wall-clock.ts";

export class RequestTime {
  protected readonly source: ReadSource;
  #clockMs: number | undefined;

  constructor(source: ReadSource) {
    this.source = source;
  }

  /** The group clock, which stands still during a request. */
  get clockMs(): number {
    this.#clockMs ??= this.source.clockMs();
    return this.#clockMs;
  }

  /** The leader's wall clock in whole ms, which stream IDs and deliveries record. */
  get timeOfDayMs(): number {
    return Math.floor(readWallClock(this.source));
  }

  /** The Unix time at which the group clock read 0. */
  get clockOriginMs(): number {
    return clockOriginOf(this.source);
  }

  /**
   * Whether a field's TTL has run out. Throws `recovering` while that depends on how long the group
   * was down, which is not known yet.
   */
  hasExpired({ expiresAtMs }: Pick<CollectionMember, "expiresAtMs">): boolean {
    if (expiresAtMs === undefined) return false;
    this.source.downtime.checkExpiry(expiresAtMs);
    return expiresAtMs <= this.clockMs;
  }

  /** Returns the expiry time for this TTL, or undefined for no TTL. A TTL of 0 expires at once. */
  expiryOf(ttlMs: TimeToLive | undefined): number | undefined {
    if (ttlMs === 0) return Math.floor(this.clockMs);
    if (typeof ttlMs === "number") return Math.ceil(this.clockMs + ttlMs);
    if (ttlMs == null) return undefined;
    const nowMs = Math.floor(this.clockMs);
    return Math.min(Math.max(nowMs, ttlMs.unixMs - this.clockOriginMs), nowMs + TTL_MS_MAX);
  }

  /** Whether this is a Unix time that has passed. */
  hasPassed(ttlMs: TimeToLive | undefined): boolean {
    if (ttlMs == null || typeof ttlMs === "number") return false;
    return ttlMs.unixMs - this.clockOriginMs <= this.clockMs;
  }
}
