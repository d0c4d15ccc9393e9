/** Decides when the cluster's feature level rises; see src/core/links/DESIGN.md. */
import type { Heartbeat } from "../contracts/heartbeat.ts";
import { PROTOCOL } from "../contracts/protocol.ts";
import type { ClusterState, Worker } from "./cluster-state.ts";

/**
 * The highest level that the sender supports. A sender without an instance is not kvnode but a
 * program that uses the compatibility heartbeat, and it opens no links.
 */
export function levelMaxOf({ featureLevelMax, peerProtocol = 0, instance }: Heartbeat): number {
  if (instance === "") return Number.POSITIVE_INFINITY;
  return featureLevelMax ?? (peerProtocol < PROTOCOL ? 0 : 1);
}

/**
 * The highest level up to `levelMax` that the cluster may have now. A new cluster waits for its
 * first placement, because its workers are not known before that.
 */
export function reachableLevel(state: ClusterState, levelMax: number): number {
  if (state.behind !== undefined || state.unplaced.size > 0) return state.featureLevel;
  let level = levelMax;
  while (level > state.featureLevel && state.workers.some((one) => isAwaited(one, level))) level--;
  return level;
}

/**
 * Whether this level waits for the worker. One that is stopping or silent may come back with an
 * earlier release. Workers are never forgotten, so one that is down counts only while it has
 * replicas.
 */
export function isAwaited(worker: Worker, level: number): boolean {
  const { liveness, partitions, featureLevelMax, stopping } = worker;
  if (liveness === "down") return partitions.size > 0;
  return liveness === "unheard" || featureLevelMax < level || stopping;
}
