/**
 * What a node makes of another node's report that members were removed. After a forced promotion,
 * or a restore drill on a copy, one group has two histories, and only a person knows which one to
 * keep. See "Reports of a removal" in DESIGN.md. This file is pure.
 */

import { isSamePlace } from "#base/endpoints/loopback.ts";
import { INJECTED_BUG } from "../../contracts/injected-bug.ts";
import { type VoteState, withKeptData } from "../../contracts/protocol/replica-state.ts";
import {
  type GroupMember,
  isLeaving,
  isRemoved,
  isVoter,
  memberAt,
} from "../../entries/group/membership.ts";
import {
  areForcedApart,
  areRelated,
  derivesFrom,
  forkOf,
  hasRunApart,
  type Lineage,
  lineageOf,
} from "../rollback/history.ts";
import { type Hearer, isListed } from "./replies.ts";

/** A report of this node's removal that it believes, although its own data shows no sign of it. */
export interface RemovalReport {
  readonly reporter: string;
  /** The reporter and the other members of its group. */
  readonly otherSide: readonly string[];
  /** Those of `otherSide` that this node's group lists too, and whose reports it believes. */
  readonly shared: readonly string[];
  /** Whether this node may have led or confirmed writes since; see `hasOutlivedRemoval`. */
  readonly hasOutlived: boolean;
}

/** A report of removals that this node ignores, because its group does not list the reporter. */
export interface IgnoredReport {
  /** The members of this node's group that the reporter has removed. */
  readonly removed: readonly string[];
  /** Where the reporter's group can be asked to add this node. */
  readonly voters: readonly string[];
}

export function reportOf(own: Hearer, reporter: string, sender: VoteState): RemovalReport {
  const isOther = ({ slot, address }: GroupMember) =>
    slot !== sender.provenance?.slot && !isSamePlace(address, own.options.address);
  const others = sender.quorum.membership?.members.filter(isOther) ?? [];
  const otherSide = [...new Set([reporter, ...others.map(({ address }) => address)])];
  return {
    reporter,
    otherSide,
    shared: otherSide.filter((address) => isListed(own, address)),
    hasOutlived: hasOutlivedRemoval(own.voteState, historyOf(sender)),
  };
}

/**
 * Returns the report if it comes from an unlisted address, whose group has no place for this node
 * and has removed some of this node's members. A sender that does have a place for this node may
 * simply be a newer member.
 */
export function ignoredReportOf(
  own: Hearer,
  address: string,
  { quorum: { membership }, provenance }: VoteState,
): IgnoredReport | undefined {
  const { kept, record, roster } = own;
  if (membership === undefined || kept.epoch === 0 || roster.removed) return undefined;
  if (isListed(own, address) || INJECTED_BUG === "unlisted-believed") return undefined;
  // A copy of this node's directory may hold its slot: the sender, or a node at another address.
  const holder = provenance?.slot === record.slot ? undefined : memberAt(membership, record.slot);
  const hasPlace = holder !== undefined && isOwnAddress(own, holder.address);
  const removed = roster.members.filter(({ slot }) => isRemoved(membership, slot));
  if (hasPlace || removed.length === 0) return undefined;
  return {
    removed: removed.map((member) => member.address),
    voters: membership.members.filter(isVoter).map((member) => member.address),
  };
}

/** Whether this is the node's address, or the one that its data has from before a move. */
function isOwnAddress({ record, roster, options }: Hearer, address: string): boolean {
  const { recorded } = roster;
  const stored = recorded
    ? memberAt(recorded, record.slot)?.address
    : record.identity?.members[record.slot];
  return isSamePlace(address, options.address) || isSamePlace(address, stored ?? "");
}

/** The history of a group that has removed a node, and how far it has seen its members get. */
export type GroupHistory = Lineage & Pick<NonNullable<VoteState["provenance"]>, "positions">;

export function historyOf(member: VoteState): GroupHistory {
  return { ...lineageOf(member), positions: member.provenance?.positions ?? [] };
}

/**
 * Whether a node that `group` has removed may have led or confirmed writes since. Two histories
 * share no clock, so whatever the node did after they parted counts as later than the removal.
 */
export function hasOutlivedRemoval(node: VoteState, group: GroupHistory): boolean {
  const own = lineageOf(node);
  if (own.epoch === 0 || knowsOfRemoval(node) || INJECTED_BUG === "joins-undecided") return false;
  const isForced = areForcedApart(own, group);
  if (!areRelated(own, group)) {
    // The group's history may just be too short to reach back to a node that has been away.
    const seen = group.positions.find(({ incarnation }) => incarnation === node.incarnation);
    const isAsSeen = seen === undefined || seen.syncedEpoch === own.epoch;
    // A quorum can be forced in an epoch that both share, and `areForcedApart` can't see that.
    const hasMissedForce = isForced || (group.forcedEpoch ?? 0) > (own.forcedEpoch ?? 0);
    return hasMissedForce || hasRunApart(own, group) || own.epoch > group.epoch || !isAsSeen;
  }
  // An ordinary election drops only writes that were never acknowledged. A forced one may drop any.
  const confirmed = isForced ? node.sequence : withKeptData(node).commitWatermark;
  return !derivesFrom(group, own.epoch) || confirmed > forkOf(own, group).last;
}

/** Whether the node's own data shows that its removal has begun. */
function knowsOfRemoval({ quorum: { membership }, provenance }: VoteState): boolean {
  const slot = provenance?.slot ?? -1;
  const member = membership && memberAt(membership, slot);
  return member === undefined ? isRemoved(membership, slot) : isLeaving(member);
}
