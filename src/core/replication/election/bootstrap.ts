/** Decides whether an empty node that is configured to lead creates a new group. */

import { isSamePlace } from "#base/endpoints/loopback.ts";
import { INJECTED_BUG } from "../../contracts/injected-bug.ts";
import type { GroupIdentity } from "../../contracts/protocol/group-record.ts";
import type { StateMessage } from "../../contracts/protocol/messages.ts";
import { hasData } from "../../contracts/protocol/replica-state.ts";
import { givesWay, hasWrites } from "../founding.ts";
import type { Explanation } from "../membership/advice.ts";
import * as advice from "../membership/advice.ts";
import type { Campaign } from "./campaign.ts";
import type { GroupView } from "./hosts.ts";

/** The members' replies, by slot. */
export type Answers = ReadonlyMap<number, StateMessage>;

export type BootstrapDecision =
  /** Some member has stored this group, so the candidate recovers it from the other replicas. */
  | { readonly step: "recover"; readonly identity: GroupIdentity }
  /** Members have stored different groups; an operator must resolve that. */
  | { readonly step: "conflict"; readonly groups: readonly (readonly number[])[] }
  | { readonly step: "bootstrap" }
  | { readonly step: "wait"; readonly empty: number };

/**
 * Decides what an empty node does when it is configured to lead. It creates a new group only if
 * that overwrites no data: every member that replies must be empty, and at least W + 1 nodes,
 * including this one, must be present. The remaining members then cannot hold an acknowledged write
 * of an earlier group, unless more nodes were lost than the write quorum tolerates.
 */
export function decideBootstrap(answers: Answers, writeQuorum: number): BootstrapDecision {
  const groups = new Map<string, { identity: GroupIdentity; slots: number[] }>();
  answers.forEach((reply, slot) => {
    if (hasData(reply.voteState) && reply.identity !== undefined) {
      const { groupId } = reply.identity;
      groups.getOrInsert(groupId, { identity: reply.identity, slots: [] }).slots.push(slot);
    }
  });
  const holders = [...answers.values()].filter(({ voteState }) => hasData(voteState));
  const prevailing = groups.values().find(({ identity }) => {
    return holders.every((one) => {
      return one.identity?.groupId === identity.groupId || givesWay(one, identity);
    });
  });
  if (prevailing !== undefined) {
    return { step: "recover", identity: prevailing.identity };
  }
  if (groups.size > 0) {
    return { step: "conflict", groups: [...groups.values()].map(({ slots }) => slots) };
  }
  const empty = answers.size - holders.length;
  return empty >= writeQuorum ? { step: "bootstrap" } : { step: "wait", empty };
}

/**
 * How many other members must be empty before this node bootstraps the group. Normally that is W,
 * the write quorum. But all must be empty if the group is known to have had writes or a membership
 * change, because an unreachable member may hold acknowledged writes. A partition without disks
 * always needs only W.
 */
export function emptyNeeded({ assigned, members, bootstrap }: Campaign, state: GroupView): number {
  const needsAll = assigned
    ? assigned.begun && state.options.durable
    : hasWrites(state.knownPositions) || state.roster.recorded !== undefined;
  return needsAll ? members.length - 1 : (bootstrap?.writeQuorum ?? 0);
}

/**
 * Returns the reason, if any, why this node must not create a group even if enough members are
 * empty; see ../membership/DESIGN.md.
 */
export function obstacleToBootstrap(
  campaign: Campaign,
  state: GroupView,
  answers: Answers,
): Explanation | undefined {
  const { members } = campaign;
  const { sightings, record, options } = state;
  const { address, hello } = options;
  if (record.admittedTo !== undefined) return advice.refillInterrupted(address, record.admittedTo);
  // A node that is too old for a link can't show that it holds the group's data.
  const { recentRejection } = options.builds;
  if (recentRejection !== undefined) return { reason: `${recentRejection}.` };
  const reported = [...answers.values()].flatMap(({ witness }) => witness ?? []);
  const hasReplied = (node: string) =>
    members.some(({ slot, address }) => address === node && answers.has(slot));
  const holder = sightings.witness ?? reported.find((witness) => !hasReplied(witness));
  if (holder !== undefined) return advice.groupExists({ ...hello, address: holder });
  // Without disks, no member can come back with data once every member has replied.
  const mayTurnUp = options.durable || answers.size < members.length - 1;
  if (reported[0] !== undefined && mayTurnUp) return advice.refillInterrupted(reported[0]);
  const reason = advice.obstacleToFounding(sightings, address);
  return reason === undefined ? obstacleToAutoJoin(campaign, state, answers) : { reason };
}

/**
 * With AUTO_JOIN, empty nodes start by themselves wherever a volume is missing. A write quorum of
 * them then proves nothing about the others, so every node in MEMBERS must be known to be empty.
 */
function obstacleToAutoJoin(
  campaign: Campaign,
  { sightings, options }: GroupView,
  answers: Answers,
): Explanation | undefined {
  const { autoJoin, members = [], durable, hello } = options;
  if (!autoJoin || !durable || INJECTED_BUG === "founds-unasked") return undefined;
  const replyOf = (address: string) => {
    const member = campaign.members.find((one) => isSamePlace(one.address, address));
    return member === undefined ? sightings.replies.get(address) : answers.get(member.slot);
  };
  const others = members.filter((address) => !isSamePlace(address, options.address));
  const holder = others.find((address) => {
    const reply = replyOf(address);
    return reply !== undefined && hasData(reply.voteState);
  });
  if (holder !== undefined) return advice.groupExists({ ...hello, address: holder });
  const missing = others.filter((address) => replyOf(address) === undefined);
  return missing.length === 0 ? undefined : advice.unanswered(missing);
}
