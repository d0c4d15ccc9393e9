/**
 * A cluster's permanent parameters. The controller's settings take precedence, and the first worker
 * to register supplies the rest. Once stored, they never change.
 */

import { refusal } from "#base/errors.ts";
import { type Random, randomId } from "#base/random.ts";
import type { ClusterIdentity } from "../contracts/protocol/assignment.ts";
import { type Heartbeat, keepsOtherData } from "../contracts/protocol/heartbeat.ts";

/** The cluster parameters in the controller's settings. Undefined accepts the cluster's value. */
export interface ClusterSettings {
  /** The value of CLUSTER. */
  readonly cluster: string;
  readonly partitions: number | undefined;
  readonly replicas: number | undefined;
  readonly writeQuorum: number | undefined;
  /** Whether the store is shared with other controllers, in etcd. */
  readonly shared?: boolean;
}

/** The settings conflict with the stored cluster. The message says what to do. */
export class ClusterSettingError extends Error {
  override readonly name = "ClusterSettingError";
}

/** Throws a ClusterSettingError that names the first setting that differs from the stored value. */
export function checkSettings(stored: ClusterIdentity, configured: ClusterSettings): void {
  for (const [name, kept, given] of [
    ["CLUSTER", stored.name, configured.cluster],
    ["PARTITIONS", stored.partitions, configured.partitions],
    ["REPLICAS", stored.replicas, configured.replicas],
    ["WRITE_QUORUM", stored.writeQuorum, configured.writeQuorum],
  ]) {
    if (given === undefined || given === kept) continue;
    const orUnset = name === "CLUSTER" ? "" : ", or leave it unset";
    throw new ClusterSettingError(
      `${name}="${given}" is not allowed: this cluster was created with ${kept}, which ` +
        `can't be changed; set ${name} to ${kept}${orUnset} (another value needs a new ` +
        "cluster with new directories).",
    );
  }
}

/**
 * Returns undefined if a parameter is unset, so that the first worker has to supply it. An empty
 * shared store waits for a worker too: it may have lost a cluster, or be about to receive one.
 */
export function identityOfSettings(
  configured: ClusterSettings,
  random: Random,
): ClusterIdentity | undefined {
  const { cluster: name, partitions, replicas, writeQuorum } = configured;
  if (configured.shared) return undefined;
  if (partitions === undefined || replicas === undefined || writeQuorum === undefined) {
    return undefined;
  }
  return { id: randomId(random), name, partitions, replicas, writeQuorum };
}

/**
 * The identity of a new cluster that this heartbeat bootstraps. Throws `not_member` if the worker
 * belongs to another cluster, and `invalid_request` if the settings conflict.
 */
export function identityOfFirst(
  configured: ClusterSettings,
  heartbeat: Heartbeat,
  random: Random,
): ClusterIdentity {
  const { id, cluster, clusterId } = heartbeat;
  const name = configured.cluster;
  if (cluster !== "" && cluster !== name) {
    throw refusal("not_member", hasOtherName(heartbeat, name));
  }
  if (clusterId !== undefined) {
    throw refusal("not_member", keepsOtherData({ id, clusterId }, undefined, configured.shared));
  }
  const partitions = configured.partitions ?? heartbeat.settings.partitions;
  const replicas = configured.replicas ?? heartbeat.settings.replicas;
  const writeQuorum = configured.writeQuorum ?? heartbeat.settings.writeQuorum;
  if (writeQuorum > replicas) {
    throw refusal(
      "invalid_request",
      `WRITE_QUORUM=${writeQuorum} is above REPLICAS=${replicas}: a write can't wait for ` +
        "more replicas than exist; give the controller and the workers the same settings.",
      { field: "WRITE_QUORUM" },
    );
  }
  return { id: randomId(random), name, partitions, replicas, writeQuorum, hashTags: true };
}

export function hasOtherName({ id, cluster }: Heartbeat, name: string): string {
  return (
    `${id} has CLUSTER=${cluster}, but this controller has CLUSTER=${name}: correct the ` +
    "worker's CLUSTER or CONTROLLER."
  );
}
