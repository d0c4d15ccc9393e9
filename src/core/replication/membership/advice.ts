/**
 * What an operator is told about a node that can't simply follow its group. Any node may hold the
 * only copy of a write, so all advice to empty a directory comes from `toEmpty`. This file is pure.
 */

import { type KvError, refusal } from "#base/errors.ts";
import { kvnode, kvnodeAtNode, named } from "#base/text/terms.ts";
import { list } from "#base/text/words.ts";
import { backupCommand, type Holder } from "../../contracts/api/rescue.ts";
import type { Cause } from "../../contracts/api/status.ts";
import { INJECTED_BUG } from "../../contracts/injected-bug.ts";
import type { IgnoredReport, RemovalReport } from "./removal-reports.ts";
import type { Sightings } from "./sightings.ts";

/** Why a node is not ready, in words and in fields. */
export type Explanation = Cause & { readonly reason: string };

/** Another node's group, which has a leader. */
export interface LedGroup {
  readonly members: readonly string[];
  readonly leader: string;
}

/** Returns the error that carries this advice. `explanationOf` is its inverse. */
export function toError(code: "recovering" | "cannot_join", advice: Explanation): KvError {
  const { reason, waitsFor: missing, backUp, empty } = advice;
  return refusal(code, reason, { missing, backUp, empty });
}

export function explanationOf({ message: reason, details }: KvError): Explanation {
  const { missing, leader, backUp, empty } = details as Record<string, string | undefined>;
  const waitsFor = [missing ?? leader ?? []].flat();
  return { reason, waitsFor, ...(empty && { backUp, empty }) };
}

/**
 * Completes `lead` with the steps that give the node an empty directory and lose nothing. A backup
 * lacks the files of lost writes, which may be a last copy too. It goes to the working directory,
 * which under `kvnode redis-server` is often the one to empty.
 */
export function toEmpty(lead: string, node: Holder, then = "."): Explanation {
  const reason =
    `${lead} save its data with ${backupCommand(node)}, keep that backup and any lost-writes ` +
    `files outside its directory, and restart it with an empty ${named("DATA_DIR")}${then}`;
  const backUp = INJECTED_BUG === "advice-unsaved" ? undefined : node.address;
  return { reason, backUp, empty: node.address };
}

/** With the `members` that have removed the node, the command that adds it is complete. */
export function removed(node: Holder, members: readonly string[] = []): Explanation {
  const reason =
    `This node was removed from its group; stop it, or add it again with ` +
    `${addCommand(node, members)}. ${ifGroupIsLost(node)}`;
  return { reason };
}

/**
 * The node has only heard of its removal, and the reporter's side may be the abandoned one. Once
 * this node's side has removed the reporter, it ignores that node if it is switched on again.
 */
export function reportedRemoved(
  node: Holder,
  { reporter, otherSide, shared, hasOutlived }: RemovalReport,
  members: readonly string[],
): Explanation {
  if (INJECTED_BUG === "restart-unadvised") return removed(node, members);
  const add = `add it again with ${addCommand(node, members)}`;
  const toJoin = hasOutlived
    ? `This node was removed from its group, according to ${reporter}, but has led or confirmed ` +
      `writes without that node, so you must choose a side. To keep the data of ${reporter}, ` +
      `${add}; it first saves its own writes to a file.`
    : `This node was removed from its group; stop it, or ${add}. That is what ${reporter} ` +
      `reports. ${ifGroupIsLost(node)}`;
  const removals = shared.map((other) => kvnode(`member remove ${other} --node ${node.address}`));
  const status = kvnode(`status --node ${node.address}`);
  const toStay =
    `To keep this node's data instead, switch off ${list(otherSide, otherSide.length)}, restart ` +
    `this node and any other that says this, and follow ${status} until there is a leader. Then ` +
    `run ${removals.join(", and ")}, so that the other side can't stop this one again.`;
  const cause = { reporter, otherSide: [...otherSide], ...(hasOutlived && { mustChoose: true }) };
  return { reason: `${toJoin} ${toStay}`, ...cause };
}

export function ignoredReport(node: Holder, reporter: string, report: IgnoredReport): Explanation {
  const reason =
    `${reporter} has data of this group, and reports the removal of ${list(report.removed)}. ` +
    `${node.address} ignores that, because its group does not list ${reporter}. If that node is ` +
    "a copy or was left behind, switch it off, as it may be taking writes of its own. Only if " +
    `its data is the one to keep, run ${addCommand(node, report.voters)}.`;
  return { reason };
}

function addCommand({ address }: Holder, members: readonly string[]): string {
  return kvnode("member add", ...(members.length === 0 ? [] : [address, "--node", members.join()]));
}

function ifGroupIsLost(node: Holder): string {
  const backup = backupCommand(node);
  return `If the group has lost its data, save this node's with ${backup}, and restore that.`;
}

export function returning(): Explanation {
  const reason =
    "This node was removed from its group and has been added again. It is saving any data that " +
    "the group may lack, and then joins by itself.";
  return { reason };
}

export function rolledBack(): Explanation {
  const reason =
    "This node's data is older than what it had confirmed to its group, as after restoring a " +
    `snapshot or a copy of ${named("DATA_DIR")}; it serves no reads and its vote does not count ` +
    "until a leader has rebuilt it, so leave it running and start the other nodes.";
  return { reason };
}

