/** The memory settings of the simulated nodes. full-memory.ts makes them reach their limits. */
import type { MemorySettings } from "#core/replication/resources/memory.ts";
import { createStream } from "#playground/simulation/draw.ts";
import { chance, pick } from "../draw.ts";
import type { Parameters } from "../parameters.ts";

/** The fraction of the eligible runs that have memory limits. */
const SHARE = 0.6;
const MIB = 1024 ** 2;
const POLICIES = ["expiring", "expiring", "expiring-lru", "lru"] as const;
/** Only full-memory.ts uses it, for keys that `lru` may evict. */
export const CACHE_DATABASE = 7;

/** The limits differ, because a leader pauses only followers with a lower one. */
export function memorySettingsOf(parameters: Parameters, slot: number): Partial<MemorySettings> {
  const { seed, transactions, hotKeys, freshReads, schedule } = parameters;
  const random = createStream(seed, "memory limits");
  // The other clients expect a key with a TTL to stay until it expires.
  const isEligible = transactions.clients + hotKeys.clients === 0 && !freshReads;
  if (!isEligible || schedule !== "none" || !chance(random, SHARE)) {
    return {};
  }
  const eviction = chance(random, 0.7) ? pick(random, POLICIES) : "none";
  const evictionDatabases = eviction === "lru" ? [CACHE_DATABASE] : undefined;
  return { maxMemoryBytes: (1_024 - slot) * MIB, eviction, evictionDatabases };
}
