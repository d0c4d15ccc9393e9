/** The default of MAX_MEMORY. */
import { type AvailableMemory, availableMemory } from "./available-memory.ts";
import { MEMORY_BYTES_MIN } from "./table.ts";

const MIB = 1024 ** 2;
/** A process may exceed its limit by a quarter, which must still fit. */
const DEFAULT_PERCENT = 70;

/** Returns the limit, and the note that follows it in the startup log line. */
export function resolveMaxMemory(
  given: number | undefined,
  available: () => AvailableMemory = availableMemory,
): { readonly bytes: number; readonly note: string } {
  if (given !== undefined) return { bytes: given, note: "" };
  const { bytes, source } = available();
  const share = Math.floor((bytes * DEFAULT_PERCENT) / 100 / MIB) * MIB;
  return share >= MEMORY_BYTES_MIN
    ? { bytes: share, note: ` (${DEFAULT_PERCENT}% of ${source})` }
    : { bytes: MEMORY_BYTES_MIN, note: ` (the minimum; ${DEFAULT_PERCENT}% of ${source} is less)` };
}
