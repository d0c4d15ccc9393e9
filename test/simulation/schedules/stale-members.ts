/**
 * Schedules in which a member lacks a tombstone that the others have purged. They need a group that
 * keeps no tombstones for absent members.
 */

import { deliverFirstPage } from "./first-page.ts";
import type { Heal } from "./play-stage.ts";
import type { Stage } from "./stage.ts";

/** Long enough for the followers to report their stored records and for the leader to purge. */
const PURGE_MS = 2_000;

/** The node is cut off with k0, which the others then delete and forget. */
function makeStale(stage: Stage, slot: number, others: readonly number[]): Heal {
  stage.until("the write is acknowledged", stage.ask(0, "write", "k0"));
  stage.until(`${slot} has the write`, () => stage.sequenceAt(slot, "k0") > 0);
  // It must know that the write is committed, or it would ask a new leader about the key.
  stage.pass(50);
  const apart = stage.cut([slot], others);
  stage.breakLink(0, slot);
  stage.until("the key is deleted", stage.ask(0, "delete", "k0"));
  stage.pass(PURGE_MS);
  return apart;
}

/** Node 2 is stale because a delete is delayed, and is the only follower that has a later write. */
function makeStaleHolder(stage: Stage): Heal {
  stage.until("the write is acknowledged", stage.ask(0, "write", "k0"));
  stage.until("2 has the write", () => stage.sequenceAt(2, "k0") > 0);
  stage.delayWrites(0, 60_000);
  const deleted = stage.ask(0, "delete", "k0");
  stage.pass(10);
  stage.delayWrites(0, 0);
  // Catch-up is not delayed, so it brings the delete to node 1 alone.
  stage.breakLink(0, 1);
  stage.until("the key is deleted", deleted);
  stage.pass(PURGE_MS);
  const apart = stage.cut([0], [1]);
  stage.until("the write is acknowledged", stage.ask(0, "write", "k1"));
  return apart;
}

export function staleFollower(stage: Stage): void {
  makeStale(stage, 2, [0, 1])();
  stage.until("2 is back", () => stage.isFollowed(0, [1, 2]));
}

export function staleCandidate(stage: Stage): void {
  const apart = makeStale(stage, 2, [0, 1]);
  stage.kill(0);
  apart();
  stage.promote(2);
  stage.until("2 leads", () => stage.isFollowed(2, [1]));
}

export function staleHolderLeads(stage: Stage): void {
  makeStaleHolder(stage);
  stage.kill(0);
  stage.promote(2);
  stage.until("2 leads", () => stage.isFollowed(2, [1]));
}

/** The leader fails just after node 2 has begun its snapshot. */
export function staleHolderVotes(stage: Stage): void {
  makeStaleHolder(stage);
  deliverFirstPage(stage);
  stage.kill(0);
  stage.promote(1);
  stage.until("1 leads", () => stage.isFollowed(1, [2]));
}

/** Node 1 never had the tombstone that node 4 lacks, and is the leader when node 4 returns. */
export function rebuiltLeader(stage: Stage): void {
  const apart = makeStale(stage, 4, [0, 1, 2, 3]);
  stage.wipe(1);
  stage.pass(100);
  stage.until("1 is rebuilt", () => stage.isFollowed(0, [1]));
  stage.promote(1);
  stage.until("1 leads", () => stage.isFollowed(1, [0, 2, 3]));
  apart();
  stage.until("4 is back", () => stage.isFollowed(1, [4]));
}
