/**
 * Works out what it takes for a group to accept writes again. It counts nodes as elections
 * (vote-count.ts) and admissions (admission.ts) do, so that the advised commands succeed.
 */

import { minOf } from "#base/structures/arrays.ts";
import type { StatusAnswer } from "#core/contracts/api/status.ts";
import { votingFollowers } from "../contracts/quorum-risk.ts";
import type { Member } from "./group.ts";

export type Answering = Member & { readonly status: StatusAnswer };

export interface Recovery {
  /** The node that should lead. */
  readonly leader: Answering;
  /** The addresses of the members that do not respond. */
  readonly silent: readonly string[];
  /** How many more nodes with data a safe election needs. */
  readonly votesLacking: number;
  /** Whether `kvnode promote` would be refused without `--force-unclean`. */
  readonly needsForce: boolean;
  /** How many followers the leader can count on. */
  readonly followers: number;
  /** How many more followers the write quorum needs. */
  readonly followersLacking: number;
}

/** Returns the members whose vote counts, the most up-to-date first. */
export function votersOf(members: readonly Member[]): Answering[] {
  return members
    .filter(isUsable)
    .filter(({ status }) => !status.blank && !status.removed)
    .filter(({ address, status }) => status.members.includes(address))
    .toSorted(newestFirst);
}

/**
 * Returns the members that were started from an old copy of their data. They count as empty in an
 * election, but can still lead.
 */
export function rolledBackOf(members: readonly Member[]): Answering[] {
  return members
    .filter(isUsable)
    .filter(({ address, status }) => status.rolledBack && status.members.includes(address));
}

/** Plans the recovery with a voter or a rolled-back member as the leader. */
export function planRecovery(members: readonly Member[], leader: Answering): Recovery {
  const { members: addresses, durable } = leader.status;
  const writeQuorum = leader.status.writeQuorum ?? 0;
  // Ignore nodes that have moved: they respond here, but not at the address that the members use.
  // A node that counts itself as removed helps no more than a silent one.
  const listed = members.filter(
    ({ address, status }) => addresses.includes(address) && !status?.removed,
  );
  const silent = addresses.filter((one) => {
    return !listed.some(({ address, status }) => address === one && status !== undefined);
  });
  const voters = votersOf(listed);
  const votesLacking = Math.max(0, votesNeeded(leader, voters) - voters.length);

  const others = listed
    .filter(isUsable)
    .filter(({ address }) => address !== leader.address)
    .filter(({ address, status }) => status.blank || status.members.includes(address));
  const empty = others.filter(({ status }) => status.blank).length;
  const withData = others.length - empty;
  const allReply = 1 + others.length === addresses.length;
  const areAdmitted = allReply || withData >= writeQuorum || empty > writeQuorum;
  // The leader may reach followers that are unreachable from here.
  const connected = votingFollowers(leader.status).filter((follower) => follower.connected).length;
  const followers = Math.max(connected, withData + (areAdmitted ? empty : 0));
  // No force is needed if no newer data can turn up. That is the case if every node responds, and
  // either the nodes have no disks, or enough of them were restored from old copies.
  const isAllThere = allReply && (!durable || rolledBackOf(listed).length >= votesLacking);
  return {
    leader,
    silent,
    votesLacking,
    followers,
    needsForce: votesLacking > 0 && !isAllThere,
    followersLacking: Math.max(0, writeQuorum - followers),
  };
}

function votesNeeded(candidate: Answering, voters: readonly Answering[]): number {
  const { members, epoch, ledLast, writeQuorum } = candidate.status;
  const assumed = [candidate, ...voters]
    .filter(({ status }) => status.epoch === epoch)
    .map(({ status }) => status.electionQuorum ?? status.writeQuorum ?? 0);
  const votes = members.length - minOf(assumed);
  // The last leader needs fewer votes: it only has to rule out that another node has led since.
  const leadsAgain = ledLast && voters.every(({ status }) => status.promised <= epoch);
  return leadsAgain ? Math.min(votes, (writeQuorum ?? 0) + 1) : votes;
}

function isUsable(member: Member): member is Answering {
  return member.status !== undefined && !member.status.storageFailed;
}

function newestFirst({ status: one }: Answering, { status: other }: Answering): number {
  const byLeadership = Number(other.ledLast ?? false) - Number(one.ledLast ?? false);
  return other.epoch - one.epoch || byLeadership || other.watermark - one.watermark;
}
