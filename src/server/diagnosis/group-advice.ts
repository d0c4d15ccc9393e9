/** The advice for a group. Every command in it succeeds as printed. */

import { isLoopback, withoutHttps } from "#base/endpoints/loopback.ts";
import { maxOf } from "#base/structures/arrays.ts";
import { kvnodeAtNode, named } from "#base/text/terms.ts";
import { anyOf, list, nodeAsSubject, nodeInSentence } from "#base/text/words.ts";
import type { Note } from "#core/contracts/api/overview.ts";
import type { LevelStatus, StatusAnswer } from "#core/contracts/api/status.ts";
import {
  quorumRisk,
  quorumWeakness,
  safestQuorum,
  votingFollowers,
} from "../contracts/quorum-risk.ts";
import { groupWait } from "./catch-up.ts";
import { clockWarnings } from "./clocks.ts";
import { type Group, isFollowing, type Member, nameOf, refusalsIn, uniqueName } from "./group.ts";
import {
  memberCommand,
  note,
  notReady,
  promoteCommand,
  quorumCommand,
  repairs,
  reportsOf,
  staleBackupCommand,
  type TlsFlags,
} from "./note.ts";
import { pairWarnings } from "./pairs.ts";
import { pendingQuorumNotes } from "./pending-quorum.ts";
import { type Answering, planRecovery, type Recovery, rolledBackOf, votersOf } from "./recovery.ts";
import { choiceOfSides, removalWarnings } from "./removals.ts";
import { resourceWarnings } from "./resources.ts";

const ACCEPT_LOSS = "accept that acknowledged writes may be lost";
const UNKNOWN_HOSTS =
  "Nodes whose hosts are not found here may be running. If they are containers, run kvnode " +
  "status in one of them before you follow this advice.";
const correctLinks = () =>
  "Writes are refused. Correct or stop the nodes that can't be linked, " +
  `and run ${kvnodeAtNode("status")} again.`;

/**
 * Explains how the group can accept writes again. Returns undefined if it needs no help, or if no
 * member with data responds. In that case, only the nodes' own reasons for not being ready are
 * known.
 */
export function recoveryAdvice(group: Group, flags: TlsFlags): Note | undefined {
  const advice = adviceWithoutWaiting(group, flags);
  const choice = advice && choiceOfSides(group);
  if (choice !== undefined) return choice;
  // The advice assumes that silent nodes are stopped, and that responding ones can connect to each
  // other. Neither holds if nodes reject each other's links.
  if (advice !== undefined && refusalsIn(group).length > 0) return note(correctLinks());
  const loading = group.members.filter(({ isLoading }) => isLoading).map(({ address }) => address);
  // A forced command would give up writes that a node which is still loading may hold.
  const isForced = advice?.commands.some((command) => / --force(-unclean)?$/.test(command));
  if (advice === undefined || !isForced) return advice;
  if (loading.length > 0) return note(waitForLoading(loading));
  const mayBeOutside = group.members.some(({ isHostUnknown }) => isHostUnknown);
  return mayBeOutside ? note(`${UNKNOWN_HOSTS} ${advice.message}`, ...advice.commands) : advice;
}

export function waitForLoading(nodes: readonly string[]): string {
  return `Wait for ${list(nodes)} to finish loading, and run ${kvnodeAtNode("status")} again.`;
}

function adviceWithoutWaiting(group: Group, flags: TlsFlags): Note | undefined {
  const voters = votersOf(group.members);
  const leader = voters.find(({ address }) => address === group.leader?.address);
  if (leader !== undefined) return withLeader(planRecovery(group.members, leader), flags);
  const [best] = [
    ...voters.filter((one) => !hasWrongData(one)),
    ...voters,
    ...rolledBackOf(group.members),
  ];
  if (best === undefined) return leaderOutOfReach(group) ?? lastCopies(group, flags);
  const problem = group.leader ? "The leader's disk has failed" : "There is no leader";
  return (
    leaderOutOfReach(group) ??
    differentGroups(voters, flags) ??
    wrongDirectories(group) ??
    withoutLeader(problem, planRecovery(group.members, best), flags)
  );
}

