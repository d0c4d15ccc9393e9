/** Turns the status of a group's nodes into the console's overview and its one-line summary. */

import { count, list, nodeAsSubject, nodeInSentence } from "#base/text/words.ts";
import type { Finding, Note, Overview, OverviewNode } from "#core/contracts/api/overview.ts";
import type { StatusAnswer } from "#core/contracts/api/status.ts";
import { quorumRisk, quorumWeakness, votingFollowers } from "../contracts/quorum-risk.ts";
import { groupWait } from "./catch-up.ts";
import {
  addressesOf,
  type Group,
  hasPriorities,
  isFollowing,
  type Member,
  nameOf,
  priorityOf,
  refusalsIn,
  uniqueName,
} from "./group.ts";
import { notesOf, pairWarningsOf } from "./group-advice.ts";
import { note } from "./note.ts";
import { figuresOf, plainNote } from "./overview-parts.ts";
import { unlessCut } from "./pairs.ts";
import { planRecovery, votersOf } from "./recovery.ts";
import { idleVoters } from "./removals.ts";

/** Describes the group. A leader that this server can't reach is shown as down. */
export function groupOverview(group: Group): Overview {
  const { leader, removed } = group;
  const witness = leader ?? group.members.find(({ status }) => status !== undefined);
  const order = witness === undefined ? [] : addressesOf(witness);
  const place = ({ address }: Member) => (order.includes(address) ? order.indexOf(address) : 99);
  const members = [...group.members, ...(removed ? [removed] : [])].toSorted(
    (one, other) => place(one) - place(other),
  );
  const nodes = members.map((member) => {
    const leaderPriority = hasPriorities(group) ? priorityOf(member) : undefined;
    const node = nodeOf(member, witness, uniqueName(member, members));
    return leaderPriority === undefined ? node : { ...node, leaderPriority };
  });
  const nameAt = (address: string) => nodes.find((node) => node.address === address)?.name;
  const links = members.flatMap(({ address, status }) =>
    (status?.followers ?? []).flatMap((follower) => {
      const [from, to] = [nameAt(address), nameAt(follower.address)];
      return from && to ? [{ from, to, up: follower.connected }] : [];
    }),
  );
  return {
    partitioned: false,
    leader: (leader && nameAt(leader.address)) ?? null,
    writeQuorum: witness?.status?.writeQuorum ?? null,
    headline: groupHeadline(group),
    warnings: [...absenceNotes(group), ...notesOf(group, {})].map(plainNote),
    nodes,
    links,
  };
}

function nodeOf(member: Member, witness: Member | undefined, name: string): OverviewNode {
  const { address, status, follower } = member;
  const { readOnly = [], learners = [] } = witness?.status ?? {};
  const own = status?.role === "worker" || status?.removed ? undefined : status?.role;
  const voterRole = own ?? (follower ? "follower" : null);
  const role = learners.includes(address) ? "learner" : voterRole;
  return {
    name,
    address,
    role: readOnly.includes(address) ? "read-only" : role,
    state: stateOf(member),
    epoch: status?.epoch ?? null,
    lagEntries: follower?.connected ? follower.lagEntries : null,
    ...(follower?.catchUp && { catchUp: follower.catchUp }),
    partitions: null,
    ...figuresOf(status),
  };
}

function stateOf({ status, follower, isLoading }: Member): OverviewNode["state"] {
  if (follower?.connected && (!follower.synced || status?.catchingUp)) return "catching up";
  if (status !== undefined) return status.ready === false ? "not ready" : "up";
  return follower?.connected ? "up" : isLoading ? "not ready" : "down";
}

/**
 * Notes on members that are down or cut off. Only the console needs them, because `kvnode status`
 * shows such members in its table.
 */
function absenceNotes(group: Group): Note[] {
  const { members, leader } = group;
  const refused = refusalsIn(group).map(({ to }) => to);
  const away = members.filter(
    ({ follower, address }) => follower?.connected === false && !refused.includes(address),
  );
  const names = (some: readonly Member[]) =>
    list(some.map((one) => nodeInSentence(uniqueName(one, members))));
  const down = away.filter(({ status, isLoading }) => status === undefined && !isLoading);
  const cut = away.filter(({ status }) => status !== undefined);
  if (leader?.status?.ready === false) return [];
  return [
    down.length > 0 &&
      note(`Start ${names(down)}. Replace or remove a member that is permanently lost.`),
    cut.length > 0 && note(`Check the network between the leader and ${names(cut)}.`),
  ].filter((one) => one !== false);
}

