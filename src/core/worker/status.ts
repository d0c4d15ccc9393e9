/** The status of a worker and its replicas. */

import type { ReplicaStatus, ReplicaUpkeep, WorkerStatus } from "../contracts/api/status.ts";
import type { Assignment } from "../contracts/protocol/assignment.ts";
import type { Group } from "../replication/group/group.ts";
import type { Node } from "../replication/node/node.ts";
import { sumOver } from "../routing/replicas.ts";
import { isSynced, type ReadinessOptions } from "./readiness.ts";
import { routeOf } from "./refusals.ts";

/** Returns the worker's status. Its cost depends on the number of replicas, not of keys. */
export function workerStatusOf({ node, map, controller, contact }: ReadinessOptions): WorkerStatus {
  const { settings, lab, durable } = node;
  const how = contact();
  const groups = [...node.groups].sort(([one], [other]) => one - other);
  const partitions = groups.map(([partition, group]): ReplicaStatus => {
    const assignment = map.get(partition);
    const { leads, blank, synced: generation } = group.report();
    return {
      partition,
      generation: assignment?.generation ?? generation,
      role: roleOf(group, assignment, settings.nodeId),
      primary: routeOf(partition, assignment).primary ?? null,
      synced: isSynced(node, partition, assignment?.primary ?? ""),
      blank,
      ...group.watermarks,
      keys: group.replica.keys,
      ...group.upkeep,
      followers: (leads?.followers ?? []).map(({ worker, connected, synced, lagEntries }) => {
        return { worker, connected, synced, lagEntries, ...viewOf(group, worker) };
      }),
    };
  });
  return {
    node: settings.nodeId,
    role: "worker",
    controller: controller(),
    controllerState: how.state,
    controllerReason: how.reason ?? null,
    cluster: map.cluster ?? null,
    minDelayMs: lab.minDelayMs,
    maxDelayMs: lab.maxDelayMs,
    durable,
    disk: node.disk.status,
    ...node.disk.roomStatus,
    keys: partitions.reduce((sum, { keys }) => sum + keys, 0),
    primaries: partitions.filter(({ role }) => role === "primary").length,
    partitions,
    possibleLoss: groups.flatMap(([, { possibleLoss }]) => possibleLoss),
    ...node.builds.level.status,
    ...node.reachability.status,
    memory: node.memory.status,
    ...upkeepOf(node),
  };
}

/** The maintenance totals of all replicas. A replica without a primary is not "catching up". */
export function upkeepOf(node: Node): ReplicaUpkeep {
  const following = [...node.groups.values()].filter(({ follower }) => follower.leadership);
  return {
    tombstones: sumOver(node, ({ upkeep }) => upkeep.tombstones),
    tombstoneBytes: sumOver(node, ({ upkeep }) => upkeep.tombstoneBytes),
    repairedKeys: sumOver(node, ({ upkeep }) => upkeep.repairedKeys),
    catchingUp: following.some(({ upkeep }) => upkeep.catchingUp),
    rebuilding: following.some(({ upkeep }) => upkeep.rebuilding),
    rolledBack: node.groups.values().some(({ rolledBack }) => rolledBack),
  };
}

function viewOf({ leader, links }: Group, worker: string) {
  const index = links?.peers.findLastIndex(({ peer }) => peer?.node === worker) ?? -1;
  if (index < 0 || leader === undefined) return { full: false };
  return { full: leader.followerView(index).full, ...leader.catchUpOf(index) };
}

function roleOf(
  group: Group,
  assignment: Assignment | undefined,
  worker: string,
): ReplicaStatus["role"] {
  if (group.leader !== undefined) {
    return "primary";
  }
  if (group.role === "candidate") {
    return "candidate";
  }
  const isOne = (copies: Assignment["members"] | undefined) =>
    copies?.some((copy) => copy.worker === worker) === true;
  if (isOne(assignment?.learners)) {
    return "learner";
  }
  return isOne(assignment?.members) ? "replica" : "away";
}
