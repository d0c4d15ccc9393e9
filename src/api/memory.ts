/** The memory limit of a process, as its status reports it. */

/** What a leader does at the limit: refuse writes, or first delete keys that have a TTL. */
export type Eviction = "none" | "expiring";

export interface MemoryStatus {
  /** MAX_MEMORY. */
  readonly limitBytes: number;
  /** The estimate that is compared with the limit: the stored entries plus overhead. */
  readonly usedBytes: number;
  /** What the operating system reports. It falls later than `usedBytes`. */
  readonly residentBytes: number;
  /** Whether `usedBytes` has reached the limit. */
  readonly full: boolean;
  readonly eviction: Eviction;
  /** How many keys this node has evicted as a leader since it started. */
  readonly evictedKeys: number;
  /** How many requests it has refused with `out_of_memory` since it started. */
  readonly refusedWrites: number;
}
