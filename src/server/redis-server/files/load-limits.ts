/** When a switch from Redis may drop keys, and which memory and disk it needs; see ../DESIGN.md. */
import type { EvictionPolicy } from "#core/contracts/api/memory.ts";
import { reserveFor } from "#core/contracts/interfaces/disk-space.ts";
import { limitFor } from "#core/replication/resources/memory.ts";
import { containerFor } from "../../config/max-memory.ts";
import type { DiskSizes } from "../../redis-files/disk-sizes.ts";

const MIB = 1024 ** 2;
/** From this share of `maxmemory` on, a server counts as full. */
const FULL_SHARE = 0.9;
/** The small files of a directory, and room for the first writes. */
const WORKING_BYTES = 4 * MIB;
/** A compressed save is about the size of Redis's, and at most this much larger. */
const SAVE_RATIO = 1.2;

/** The memory of a Redis server. A `maxmemory` of 0 is no limit. */
export interface RedisMemory {
  readonly eviction: EvictionPolicy;
  readonly maxmemory: number;
  readonly usedBytes: number;
}

/** The application of such a server already expects any key to be evicted. */
export function isFullCache({ eviction, maxmemory, usedBytes }: RedisMemory): boolean {
  return eviction === "lru" && maxmemory > 0 && usedBytes >= FULL_SHARE * maxmemory;
}

/** The limits, in whole MiB, under which a node with this much data is not yet full. */
export function limitsFor(dataBytes: number) {
  const maxmemoryMib = Math.ceil(dataBytes / FULL_SHARE / MIB);
  const containerMib = Math.ceil(containerFor(limitFor(maxmemoryMib * MIB)) / MIB);
  return { maxmemoryMib, containerMib };
}

export interface RedisFiles {
  /** The size of the files that are loaded, and of all that are copied. */
  readonly loadedBytes: number;
  readonly allBytes: number;
  /** With it, a save writes the data twice. */
  readonly appendOnly: boolean;
  readonly compresses: boolean;
}

/** The free space that a switch needs, if its first save begins before all rows are written. */
export function diskFor({ fileBytes, rowBytes, plainBytes }: DiskSizes, redis: RedisFiles): number {
  const ownBytes = fileBytes + rowBytes + reserveFor(rowBytes) + WORKING_BYTES;
  const saveBytes = Math.min(
    plainBytes,
    redis.compresses ? SAVE_RATIO * redis.loadedBytes : Infinity,
  );
  const draftBytes = (redis.appendOnly ? 2 : 1) * saveBytes;
  return Math.ceil((ownBytes + redis.allBytes + draftBytes) / MIB) * MIB;
}
