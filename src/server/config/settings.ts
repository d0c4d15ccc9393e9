/**
 * A node's validated settings, for each role. Most fields are derived from table.ts. The fields
 * that are declared here are computed from several settings, or are never undefined in that role.
 */

import type { ProtectedMode } from "#base/endpoints/loopback.ts";
import type { TlsPolicy } from "#base/endpoints/tls-policy.ts";
import type { EtcdSettings } from "./controller-store.ts";
import type { Role } from "./row.ts";
import type { SettingName } from "./table.ts";
import type { SettingsOf } from "./values.ts";

export type Settings = GroupNodeSettings | WorkerSettings | ControllerSettings;

export type CommonSettings = SettingsOf<Role> & Computed;

/** The computed settings that every role has. */
export interface Computed {
  readonly nodeId: string;
  /** The `http://host:port` that this node advertises. */
  readonly address: string;
  readonly logFormat: "pretty" | "json";
  readonly security: SecuritySettings;
  /** Whether the node listens on PORT. */
  readonly opensHttp: boolean;
  /** Undefined if other machines are served. */
  readonly protectedMode: ProtectedMode | undefined;
}

export interface RedisPlace {
  readonly host: string;
  readonly port: number;
  readonly tls?: true;
  /** Whether to skip this address, instead of failing, if the machine does not have it. */
  readonly isOptional: boolean;
  /** Whether an IPv6 address excludes IPv4, which may then have a listener of its own. */
  readonly ipv6Only: boolean;
  /** The names of the settings that an error about the host or port tells the user to change. */
  readonly setBy: { readonly host: string; readonly port: string };
}

/** What Redis's directives say about the address of a node in cluster mode. */
export interface Announced {
  /** Where clients are sent: `ip` or `hostname`. */
  readonly host: string | undefined;
  readonly port: number | undefined;
  readonly ip: string | undefined;
  readonly hostname: string | undefined;
  /** Set if the node has a TLS port beside a plain one. */
  readonly tlsPort: number | undefined;
}

export interface User {
  readonly name: string;
  readonly role: "read" | "write" | "admin";
  readonly prefix: string;
  /** The SHA-256 of each password. Undefined if any password will do. */
  readonly hashes: readonly string[] | undefined;
  /**
   * The user's Redis ACL rules, and in `allowed` the commands that they permit. A user who may do
   * everything has neither.
   */
  readonly acl?: Readonly<{ commands: string; hasKeys: boolean; channels: readonly string[] }>;
  readonly allowed?: ReadonlySet<string>;
}

export interface SecuritySettings {
  /** The paths of the TLS files that are configured. */
  readonly tls: Partial<Record<"TLS_CERT" | "TLS_KEY" | "TLS_CA" | "TLS_CLIENT_CA", string>>;
  readonly tlsPolicy: TlsPolicy;
  /** Whether the nodes that this one connects to must use TLS. */
  readonly requiresTls: boolean;
  readonly tokensFile: string | undefined;
  /** What clients log in with. A token needs no user name, so AUTH ignores the name. */
  readonly credentials: "token" | "password";
  /** The users of a node that has passwords instead of TOKENS_FILE. */
  readonly users: readonly User[] | undefined;
  /** Whether every client needs a password, a token or a certificate. */
  readonly hasCredentials: boolean;
  /** ALLOWED_HOSTS, and the hosts that the other settings name. */
  readonly hostNames: readonly string[];
  /** Whether other hosts can connect without credentials or a certificate. */
  readonly isOpen: boolean;
  /** One or two secrets. An empty one admits nodes without a secret. */
  readonly peerSecrets: readonly string[] | undefined;
}

/** The computed settings of every node that holds a replica. */
export interface ReplicaSettings {
  /** Undefined if the node runs in memory. */
  readonly dataDirectory: string | undefined;
  /** At least minDelayMs. */
  readonly maxDelayMs: number;
  readonly maxMemoryBytes: number;
  /**
   * A limit below MAX_MEMORY that applies only to the stored data. MAX_MEMORY still limits the
   * memory of running requests.
   */
  readonly dataMemoryBytes?: number;
  /**
   * How long a request waits for a leader: long enough for an automatic failover. Undefined if
   * failover is manual, or if REPLICATION_TIMEOUT is set.
   */
  readonly requestTimeoutMs: number | undefined;
  /** Where Redis clients connect. Undefined for HOST and REDIS_PORT, with the node's TLS. */
  readonly redisPlaces: readonly RedisPlace[] | undefined;
  /** Never set beside REDIS_ADDRESS. */
  readonly redisAnnounced?: Announced | undefined;
  /** An idle Redis connection is closed after this time. 0 leaves it open. */
  readonly redisIdleSeconds: number;
  /** TCP probes a silent Redis connection after this time. 0 turns the probes off. */
  readonly redisKeepAliveSeconds: number;
  /** The limit on one subscriber's unsent messages. */
  readonly subscriberBytesMax: number;
  /** Parameters for CONFIG GET, as byte strings. They add to or override the derived ones. */
  readonly redisParameters: Readonly<Record<string, string>>;
  /** What `maxmemory` and `used_memory` count on the Redis port. */
  readonly reportedMemory: "process" | "data";
}

export type GroupNodeSettings = SettingsOf<"leader" | "follower"> &
  Computed &
  ReplicaSettings & {
    readonly role: "leader" | "follower";
    /**
     * How many followers must acknowledge a write. On a leader, at most the number of followers.
     */
    readonly writeQuorum: number;
    /** Whether WRITE_QUORUM is unset. */
    readonly defaultQuorum: boolean;
    /** Whether a node without peers keeps serving reads while its disk fails. */
    readonly readsOnFailedDisk?: boolean;
  };

export type WorkerSettings = SettingsOf<"worker"> &
  Computed &
  ReplicaSettings & {
    readonly role: "worker";
    /** The controllers' URLs. There is at least one. */
    readonly controllers: readonly string[];
    /** How many replicas must hold a write, including the primary: 1 to `replicas`. */
    readonly writeQuorum: number;
  };

export type ControllerSettings = Omit<SettingsOf<"controller">, "partitions" | "replicas"> &
  Computed & {
    readonly role: "controller";
    /** Always set, because the controller's decisions must survive a restart. */
    readonly dataDirectory: string;
    /**
     * If set, the controller stores its decisions in etcd. Any state in `dataDirectory` is only
     * migrated there.
     */
    readonly etcd: EtcdSettings | undefined;
    /** If this, `replicas` or `writeQuorum` is undefined, the first worker to register sets it. */
    readonly partitions: number | undefined;
    readonly replicas: number | undefined;
  };

/** Settings together with the notes that follow their values in the startup log line. */
export interface Resolved<S> {
  readonly settings: S;
  readonly notes: Partial<Record<SettingName, string>>;
}
