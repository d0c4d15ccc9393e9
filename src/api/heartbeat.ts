/**
 * The heartbeat protocol: a worker sends its state, and the controller responds with assignments.
 * Both messages are idempotent, so the next heartbeat makes up for a lost one.
 */
import type { Assignment, ClusterIdentity } from "./assignment.ts";
import type { DiskStatus } from "./disk.ts";

/** The protocol version. A controller rejects any other. */
export const HEARTBEAT_PROTOCOL = 1;

/** The feature level of workers. Level 2 added hash tags; older workers send none. */
export const WORKER_BUILD = 2;

/** The state of one follower, as its primary sees it. */
export interface FollowerReport {
  /** The worker's ID. */
  readonly worker: string;
  /** The replica number that the primary's link refers to (see AssignedReplica). */
  readonly copy: number;
  readonly connected: boolean;
  /** The follower has everything that its primary has, except for `lagEntries`. */
  readonly synced: boolean;
  readonly lagEntries: number;
  /** It lacks more than the writes in flight. Earlier releases do not report this. */
  readonly lagging?: boolean;
}

/** A worker's report on its replica of one partition. */
export interface ReplicaReport {
  readonly partition: number;
  /** The replica number (see AssignedReplica). */
  readonly copy: number;
  /** The replica is empty. */
  readonly blank: boolean;
  /** The generation that its state comes from, or 0 if it is empty. */
  readonly synced: number;
  /** Set while the replica is the primary. */
  readonly leads: LeadReport | undefined;
}

export interface LeadReport {
  readonly generation: number;
  /** The exact epoch, as used in versions. */
  readonly epoch: number;
  /**
   * A write quorum has every write that earlier generations acknowledged, so those generations are
   * no longer needed.
   */
  readonly open: boolean;
  /** The primary bootstrapped the group, because every member that responded was empty. */
  readonly founded: boolean;
  /** How many times this process has reported possible data loss in the partition. */
  readonly possibleLosses: number;
  readonly followers: readonly FollowerReport[];
}

export interface Heartbeat {
  readonly protocol: number;
  /** See WORKER_BUILD. */
  readonly build?: number;
  /** The newest protocol of its links. Earlier releases report none. */
  readonly peerProtocol?: number;
  /** The highest feature level that it supports. Since 0.4. */
  readonly featureLevelMax?: number | undefined;
  /** The worker's ID and URL. */
  readonly id: string;
  readonly address: string;
  /** The value of CLUSTER. */
  readonly cluster: string;
  /** Identifies the worker's process. It changes when the worker restarts. */
  readonly instance: string;
  /** The cluster that the worker's data belongs to. Undefined if it has no data. */
  readonly clusterId: string | undefined;
  /** The worker's own settings. The cluster adopts those of the first worker to register. */
  readonly settings: {
    readonly partitions: number;
    readonly replicas: number;
    readonly writeQuorum: number;
  };
  /** The newest `mapVersion` that this worker has applied, or 0. */
  readonly mapVersion: number;
  /** The worker is about to stop and wants to hand over its primaries. */
  readonly stopping: boolean;
  /** Earlier releases report none. */
  readonly disk?: DiskStatus | undefined;
  /** The reports that have changed since the last successful heartbeat, or all reports. */
  readonly copies: readonly ReplicaReport[];
  /** Whether `copies` covers all of the worker's replicas. */
  readonly complete: boolean;
}

export interface HeartbeatAnswer {
  readonly cluster: ClusterIdentity;
  /** The version of the map after these assignments. */
  readonly mapVersion: number;
  /** Every assignment, of any partition, that has changed since the worker's `mapVersion`. */
  readonly assignments: readonly Assignment[];
  /** Asks for all reports in the next heartbeat, because the controller does not have them. */
  readonly wantsAll: boolean;
  /**
   * Sent to a worker that is stopping. If true, it should wait: other workers will soon lead its
   * partitions or hold the data that depends on its replicas. Older controllers omit this.
   */
  readonly successors?: boolean;
  /** By ID, the addresses of the running workers that no assignment names, if there are any. */
  readonly spares?: Readonly<Record<string, string>>;
  /** Set from feature level 1 on. */
  readonly upgraded?: true;
  /** The cluster's feature level, unless it is 0. Since 0.4. */
  readonly featureLevel?: number;
}

/** A worker's client for the controller. Rejects on a timeout or an error response. */
export interface ControllerPort {
  /** The URL of the controller that gets the next heartbeat, if that can change. */
  readonly address?: string;
  heartbeat(heartbeat: Heartbeat): Promise<HeartbeatAnswer>;
}

/** Tells a controller that gets none of a worker's heartbeats that the worker is up. */
export type Presence = Pick<Heartbeat, "id" | "address">;

/** A worker's client for one of the controllers in CONTROLLER. */
export interface ListedController extends ControllerPort {
  readonly address: string;
  /** Resolves to whether that controller holds the lead in etcd. */
  announce(presence: Presence): Promise<boolean>;
}

/**
 * The error message for a worker whose data belongs to another cluster. `own` is undefined if the
 * controller has no cluster yet. It must never advise deleting the data, which may be the only
 * copy. `shared` says that the controller uses etcd.
 */
export function keepsOtherData(
  worker: { readonly id: string; readonly clusterId: string },
  own: string | undefined,
  shared = false,
): string {
  const { id, clusterId } = worker;
  const controller = own === undefined ? "has no cluster yet" : `belongs to cluster ${own}`;
  const remedy = shared
    ? `give the controller the etcd or the DATA_DIR that holds ${clusterId}`
    : `start the controller with the DATA_DIR of ${clusterId}`;
  return (
    `${id} has data from cluster ${clusterId}, but this controller ${controller}: ${remedy}, ` +
    `or set CONTROLLER on ${id} to that ` +
    `cluster's controller. Keep the data on ${id}, which continues to serve it.`
  );
}
