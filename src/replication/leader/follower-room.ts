/**
 * What a leader concludes from a follower's report of its memory. This file is pure.
 *
 * A report trails the leader's writes. The leader therefore assumes that the follower will hold
 * what the leader holds now. That way its own deletes count at once, and it evicts nothing twice.
 */
import { dataLimitOf, marginOf } from "../memory.ts";
import type { MemoryMessage } from "../messages.ts";

export type Report = Pick<MemoryMessage, "limitBytes" | "dataBytes" | "replicaBytes">;

/** A follower that the quorum needs may exceed its limit by this many margins, so deletes work. */
const NEEDED_MARGINS = 3;
/** A follower that lacks less than this share of its replica counts as up to date. */
const LEVEL_SHARE = 1 / 16;

/** The follower's room once its replica has `leaderBytes`. It is negative above its limit. */
export function roomAt({ limitBytes, dataBytes, replicaBytes }: Report, leaderBytes: number) {
  return dataLimitOf(limitBytes) - (dataBytes - replicaBytes + leaderBytes);
}

export interface PauseInput {
  /** The `Replica.bytes` of the leader's replica. */
  readonly leaderBytes: number;
  readonly learner: boolean;
  /** Whether the quorum needs this follower. */
  readonly needed: boolean;
  /** Whether the leader refuses writes that add data. */
  readonly refuses: boolean;
  /** Whether it is paused now. */
  readonly paused: boolean;
}

/** Whether sending the follower more data would take it too far above its limit. */
export function mustPause(report: Report, input: PauseInput): boolean {
  const { leaderBytes, learner, needed, refuses, paused } = input;
  // Even far above its limit, a follower gets the deletes that make its replica smaller.
  const lackedBytes = leaderBytes - report.replicaBytes;
  if (lackedBytes <= (refuses && !learner ? LEVEL_SHARE * report.replicaBytes : 0)) {
    return false;
  }
  // A move must not fill its target. Resuming at a lower level than pausing prevents flapping.
  const margins = needed ? NEEDED_MARGINS : learner || paused ? 0 : 1;
  return -roomAt(report, leaderBytes) > margins * marginOf(report.limitBytes);
}
