/** Decides when every worker of the cluster is upgraded; see docs/operate/upgrade.md. */
import type { Heartbeat } from "../api/heartbeat.ts";
import { PROTOCOL } from "../api/protocol.ts";
import type { ClusterState, Worker } from "./cluster-state.ts";

/**
 * Whether the heartbeat comes from an earlier release. A sender without an instance is not kvnode
 * but a program that uses the compatibility heartbeat, and it opens no links.
 */
export function isOutdated({ peerProtocol = 0, instance }: Heartbeat): boolean {
  return peerProtocol < PROTOCOL && instance !== "";
}

/**
 * Whether the upgrade marker may be set now. A new cluster waits for its first placement, because
 * its workers are not known before that.
 */
export function isUpgradeComplete(state: ClusterState): boolean {
  return state.behind === undefined && state.unplaced.size === 0 && !state.workers.some(isAwaited);
}

/**
 * Whether the upgrade waits for this worker. One that is stopping or silent may come back with an
 * earlier release. Workers are never forgotten, so one that is down counts only while it has
 * replicas.
 */
export function isAwaited({ liveness, partitions, outdated, stopping }: Worker): boolean {
  if (liveness === "down") return partitions.size > 0;
  return liveness === "unheard" || outdated || stopping;
}