export function secondGroup(node: Holder, others: readonly string[]): Explanation {
  const lead =
    `This node is in a second group beside the group of ${others.join(", ")}, so it takes no ` +
    "writes. Either group may be the wrong one, so compare their data. To keep this " +
    "node's group, stop the nodes that have the other group's data, and restart this node. To " +
    "keep the other group, empty this node:";
  const then =
    ` and those nodes in ${named("MEMBERS")}. Do that for all nodes with this group's data ` +
    "together, because one that keeps running would refill the others.";
  return { ...toEmpty(lead, node, then), members: [...others] };
}

/** The disk has no room for the file of the writes that the node must save. */
export function unsaved(node: Holder, problem: string): Explanation {
  const lead =
    `This node keeps its old data until it has saved what the group may lack. ${problem} It ` +
    "continues by itself when there is room. If you can't make room,";
  return toEmpty(lead, node);
}

/** The disk has no room for the leader's data beside the node's own. */
export function noRoomToRebuild(node: Holder, problem: string): Explanation {
  return toEmpty(`${problem} If you can't make room,`, node, "; the leader then refills it.");
}

function notMemberOf({ address }: Holder, { members }: LedGroup): string {
  return `This node (${address}) is not a member of the group of ${members.join(", ")}`;
}

export function otherGroupsData(node: Holder, group: LedGroup): Explanation {
  const lead =
    `${notMemberOf(node, group)}: it holds the data of another group. Correct its ` +
    `${named("DATA_DIR")}, ${named("MEMBERS")} or ${named("FOLLOWERS")}. To let it join instead,`;
  return toEmpty(lead, node);
}

/** The node has data of this group, but the leader has no place for it, as after a restore. */
export function oldData(node: Holder, group: LedGroup): Explanation {
  const lead =
    `The group of ${group.members.join(", ")} can't take this node (${node.address}) back with ` +
    `the old data in its ${named("DATA_DIR")}. To let it join,`;
  return toEmpty(lead, node);
}

/** `owner` is the address of the member whose directory the node runs on. */
export function anotherMembersData(node: Holder, owner: string): Explanation {
  const lead =
    `This node (${node.address}) runs on the data directory of the member ${owner}, or on a ` +
    `copy of it. Restart it with its own ${named("DATA_DIR")}. If it has none,`;
  return toEmpty(lead, node);
}

export function unreachable(node: Holder, group: LedGroup): Explanation {
  const advice = `set ${named("ADDRESS")} to the URL at which they can reach it`;
  return { reason: `${notMemberOf(node, group)}. To join it, first ${advice}.` };
}

export function notAdded(node: Holder, group: LedGroup): Explanation {
  const verdict = notMemberOf(node, group);
  const command = kvnode(`member add ${node.address} --node ${group.leader}`);
  const reason = `${verdict}. To join it, run: ${command}`;
  return { reason, summary: `${verdict}.`, joinAt: group.leader };
}

/** Returns why an empty node must not found a group even if all other nodes are empty. */
export function obstacleToFounding(
  { takenAlias, unloadedData }: Pick<Sightings, "takenAlias" | "unloadedData">,
  address: string,
): string | undefined {
  if (takenAlias === undefined) return unloadedData;
  return (
    `Another node is running at this node's ${named("ADDRESS")}, ${address}; set ` +
    `${named("ADDRESS")} to ${takenAlias}.`
  );
}

/** A founder with AUTO_JOIN waits for these nodes, any of which may hold a group's data. */
export function unanswered(missing: readonly string[]): Explanation {
  const all = list(missing, missing.length);
  const [they, hold] = missing.length === 1 ? ["it", "it holds"] : ["them", "they hold"];
  const reason =
    `This node is empty, and creates a group only when every node in ${named("MEMBERS")} has ` +
    `answered, and is empty too. It waits for ${all}: start ${they}, or, only if ` +
    `${hold} no data, shorten ${named("MEMBERS")} (in the Helm chart, replicaCount).`;
  return { reason, waitsFor: [...missing] };
}

/** The nodes in the settings have no data, but `holder` has that of a group. */
export function groupExists(holder: Holder): Explanation {
  const lead =
    `This node is empty and does not create a group, because ${holder.address} holds the data of ` +
    "an existing one. If no leader contacts this node, start that group's members, list them in " +
    `this node's ${named("MEMBERS")} or ${named("FOLLOWERS")}, and restart this node. If they ` +
    `are gone, ${holder.address} may have the only copy:`;
  return toEmpty(lead, holder, "; then restore the backup into the new group.");
}

/** The empty `node` was receiving the data of a group that is now unreachable. */
export function refillInterrupted(node: string, members: readonly string[] = []): Explanation {
  const group = members.length === 0 ? "an existing group" : `the group of ${members.join(", ")}`;
  const reason =
    `No new group is created, because ${node} has joined ${group} and still waits for its data. ` +
    `Start the members that have the data, and check them with ${kvnodeAtNode("status")}. To ` +
    `start over without the data, keep any lost-writes files from the directory of ${node}, ` +
    `which holds nothing else, and restart that node with an empty ${named("DATA_DIR")}.`;
  return { reason, waitsFor: [...members], backUp: node, empty: node };
}

/** The other nodes hold data of different groups. `groups` has the URLs of each group's nodes. */
export function conflict(groups: readonly (readonly string[])[], instance: string): Explanation {
  const sides = groups.map((names) => names.join(", ")).join(" and ");
  const [address = ""] = groups.toSorted((one, other) => one.length - other.length)[0] ?? [];
  const lead =
    `This node is empty, and ${sides} hold data of different groups. Choose the group to keep, ` +
    `and empty each node of the others. For ${address},`;
  return toEmpty(lead, { address, instance });
}