/** Explains why the leader did not respond here, although its followers are in contact with it. */
function leaderOutOfReach({ members, leader }: Group): Note | undefined {
  const following = members.find(({ status }) => isFollowing(status));
  if (leader !== undefined || following === undefined) return undefined;
  const problem = members.find(({ address }) => address === following.status?.leader)?.problem;
  return note(problem ?? `A leader has just been elected; run ${kvnodeAtNode("status")} again.`);
}

/**
 * Advice for voters that hold data of different groups. Its commands only save data, because
 * only the operator knows which to keep.
 */
function differentGroups(voters: readonly Answering[], flags: TlsFlags): Note | undefined {
  const known = voters.filter(({ status }) => status.groupId);
  const groups = [...Map.groupBy(known, ({ status }) => status.groupId).values()];
  if (groups.length < 2) return undefined;
  const sides = groups.map((nodes) => `(${nodes.map(({ address }) => address).join(", ")})`);
  return note(
    `There is no leader, and ${list(sides)} hold data of different groups. Choose the group to ` +
      "keep. Save the data of each node of the others with its command below, keep that " +
      "backup and any lost-writes files outside its directory, and restart it with an empty " +
      `${named("DATA_DIR")}:`,
    ...known.map((node) => backupOf(node, flags)),
  );
}

function hasWrongData({ status }: Member): boolean {
  return status?.cause?.empty !== undefined && !status.blank;
}

/** Advice if an election needs nodes that run on a wrong directory, and so can't vote. */
function wrongDirectories({ members, leader }: Group): Note | undefined {
  const wrong = votersOf(members).filter(hasWrongData);
  if (leader !== undefined || wrong.length === 0) return undefined;
  const others = members.filter((member) => !hasWrongData(member));
  const [best] = votersOf(others);
  if (best !== undefined && planRecovery(others, best).votesLacking === 0) return undefined;
  const nodes = list(wrong.map(({ address }) => address));
  const again = `run ${kvnodeAtNode("status")} again`;
  return note(`There is no leader. Follow the advice above for ${nodes}, and ${again}.`);
}

/** Advice if only nodes that can't lead have data, such as removed or read-only ones. */
function lastCopies({ members, removed, leader }: Group, flags: TlsFlags): Note | undefined {
  const holders = [...members, ...(removed ? [removed] : [])].filter(
    (node): node is Answering => node.status?.rolledBack === true || node.status?.blank === false,
  );
  if (leader !== undefined || holders.length === 0) return undefined;
  if (holders.some(({ status }) => status.storageFailed)) return undefined;
  return note(
    "No voter with data responds; start the voters. If their data is gone, the nodes below have " +
      "the last copies. Save those, keep each backup and any lost-writes files outside their " +
      `directories, restart them with an empty ${named("DATA_DIR")}, and restore the newest ` +
      "backup into the new group:",
    ...holders.map((node) => backupOf(node, flags)),
  );
}

/** The file's name differs for different data, because a backup replaces an existing file. */
function backupOf({ url, status }: Answering, flags: TlsFlags): string {
  const { groupId, promised, watermark, keys } = status;
  const file = `${groupId}-${promised}-${watermark}-${keys}.kvbackup`;
  return staleBackupCommand({ ...flags, node: url }, file);
}

function withLeader(plan: Recovery, flags: TlsFlags): Note | undefined {
  const { leader, followers, followersLacking } = plan;
  if (followersLacking === 0 || leader.status.ready) return undefined;
  const again = leader.status.automaticFailover
    ? ` If it has stepped down by then, run ${kvnodeAtNode("status")} again.`
    : "";
  return note(
    `The leader has too few followers to accept writes: ${bringBack(plan, followersLacking)}.` +
      `${again} If they are permanently lost, lower the write quorum:`,
    quorumCommand({ ...flags, node: leader.url }, followers, true),
  );
}

