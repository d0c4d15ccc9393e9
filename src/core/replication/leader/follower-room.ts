/**
 * What a leader concludes from a follower's report of its memory. This file is pure.
 *
 * A report trails the leader's writes. The leader therefore assumes that the follower will hold
 * what the leader holds now. That way the leader's deletes count at once, and it does not evict
 * twice for the same excess.
 */

import type { MemoryMessage } from "../../contracts/protocol/messages.ts";
import { marginDataBytes, overdraftDataBytes } from "../resources/memory-allowances.ts";
import { toDataBytes } from "../resources/memory-units.ts";

export type MemoryReport = Pick<MemoryMessage, "limitBytes" | "dataBytes" | "replicaBytes">;

/**
 * How far a follower may exceed its memory limit before replication to it pauses, as a multiple of
 * `marginDataBytes`.
 * - `growing`: the normal case.
 * - `returning`: higher, so that a follower that has restarted can get back the data that it held.
 * - `needed`: highest, because a follower that the quorum needs must be able to acknowledge
 *   deletes.
 */
const MARGINS = { growing: 1, returning: 2, needed: 3 };
/**
 * Replication resumes this many margins below the level at which it pauses, to prevent flapping.
 */
const RESUME_MARGINS = 0.5;
/**
 * While the leader refuses writes, a voter counts as up to date, and so is not paused, if it lacks
 * at most this fraction of its replica's size.
 */
const LEVEL_SHARE = 1 / 16;

/**
 * Returns how much free memory the follower would have if its replica were as large as the leader's
 * (`leaderBytes`). The result is negative if the follower would exceed its limit.
 */
export function roomAt({ limitBytes, dataBytes, replicaBytes }: MemoryReport, leaderBytes: number) {
  return toDataBytes(limitBytes) - (dataBytes - replicaBytes + leaderBytes);
}

export interface PauseInput {
  /** The `Replica.bytes` of the leader's replica. */
  readonly leaderBytes: number;
  /** By how much the leader's node exceeds its own limit; 0 if the follower's limit is lower. */
  readonly excessBytes: number;
  readonly learner: boolean;
  /** Whether the quorum needs this follower. */
  readonly needed: boolean;
  /** Whether the leader refuses writes that add data. */
  readonly refuses: boolean;
  readonly paused: boolean;
}

/** Whether sending the follower more data would take it too far above its limit. */
export function mustPause(report: MemoryReport, input: PauseInput): boolean {
  const { leaderBytes, excessBytes, learner, needed, refuses, paused } = input;
  // Do not pause a follower whose replica would not grow. Even far above its limit, it must get the
  // deletes that make its replica smaller.
  const lackedBytes = leaderBytes - report.replicaBytes;
  if (lackedBytes <= (refuses && !learner ? LEVEL_SHARE * report.replicaBytes : 0)) {
    return false;
  }
  const unneeded = learner || refuses ? MARGINS.returning : MARGINS.growing;
  const margins = needed ? MARGINS.needed : unneeded - (paused ? RESUME_MARGINS : 0);
  const marginBytes = marginDataBytes(report.limitBytes);
  // A follower that the quorum needs may use the whole overdraft (the memory allowed above the
  // limit). Pausing it earlier would stop all deletes, and also the queue consumers, whose writes
  // rely on the overdraft.
  const overdrawnBytes = needed ? overdraftDataBytes(report.limitBytes) + marginBytes : 0;
  const allowedBytes = Math.max(overdrawnBytes, excessBytes + margins * marginBytes);
  return -roomAt(report, leaderBytes) > allowedBytes;
}
