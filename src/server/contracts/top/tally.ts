/**
 * Sums up requests by name in bounded memory, and keeps the names with the most requests or bytes.
 *
 * This is the frequent-items algorithm of Misra and Gries, with two weights. A full table reduces
 * every row's credits by those of its KEPT-th row, and drops the rows that have none left. A row
 * that returns starts again at 0. So no sum is too high, and none is too low by more than 1/KEPT of
 * all requests or bytes.
 */
import type { Load } from "./sample.ts";

export const KEPT = 512;
/** At most two KEPT rows survive a reduction, so the next one is as many new names away. */
export const ROWS_MAX = 4 * KEPT;

/** One request, or `weight` like it. With a weight of 0, only its bytes are added. */
export interface Counted {
  readonly bytesIn: number;
  readonly bytesOut: number;
  readonly ms: number;
  readonly weight: number;
}

export class Sum implements Load {
  requests = 0;
  bytesIn = 0;
  bytesOut = 0;
  totalMs = 0;
  maxMs = 0;
  /** The parts of the requests and bytes that reductions have taken from the row's credits. */
  spentRequests = 0;
  spentBytes = 0;
  #lastNumber = -1;

  /** Adds this share of a request's bytes. Consecutive shares with one number are one request. */
  add({ bytesIn, bytesOut, ms, weight }: Counted, number: number, share = 1): void {
    this.bytesIn += bytesIn * share * (weight || 1);
    this.bytesOut += bytesOut * share * (weight || 1);
    if (number === this.#lastNumber) return;
    this.#lastNumber = number;
    this.requests += weight;
    this.totalMs += ms * weight;
    this.maxMs = Math.max(this.maxMs, ms);
  }

  get load(): Load {
    return {
      requests: this.requests,
      bytesIn: Math.round(this.bytesIn),
      bytesOut: Math.round(this.bytesOut),
      totalMs: Number(this.totalMs.toFixed(3)),
      maxMs: Number(this.maxMs.toFixed(3)),
    };
  }
}

export class Tally {
  #sums = new Map<string, Sum>();

  sumOf(name: string): Sum {
    const known = this.#sums.get(name);
    if (known !== undefined) return known;
    if (this.#sums.size >= ROWS_MAX) this.#reduce();
    const sum = new Sum();
    // Copy the name, because a substring would keep its whole request in memory.
    this.#sums.set(JSON.parse(JSON.stringify(name)), sum);
    return sum;
  }

  rows(): (Load & { readonly name: string })[] {
    return [...this.#sums].map(([name, { load }]) => ({ name, ...load }));
  }

  #reduce(): void {
    const requests = this.#keptCredit(requestCredit);
    const bytes = this.#keptCredit(byteCredit);
    const kept = new Map<string, Sum>();
    this.#sums.forEach((sum, name) => {
      sum.spentRequests = Math.min(sum.requests, sum.spentRequests + requests);
      const isSpent = byteCredit(sum) <= bytes;
      sum.spentBytes = isSpent ? sum.bytesIn + sum.bytesOut : sum.spentBytes + bytes;
      if (requestCredit(sum) > 0 || !isSpent) kept.set(name, sum);
    });
    this.#sums = kept;
  }

  #keptCredit(creditOf: (sum: Sum) => number): number {
    const credits = new Float64Array(this.#sums.size);
    let at = 0;
    for (const sum of this.#sums.values()) credits[at++] = creditOf(sum);
    return credits.sort().at(-KEPT) as number;
  }
}

function requestCredit({ requests, spentRequests }: Sum): number {
  return requests - spentRequests;
}

function byteCredit({ bytesIn, bytesOut, spentBytes }: Sum): number {
  return bytesIn + bytesOut - spentBytes;
}
