/** What a node's settings are once they are read and checked, for each role. */

export const ROLES = ["leader", "follower", "controller", "worker"] as const;

/** As ROLE says: of a group, or of a partitioned cluster. */
export type Role = (typeof ROLES)[number];

/** The roles of a leader/follower group. */
export const GROUP_ROLES = ["leader", "follower"] as const satisfies readonly Role[];

/** The roles of a partitioned cluster. */
export const PARTITIONED_ROLES = ["controller", "worker"] as const satisfies readonly Role[];

export type LogLevel = "debug" | "info" | "warn" | "error" | "silent";
export type LogFormat = "pretty" | "json";

/** How one node runs, checked: nothing behind this looks at the environment again. */
export type Settings = GroupNodeSettings | WorkerSettings | ControllerSettings;

/** What every node is told. */
export interface CommonSettings {
  readonly nodeId: string;
  readonly host: string;
  /** 0: take a free one, and then see withListeningPort. */
  readonly port: number;
  /** `http://host:port`, what others are told. */
  readonly address: string;
  readonly replicationTimeoutMs: number;
  readonly cluster: string;
  readonly maxValueBytes: number;
  /**
   * Bytes of writes that wait for their quorum, and of large bodies; above it writes are refused.
   */
  readonly pendingBytes: number;
  /** Connections of clients. */
  readonly maxConnections: number;
  readonly idleTimeoutMs: number;
  readonly logLevel: LogLevel;
  readonly logFormat: LogFormat;
  readonly security: SecuritySettings;
}

/** Who gets in. */
export interface SecuritySettings {
  /** Paths of the files that are named. */
  readonly tls: Partial<Record<"TLS_CERT" | "TLS_KEY" | "TLS_CA" | "TLS_CLIENT_CA", string>>;
  /** Whether the nodes that this one dials must speak TLS. */
  readonly requiresTls: boolean;
  readonly tokensFile: string | undefined;
  /** One or two; an empty one admits nodes that have none. */
  readonly peerSecrets: readonly string[] | undefined;
  /** Where they were read from. */
  readonly peerSecretFile: string | undefined;
}

/** What every node that keeps a replica is told. */
export interface ReplicaSettings {
  readonly minDelayMs: number;
  /** At least minDelayMs. */
  readonly maxDelayMs: number;
  /** Undefined: in memory. */
  readonly dataDirectory: string | undefined;
  readonly linkQueueBytes: number;
  readonly warmUpMs?: number | undefined;
  /** Undefined: it does not speak the Redis protocol. */
  readonly redisPort?: number | undefined;
}

/** A node of a leader/follower group. */
export interface GroupNodeSettings extends CommonSettings, ReplicaSettings {
  readonly role: "leader" | "follower";
  /** `http://host:port` each, without doubles; a follower's own list means nothing. */
  readonly followers: readonly string[];
  /** All members of a group that has moved; undefined: they are where they were. */
  readonly members?: readonly string[] | undefined;
  /** How many followers confirm; at a leader at most the number of followers. */
  readonly writeQuorum: number;
  /** After how long without a leader a follower takes over; undefined: a person promotes. */
  readonly failoverMs?: number | undefined;
  /** Of reads that name none. */
  readonly readLevel?: "local" | "linearizable" | undefined;
}

/** When a silent worker counts as down. */
export interface LivenessSettings {
  /** How often a worker sends a heartbeat. */
  readonly heartbeatIntervalMs: number;
  /** More than the interval. */
  readonly heartbeatTimeoutMs: number;
}

/** A worker of a partitioned cluster. */
export interface WorkerSettings extends CommonSettings, ReplicaSettings, LivenessSettings {
  readonly role: "worker";
  /** `http://host:port` of its controller. */
  readonly controller: string;
  /** These three hold for a new cluster whose controller does not set them. */
  readonly partitions: number;
  readonly replicas: number;
  /** Copies that confirm, the primary's own included: 1 … replicas. */
  readonly writeQuorum: number;
  /** Bytes a second that it sends to replicas which are being brought up to date. */
  readonly rebalanceBytesPerSecond: number;
}

/** The controller of a partitioned cluster. */
export interface ControllerSettings extends CommonSettings, LivenessSettings {
  readonly role: "controller";
  /** A controller always has one: its decisions must outlive it. */
  readonly dataDirectory: string;
  /** `http://host:port` of the workers that are expected at the first start. */
  readonly workers: readonly string[];
  /** Undefined, here and below: as the first worker to register says. */
  readonly partitions: number | undefined;
  readonly replicas: number | undefined;
  /** Copies that confirm, the primary's own included: 1 … replicas. */
  readonly writeQuorum: number | undefined;
  readonly checkIntervalMs: number;
  /** How many partitions may be moving at once in the whole cluster. */
  readonly rebalancePartitions: number;
}
