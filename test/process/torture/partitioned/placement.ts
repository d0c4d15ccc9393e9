/** Checks the placement of replicas, independently of the controller's own plan. */

import type { PartitionView } from "#core/contracts/api/status.ts";
import { partitionSeed, scoreOf, workerSeed } from "#core/contracts/protocol/placement.ts";
import { waitUntil } from "../../../support/runner/wait-until.ts";
import type { RestartableNode } from "../restartable-node.ts";
import type { ClusterNodes, ClusterStatus } from "./cluster-nodes.ts";

/** Returns the IDs of the workers that should hold this partition, highest score first. */
export function idealOf(
  partition: number,
  workers: readonly string[],
  replicas: number,
): readonly string[] {
  const scoreOfWorker = (id: string) => scoreOf(partitionSeed(partition), workerSeed(id));
  return [...workers]
    .sort((one, other) => scoreOfWorker(other) - scoreOfWorker(one) || (one < other ? -1 : 1))
    .slice(0, replicas);
}

/** Returns the IDs of the voting members, excluding learners and absent former members. */
export function membersOf({ members }: PartitionView): readonly string[] {
  return members.filter(({ role }) => role === "primary" || role === "replica").map(({ id }) => id);
}

/** Describes the first deviation from the ideal placement, if there is one. */
export function misplaced(
  { workers, partitions, moving }: ClusterStatus,
  expected: {
    readonly up: readonly string[];
    readonly replicas: number;
    readonly partitions: number;
  },
): string | undefined {
  const up = workers.filter(({ status }) => status === "up").map(({ id }) => id);
  if (up.length !== expected.up.length || !expected.up.every((id) => up.includes(id))) {
    return `the workers that are up are ${up.join(", ")}, but should be ${expected.up.join(", ")}`;
  }
  if (partitions.length !== expected.partitions) return `${partitions.length} partitions`;
  for (const view of partitions) {
    const { partition, state, primary } = view;
    const ideal = idealOf(partition, up, expected.replicas);
    const members = membersOf(view);
    const where = `partition ${partition} (${state}) is on ${members.join(", ")}`;
    if (state !== "ok") return `${where}: ${JSON.stringify(view)}`;
    if (members.length !== ideal.length || !ideal.every((id) => members.includes(id))) {
      return `${where}, but should be on ${ideal.join(", ")}`;
    }
    if (primary !== ideal[0]) return `${where}; its primary is ${primary} and not ${ideal[0]}`;
  }
  return moving.length === 0 ? undefined : "partitions are still moving";
}

/** Waits until exactly these workers are up, and all replicas are placed on them. */
export function untilPlaced(
  nodes: ClusterNodes,
  workers: Iterable<RestartableNode>,
  timeoutMs: number,
): Promise<ClusterStatus> {
  const expected = { ...nodes.settings, up: Array.from(workers, ({ id }) => id) };
  const placed = async () => {
    const status = await nodes.status();
    const problem = status ? misplaced(status, expected) : "the controller does not respond";
    if (problem !== undefined) throw new Error(problem);
    return status;
  };
  return waitUntil(placed, { what: "all replicas to be placed", timeoutMs, intervalMs: 50 });
}
