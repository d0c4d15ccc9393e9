/** Formats the effective settings for the startup log line. */
import { formatBytes } from "../base/bytes.ts";
import { formatDuration } from "../base/duration.ts";
import type {
  ControllerSettings,
  GroupNodeSettings,
  Role,
  Settings,
  WorkerSettings,
} from "./settings.ts";
import { type Resolved, SETTINGS, type Setting, type SettingName, settingNames } from "./table.ts";

/** Formatted values by variable name. Settings that don't apply to the node's role are omitted. */
export type Described = Readonly<Partial<Record<SettingName, string>>>;

/** The settings shown at every startup: what the node is, its address and its data directory. */
const SHOWN_AT_START: readonly string[] = [
  "ROLE",
  "NODE_ID",
  "ADDRESS",
  "WRITE_QUORUM",
  "DATA_DIR",
];

/** Whether a log field is a setting that the pretty format shows only at the `debug` level. */
export function isSettingOfDetail(field: string): boolean {
  return field in SETTINGS && !SHOWN_AT_START.includes(field);
}

/** Whether a setting applies to a node with this role. */
export function concerns(name: SettingName, role: Role): boolean {
  const { roles } = SETTINGS[name] as Setting<unknown>;
  return roles === undefined || roles.includes(role);
}

/** Formats the settings in table order. */
export function describeSettings({ settings, notes }: Resolved<Settings>): Described {
  const described: Partial<Record<SettingName, string>> = {};
  for (const name of settingNames()) {
    if (!concerns(name, settings.role)) continue;
    described[name] = FORMATTERS[name](settings as AnySettings) + (notes[name] ?? "");
  }
  return described;
}

/** The settings of all roles combined. A formatter is called only if its setting fits the role. */
type AnySettings = Omit<GroupNodeSettings, "role"> &
  Omit<WorkerSettings, "role"> &
  Omit<ControllerSettings, "role" | "dataDirectory"> & { readonly role: Role };

const FORMATTERS: Readonly<Record<SettingName, (settings: AnySettings) => string>> = {
  ROLE: ({ role }) => role,
  NODE_ID: ({ nodeId }) => nodeId,
  HOST: ({ host }) => host,
  PORT: ({ port }) => String(port),
  REDIS_PORT: ({ redisPort }) => String(redisPort ?? "none"),
  ADDRESS: ({ address }) => address,
  FOLLOWERS: ({ followers }) => followers.join(",") || "none",
  MEMBERS: ({ members }) => members?.join(",") ?? "as stored",
  WRITE_QUORUM: ({ writeQuorum }) => orFirstWorker(writeQuorum),
  CONTROLLER: ({ controllers }) => controllers.join(","),
  CONTROLLER_STORE: ({ etcd }) => etcd?.endpoints.join(",") ?? "none: in DATA_DIR",
  CONTROLLER_STORE_CA: ({ etcd }) => etcd?.caFile ?? "none",
  CONTROLLER_STORE_CERT: ({ etcd }) => etcd?.certFile ?? "none",
  CONTROLLER_STORE_KEY: ({ etcd }) => etcd?.keyFile ?? "none",
  WORKERS: ({ workers }) => workers.join(",") || "none",
  REPLICAS: ({ replicas }) => orFirstWorker(replicas),
  PARTITIONS: ({ partitions }) => orFirstWorker(partitions),
  HEARTBEAT_INTERVAL: ({ heartbeatIntervalMs }) => formatDuration(heartbeatIntervalMs),
  HEARTBEAT_TIMEOUT: ({ heartbeatTimeoutMs }) => formatDuration(heartbeatTimeoutMs),
  CHECK_INTERVAL: ({ checkIntervalMs }) => formatDuration(checkIntervalMs),
  REBALANCE_PARTITIONS: ({ rebalancePartitions }) => String(rebalancePartitions),
  REBALANCE_RATE: ({ rebalanceBytesPerSecond }) => `${formatBytes(rebalanceBytesPerSecond)}/s`,
  MIN_DELAY: ({ minDelayMs }) => formatDuration(minDelayMs),
  MAX_DELAY: ({ maxDelayMs }) => formatDuration(maxDelayMs),
  REPLICATION_TIMEOUT: ({ replicationTimeoutMs }) => formatDuration(replicationTimeoutMs),
  FAILOVER_TIMEOUT: ({ failoverMs }) =>
    failoverMs === undefined ? "none: manual failover" : formatDuration(failoverMs),
  READ_LEVEL: ({ readLevel }) => readLevel ?? "local",
  DATA_DIR: ({ dataDirectory }) => dataDirectory ?? "none: in memory",
  CLUSTER: ({ cluster }) => cluster,
  TLS_CERT: ({ security }) => security.tls.TLS_CERT ?? "none",
  TLS_KEY: ({ security }) => security.tls.TLS_KEY ?? "none",
  TLS_CA: ({ security }) => security.tls.TLS_CA ?? "none",
  TLS_CLIENT_CA: ({ security }) => security.tls.TLS_CLIENT_CA ?? "none",
  TLS_LINKS: ({ security }) => (security.requiresTls ? "required" : "optional"),
  TOKENS_FILE: ({ security }) => security.tokensFile ?? "none",
  PEER_SECRET: ({ security }) => (security.peerSecrets === undefined ? "none" : "set"),
  PEER_SECRET_FILE: ({ security }) => security.peerSecretFile ?? "none",
  TOMBSTONE_MAX_AGE: ({ tombstoneMaxAgeMs }) => formatDuration(tombstoneMaxAgeMs),
  TOMBSTONE_MAX_BYTES: ({ tombstoneMaxBytes: bytes }) =>
    bytes === undefined ? "automatic" : formatBytes(bytes),
  MAX_MEMORY: ({ maxMemoryBytes }) => formatBytes(maxMemoryBytes),
  EVICTION: ({ eviction }) => eviction,
  MAX_VALUE_BYTES: ({ maxValueBytes }) => formatBytes(maxValueBytes),
  LINK_QUEUE_BYTES: ({ linkQueueBytes }) => formatBytes(linkQueueBytes),
  PENDING_BYTES: ({ pendingBytes }) => formatBytes(pendingBytes),
  MAX_CONNECTIONS: ({ maxConnections }) => String(maxConnections),
  IDLE_TIMEOUT: ({ idleTimeoutMs }) => formatDuration(idleTimeoutMs),
  SLOWLOG_THRESHOLD: ({ slowlogThresholdMs }) => formatDuration(slowlogThresholdMs),
  SCRIPT_TIMEOUT: ({ scriptTimeoutMs }) => formatDuration(scriptTimeoutMs),
  SCRIPT_MEMORY: ({ scriptMemoryBytes }) => formatBytes(scriptMemoryBytes),
  WARM_UP: ({ warmUpMs = 0 }) => formatDuration(warmUpMs),
  LOG_LEVEL: ({ logLevel }) => logLevel,
  LOG_FORMAT: ({ logFormat }) => logFormat,
};

/** A controller may leave the cluster's parameters for its first worker to set. */
function orFirstWorker(value: number | undefined): string {
  return value === undefined ? "set by the first worker" : String(value);
}