function withoutLeader(problem: string, plan: Recovery, flags: TlsFlags): Note {
  const { leader, silent, votesLacking, needsForce, followers, followersLacking } = plan;
  const { automaticFailover, leader: last, durable } = leader.status;
  const target = { ...flags, node: leader.url };
  const commands = [
    promoteCommand(target, needsForce),
    ...(followersLacking > 0 ? [quorumCommand(target, followers, true)] : []),
  ];
  const advise = (rest: string) => note(`${problem}${rest}:`, ...commands);
  const bring = bringBack(plan, Math.max(votesLacking, followersLacking));
  const loss =
    ACCEPT_LOSS + (leader.status.catchingUp ? `. ${midCatchUp(leader.status.node)}` : "");
  if (needsForce) {
    return advise(
      durable
        ? `, and a safe election needs more nodes: ${bring}. If that is impossible, ${loss}`
        : `, and a safe election needs more nodes: reconnect ${anyOf(silent, votesLacking)} if ` +
            `still running. A stopped node has lost its data; in that case, ${loss}`,
    );
  }
  if (followersLacking > 0) {
    return advise(
      `, and writes need more nodes: ${bring}. If that is impossible, promote a node and lower ` +
        "the write quorum",
    );
  }
  if (automaticFailover) {
    return advise(
      ", but enough nodes are running to elect one. If there is none after " +
        `${named("FAILOVER_TIMEOUT")}, check the network between them, or promote one`,
    );
  }
  if (votesLacking > 0) {
    return advise(`, and too many nodes have lost data. To go on, ${loss}`);
  }
  const canReturn = durable && last !== null && silent.includes(last);
  return advise(canReturn ? `. Start ${last} again, or promote a node` : ". Promote a node");
}

function midCatchUp(node: string): string {
  return (
    `${nodeAsSubject(node)} was in the middle of a catch-up, so it may lack many writes, and ` +
    "parts of collections"
  );
}

/** Says how to get `needed` more working nodes. */
function bringBack({ leader, silent }: Recovery, needed: number): string {
  // A node without a disk restarts empty, and admitting an empty node may need a reply from every
  // member. So without disks, all silent nodes must be started.
  const start = `start ${leader.status.durable ? anyOf(silent, needed) : list(silent)}`;
  if (silent.length >= needed) return start;
  const restore = "restore the disks of the nodes that are empty, rolled back or failing";
  return silent.length === 0 ? restore : `${start}, and ${restore}`;
}

/** A warning if the leader's quorum rules out a safe failover, with a fix if one would work now. */
export function quorumWarning({ leader }: Group, flags: TlsFlags): Note | undefined {
  if (leader?.status === undefined) return undefined;
  const { members, writeQuorum, automaticFailover = false, ready } = leader.status;
  const setup = { nodes: members.length, writeQuorum: writeQuorum ?? 0, automaticFailover };
  const risk = quorumRisk(setup) ?? quorumWeakness(setup);
  if (risk === undefined) return undefined;
  const safest = safestQuorum(setup);
  if (safest === undefined) {
    return note(`warning: ${risk} Automatic failover needs a group of at least three nodes.`);
  }
  // With too few synced followers, raising the quorum would stop writes, and the leader would
  // refuse to lower it. So no command is suggested.
  const synced = votingFollowers(leader.status).filter((one) => one.connected && one.synced).length;
  if (synced < Math.max(safest, setup.writeQuorum) || ready === false) {
    return note(`warning: ${risk} Change it to ${safest} when enough followers are back.`);
  }
  const command = quorumCommand({ ...flags, node: leader.url }, safest, false);
  return note(`warning: ${risk} To change that:`, command);
}

/**
 * Suggests promoting another node if the leader's disk is slow. Without FAILOVER_TIMEOUT, only an
 * operator can move leadership.
 */
