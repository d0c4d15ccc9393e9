/** The status and readiness of a group member. */

import type { ErrorCode } from "#base/errors.ts";
import type { NodeStatus } from "../../contracts/api/status.ts";
import type { Readiness } from "../../contracts/interfaces/service.ts";
import { generationOf } from "../../entries/formats/epoch.ts";
import { type GroupMember, isVoter } from "../../entries/group/membership.ts";
import { type Explanation, explanationOf } from "../../replication/membership/advice.ts";
import { whyLeaderless } from "../../replication/node/leaderless.ts";
import type { Node } from "../../replication/node/node.ts";
import { notReady } from "../refusals.ts";

export function statusOf(node: Node): NodeStatus {
  const { settings, lab, durable, group, journal } = node;
  const { leader, record, links } = group;
  const { core } = group.follower;
  const { members } = group.roster;
  const { savedFiles, applicants } = node;
  const cannotJoin = applicants.refused;
  const ignoredReports = group.roles.findings.ignoredReports.warnings;
  const pendingQuorum = node.quorumSetting?.pending;
  const followers =
    leader &&
    members.flatMap((member) => {
      const index = links?.indexOf(member.slot) ?? -1;
      const { address } = member;
      const { peer, disk = null } = links?.peers[index] ?? {};
      const view = { ...leader.followerView(index), ...leader.catchUpOf(index) };
      const name = peer?.node ?? (member.name || address);
      const role = isVoter(member) ? {} : { learner: true };
      return index < 0 ? [] : [{ node: name, address, disk, ...view, ...role }];
    });
  return {
    node: settings.nodeId,
    role: group.role,
    leader: group.leaderAddress,
    epoch: generationOf(leader?.epoch ?? core.contents.epoch),
    synced: leader !== undefined || core.synced,
    ...group.watermarks,
    writeQuorum: group.quorum?.writes ?? null,
    ...(pendingQuorum !== undefined && { pendingQuorum }),
    ...lab,
    keys: group.replica.visibleKeys,
    ...group.upkeep,
    followers: followers ?? [],
    blank: group.empty,
    durable,
    promised: generationOf(record.promised),
    members: group.roster.voterAddresses,
    learners: addressesOf(members.filter((member) => !isVoter(member))),
    readOnly: addressesOf(members.filter(({ role }) => role === "read-only")),
    waiting: applicants.waiting.filter((one) => !members.some(({ address }) => address === one)),
    ...(Object.keys(cannotJoin).length > 0 && { cannotJoin }),
    ...(savedFiles.length > 0 && { savedFiles }),
    removed: group.roster.removed,
    ...(Object.keys(ignoredReports).length > 0 && { ignoredReports }),
    names: node.builds.namesOf(addressesOf(members)),
    refusals: refusalsOf(node),
    ...node.reachability.status,
    groupId: record.identity?.groupId ?? null,
    electionQuorum: group.quorum?.elections ?? null,
    ledLast: !group.empty && record.led === record.syncedEpoch,
    possibleLoss: group.possibleLoss,
    automaticFailover: settings.failoverMs !== undefined,
    ...(settings.failoverMs !== undefined && { leaderPriority: settings.leaderPriority }),
    storageFailed: journal.failure !== undefined,
    disk: node.disk.status,
    ...node.disk.roomStatus,
    ...node.builds.level.status,
    memory: node.memory.status,
  };
}

/**
 * Why other nodes have recently refused this node's links, by address. Nodes that have connected
 * since are left out. The result is empty on a follower that has a leader, because such a follower
 * dials nobody.
 */
function refusalsOf({ group, refusals, settings }: Node): Record<string, string> {
  if (group.follower.leadership !== undefined) return {};
  const isMissing = ([address]: [string, string]) =>
    group.leader === undefined ||
    group.links?.peers.some((peer) => peer.address === address && !peer.connected);
  // A node dials its own address only for a member that had it before, which no setting can fix.
  const ofOthers = Object.entries(refusals.recent).filter(
    ([address]) => address !== settings.address,
  );
  return Object.fromEntries(ofOthers.filter(isMissing));
}

function addressesOf(members: readonly GroupMember[]): string[] {
  return members.map(({ address }) => address);
}

/** A leader is ready if it accepts writes, and a follower if it has caught up with its leader. */
export function readinessOf(node: Node): Readiness {
  const { journal, group } = node;
  if (node.stopping) return notReady("This node is stopping.", "stopping");
  const { kind, advice, needsOperator } = node.standing;
  if (journal.failure !== undefined) {
    const { message } = journal.failure;
    // A full disk may also be the reason for the advice, which then says more.
    return explained(
      advice?.reason.includes(message) ? advice : { reason: message },
      "storage_failed",
    );
  }
  // A founder that waits for others may just be unable to link to them.
  const mayLackLinks = kind === "waiting to found" && !needsOperator;
  if (advice !== undefined && !mayLackLinks) return explained(advice);
  const { tooSlow } = node;
  if (tooSlow !== undefined) return notReady(tooSlow, "overloaded");
  if (group.leader !== undefined) {
    const { refusal } = group.leader;
    return refusal === undefined ? { ready: true } : notReady(refusal.message, refusal.code);
  }
  if (group.pauseReason !== undefined) {
    return notReady(group.pauseReason);
  }
  if (group.follower.leadership === undefined) return explained(whyNoLeader(node));
  const { cannotForward } = node.reachability;
  if (cannotForward) return notReady(cannotForward, "recovering", { cannotForward: true });
  if (!group.follower.core.catchingUp) return { ready: true };
  const reason =
    "This node is catching up with its leader; reads here may miss recent writes until it " +
    "is done.";
  return notReady(reason);
}

function whyNoLeader(node: Node): Explanation {
  const [refused] = Object.entries(refusalsOf(node));
  if (refused !== undefined) {
    return { reason: `This node has no leader, and can't link to ${refused.join(": ")}.` };
  }
  const { waitsFor } = node.group;
  return waitsFor === undefined ? whyLeaderless(node.asFollower()) : explanationOf(waitsFor);
}

function explained({ reason, ...cause }: Explanation, error: ErrorCode = "recovering"): Readiness {
  return notReady(reason, error, Object.keys(cause).length > 0 ? cause : undefined);
}
