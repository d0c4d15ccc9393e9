/** The defaults of MAX_MEMORY and of the buffers that must fit within it. */
import { type AvailableMemory, availableMemory } from "./available-memory.ts";
import type { ReplicaSettings } from "./settings.ts";
import { MEMORY_BYTES_MIN, type Parsed, type Resolved } from "./table.ts";

const MIB = 1024 ** 2;
/** A process may exceed its limit by a quarter, which must still fit. */
const DEFAULT_PERCENT = 70;
/** The defaults of the buffers where memory is plentiful. */
export const PENDING_BYTES = 64 * MIB;
const LINK_QUEUE_BYTES = 16 * MIB;
/** Below this limit, they shrink in proportion. */
const PLENTIFUL_BYTES = 1024 * MIB;

type MemorySettings = Pick<
  ReplicaSettings,
  "maxMemoryBytes" | "eviction" | "pendingBytes" | "linkQueueBytes"
>;

/** `available` is called only if MAX_MEMORY is not set. */
export function resolveMemory(
  parsed: Parsed,
  available: () => AvailableMemory = availableMemory,
): Resolved<MemorySettings> {
  const given = parsed.MAX_MEMORY;
  const { bytes, note } = given === undefined ? defaultOf(available()) : { bytes: given, note: "" };
  const scale = Math.min(1, bytes / PLENTIFUL_BYTES);
  return {
    settings: {
      maxMemoryBytes: bytes,
      eviction: parsed.EVICTION ?? "none",
      pendingBytes: parsed.PENDING_BYTES ?? Math.floor(scale * PENDING_BYTES),
      linkQueueBytes: parsed.LINK_QUEUE_BYTES ?? Math.floor(scale * LINK_QUEUE_BYTES),
    },
    notes: { MAX_MEMORY: note },
  };
}

/** A node in a very small container still starts, because nobody asked for this limit. */
function defaultOf({ bytes, source }: AvailableMemory): { bytes: number; note: string } {
  const share = Math.floor((bytes * DEFAULT_PERCENT) / 100 / MIB) * MIB;
  return share >= MEMORY_BYTES_MIN
    ? { bytes: share, note: ` (${DEFAULT_PERCENT}% of ${source})` }
    : { bytes: MEMORY_BYTES_MIN, note: ` (the minimum; ${DEFAULT_PERCENT}% of ${source} is less)` };
}
