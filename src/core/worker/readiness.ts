/** A worker is ready when a controller has accepted it and its replicas are synced. */

import { kvnodeAtNode } from "#base/text/terms.ts";
import type { Readiness } from "../contracts/interfaces/service.ts";
import { replicasOf } from "../contracts/protocol/assignment.ts";
import type { Node } from "../replication/node/node.ts";
import { notReady } from "../routing/refusals.ts";
import type { ControllerContact } from "./heartbeats.ts";
import { firstFew, notRegistered } from "./refusals.ts";
import type { WorkerMap } from "./worker-map.ts";

export interface ReadinessOptions {
  readonly node: Node;
  readonly map: WorkerMap;
  /** The controller's URL, for messages. */
  readonly controller: () => string;
  readonly contact: () => ControllerContact;
}

/**
 * Whether the worker is ready. Learners must be synced too, so that a rolling restart waits until
 * each worker has fully caught up.
 */
export function readinessOf({ node, map, controller, contact }: ReadinessOptions): Readiness {
  if (node.stopping) {
    return notReady("This worker is stopping.", "stopping");
  }
  if (node.journal.failure !== undefined) {
    return notReady(node.journal.failure.message, "storage_failed");
  }
  const { tooSlow } = node;
  if (tooSlow !== undefined) return notReady(tooSlow, "overloaded");
  const how = contact();
  if (how.state === "refused") {
    return notReady(how.reason);
  }
  if (map.cluster === undefined) {
    return notReady(notRegistered(controller(), how).message);
  }
  const paused = node.groups.values().find(({ pauseReason }) => pauseReason !== undefined);
  if (paused?.pauseReason !== undefined) {
    return notReady(paused.pauseReason);
  }
  const { cannotForward } = node.reachability;
  if (cannotForward) return notReady(cannotForward, "recovering", { cannotForward: true });
  const behind = [...map.assignments.values()]
    .filter((one) => replicasOf(one).some(({ worker }) => worker === node.settings.nodeId))
    .filter(({ partition, primary }) => !isSynced(node, partition, primary))
    .map(({ partition }) => partition);
  if (behind.length === 0) {
    return { ready: true };
  }
  const { recentRejection } = node.builds;
  const problem = how.reason ?? (recentRejection && `${recentRejection}.`);
  const advice = problem ?? `Run ${kvnodeAtNode("status")} to see what they are waiting for.`;
  const late = `${behind.length} of this worker's replicas are not up to date`;
  const reason = `${late} (partitions ${firstFew(behind)}). ${advice}`;
  return notReady(reason, "recovering", problem ? undefined : { behind: true });
}

/**
 * Whether this worker's replica is up to date. A primary must be accepting writes, which needs
 * enough synced followers; being overloaded does not count against it. A follower must be connected
 * to its primary and have caught up.
 */
export function isSynced(node: Node, partition: number, primary: string): boolean {
  const group = node.groups.get(partition);
  if (group === undefined) {
    return false;
  }
  if (group.leader !== undefined) {
    const refusal = group.leader.refusal?.code;
    return primary === node.settings.nodeId && (refusal === undefined || refusal === "overloaded");
  }
  return group.follower.leadership !== undefined && !group.follower.core.catchingUp;
}
