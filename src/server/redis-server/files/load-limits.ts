/** When a migration from Redis may drop keys, and how much memory and disk it needs. */
import type { EvictionPolicy } from "#core/contracts/api/memory.ts";
import { reserveFor } from "#core/contracts/interfaces/disk-space.ts";
import { toProcessBytes } from "#core/replication/resources/memory-units.ts";
import { containerFor } from "../../config/max-memory.ts";
import type { DiskSizes } from "../../redis-files/disk-sizes.ts";

const MIB = 1024 ** 2;
/** A server counts as full once it uses this share of `maxmemory`. */
const FULL_SHARE = 0.9;
/** `used-mem` is absurd above this multiple of a size, plus the memory of an empty Redis. */
const PLAUSIBLE = { factor: 2, emptyBytes: 2 * MIB };
/** The share by which keys may take more memory than `memoryOf` estimates. */
const ESTIMATE_ERROR = 0.1;
/** Disk space for the small files of a data directory, and for the first writes. */
const WORKING_BYTES = 4 * MIB;
/** The assumed upper bound on the size of kvnode's compressed save, relative to Redis's file. */
const SAVE_RATIO = 1.2;

/** The memory of a Redis server. A `maxmemory` of 0 is no limit. */
export interface RedisMemory {
  readonly eviction: EvictionPolicy;
  readonly maxmemory: number;
  readonly usedBytes: number;
}

/** Whether Redis was a full cache that may evict any key. Its application expects to lose keys. */
export function isFullCache({ eviction, maxmemory, usedBytes }: RedisMemory): boolean {
  return eviction === "lru" && maxmemory > 0 && usedBytes >= FULL_SHARE * maxmemory;
}

/**
 * Returns `usedBytes`, or 0 if neither `maxmemory` nor the data explains it. A wrong figure must
 * not make Redis count as a full cache, whose keys may be dropped.
 */
export function plausibleUse({ maxmemory, usedBytes }: RedisMemory, dataBytes: number): number {
  const bytesMax = PLAUSIBLE.factor * Math.max(maxmemory, dataBytes) + PLAUSIBLE.emptyBytes;
  return usedBytes > 0 && usedBytes <= bytesMax ? usedBytes : 0;
}

/** The memory that the same keys take in kvnode and in Redis. */
export interface SwitchSizes {
  readonly dataBytes: number;
  /** The part of `dataBytes` that is estimated instead of measured. */
  readonly estimatedBytes: number;
  /** 0 if it is unknown. */
  readonly redisBytes: number;
}

/** The data reaches the limit, or leaves less than half of the headroom that Redis had below it. */
export type Shortage = "room" | "headroom";

/**
 * Why a switch with evictable keys refuses, unless Redis was a full cache. A node without
 * persistence needs no headroom: it loads the same file at every start, long after its switch.
 */
export function shortageAt(
  { dataBytes, redisBytes }: SwitchSizes,
  node: { readonly limitBytes: number; readonly persists: boolean },
): Shortage | undefined {
  if (dataBytes >= node.limitBytes) return "room";
  const isTight = redisBytes > 0 && dataBytes > (node.limitBytes + redisBytes) / 2;
  return isTight && node.persists ? "headroom" : undefined;
}

/** The limits, in whole MiB, at which a switch has no shortage, and the node is not yet full. */
export function limitsFor({ dataBytes, estimatedBytes, redisBytes }: SwitchSizes) {
  const dataBytesMax = dataBytes + ESTIMATE_ERROR * estimatedBytes;
  const bytes = Math.max(2 * dataBytesMax - redisBytes, dataBytes / FULL_SHARE);
  const maxmemoryMib = Math.ceil(bytes / MIB);
  const containerMib = Math.ceil(containerFor(toProcessBytes(maxmemoryMib * MIB)) / MIB);
  return { maxmemoryMib, containerMib };
}

export interface RedisFiles {
  /** The size of the files that are loaded. `allBytes` is that of all files that are backed up. */
  readonly loadedBytes: number;
  readonly allBytes: number;
  /** With `appendonly`, a save writes the data twice: as the RDB file and as the AOF base file. */
  readonly appendOnly: boolean;
  readonly compresses: boolean;
}

/**
 * The free disk space that a migration from Redis needs. It assumes the worst case: the first save
 * begins while the load's block file is still being turned into database rows.
 */
export function diskFor({ fileBytes, rowBytes, plainBytes }: DiskSizes, redis: RedisFiles): number {
  const ownBytes = fileBytes + rowBytes + reserveFor(rowBytes) + WORKING_BYTES;
  const saveBytes = Math.min(
    plainBytes,
    redis.compresses ? SAVE_RATIO * redis.loadedBytes : Infinity,
  );
  const draftBytes = (redis.appendOnly ? 2 : 1) * saveBytes;
  return Math.ceil((ownBytes + redis.allBytes + draftBytes) / MIB) * MIB;
}
