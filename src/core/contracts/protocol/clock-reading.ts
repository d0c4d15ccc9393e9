/** What a stored reading of the group clock says about that clock's origin in Unix time. */
import type { GroupMetadata } from "../../entries/group/group-metadata.ts";
import type { ClockReading } from "./group-record.ts";

/**
 * The origin of a new data directory: the day before 1970, because stored times are unsigned. The
 * origin must not be 0, which stands for "no origin".
 */
export const NEW_ORIGIN_MS = -86_400_000;

/** A jump of the wall clock by at least this much makes the leader store the clock at once. */
export const STEP_MS_MIN = 100;

/**
 * Whether the group clock ran on while the stored reading was kept, and is still ahead of what that
 * reading implies. The reading may be from a wall clock that was ahead. A Unix clock would take its
 * origin from it, and so extend every TTL by that error.
 */
export function hasOutrunReading(
  { clockMs, originMs }: GroupMetadata,
  stored: ClockReading | undefined,
  timeOfDayMs: number,
): boolean {
  // A leader that keeps its reading stores no origin.
  if (stored === undefined || originMs !== undefined) return false;
  const elapsedMs = Math.max(0, timeOfDayMs - stored.timeOfDayMs);
  return clockMs - (stored.clockMs + elapsedMs) >= STEP_MS_MIN;
}
