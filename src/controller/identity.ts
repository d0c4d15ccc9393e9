/**
 * A cluster's permanent parameters. The controller's settings take precedence, and the first worker
 * to register supplies the rest. Once stored, they never change.
 */

import type { ClusterIdentity } from "../api/assignment.ts";
import { type Heartbeat, keepsOtherData, WORKER_BUILD } from "../api/heartbeat.ts";
import { type KvError, refusal } from "../base/errors.ts";
import { type Random, randomId } from "../base/random.ts";

/** The cluster parameters in the controller's settings. Undefined accepts the cluster's value. */
export interface ClusterSettings {
  /** The value of CLUSTER. */
  readonly cluster: string;
  readonly partitions: number | undefined;
  readonly replicas: number | undefined;
  readonly writeQuorum: number | undefined;
}

/** The settings conflict with the stored cluster. The message says what to do. */
export class ClusterSettingError extends Error {
  constructor(message: string) {
    super(message);
    this.name = "ClusterSettingError";
  }
}

/** Throws a ClusterSettingError that names the first setting that differs from the stored value. */
export function checkSettings(stored: ClusterIdentity, asked: ClusterSettings): void {
  refuseOther("CLUSTER", stored.name, asked.cluster);
  refuseOther("PARTITIONS", stored.partitions, asked.partitions);
  refuseOther("REPLICAS", stored.replicas, asked.replicas);
  refuseOther("WRITE_QUORUM", stored.writeQuorum, asked.writeQuorum);
}

type Value = string | number;

function refuseOther(name: string, stored: Value, asked: Value | undefined): void {
  if (asked === undefined || asked === stored) {
    return;
  }
  throw new ClusterSettingError(
    `${name}="${asked}" is not allowed: this cluster was created with ${stored}, which ` +
      `can't be changed; set ${name} to ` +
      `${stored}${name === "CLUSTER" ? "" : ", or leave it unset"} (another value needs a new ` +
      "cluster with new directories).",
  );
}

/** Returns undefined if a parameter is unset, so that the first worker has to supply it. */
export function identityOfSettings(
  asked: ClusterSettings,
  random: Random,
): ClusterIdentity | undefined {
  const { cluster: name, partitions, replicas, writeQuorum } = asked;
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
  asked: ClusterSettings,
  heartbeat: Heartbeat,
  random: Random,
): ClusterIdentity {
  refuseForeign(heartbeat, asked.cluster);
  const partitions = asked.partitions ?? heartbeat.settings.partitions;
  const replicas = asked.replicas ?? heartbeat.settings.replicas;
  const writeQuorum = asked.writeQuorum ?? heartbeat.settings.writeQuorum;
  if (writeQuorum > replicas) {
    throw refusal(
      "invalid_request",
      `WRITE_QUORUM=${writeQuorum} is above REPLICAS=${replicas}: a write can't wait for ` +
        "more replicas than exist; give the controller and the workers the same settings.",
      { field: "WRITE_QUORUM" },
    );
  }
  return {
    ...{ id: randomId(random), name: asked.cluster, partitions, replicas, writeQuorum },
    ...(beginsHashTags(heartbeat) && { hashTags: true }),
  };
}

/** Whether this worker, as a cluster's first, permanently enables hash tags in keys. */
export function beginsHashTags({ build = 1 }: Heartbeat): boolean {
  return build >= WORKER_BUILD;
}

/**
 * Whether the worker is safe in a cluster with hash tags. A worker without an instance is not
 * kvnode but a program that uses the compatibility heartbeat, and it routes no keys.
 */
export function knowsHashTags(heartbeat: Heartbeat): boolean {
  return beginsHashTags(heartbeat) || heartbeat.instance === "";
}

function refuseForeign({ id, cluster, clusterId }: Heartbeat, name: string): void {
  if (cluster !== "" && cluster !== name) {
    throw notMember(
      `${id} has CLUSTER=${cluster}, but this controller has CLUSTER=${name}: correct the ` +
        "worker's CLUSTER or CONTROLLER.",
    );
  }
  if (clusterId !== undefined) {
    throw notMember(keepsOtherData({ id, clusterId }, undefined));
  }
}

function notMember(message: string): KvError {
  return refusal("not_member", message);
}
