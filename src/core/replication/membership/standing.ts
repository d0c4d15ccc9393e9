/**
 * A node's standing: where it stands in relation to its group, and what an operator must do about
 * it. `/ready`, refusals, warnings and the log all take it from here. This file is pure.
 */

import { isLoopback, isSamePlace } from "#base/endpoints/loopback.ts";
import type { Holder } from "../../contracts/api/rescue.ts";
import type { GroupRecord } from "../../contracts/protocol/group-record.ts";
import type { StateMessage } from "../../contracts/protocol/messages.ts";
import {
  hasNeverVoted,
  isLeaving,
  isRemoved,
  type Membership,
  memberAt,
} from "../../entries/group/membership.ts";
import type { Explanation } from "./advice.ts";
import * as advice from "./advice.ts";
import { addressesIn, isFromLeader } from "./replies.ts";
import type { Heard } from "./sightings.ts";

export type StandingKind =
  /** The node is a member, or has no reason to doubt it. It may still lack a leader. */
  | "member"
  /** The group has not added the node, or can't use the data in its directory. */
  | "outsider"
  | "removed"
  /** The node was removed, and a leader has added it again. */
  | "returning"
  | "rolled back"
  | "second group"
  | "waiting to found";

export type Standing =
  | { readonly kind: "member"; readonly advice?: undefined; readonly needsOperator?: undefined }
  | {
      readonly kind: StandingKind;
      readonly advice: Explanation;
      /** Whether requests are refused at once, because no leader will come by itself. */
      readonly needsOperator: boolean;
    };

export const MEMBER: Standing = { kind: "member" };

/** What a node has stored and heard. */
export interface Facts {
  readonly node: Holder;
  readonly record: GroupRecord;
  /** The members according to its own data, if they have changed since the group was created. */
  readonly membership: Membership | undefined;
  /** Whether its own data shows another member at its address. */
  readonly isMisplaced: boolean;
  /** The address at which the group expects the node that has this data directory. */
  readonly storedAddress: string | undefined;
  /** Whether the node holds data, even if it was rolled back and so counts as empty. */
  readonly hasData: boolean;
  readonly rolledBack: boolean;
  /** What to do about the node's removal, if it was removed. */
  readonly removal: Explanation | undefined;
  /** Whether the node has only heard of that removal, so that a restart undoes it. */
  readonly isDisowned: boolean;
  /** Whether a leader has added this removed node again, and waits for it to drop its data. */
  readonly isReturning: boolean;
  /** Whether the node leads, or is connected to a leader. */
  readonly isLed: boolean;
  /** Why the node can't save the writes that it must save before it drops them. */
  readonly saveFailure: string | undefined;
  /** Why the node can't store the snapshot that is to replace its data. */
  readonly rebuildFailure: string | undefined;
  /** What the node's campaign waits for, if it is a candidate. */
  readonly campaign: Explanation | undefined;
  /** The members of a second group that this node has found, if any. */
  readonly otherGroup: readonly string[] | undefined;
  readonly heard: Heard;
}

export function standingOf(facts: Facts): Standing {
  const { node, otherGroup, removal, saveFailure, rebuildFailure } = facts;
  if (otherGroup !== undefined) {
    return waiting("second group", advice.secondGroup(node, otherGroup));
  }
  const kind = removal ? "returning" : facts.rolledBack ? "rolled back" : "member";
  if (saveFailure !== undefined) return waiting(kind, advice.unsaved(node, saveFailure));
  if (rebuildFailure !== undefined)
    return waiting(kind, advice.noRoomToRebuild(node, rebuildFailure));
  const { storedAddress = node.address } = facts;
  if (facts.isMisplaced) return waiting("outsider", advice.anotherMembersData(node, storedAddress));
  if (facts.isLed) return facts.rolledBack ? waiting(kind, advice.rolledBack()) : MEMBER;
  if (facts.isReturning) return waiting(kind, advice.returning());
  if (removal !== undefined) return stuck("removed", whyNoReturn(facts) ?? removal);
  if (!facts.hasData) return withoutData(facts);
  const verdict = whyDataIsUnusable(facts);
  if (facts.rolledBack) return verdict ? stuck(kind, verdict) : waiting(kind, advice.rolledBack());
  return verdict === undefined ? MEMBER : waiting("outsider", verdict);
}

function waiting(kind: StandingKind, explanation: Explanation): Standing {
  return { kind, advice: explanation, needsOperator: false };
}

function stuck(kind: StandingKind, explanation: Explanation): Standing {
  return { kind, advice: explanation, needsOperator: true };
}