/** Reports the most serious condition. The notes say what to do about it. */
export function groupHeadline(group: Group): Finding {
  const { members, leader, removed } = group;
  const statuses = members.flatMap(({ status }) => status ?? []);
  if (removed !== undefined) {
    return { tone: "bad", title: "Not a member.", sentence: removed.status?.reason ?? "" };
  }
  if (leader?.status === undefined) return withoutLeader(group, statuses);
  const { ready, reason } = leader.status;
  if (ready === false) {
    const sentence = groupWait(group) ?? reason ?? "";
    return { tone: "bad", title: "Writes are refused.", sentence };
  }
  if (statuses.some(({ possibleLoss }) => possibleLoss.length > 0)) {
    const sentence = "The warnings below say which.";
    return { tone: "bad", title: "Writes may have been lost.", sentence };
  }
  const stopped = idleVoters(members).find(({ status }) => status?.removed);
  if (stopped !== undefined) {
    const title = `${nodeAsSubject(nameOf(stopped))} does not vote.`;
    return { tone: "bad", title, sentence: stopped.status?.reason ?? "" };
  }
  if (statuses.some(({ ignoredReports }) => ignoredReports !== undefined)) {
    const sentence = "The warnings below say which node.";
    return { tone: "warn", title: "A node outside the group reports removals.", sentence };
  }
  return unlessCut(withLeader(leader.status, members), pairWarningsOf(group));
}

function withoutLeader(group: Group, statuses: readonly StatusAnswer[]): Finding {
  const following = statuses.find(isFollowing);
  if (following !== undefined) {
    const sentence = `${nodeAsSubject(following.node)} still follows ${following.leader}.`;
    return { tone: "warn", title: "The leader is not responding.", sentence };
  }
  const title = isElecting(group) ? "An election is in progress." : "There is no leader.";
  return { tone: "bad", title, sentence: "Writes are refused until a node leads." };
}

/**
 * Whether an election is in progress and can succeed. The role alone does not tell, because a node
 * stays a candidate while it waits for votes that it can't get.
 */
function isElecting(group: Group): boolean {
  if (refusalsIn(group).length > 0) return false;
  return votersOf(group.members).some((voter) => {
    const { votesLacking, followersLacking } = planRecovery(group.members, voter);
    // Also check whether the candidate is waiting for nodes. It may be cut off from nodes that do
    // respond to this survey.
    const { role, cause } = voter.status;
    const isWaiting = (cause?.waitsFor?.length ?? 0) > 0;
    return role === "candidate" && votesLacking + followersLacking === 0 && !isWaiting;
  });
}

function withLeader(status: StatusAnswer, all: readonly Member[]): Finding {
  const { members, automaticFailover = false } = status;
  const writeQuorum = status.writeQuorum ?? 0;
  const voters = count(votingFollowers(status).length, "follower");
  const sentence = `A write waits for ${writeQuorum} of ${voters}.`;
  const down = all.filter(({ follower }) => follower?.connected === false);
  const missing = down.length > 0 ? down : all.filter(({ follower }) => follower?.synced === false);
  if (missing.length > 0) {
    const names = missing.map((one) => uniqueName(one, all));
    const who = `${nodeAsSubject(...names)} ${names.length === 1 ? "is" : "are"}`;
    const title = `${who} ${down.length > 0 ? "not connected" : "catching up"}.`;
    const aside = `"leader" is only a name; ${nodeInSentence(status.node)} leads now. `;
    return { tone: "warn", title, sentence: (names.includes("leader") ? aside : "") + sentence };
  }
  const setup = { nodes: members.length, writeQuorum, automaticFailover };
  if (quorumRisk(setup)) return { tone: "warn", title: "No safe failover.", sentence };
  if (quorumWeakness(setup)) {
    return { tone: "warn", title: "The write quorum does not suit this group.", sentence };
  }
  return { tone: "ok", title: "Healthy.", sentence };
}
