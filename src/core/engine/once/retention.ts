/** How long idempotency records and retry records are kept, and the clock that ages them. */

import { KvError } from "#base/errors.ts";
import { INJECTED_BUG } from "../../contracts/injected-bug.ts";
import type { Proposer } from "../../contracts/interfaces/proposer.ts";
import type { Entry } from "../../entries/formats/entry.ts";

/** How long a record is kept if memory allows. */
export const REMEMBERED_MS = 600_000;
/** The minimum time that a record is kept. */
export const REMEMBERED_MS_MIN = 60_000;
/**
 * The maximum number of records. Each takes about 200 bytes plus the values that its batch read.
 */
export const REMEMBERED_MAX = 500_000;

/**
 * Returns the time by which records age: the group clock without downtime. A client cannot retry
 * while the group is down, so its record must still be there afterward.
 */
export function requestClockMs(leader: Proposer): number {
  // Read the clock anew instead of using the request's cached time. The wall clock may have jumped
  // since, and `totalMs` would include that jump while the cached time does not.
  const clockMs = leader.clockMs();
  return INJECTED_BUG === "downtime-ages-records" ? clockMs : clockMs - leader.downtime.totalMs;
}

/** Returns when the recorded request was applied, in ms by the request clock. */
export function recordedMs({ expiresAtMs = 0 }: Entry): number {
  return expiresAtMs - REMEMBERED_MS;
}

/** The error for a retry whose record may have been deleted. The router never retries it. */
export function forgotten(): KvError {
  return new KvError({
    code: "interrupted",
    message:
      "This node was cut off from the leader for so long that it is unknown whether this " +
      "request was applied.",
    outcome: "indeterminate",
  });
}
