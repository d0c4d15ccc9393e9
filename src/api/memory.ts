/** The memory limit of a process, as its status reports it and as the engine sees it. */
import type { KvError } from "../base/errors.ts";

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

/** How much room a group has for more data, as its engine sees it. */
export interface MemoryPressure {
  /** Whether any node that matters is full. Unless it is set, the engine reads nothing else. */
  readonly tight: boolean;
  /** Whether the leader or a follower that the quorum needs is full. */
  readonly full: boolean;
  /** Whether such a node is also well above its limit. */
  readonly overfull: boolean;
  readonly eviction: Eviction;
  /** Counts a refused request and returns its `out_of_memory` error. */
  refuse(): KvError;
  evicted(keys: number): void;
  /** The other partitions that this node leads, which may have keys to evict. */
  otherEvictors(): Iterable<Evictor>;
}

/** The leader of one group, as a source of free memory. */
export interface Evictor {
  /** Whether it has keys with a TTL. */
  readonly canEvict: boolean;
  /** Deletes such keys until this many bytes are free, if it can. Returns the bytes freed. */
  evict(bytes: number): number;
}
