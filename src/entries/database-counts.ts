/** How many keys each database has, and how many of them expire, in constant time. */
import { ALL_DATABASES } from "./databases.ts";
import { ExpiryTotals } from "./expiry-totals.ts";

export interface DatabaseStats {
  readonly keys: number;
  /** How many of them have a TTL. */
  readonly expiring: number;
  /** The sum of their remaining TTLs. */
  readonly totalTtlMs: number;
}

interface Counts {
  keys: number;
  readonly expiries: ExpiryTotals;
}

export class DatabaseCounts {
  readonly #counts = ALL_DATABASES.map((): Counts => ({ keys: 0, expiries: new ExpiryTotals() }));

  add(database: number, expiresAtMs: number | undefined): void {
    const counts = this.#counts[database] as Counts;
    counts.keys += 1;
    if (expiresAtMs !== undefined) counts.expiries.add(expiresAtMs);
  }

  remove(database: number, expiresAtMs: number | undefined): void {
    const counts = this.#counts[database] as Counts;
    counts.keys -= 1;
    if (expiresAtMs !== undefined) counts.expiries.remove(expiresAtMs);
  }

  /** `nowMs` is called only if some key has a TTL. */
  stats(database: number, nowMs: () => number): DatabaseStats {
    const { keys, expiries } = this.#counts[database] as Counts;
    const { keys: expiring, totalTtlMs } = expiries.at(nowMs);
    return { keys, expiring, totalTtlMs };
  }
}
