/** The size of a rehearsal, and the settings that follow from it. */
import { PATIENT } from "../support/processes/nodes.ts";
import { byTier } from "../support/runner/tier.ts";

export type Kind = "group" | "cluster";

export const MIB = 2 ** 20;

export interface Size {
  /** The number of keys that are loaded before the application starts. */
  readonly keys: number;
  /** The small form shares the machine with other tests. */
  readonly isSmall: boolean;
  /** Room for the loaded keys and a cache of some megabytes. See docs/operate/memory.md. */
  readonly maxMemoryMib: number;
}

function sizeOf(keys: number): Size {
  const isSmall = keys <= 20_000;
  return { keys, isSmall, maxMemoryMib: isSmall ? 128 : 192 + Math.ceil((keys * 230) / MIB) };
}

export const SMALL = sizeOf(10_000);

/** The size for this tier, unless REHEARSAL_KEYS sets it. */
export const SIZE = sizeOf(
  Number(process.env.REHEARSAL_KEYS ?? byTier({ all: SMALL.keys, long: 5_000_000 })),
);

/** Ends a wait that hangs. It does not assert speed. */
export const HANG_MS = 60_000 + SIZE.keys / 10;

/** The small form has long timeouts, so that a busy machine does not look like a failure. */
export function settingsOf(kind: Kind, { isSmall, maxMemoryMib }: Size): Record<string, string> {
  const shipped = kind === "group" ? { FAILOVER_TIMEOUT: "2s" } : {};
  const patient = kind === "group" ? { FAILOVER_TIMEOUT: "5s" } : { PARTITIONS: "6" };
  return {
    ...(isSmall ? { ...PATIENT, ...patient } : shipped),
    MAX_MEMORY: `${maxMemoryMib}MiB`,
    EVICTION: "lru",
    EVICTION_DATABASES: "1",
    NOTIFY_KEYSPACE_EVENTS: "K$x",
  };
}
