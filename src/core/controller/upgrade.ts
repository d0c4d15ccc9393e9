/** Decides when the cluster's feature level rises, and whom it rejects; see links/DESIGN.md. */
import { type KvError, refusal } from "#base/errors.ts";
import type { Heartbeat } from "../contracts/protocol/heartbeat.ts";
import {
  FEATURE_LEVEL_MIN,
  hasOldLevel,
  lacksLevel,
  runsOldRelease,
} from "../contracts/protocol/protocol.ts";
import type { Worker } from "./cluster-state.ts";

/**
 * Returns the highest feature level that the heartbeat's sender supports. A sender without an
 * instance ID is a third-party program that uses the compatibility heartbeat. It opens no links to
 * other nodes, so it does not limit the level.
 */
export function levelMaxOf({ featureLevelMax = 0, instance }: Heartbeat): number {
  return instance === "" ? Number.POSITIVE_INFINITY : featureLevelMax;
}

/** Throws if the heartbeat's sender is too old for a cluster with this stored level. */
export function checkRelease(heartbeat: Heartbeat, level: number): void {
  const levelMax = levelMaxOf(heartbeat);
  const { id } = heartbeat;
  if (levelMax < FEATURE_LEVEL_MIN) throw upgradeAll(runsOldRelease(id));
  // A cluster that never reached the lowest level goes on only with workers that were upgraded.
  if (levelMax === FEATURE_LEVEL_MIN && level < levelMax) throw upgradeAll(hasOldLevel(id));
  if (levelMax < level) throw refusal("upgrade_first", `${lacksLevel(id, level)}.`);
}

/** With this code, the worker stays ready and keeps its map, so that a backup can be taken. */
function upgradeAll(reason: string): KvError {
  return refusal("controller_unavailable", `${reason}.`);
}

/**
 * Whether this worker keeps the cluster from rising to `level`. A stopping or silent worker blocks
 * the rise, because it may come back with an earlier release. A worker that is down blocks it only
 * while it has replicas, because the controller never forgets a worker.
 */
export function isAwaited(worker: Worker, level: number): boolean {
  const { liveness, partitions, featureLevelMax, stopping } = worker;
  if (liveness === "down") return partitions.size > 0;
  return liveness === "unheard" || featureLevelMax < level || stopping;
}
