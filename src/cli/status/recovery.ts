/**
 * Works out what it takes for a group to accept writes again. It counts nodes as elections
 * (vote-count.ts) and admissions (admission.ts) do, so that the advised commands succeed.
 */
import type { StatusAnswer } from "../../api/status.ts";
import { minOf } from "../../base/arrays.ts";
import type { Member } from "../group.ts";

/** A member that responded. */
export type Answering = Member & { readonly status: StatusAnswer };

export interface Recovery {
  /** The node that should lead. */
  readonly leader: Answering;
  /** The addresses of the members that do not respond. */
  readonly silent: readonly string[];
  /** How many more nodes with data a safe election needs. */
  readonly votesLacking: number;
  /** `kvnode promote` would be refused without `--force-unclean`. */
  readonly needsForce: boolean;
  /** How many followers the leader can count on. */
  readonly followers: number;
  /** How many more the write quorum needs. */
  readonly followersLacking: number;
}

/** Returns the members whose vote counts, the most up-to-date first. */
export function votersOf(members: readonly Member[]): Answering[] {
  return members
    .filter(isUsable)
    .filter(({ status }) => !status.blank)
    .filter(({ address, status }) => status.members.includes(address))
    .toSorted(newestFirst);
}

/** Returns the members whose data an election uses only as a last resort. */
export function rolledBackOf(members: readonly Member[]): Answering[] {
  return members
    .filter(isUsable)
    .filter(({ address, status }) => status.rolledBack && status.members.includes(address));
}

/** Plans the recovery with a voter as the leader, or else a member that was rolled back. */
export function planRecovery(members: readonly Member[], leader: Answering): Recovery {
  const { members: addresses, durable, epoch } = leader.status;
  const writeQuorum = leader.status.writeQuorum ?? 0;
  // A node that has moved is reachable from here, but not at the address that the others use.
  const listed = members.filter(({ address }) => addresses.includes(address));
  const silent = addresses.filter((one) => {
    return !listed.some(({ address, status }) => address === one && status !== undefined);
  });
  const voters = votersOf(listed);
  const assumed = voters
    .filter(({ status }) => status.epoch === epoch)
    .map(({ status }) => status.electionQuorum ?? status.writeQuorum ?? 0);
  const elections = assumed.length > 0 ? minOf(assumed) : writeQuorum;
  const votesLacking = Math.max(0, addresses.length - elections - voters.length);
  const wereRestored = silent.length === 0 && rolledBackOf(listed).length >= votesLacking;

  const empty = listed.filter(isUsable).filter(({ status }) => status.blank).length;
  const allReply = voters.length + empty === addresses.length;
  // A leader that was rolled back counts again once it is elected.
  const [holders, waiting] = leader.status.blank
    ? [voters.length + 1, empty - 1]
    : [voters.length, empty];
  const areAdmitted = allReply || holders > writeQuorum || waiting > writeQuorum;
  // The leader may reach followers that are unreachable from here.
  const connected = leader.status.followers.filter((follower) => follower.connected).length;
  const followers = Math.max(connected, holders - 1 + (areAdmitted ? waiting : 0));
  return {
    ...{ leader, silent, votesLacking, followers },
    // Without disks, no node can come back with more data, so an election only needs responses.
    needsForce: votesLacking > 0 && (durable || silent.length > 0) && !wereRestored,
    followersLacking: Math.max(0, writeQuorum - followers),
  };
}

function isUsable(member: Member): member is Answering {
  return member.status !== undefined && !member.status.storageFailed;
}

function newestFirst({ status: one }: Answering, { status: other }: Answering): number {
  return other.epoch - one.epoch || other.watermark - one.watermark;
}
