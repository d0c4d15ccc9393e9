/** When a switch from Redis may drop keys, and which limits would keep them; see ../DESIGN.md. */
import type { EvictionPolicy } from "#core/contracts/api/memory.ts";
import { limitFor } from "#core/replication/resources/memory.ts";
import { containerFor } from "../../config/max-memory.ts";

const MIB = 1024 ** 2;
/** From this share of `maxmemory` on, a server counts as full. */
const FULL_SHARE = 0.9;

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
