/** Whether a worker is fit to serve: a controller has taken it in, and its replicas are synced. */
import { replicasOf } from "../api/assignment.ts";
import type { Readiness } from "../api/service.ts";
import type { Node } from "../replication/node.ts";
import type { Contact } from "./heartbeats.ts";
import { notRegistered } from "./refusals.ts";
import type { WorkerMap } from "./worker-map.ts";

export interface ReadinessOptions {
  readonly node: Node;
  readonly map: WorkerMap;
  /** URL of the controller, for sentences. */
  readonly controller: string;
  readonly contact: () => Contact;
}

/**
 * Replicas that are being brought up to date count too. So a person who restarts workers one after
 * the other waits for each of them to be whole again.
 */
export function readinessOf({ node, map, controller, contact }: ReadinessOptions): Readiness {
  if (node.stopping) {
    return { ready: false, reason: "This worker is stopping.", error: "stopping" };
  }
  if (node.journal.failure !== undefined) {
    return { ready: false, reason: node.journal.failure.message, error: "storage_failed" };
  }
  const how = contact();
  if (how.state === "refused") {
    return { ready: false, reason: how.reason, error: "recovering" };
  }
  if (map.cluster === undefined) {
    const { code: error, message: reason } = notRegistered(
      controller,
      "reason" in how ? how.reason : undefined,
    );
    return { ready: false, reason, error };
  }
  const behind = partitionsBehind(node, map);
  if (behind.length === 0) {
    return { ready: true };
  }
  const some = behind.slice(0, 5).join(", ");
  const more = behind.length > 5 ? ", …" : "";
  const advice = "reason" in how ? how.reason : "See kvnode status for what they wait for.";
  const late = `${behind.length} of its copies are not up to date (partitions ${some}${more})`;
  const reason = `${late}. ${advice}`;
  return { ready: false, reason, error: "recovering" };
}

/** Partitions whose replica here is not up to date. */
function partitionsBehind(node: Node, map: WorkerMap): number[] {
  const { nodeId } = node.settings;
  const behind: number[] = [];
  for (const [partition, assignment] of map.assignments) {
    const isWanted = replicasOf(assignment).some(({ worker }) => worker === nodeId);
    if (isWanted && !isSynced(node, partition, assignment.primary)) {
      behind.push(partition);
    }
  }
  return behind;
}

/**
 * Whether this worker's replica is up to date. At the primary: enough followers hold it too, or
 * will when what is under way has reached them. At a follower: it hears its primary and has
 * everything.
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
  return group.follower.leadership !== undefined && group.follower.core.synced;
}
