/**
 * The `/status` responses of group members, workers and controllers. Producers and consumers of
 * these responses all use the types in this file.
 */
import type { ClusterIdentity } from "./assignment.ts";
import type { DiskStatus } from "./disk.ts";
import type { MemoryStatus } from "./memory.ts";
import type { Traffic } from "./overview.ts";
import type { StallStatus } from "./stalls.ts";

/** The status of a group member. */
export interface NodeStatus extends ReplicaUpkeep, LevelStatus {
  readonly node: string;
  /** A candidate is requesting votes. A worker belongs to many groups. */
  readonly role: "leader" | "follower" | "candidate" | "worker";
  /** URL of the leader, or null while none is known. */
  readonly leader: string | null;
  readonly epoch: number;
  readonly synced: boolean;
  /** The node has every write up to this sequence number. */
  readonly watermark: number;
  readonly commitWatermark: number;
  /** On a follower: the last quorum received from a leader, or null if there was none. */
  readonly writeQuorum: number | null;
  readonly minDelayMs: number;
  readonly maxDelayMs: number;
  /** Live keys. */
  readonly keys: number;
  /** Empty on a follower. */
  readonly followers: readonly FollowerStatus[];
  /** The node is empty: it has never been synced, or has lost its data. */
  readonly blank: boolean;
  /** The node's data survives a restart. */
  readonly durable: boolean;
  /** The highest epoch that it has voted for or followed. */
  readonly promised: number;
  /** The URLs of the voters. Empty until the node has joined a group. */
  readonly members: readonly string[];
  /** The URLs of the members that are joining or read-only. Absent like `groupId`. */
  readonly learners?: readonly string[];
  /** The URLs of the read-only members among them. Absent like `groupId`. */
  readonly readOnly?: readonly string[];
  /** It was removed from its group, and serves no keys. Absent like `groupId`. */
  readonly removed?: boolean;
  /** By URL, the names of the other members that it has talked to. Absent like `groupId`. */
  readonly names?: Readonly<Record<string, string>>;
  /** Null until the node has joined a group. Absent on workers and on earlier releases. */
  readonly groupId?: string | null;
  /** The quorum that elections assume. It is below `writeQuorum` while a change is pending. */
  readonly electionQuorum?: number | null;
  /** Its state comes from an epoch that it led itself, so it needs fewer votes to lead again. */
  readonly ledLast?: boolean;
  /** Human-readable reports of what may have been lost, and on which nodes. Normally empty. */
  readonly possibleLoss: readonly string[];
  /** FAILOVER_TIMEOUT is set. Absent on workers and on earlier releases. */
  readonly automaticFailover?: boolean;
  /** The disk is full or failing, so it can't be promoted. Absent like `automaticFailover`. */
  readonly storageFailed?: boolean;
  /** Absent on earlier releases. */
  readonly disk?: DiskStatus;
  /** Absent on earlier releases. */
  readonly memory?: MemoryStatus;
}

/** A leader's view of one follower. */
export interface FollowerStatus {
  /** Set if it does not count toward the write quorum, because it is joining or read-only. */
  readonly learner?: boolean;
  readonly node: string;
  readonly address: string;
  readonly connected: boolean;
  readonly synced: boolean;
  /** The follower has every write up to this sequence number. */
  readonly watermark: number;
  readonly lagEntries: number;
  readonly lagMs: number;
  /** The unacknowledged bytes in flight to it. */
  readonly queueBytes: number;
  /** As it last reported it; null if it has not. Absent on earlier releases. */
  readonly disk?: DiskStatus | null;
  /** It has reached its MAX_MEMORY. Absent on earlier releases. */
  readonly full?: boolean;
}