export function slowLeaderAdvice({ leader, members }: Group, flags: TlsFlags): Note | undefined {
  if (!leader?.status?.disk?.slow || leader.status.automaticFailover) return undefined;
  const faster = votersOf(members).find(
    ({ status }) => status.ready && status.disk?.slow === false,
  );
  if (faster === undefined) return undefined;
  const { needsForce, followersLacking } = planRecovery(members, faster);
  if (needsForce || followersLacking > 0) return undefined;
  const cause = leader.status.stalls?.memoryShortage ? ", which lacks memory" : "'s slow disk";
  return note(
    `Every write waits for the leader${cause}. To move leadership to a faster one:`,
    promoteCommand({ ...flags, node: faster.url }, false),
  );
}

/**
 * Says why nodes are not ready. A node that waits to be added also gets the command that adds it.
 */
function notReadyNotes(nodes: readonly StatusAnswer[], flags: TlsFlags): Note[] {
  const joining = nodes.flatMap((status) => {
    const { cause: { joinAt: node } = {}, address } = status;
    if (node === undefined || address === null) return [];
    const command = memberCommand({ ...flags, node }, "add", address);
    return reportsOf([status], notReady).map((one) => note(`${one.message} To add it:`, command));
  });
  return [
    ...reportsOf(
      nodes.filter(({ cause }) => !cause?.joinAt),
      notReady,
    ),
    ...joining,
  ];
}

/**
 * Returns the member's status, if any. A node without ADDRESS names itself by a loopback address.
 * Run on another machine, the backup that it advises would save another node's data.
 */
