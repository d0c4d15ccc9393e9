/**
 * What another node's reply says about its group, and how far this node trusts it. A node that was
 * removed or forgotten may come back with the data of a history that the group has abandoned, as
 * after a restored VM snapshot. Its reports must not make the live nodes give up theirs. See "Whose
 * word counts" in DESIGN.md. This file is pure.
 */

import { isSamePlace } from "#base/endpoints/loopback.ts";
import { INJECTED_BUG } from "../../contracts/injected-bug.ts";
import type { GroupRecord } from "../../contracts/protocol/group-record.ts";
import type { StateMessage } from "../../contracts/protocol/messages.ts";
import { type VoteState, withKeptData } from "../../contracts/protocol/replica-state.ts";
import {
  type GroupMember,
  isRemoved,
  isVoter,
  type Membership,
  memberAt,
} from "../../entries/group/membership.ts";
import { type Lineage, lineageOf, mayLackWrites } from "../rollback/history.ts";

/** The node that hears a reply. GroupState provides it. */
export interface Hearer {
  readonly record: GroupRecord;
  readonly lineage: Lineage;
  readonly kept: { readonly epoch: number; readonly commitWatermark: number };
  readonly voteState: VoteState;
  readonly roster: {
    readonly removed: boolean;
    readonly recorded: Membership | undefined;
    readonly members: readonly GroupMember[];
  };
  readonly options: { readonly address: string; readonly failoverMs: number | undefined };
}

/** The addresses of all members, according to this reply. */
export function addressesIn({ identity, voteState }: StateMessage): readonly string[] {
  const { membership } = voteState.quorum;
  return membership?.members.map(({ address }) => address) ?? identity?.members ?? [];
}

export function isFromLeader({ leader, promised, voteState }: StateMessage): boolean {
  return leader !== "" && voteState.led === promised && !voteState.empty;
}

/** Whether the sender's own data shows it as removed, or in the last step of its removal. */
export function hasDeparted({ quorum: { membership }, provenance }: VoteState): boolean {
  const slot = provenance?.slot ?? -1;
  const role = membership && memberAt(membership, slot)?.role;
  return (role === "removing" || isRemoved(membership, slot)) && INJECTED_BUG !== "removed-counts";
}

/** Whether this node's own data shows that the member in this slot was removed. */
export function hasRemoved({ kept, roster }: Hearer, slot: number | undefined): boolean {
  return kept.epoch > 0 && slot !== undefined && isRemoved(roster.recorded, slot);
}

export function isListed({ roster }: Hearer, address: string): boolean {
  return roster.members.some((member) => isSamePlace(member.address, address));
}

/**
 * Whether this node's group does not list the address, and can do without the warnings of a
 * leaderless node there. With several voters and automatic failover, the nodes of a group that
 * really runs elsewhere would have a leader.
 */
export function ignoresLeaderless(own: Hearer, address: string): boolean {
  const { kept, roster, options } = own;
  const { members } = roster;
  const isSelfHealing = options.failoverMs !== undefined && members.filter(isVoter).length > 1;
  const isStranger = kept.epoch > 0 && !isListed(own, address);
  return isStranger && isSelfHealing && INJECTED_BUG !== "stranger-stops";
}

/** Whether a reply outside an election may show this node as rolled back or in a second group. */
export function isTrusted(own: Hearer, address: string, reply: StateMessage): boolean {
  const { identity, voteState, leader } = reply;
  if (hasDeparted(voteState) || (leader === "" && ignoresLeaderless(own, address))) return false;
  return identity?.groupId !== own.record.identity?.groupId || !hasRemoved(own, slotOf(voteState));
}

/**
 * Whether the sender has departed from a later history that lacks writes of this node. An election
 * would prefer such data for its higher epoch, so it must not even count the sender.
 */
export function isAbandoned(own: Hearer, sender: VoteState): boolean {
  const theirs = lineageOf(sender);
  const isLater = own.kept.epoch > 0 && theirs.epoch > own.kept.epoch;
  return isLater && hasDeparted(sender) && mayLackWrites({ ...own.kept, ...own.lineage }, theirs);
}

/** Whether a node of the same group, which this node has not removed, says that it was removed. */
export function reportsRemoval(own: Hearer, sender: VoteState): boolean {
  const { slot, incarnation, identity } = own.record;
  if (own.kept.epoch === 0 || !isRemoved(sender.quorum.membership, slot)) return false;
  if (hasRemoved(own, slotOf(sender))) return false;
  // A restored group gives out its later slots again, so an abandoned history may speak of another
  // member that once had this node's slot.
  const isKnown = sender.provenance?.positions.some((one) => one.incarnation === incarnation);
  const mayBeOther = slot >= (identity?.members.length ?? 0) && isKnown !== true;
  const lineage = { ...own.kept, ...own.lineage };
  return !(mayBeOther && hasDeparted(sender) && mayLackWrites(lineage, lineageOf(sender)));
}

/**
 * Whether the reply shows that one of two groups was created by accident: the sender's group was
 * founded at the same address as this node's, and lists this node. Any other group that dials this
 * node is misconfigured, and must not be able to stop it.
 */
export function showsSecondGroup({ record, options }: Hearer, reply: StateMessage): boolean {
  const [own, other] = [record.identity, reply.identity];
  if (record.syncedEpoch === 0 || reply.voteState.empty) return false;
  if (own === undefined || other === undefined || own.groupId === other.groupId) return false;
  const listsThis = addressesIn(reply).some((one) => isSamePlace(one, options.address));
  return listsThis && isSamePlace(own.members[0] ?? "", other.members[0] ?? "");
}

/**
 * Whether the reply is from another leader of this leader's group that neither lists this node nor
 * has removed it, as when a copy of a sole voter's directory runs elsewhere. No vote can decide
 * between the two, so the one with the higher address gives way.
 */
export function showsRival(own: Hearer, address: string, reply: StateMessage): boolean {
  const { identity, voteState } = reply;
  if (!isFromLeader(reply) || identity?.groupId !== own.record.identity?.groupId) return false;
  if (
    hasRemoved(own, slotOf(voteState)) ||
    isRemoved(voteState.quorum.membership, own.record.slot)
  ) {
    return false;
  }
  const listsThis = addressesIn(reply).some((one) => isSamePlace(one, own.options.address));
  return !listsThis && address < own.options.address;
}

function slotOf(sender: VoteState): number | undefined {
  return withKeptData(sender).syncedEpoch > 0 ? sender.provenance?.slot : undefined;
}