/** The status of a worker in a partitioned cluster. */
export interface WorkerStatus extends ReplicaUpkeep, LevelStatus {
  readonly node: string;
  readonly role: "worker";
  /** The URL of the controller that gets its heartbeats. */
  readonly controller: string;
  /** `none` means no response yet. The worker serves its replicas in every state. */
  readonly controllerState: "none" | "heard" | "lost" | "refused";
  /** The reason, if the state is `lost` or `refused`. */
  readonly controllerReason: string | null;
  /** Null until the worker has registered with a controller. */
  readonly cluster: ClusterIdentity | null;
  readonly minDelayMs: number;
  readonly maxDelayMs: number;
  readonly durable: boolean;
  /** Live keys of all its replicas. */
  readonly keys: number;
  /** Absent on earlier releases. */
  readonly disk?: DiskStatus;
  /** How many partitions it leads. */
  readonly primaries: number;
  /** The worker's replicas, in partition order. */
  readonly partitions: readonly ReplicaStatus[];
  readonly possibleLoss: readonly string[];
  /** The memory of all its replicas together. Absent on earlier releases. */
  readonly memory?: MemoryStatus;
}

/** The state of a replica beyond its data, or of all on a worker. Absent on earlier releases. */
export interface ReplicaUpkeep {
  readonly tombstones?: number;
  readonly tombstoneBytes?: number;
  /** It is a follower that lacks more than the writes in flight. */
  readonly catchingUp?: boolean;
  /** It is catching up by receiving a snapshot. */
  readonly rebuilding?: boolean;
  /** Its data is older than what it had confirmed, so it counts as empty until it is rebuilt. */
  readonly rolledBack?: boolean;
}

export interface PartitionGeneration {
  readonly partition: number;
  /** The generation known to the reporting worker. */
  readonly generation: number;
}

/** A worker's replica of one partition. */
export interface ReplicaStatus extends PartitionGeneration, ReplicaUpkeep {
  /** A candidate is becoming primary. An `away` replica was replaced, and may return. */
  readonly role: "primary" | "candidate" | "replica" | "learner" | "away";
  /** The primary's URL, as last assigned. */
  readonly primary: string | null;
  /** The replica has everything that its primary has, except for writes in flight. */
  readonly synced: boolean;
  readonly blank: boolean;
  readonly watermark: number;
  readonly commitWatermark: number;
  readonly keys: number;
  /** Only reported by the primary. */
  readonly followers: readonly {
    readonly worker: string;
    readonly connected: boolean;
    readonly synced: boolean;
    readonly lagEntries: number;
    /** See FollowerStatus. */
    readonly full?: boolean;
  }[];
}

/** The response of `/status`: the node's own status, plus its address and readiness. */
export type StatusAnswer<Status extends Delays = NodeStatus> = Omit<Status, keyof Delays> & {
  /** The URL at which other nodes reach it, or null if there is none. */
  readonly address: string | null;
  /** The simulated network's delays, with a unit: `0.1ms`. */
  readonly minDelay: string;
  readonly maxDelay: string;
  /** The result of `/ready`, and the reason if it fails. */
  readonly ready: boolean;
  readonly reason: string | null;
  /** Absent on earlier releases. */
  readonly stalls?: StallStatus;
  /** Absent on earlier releases. */
  readonly traffic?: Traffic;
};

interface Delays {
  readonly minDelayMs: number;
  readonly maxDelayMs: number;
}

/** The controller's view of its cluster, and the response of its `/status`. */
export interface ControllerStatus extends LevelStatus {
  readonly node: string;
  readonly role: "controller";
  /** Null before the first worker registers. */
  readonly cluster: ClusterIdentity | null;
  readonly mapVersion: number;
  readonly uptimeMs: number;
  readonly workers: readonly WorkerView[];
  readonly partitions: readonly PartitionView[];
  readonly moving: readonly MoveView[];
  readonly refused: readonly RefusalView[];
  /** The most recent events, oldest first. */
  readonly events: readonly EventView[];
  /** Why the controller currently can't make decisions. Normally null. */
  readonly problem: string | null;
  /** Which workers to start so that all partitions accept writes. Null if none are needed. */
  readonly advice: string | null;
  /** Until then, the IDs of the workers that run an earlier release or are not up. */
  readonly upgradeWaitsFor?: readonly string[];
  /** Only with CONTROLLER_STORE. */
  readonly election?: ElectionStatus;
}