function withoutData(facts: Facts): Standing {
  const { node, record, heard, campaign, storedAddress = node.address } = facts;
  // Without ADDRESS, the group knows this node under another address than the node does.
  const listed = isLoopback(node.address) ? [node.address, storedAddress] : [node.address];
  const isListed = (reply: StateMessage) => listed.some((address) => lists(reply, address));
  const reply = ledReplies(facts).find((one) => !isListed(one));
  if (reply !== undefined) {
    const explain = canReach(reply, node) ? advice.notAdded : advice.unreachable;
    return stuck("outsider", explain(node, groupIn(reply)));
  }
  // A node that has found its group needs no advice on founding one.
  const obstacle = advice.obstacleToFounding(heard, node.address);
  if (obstacle !== undefined && (record.identity ?? record.admittedTo) === undefined) {
    return stuck("waiting to found", { reason: obstacle });
  }
  return campaign === undefined ? MEMBER : waiting("waiting to found", campaign);
}

/** Returns why the group can't use the data of this node, which does not know of any removal. */
function whyDataIsUnusable(facts: Facts): Explanation | undefined {
  const { node, record, heard, storedAddress = node.address } = facts;
  const foreign = ledReplies(facts).find((reply) => !isOfGroup(reply, record));
  if (foreign !== undefined) return advice.otherGroupsData(node, groupIn(foreign));
  const isCopy = ([, reply]: [string, StateMessage]) =>
    reply.voteState.incarnation === record.incarnation;
  const [twin] = heard.replies.entries().find(isCopy) ?? [];
  if (twin !== undefined) return advice.anotherMembersData(node, twin);
  const [reply] = leadersOf(facts);
  if (reply === undefined) return undefined;
  if (lists(reply, node.address)) {
    const holder = memberAtAddress(reply.voteState.quorum.membership, node);
    if (holder === undefined || holder.slot === record.slot) return undefined;
    return isSamePlace(storedAddress, node.address)
      ? advice.oldData(node, groupIn(reply))
      : advice.anotherMembersData(node, storedAddress);
  }
  if (!canReach(reply, node)) {
    return lists(reply, storedAddress) ? undefined : advice.unreachable(node, groupIn(reply));
  }
  if (!lists(reply, storedAddress)) return advice.oldData(node, groupIn(reply));
  // The node may have moved, and is then accepted as soon as the leader has heard of that.
  const isRefused = facts.rolledBack || heard.isOverdue;
  return isRefused ? advice.anotherMembersData(node, storedAddress) : undefined;
}

/** Returns why adding this removed node again would not bring it back, if a leader shows that. */
function whyNoReturn(facts: Facts): Explanation | undefined {
  const { node, record } = facts;
  const acceptsReturn = (reply: StateMessage) => {
    const { membership } = reply.voteState.quorum;
    const own = membership && memberAt(membership, record.slot);
    const holder = memberAtAddress(membership, node);
    if (isRemoved(facts.membership, reply.voteState.provenance?.slot ?? -1)) return false;
    if (own !== undefined) return isLeaving(own) && (holder ?? own) === own;
    return isRemoved(membership, record.slot) && (holder === undefined || hasNeverVoted(holder));
  };
  // A leader that still has this node's slot is on its own side, and takes it back after a restart.
  const isOnOwnSide = ({ voteState: { quorum } }: StateMessage) =>
    facts.isDisowned && (!quorum.membership || memberAt(quorum.membership, record.slot));
  const leaders = leadersOf(facts).filter((reply) => !isOnOwnSide(reply));
  if (leaders.some(acceptsReturn)) return undefined;
  if (leaders[0] !== undefined) return advice.oldData(node, groupIn(leaders[0]));
  const foreign = ledReplies(facts).find((reply) => !isOfGroup(reply, record));
  return foreign && advice.otherGroupsData(node, groupIn(foreign));
}

/** The replies of the nodes that have a leader. Any other node may be out of date. */
function ledReplies({ heard }: Facts): StateMessage[] {
  return [...heard.replies.values()].filter(({ identity, leader }) => identity && leader !== "");
}

/** The replies of the leaders of this node's group. A follower may lag behind a change. */
function leadersOf(facts: Facts): StateMessage[] {
  return ledReplies(facts).filter((reply) => isFromLeader(reply) && isOfGroup(reply, facts.record));
}

function isOfGroup({ identity }: StateMessage, record: GroupRecord): boolean {
  return identity?.groupId === record.identity?.groupId;
}

function lists(reply: StateMessage, address: string): boolean {
  return addressesIn(reply).some((member) => isSamePlace(member, address));
}

function memberAtAddress(membership: Membership | undefined, { address }: Holder) {
  return membership?.members.find((member) => isSamePlace(member.address, address));
}

function canReach({ leader }: StateMessage, { address }: Holder): boolean {
  return !isLoopback(address) || isLoopback(leader);
}

function groupIn(reply: StateMessage): advice.LedGroup {
  return { members: addressesIn(reply), leader: reply.leader };
}
