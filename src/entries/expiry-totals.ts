/** How many keys have a TTL and when they expire on average, kept up to date in constant time. */

/** Times are summed in two parts, so that the sum stays exact beyond 2^53 and never drifts. */
const SPLIT_MS = 2 ** 20;

/** Statistics on the keys that have a TTL. */
interface ExpiryStats {
  readonly keys: number;
  /** The sum of their remaining TTLs. */
  readonly totalTtlMs: number;
}

export class ExpiryTotals {
  #keys = 0;
  #high = 0;
  #low = 0;

  add(expiresAtMs: number): void {
    this.#count(expiresAtMs, 1);
  }

  remove(expiresAtMs: number): void {
    this.#count(expiresAtMs, -1);
  }

  /** `nowMs` is called only if some key has a TTL. */
  at(nowMs: () => number): ExpiryStats {
    const keys = this.#keys;
    if (keys === 0) return { keys, totalTtlMs: 0 };
    return { keys, totalTtlMs: Math.max(0, this.#high * SPLIT_MS + this.#low - keys * nowMs()) };
  }

  #count(expiresAtMs: number, sign: 1 | -1): void {
    const high = Math.floor(expiresAtMs / SPLIT_MS);
    this.#keys += sign;
    this.#high += sign * high;
    this.#low += sign * (Math.floor(expiresAtMs) - high * SPLIT_MS);
  }
}
