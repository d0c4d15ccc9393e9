/**
 * What `/status` says of a node of a group, of a worker and of a controller. Whoever makes such an
 * answer, puts it on the network or reads it takes its types from here.
 */
import type { ClusterIdentity } from "./assignment.ts";

/** A node of a group, as it knows itself. */
export interface NodeStatus {
  readonly node: string;
  /** A candidate wants to lead and asks for promises; a worker has many groups. */
  readonly role: "leader" | "follower" | "candidate" | "worker";
  /** URL of the leader, or null while none is known. */
  readonly leader: string | null;
  readonly epoch: number;
  readonly synced: boolean;
  /** Sequence up to which it holds everything. */
  readonly watermark: number;
  readonly commitWatermark: number;
  /** At a follower: what its leader last told it, or null while it has heard of none. */
  readonly writeQuorum: number | null;
  readonly minDelayMs: number;
  readonly maxDelayMs: number;
  /** Live keys. */
  readonly keys: number;
  /** Empty at a follower. */
  readonly followers: readonly FollowerStatus[];
  /** It never was synced, or has lost its memory: it knows that it knows nothing. */
  readonly blank: boolean;
  /** What it holds survives the end of its process. */
  readonly durable: boolean;
  /** The highest epoch that it has promised or followed. */
  readonly promised: number;
  /** URLs of all members of the group; empty while it has not heard of one. */
  readonly members: readonly string[];
  /** Sentences for people: what may have been lost, and through whom. Empty in good times. */
  readonly possibleLoss: readonly string[];
  /** It has FAILOVER_TIMEOUT. Missing at workers and at nodes of earlier versions. */
  readonly automaticFailover?: boolean;
  /** Its disk is full or failing, so it can't be promoted. Missing as `automaticFailover` is. */
  readonly storageFailed?: boolean;
}

/** What a leader says of one follower. */
export interface FollowerStatus {
  readonly node: string;
  readonly address: string;
  readonly connected: boolean;
  readonly synced: boolean;
  /** Sequence up to which it holds everything. */
  readonly watermark: number;
  readonly lagEntries: number;
  readonly lagMs: number;
  /** Bytes on their way to it that it has not confirmed. */
  readonly queueBytes: number;
}

/** A worker of a partitioned cluster, as it knows itself. */
export interface WorkerStatus {
  readonly node: string;
  readonly role: "worker";
  /** URL. */
  readonly controller: string;
  /** `none`: it has not answered yet. Replicas are served whatever this says. */
  readonly controllerState: "none" | "heard" | "lost" | "refused";
  /** A sentence on why, where it is lost or refuses. */
  readonly controllerReason: string | null;
  /** Null until a controller has taken the worker in. */
  readonly cluster: ClusterIdentity | null;
  readonly minDelayMs: number;
  readonly maxDelayMs: number;
  readonly durable: boolean;
  /** Live keys of all its replicas. */
  readonly keys: number;
  /** How many partitions it leads. */
  readonly primaries: number;
  /** Those that it has a replica of, in order. */
  readonly partitions: readonly ReplicaStatus[];
  readonly possibleLoss: readonly string[];
}

export interface PartitionGeneration {
  readonly partition: number;
  /** Of the primary that says so. */
  readonly generation: number;
}

/** A worker's replica of one partition. */
export interface ReplicaStatus extends PartitionGeneration {
  /** A candidate is to be the primary; one that is away was replaced and waits to come back. */
  readonly role: "primary" | "candidate" | "replica" | "learner" | "away";
  /** URL of the primary, as far as this worker was told. */
  readonly primary: string | null;
  /** It holds what its primary holds, but for what is on its way. */
  readonly synced: boolean;
  readonly blank: boolean;
  readonly watermark: number;
  readonly commitWatermark: number;
  readonly keys: number;
  /** At the primary. */
  readonly followers: readonly {
    readonly worker: string;
    readonly connected: boolean;
    readonly synced: boolean;
    readonly lagEntries: number;
  }[];
}

/** The answer of `/status`: what a node or a worker knows of itself, and how others see it. */
export type StatusAnswer<Status extends Delays = NodeStatus> = Omit<Status, keyof Delays> & {
  /** URL under which others reach it; null where nobody can. */
  readonly address: string | null;
  /** Of the simulated network, with their unit: `0.1ms`. */
  readonly minDelay: string;
  readonly maxDelay: string;
  /** As `/ready` says it, and why not. */
  readonly ready: boolean;
  readonly reason: string | null;
};

interface Delays {
  readonly minDelayMs: number;
  readonly maxDelayMs: number;
}

/** What a controller knows of its cluster; its `/status` answers with all of it. */
export interface ControllerStatus {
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
  /** The last ones, oldest first. */
  readonly events: readonly EventView[];
  /** Why nothing can be decided at the moment; null in good times. */
  readonly problem: string | null;
  /** Whom to start so that all partitions can be written; null where they can, or soon will. */
  readonly advice: string | null;
}

/** A worker, as its controller sees it. */
export interface WorkerView {
  readonly id: string;
  readonly address: string;
  /** Its number in the cluster, given once. */
  readonly slot: number;
  readonly status: "up" | "down" | "draining";
  /** Null: not heard since this controller started. */
  readonly heartbeatAgeMs: number | null;
  /** Of how many it keeps a replica, its primaries included. */
  readonly partitions: number;
  /** Of how many it is the primary. */
  readonly primaries: number;
}

export interface PartitionView {
  readonly partition: number;
  /** The number of the decision that holds; 0 before the first. */
  readonly generation: number;
  /** As the primary reports it; null while it does not. */
  readonly epoch: number | null;
  /** The worker's id; null before the first placement. */
  readonly primary: string | null;
  readonly members: readonly MemberView[];
  readonly state: PartitionState;
  /** Ids of members that are down or have lost what they held. */
  readonly missing: readonly string[];
  /** How many of them have to come back before it can be written; 0: it can, or soon will. */
  readonly needed: number;
}

/** A worker that keeps a replica of the partition. */
export interface MemberView {
  readonly id: string;
  readonly address: string;
  /** A learner is brought up to date and does not count yet; who is away may come back. */
  readonly role: "primary" | "replica" | "learner" | "away";
  readonly state: "synced" | "catching up" | "down" | "unknown";
  /** As the primary sees it; null while it does not say. */
  readonly lagEntries: number | null;
}

/**
 * unplaced: it waits for enough workers. taking over: nobody serves it yet. under-replicated:
 * members are missing and nobody can stand in. catching up: a member that is needed is brought up
 * to date. moving: it changes workers for balance. lost: nobody can take it over without those who
 * are missing.
 */
export const PARTITION_STATES = [
  ...(["ok", "unplaced", "taking over", "under-replicated"] as const),
  ...(["catching up", "moving", "lost"] as const),
];

export type PartitionState = (typeof PARTITION_STATES)[number];

/** A replica that is brought up to date. */
export interface MoveView {
  readonly partition: number;
  /** The id of the worker that gets it. */
  readonly worker: string;
  /** ISO 8601. */
  readonly since: string;
}

/** Something that happened in the cluster. */
export interface EventView {
  /** 1, 2, 3 … as long as the cluster lives. */
  readonly number: number;
  /** ISO 8601. */
  readonly at: string;
  readonly type: string;
  readonly message: string;
  readonly worker?: string;
  readonly partition?: number;
}

/** A heartbeat that was refused lately. */
export interface RefusalView {
  readonly id: string;
  readonly address: string;
  /** The error's code. */
  readonly error: string;
  readonly message: string;
  readonly at: string;
}
