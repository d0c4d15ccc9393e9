/** The size of the rehearsal, and the settings that follow from it. */
import { PATIENT } from "../support/processes/guarded-nodes.ts";
import { byTier } from "../support/runner/tier.ts";

export type Kind = "group" | "cluster";

/** The number of keys that are loaded before the application starts. */
export const KEYS = Number(process.env.REHEARSAL_KEYS ?? byTier({ all: 10_000, long: 5_000_000 }));

export const MIB = 2 ** 20;

/** The small form shares the machine with other tests. */
export const IS_SMALL = KEYS <= 20_000;

/** Room for the loaded keys and a cache of some megabytes. See docs/operate/memory.md. */
export const MAX_MEMORY_MIB = IS_SMALL ? 128 : 192 + Math.ceil((KEYS * 230) / MIB);

/** Ends a wait that hangs. It does not assert speed. */
export const HANG_MS = 60_000 + KEYS / 10;

/** The small form has long timeouts, so that a busy machine does not look like a failure. */
export function settingsOf(kind: Kind): Record<string, string> {
  const shipped = kind === "group" ? { FAILOVER_TIMEOUT: "2s" } : {};
  const patient = kind === "group" ? { FAILOVER_TIMEOUT: "5s" } : { PARTITIONS: "6" };
  return {
    ...(IS_SMALL ? { ...PATIENT, ...patient } : shipped),
    MAX_MEMORY: `${MAX_MEMORY_MIB}MiB`,
    EVICTION: "lru",
    EVICTION_DATABASES: "1",
    NOTIFY_KEYSPACE_EVENTS: "K$x",
  };
}
