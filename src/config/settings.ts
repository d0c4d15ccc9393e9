/** The types of a node's parsed and validated settings, for each role. */

export const ROLES = ["leader", "follower", "controller", "worker"] as const;

/** The value of ROLE. */
export type Role = (typeof ROLES)[number];

/** The roles of a leader/follower group. */
export const GROUP_ROLES = ["leader", "follower"] as const satisfies readonly Role[];

/** The roles of a partitioned cluster. */
export const PARTITIONED_ROLES = ["controller", "worker"] as const satisfies readonly Role[];

export type LogLevel = "debug" | "info" | "warn" | "error" | "silent";
export type LogFormat = "pretty" | "json";

/** A node's validated settings. No code reads the environment for them after this point. */
export type Settings = GroupNodeSettings | WorkerSettings | ControllerSettings;

/** The settings that every role has. */
export interface CommonSettings {
  readonly nodeId: string;
  readonly host: string;
  /** 0 picks a free port; see `withListeningPort`. */
  readonly port: number;
  /** The `http://host:port` that this node advertises. */
  readonly address: string;
  readonly replicationTimeoutMs: number;
  readonly cluster: string;
  readonly maxValueBytes: number;
  /** The limit in bytes on writes waiting for a quorum plus large bodies. Above it, writes fail. */
  readonly pendingBytes: number;
  /** The limit on client connections. */
  readonly maxConnections: number;
  readonly idleTimeoutMs: number;
  readonly logLevel: LogLevel;
  readonly logFormat: LogFormat;
  readonly security: SecuritySettings;
}

/** The settings for encryption and authentication. */
export interface SecuritySettings {
  /** The paths of the TLS files that are configured. */
  readonly tls: Partial<Record<"TLS_CERT" | "TLS_KEY" | "TLS_CA" | "TLS_CLIENT_CA", string>>;
  /** Whether the nodes that this one connects to must use TLS. */
  readonly requiresTls: boolean;
  readonly tokensFile: string | undefined;
  /** One or two secrets. An empty one admits nodes without a secret. */
  readonly peerSecrets: readonly string[] | undefined;
  /** The file that `peerSecrets` was read from. */
  readonly peerSecretFile: string | undefined;
}

/** The settings of every node that holds a replica. */
export interface ReplicaSettings {
  readonly minDelayMs: number;
  /** At least minDelayMs. */
  readonly maxDelayMs: number;
  /** Undefined if the data is kept in memory only. */
  readonly dataDirectory: string | undefined;
  readonly linkQueueBytes: number;
  /** See CommonSettings. On these nodes, its default depends on `maxMemoryBytes`. */
  readonly pendingBytes: number;
  readonly tombstoneMaxAgeMs: number;
  /** Undefined if it follows the size of the data. */
  readonly tombstoneMaxBytes: number | undefined;
  readonly maxMemoryBytes: number;
  readonly eviction: "none" | "expiring";
  readonly slowlogThresholdMs: number;
  readonly scriptTimeoutMs: number;
  readonly scriptMemoryBytes: number;
  readonly warmUpMs?: number | undefined;
  /** Undefined if the Redis protocol is disabled. */
  readonly redisPort?: number | undefined;
}

/** A node of a leader/follower group. */
export interface GroupNodeSettings extends CommonSettings, ReplicaSettings {
  readonly role: "leader" | "follower";
  /** Distinct `http://host:port` addresses. A follower ignores its own list. */
  readonly followers: readonly string[];
  /** Whether WRITE_QUORUM is unset. */
  readonly defaultQuorum: boolean;
  /** The current addresses of all members. If undefined, the stored addresses apply. */
  readonly members?: readonly string[] | undefined;
  /** How many followers must acknowledge a write. On a leader, at most the number of followers. */
  readonly writeQuorum: number;
  /** How long a follower waits without a leader before it campaigns. Undefined: manual failover. */
  readonly failoverMs?: number | undefined;
  /** The level of reads that do not specify one. */
  readonly readLevel?: "local" | "linearizable" | undefined;
}

/** The settings that determine when a silent worker is considered down. */
export interface LivenessSettings {
  /** How often a worker sends a heartbeat. */
  readonly heartbeatIntervalMs: number;
  /** Always longer than the interval. */
  readonly heartbeatTimeoutMs: number;
}

/** A worker of a partitioned cluster. */
export interface WorkerSettings extends CommonSettings, ReplicaSettings, LivenessSettings {
  readonly role: "worker";
  /** The `http://host:port` of each of its controllers. There is at least one. */
  readonly controllers: readonly string[];
  /** These three apply to a new cluster if its controller does not set them. */
  readonly partitions: number;
  readonly replicas: number;
  /** How many replicas must hold a write, including the primary: 1 to `replicas`. */
  readonly writeQuorum: number;
  /** The rate limit, in bytes per second, for data sent to replicas that are catching up. */
  readonly rebalanceBytesPerSecond: number;
}

/** How a controller reaches etcd. */
export interface EtcdSettings {
  /** Each is `http://host:port` or `https://host:port`. */
  readonly endpoints: readonly string[];
  readonly caFile: string | undefined;
  readonly certFile: string | undefined;
  readonly keyFile: string | undefined;
}

/** The controller of a partitioned cluster. */
export interface ControllerSettings extends CommonSettings, LivenessSettings {
  readonly role: "controller";
  /** Always set, because the controller's decisions must survive a restart. */
  readonly dataDirectory: string;
  /** If set, the decisions are stored there instead, and the directory is only moved into it. */
  readonly etcd: EtcdSettings | undefined;
  /** The `http://host:port` of each worker that is expected at the first start. */
  readonly workers: readonly string[];
  /** If this or one of the next two is undefined, the first worker to register sets it. */
  readonly partitions: number | undefined;
  readonly replicas: number | undefined;
  /** How many replicas must hold a write, including the primary: 1 to `replicas`. */
  readonly writeQuorum: number | undefined;
  readonly checkIntervalMs: number;
  /** How many partitions may be moving at once in the whole cluster. */
  readonly rebalancePartitions: number;
}