/** A controller's NODE_ID and ADDRESS. */
export interface ControllerName {
  readonly id: string;
  readonly address: string;
}

/** What a controller on etcd knows about the leadership and about etcd. */
export interface ElectionStatus {
  readonly leads: boolean;
  /** Null if no leader is known. */
  readonly leader: ControllerName | null;
  readonly etcd: {
    /** The `host:port` of each. */
    readonly endpoints: readonly string[];
    /** Why etcd can't be used. Normally null. */
    readonly problem: string | null;
  };
}

/** A worker, as its controller sees it. */
export interface WorkerView {
  readonly id: string;
  readonly address: string;
  /** The worker's permanent number in the cluster. */
  readonly slot: number;
  readonly status: "up" | "down" | "draining";
  /** Null if no heartbeat has arrived since the controller started. */
  readonly heartbeatAgeMs: number | null;
  /** The number of its replicas, including primaries. */
  readonly partitions: number;
  /** The number of its primaries. */
  readonly primaries: number;
  /** As it last reported it; null if it has not. Absent on earlier releases. */
  readonly disk?: DiskStatus | null;
}

export interface PartitionView {
  readonly partition: number;
  /** The number of the current assignment, or 0 before the first. */
  readonly generation: number;
  /** The epoch reported by the primary, or null if there is no report. */
  readonly epoch: number | null;
  /** The worker's ID, or null before the first placement. */
  readonly primary: string | null;
  readonly members: readonly MemberView[];
  readonly state: PartitionState;
  /** The IDs of members that are down or have lost their data. */
  readonly missing: readonly string[];
  /** How many of them must return before it accepts writes. 0 if it does, or soon will. */
  readonly needed: number;
}

/** A worker that has a replica of the partition. */
export interface MemberView {
  readonly id: string;
  readonly address: string;
  /** A learner is catching up and does not count yet. An `away` member may return. */
  readonly role: "primary" | "replica" | "learner" | "away";
  readonly state: "synced" | "catching up" | "down" | "unknown";
  /** The lag reported by the primary, or null if there is no report. */
  readonly lagEntries: number | null;
}

/**
 * The states of a partition, besides `ok`:
 * - unplaced: waiting for enough workers.
 * - taking over: an election is in progress, and no primary serves it yet.
 * - under-replicated: members are missing, and no worker can replace them.
 * - catching up: a required member is catching up.
 * - moving: a replica is moving to balance the cluster.
 * - lost: no primary can be elected until missing members return.
 */
export const PARTITION_STATES = [
  ...(["ok", "unplaced", "taking over", "under-replicated"] as const),
  ...(["catching up", "moving", "lost"] as const),
];

export type PartitionState = (typeof PARTITION_STATES)[number];

/** A replica that is catching up. */
export interface MoveView {
  readonly partition: number;
  /** The ID of the worker that receives it. */
  readonly worker: string;
  /** ISO 8601. */
  readonly since: string;
}

/** An event in the cluster. */
export interface EventView {
  /** Counts up from 1 over the lifetime of the cluster. */
  readonly number: number;
  /** ISO 8601. */
  readonly at: string;
  readonly type: string;
  readonly message: string;
  readonly worker?: string;
  readonly partition?: number;
}

/** A recently rejected heartbeat. */
export interface RefusalView {
  readonly id: string;
  readonly address: string;
  /** The error's code. */
  readonly error: string;
  readonly message: string;
  readonly at: string;
}

/** How far an upgrade has come. */
export interface LevelStatus {
  /** The level is this node's highest, so no node can be downgraded. Since 0.3. */
  readonly upgraded?: boolean;
  /** The feature level in use, and the highest that this node supports. Since 0.4. */
  readonly featureLevel?: number;
  readonly featureLevelMax?: number;
}
