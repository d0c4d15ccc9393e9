/**
 * The groups that can free memory by eviction: those that this process leads and, in a cache, the
 * partitions that it follows.
 */
import type { Evictor } from "../../contracts/api/memory.ts";
import type { Replica } from "../../entries/replica.ts";
import { marginDataBytes } from "./memory-allowances.ts";

/**
 * Throttles `evictExcess`. After requesting evictions, a worker waits `everyMs` for the deletes to
 * arrive, so that it does not request them twice. During that wait, it requests evictions only for
 * new growth of its data, each time that growth exceeds `marginShare` of its margin.
 */
const EXCESS = { everyMs: 50, dataBytesMax: 1024 ** 2, marginShare: 1 / 4 };

interface Use extends Readonly<Record<"limitBytes" | "dataBytes" | "roomDataBytes", number>> {
  replicas(): readonly Replica[];
}

export class Evictors extends Set<Evictor> {
  #dueMs = 0;
  /** The lowest `dataBytes` since `evictExcess` last asked for deletes. */
  #dataBytesLow = 0;

  /** Returns the evictors round-robin, so that evictions are spread over all partitions. */
  next(): Evictor | undefined {
    const [next] = this;
    if (next !== undefined && this.delete(next)) this.add(next);
    return next;
  }

  /**
   * Evicts on a worker, to free memory for the writes of other primaries and for replicas that move
   * here. Tombstones and deleted data do not count, because they are freed anyway.
   */
  evictExcess({ limitBytes, dataBytes, roomDataBytes, replicas }: Use, nowMs: number): void {
    const stepDataBytes = EXCESS.marginShare * marginDataBytes(limitBytes);
    this.#dataBytesLow = Math.min(this.#dataBytesLow, dataBytes);
    const gainedDataBytes = dataBytes - this.#dataBytesLow;
    const isWaiting = nowMs < this.#dueMs;
    if (isWaiting && gainedDataBytes <= stepDataBytes) return;
    if (!isWaiting) this.#dueMs = nowMs + EXCESS.everyMs;
    this.#dataBytesLow = dataBytes;
    let excess = -roomDataBytes - stepDataBytes;
    for (const replica of replicas()) excess -= replica.tombstoneBytes + replica.deletedBytes;
    excess = Math.min(excess, EXCESS.dataBytesMax, isWaiting ? gainedDataBytes : excess);
    for (let left = this.size; left > 0 && excess > 0; left--) {
      excess -= this.next()?.evict(excess) ?? 0;
    }
  }
}