function withReachableAdvice({ url, status }: Member): StatusAnswer[] {
  if (status === undefined) return [];
  const { address, reason } = status;
  if (!reason || !address || !isLoopback(address)) return [status];
  const reachable = (node: string) => (withoutHttps(node) === withoutHttps(address) ? url : node);
  return [{ ...status, reason: reason.replace(/(?<=--node )[^\s`]+/g, reachable) }];
}

/**
 * Names the empty nodes that the leader reports as waiting to be added. They are not members yet,
 * so their own status is not collected.
 */
function waitingNote({ leader }: Group, flags: TlsFlags): Note | undefined {
  const waiting = leader?.status?.waiting ?? [];
  if (leader === undefined || waiting.length === 0) return undefined;
  const verb = waiting.length === 1 ? "is not a member, and waits" : "are not members, and wait";
  return note(
    `${list(waiting)} ${verb} to be added:`,
    ...waiting.map((address) => memberCommand({ ...flags, node: leader.url }, "add", address)),
  );
}

/** Names the members that an incomplete upgrade waits for. */
export function upgradeNote(group: Group): Note | undefined {
  // A refused link has its own advice, which may be to stop all nodes.
  if (refusalsIn(group).length > 0) return undefined;
  const { members, leader } = group;
  const reports = members.flatMap(({ status }) => status ?? []);
  const levelMaxOf = ({ featureLevelMax = 0 }: LevelStatus) => featureLevelMax;
  const newest = maxOf(reports.map(levelMaxOf), 0);
  const isNew = reports.every(({ blank }) => blank);
  if (isNew || reports.some(({ featureLevel = 0 }) => featureLevel === newest)) return undefined;
  // A leader of an old release may be unable to connect to a node just because that node is
  // upgraded.
  const isLeaderOld = leader?.status !== undefined && levelMaxOf(leader.status) < newest;
  const awaited = members.filter(({ status, follower }) =>
    status === undefined
      ? follower?.connected !== true
      : levelMaxOf(status) < newest || (follower?.connected === false && !isLeaderOld),
  );
  return note(incompleteUpgrade(awaited.map(({ address }) => address)));
}

/** The message for a group or cluster whose nodes are not all known to be upgraded. */
export function incompleteUpgrade(awaited: readonly string[]): string {
  const who = awaited.length === 0 ? "" : `: upgrade or start ${list(awaited)}`;
  return `The upgrade is not complete until all nodes have connected with the new release${who}.`;
}

/**
 * Warns about nodes that share a name. The default name `follower` is exempt, because it misleads
 * nobody.
 */
export function sharedNameWarnings({ members }: Group): Note[] {
  return [...Map.groupBy(members, nameOf)].flatMap(([name, same]) => {
    if (same.length < 2 || name === "follower") return [];
    const who = list(same.map(({ address }) => address));
    return note(
      `warning: ${who} share the name ${name}. Restart one with an unused ${named("NODE_ID")}.`,
    );
  });
}

/**
 * Warns about nodes that can't connect to each other. Nodes that reject links because their
 * settings differ are left out, as they get a more specific note.
 */
export function pairWarningsOf(group: Group): Note[] {
  const refused = refusalsIn(group).map(({ to }) => to);
  const others = group.members.filter(({ address }) => !refused.includes(address));
  return pairWarnings(
    others.map((one) => {
      return { ...one, name: uniqueName(one, group.members), isHeard: one.follower?.connected };
    }),
  );
}

/** Names the files of lost writes that no current warning names, as after a restart. */
function earlierSaves({ savedFiles = [], possibleLoss }: StatusAnswer): string[] {
  return savedFiles
    .filter((path) => !possibleLoss.some((warning) => warning.includes(path)))
    .map(
      (path) =>
        `${path} holds data that the group may have lost. To look at it, import it into a ` +
        "separate, empty node; delete the file when you no longer need it.",
    );
}

/**
 * Returns notes on everything that needs attention. The next step comes last, so that it is the
 * last thing printed.
 */
export function notesOf(group: Group, flags: TlsFlags): Note[] {
  const nodes = group.members.flatMap(({ status }) => status ?? []);
  const removed = group.removed?.status;
  // A removed node may hold writes that the group lacks.
  const holders = [...nodes, ...(removed ? [removed] : [])];
  const cannotJoin = Object.values(group.leader?.status?.cannotJoin ?? {});
  // A node on a wrong directory dials the wrong addresses, and its own reason explains that better.
  const isMisplaced = (member: Member) => member.status?.cause?.empty !== undefined;
  const refusals = refusalsIn(group).filter(({ from }) => !isMisplaced(from));
  // Otherwise, do not report why the nodes at either end of a rejected link are not ready, except
  // for the leader. The note on that link, below, explains it better.
  const others = group.members.filter(
    (one) =>
      one === group.leader ||
      isMisplaced(one) ||
      !refusals.some(({ from, to }) => from === one || to === one.address),
  );
  const named = (member: Member) => nodeInSentence(uniqueName(member, group.members));
  const explained = [...others, ...(group.removed ? [group.removed] : [])];
  const wait = groupWait(group);
  return [
    ...notReadyNotes(explained.flatMap(withReachableAdvice), flags),
    ...[...Map.groupBy(refusals, ({ to, reason }) => `${to}: ${reason}`)].map(([what, same]) =>
      note(`No link from ${list(same.map(({ from }) => named(from)))} to ${what}.`),
    ),
    ...removalWarnings(group),
    ...pairWarningsOf(group),
    ...clockWarnings(nodes),
    waitingNote(group, flags),
    ...cannotJoin.map((reason) => note(reason)),
    upgradeNote(group),
    ...sharedNameWarnings(group),
    ...resourceWarnings(nodes),
    ...reportsOf(holders, ({ possibleLoss }) => possibleLoss.map((loss) => `warning: ${loss}`)),
    ...reportsOf(holders, earlierSaves),
    ...reportsOf(nodes, repairs),
    ...pendingQuorumNotes(group, flags),
    quorumWarning(group, flags),
    slowLeaderAdvice(group, flags),
    recoveryAdvice(group, flags),
    wait === undefined ? undefined : note(wait),
  ].filter((note) => note !== undefined);
}
