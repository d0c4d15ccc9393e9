/**
 * The time that the scripts of one request get beyond SCRIPT_TIMEOUT. They earn it with each
 * distinct key, member and search, which an ordinary endless loop soon runs out of.
 */
import type { View } from "#core/engine/view.ts";

/** Several times what the work takes, so that a slow or busy machine finishes too. */
const MS = { perMember: 0.02, perKey: 0.2, perWrite: 0.2, perExamined: 0.002 };
const TOTAL_MS_MAX = 60_000;

/** Returns what was earned since the last call. `lateMs` is how long ago the deadline passed. */
export function takeAllowanceMs(view: View, timeoutMs: number, lateMs: number): number {
  const tally = view.work.scriptTally();
  const { keys, examined } = tally;
  const members = tally.members + tally.longestSearch;
  const writes = view.writes.items.length + view.work.membersInChunks + tally.packedChanges;
  const earnedMs =
    MS.perMember * members + MS.perKey * keys + MS.perWrite * writes + MS.perExamined * examined;
  // A script can't save up more than it needs to go through all of its data once more.
  const savedMsMax = lateMs + timeoutMs + MS.perMember * (members + keys + writes);
  const ms = Math.min(earnedMs - tally.earnedMs, savedMsMax, TOTAL_MS_MAX - tally.grantedMs);
  tally.earnedMs = earnedMs;
  tally.grantedMs += ms;
  return ms;
}
