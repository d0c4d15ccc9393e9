/**
 * Orders a traced write's replicas by confirmation time and adds the expected delay of each rank.
 */
import type { ObservedReplica, SeenWrite } from "../../../../api/write-trace.ts";
import { meanOfKth } from "../../../../base/order-statistic.ts";
import { toMs } from "./leader.ts";

export interface RankedReplica extends ObservedReplica {
  /** The expected delay of the replica at this rank. Undefined if no delay was simulated. */
  readonly theoryMs: number | undefined;
}

/**
 * Confirmed replicas come first, then those in flight, then those that were never sent the write.
 */
export function rankedReplicas(write: SeenWrite): RankedReplica[] {
  const sorted = write.copies.toSorted((one, other) => rank(one) - rank(other));
  return sorted.map((copy, index) => ({ ...copy, theoryMs: theoryMs(write, index + 1) }));
}

/** Whether the follower was disconnected, so that it gets the write only through catch-up. */
export function wasDisconnected({ delayMs, leftMs }: ObservedReplica): boolean {
  return delayMs === null && leftMs === null;
}

/** The number of replicas for which the simulated network delayed the write. */
export function delayedCount({ copies }: SeenWrite): number {
  return copies.filter(({ delayMs }) => delayMs !== null).length;
}

/** The expected value of the k-th smallest delay. Undefined if there are fewer than k delays. */
export function theoryMs(write: SeenWrite, k: number): number | undefined {
  const delayed = delayedCount(write);
  const numbers = { count: delayed, from: toMs(write.minDelay), to: toMs(write.maxDelay) };
  return k > delayed || k === 0 ? undefined : meanOfKth(numbers, k);
}

function rank(copy: ObservedReplica): number {
  return copy.confirmedMs ?? (wasDisconnected(copy) ? Number.MAX_VALUE : Number.MAX_SAFE_INTEGER);
}
