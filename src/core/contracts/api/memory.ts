/** The memory limit of a process, as its status reports it and as the engine sees it. */

import type { KvError } from "#base/errors.ts";
import { EVICTION_POLICIES } from "#base/keyspace/eviction.ts";
import type { EvictionScope } from "../../entries/keys/databases.ts";
import { choice, flag, list, object, optional, real, type TypeOf, whole } from "../schema.ts";

export const MEMORY = object({
  limitBytes: whole(2_147_483_648, "MAX_MEMORY."),
  usedBytes: real(117_440_704, "The estimate that is compared with the limit."),
  residentBytes: whole(71_303_168, "As the operating system reports it. It falls later."),
  full: flag(false, "Whether `usedBytes` has reached the limit."),
  eviction: choice(EVICTION_POLICIES, "What is deleted at the limit."),
  evictionDatabases: optional(list(whole(1), "EVICTION_DATABASES, if it is set.")),
  cacheBytes: optional(real(0, "With that or LRU, an estimate of the evictable part of the use.")),
  evictedKeys: whole(0, "How many keys it has evicted as a leader since it started."),
  refusedWrites: whole(0, "How many requests it has refused with `out_of_memory` since then."),
  expiredKeys: whole(0, "How many expired keys it has deleted as a leader since then."),
});
export type MemoryStatus = TypeOf<typeof MEMORY>;
export type EvictionPolicy = MemoryStatus["eviction"];

/** A group's free memory in data bytes, as the leader's engine sees it. */
export interface MemoryPressure {
  /**
   * Whether the engine must refuse writes or evict keys, because the leader or a follower is at its
   * memory limit. While this is false, the engine reads none of the other fields.
   */
  readonly tight: boolean;
  /** Whether the leader, or a follower that the write quorum needs, is at its memory limit. */
  readonly full: boolean;
  /** Whether the leader, or a follower that the write quorum needs, is well above its limit. */
  readonly overfull: boolean;
  readonly eviction: EvictionPolicy;
  readonly scope: EvictionScope;
  /** How many more bytes fit in the leader's memory. Negative if the leader is above its limit. */
  readonly roomBytes: number;
  /**
   * By how many bytes the fullest node exceeds its limit. May be negative. The nodes considered are
   * the leader and the followers on whose behalf it evicts keys.
   */
  readonly excessBytes: number;
  /**
   * An upper bound on the memory that the node will free without any eviction: deleted data that
   * awaits cleanup, and tombstones that every member has received. Infinite while the size of the
   * deleted data is unknown.
   */
  readonly reclaimableBytes: number;
  /**
   * How far `reclaimableBytes` may take a node above its limit, before writes wait until that
   * memory is freed.
   */
  readonly reclaimableBytesMax: number;
  /**
   * The size of the largest value that can fit. It is finite only if the data has a lower memory
   * limit than the process.
   */
  readonly valueBytesMax: number;
  /**
   * Whether this many bytes fit on the leader and on the followers that the quorum needs. Each node
   * may use this share of its *overdraft*, a small allowance above its limit.
   */
  fits(bytes: number, overdraftShare: number): boolean;
  /** Counts a refused request and returns its `out_of_memory` error. */
  refuse(): KvError;
  /** Asks for the tombstones to be dropped now, instead of at the next tick. */
  releaseTombstones(): void;
  evicted(keys: number): void;
  expired(keys: number): void;
  /** The other partitions on this node, which may have keys to evict. */
  otherEvictors(): Iterable<Evictor>;
  /**
   * Returns another partition on this node that should evict instead of this one, because it has
   * far more evictable keys. That keeps the partitions' caches similar in size.
   */
  largerEvictor(): Evictor | undefined;
}

/** A group or partition whose keys can be evicted to free memory. */
export interface Evictor {
  readonly evictableKeys: number;
  /** Returns the memory of the evictable keys, but stops counting at `enough`. */
  evictableBytes(enough: number): number;
  /**
   * Evicts keys until `bytes` are freed, if there are enough evictable keys. If that takes little
   * time, eviction continues up to `aheadBytes`. Returns the bytes freed.
   */
  evict(bytes: number, aheadBytes?: number): number;
}
