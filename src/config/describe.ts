/** Every setting as it was understood, for the start line of the log. */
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

/** By variable; those that mean nothing to the node's role are left out. */
export type Described = Readonly<Partial<Record<SettingName, string>>>;

/** Settings that people see at every start: what the node is, and where it and its data are. */
const SEEN_AT_START: readonly string[] = ["ROLE", "NODE_ID", "ADDRESS", "WRITE_QUORUM", "DATA_DIR"];

/** Whether a field of the log is a setting that people see only at the level `debug`. */
export function isSettingOfDetail(field: string): boolean {
  return field in SETTINGS && !SEEN_AT_START.includes(field);
}

/** Whether a setting means something to a node of this role. */
export function concerns(name: SettingName, role: Role): boolean {
  const { roles } = SETTINGS[name] as Setting<unknown>;
  return roles === undefined || roles.includes(role);
}

/** Texts in the order of the table. */
export function describeSettings({ settings, notes }: Resolved<Settings>): Described {
  const described: Partial<Record<SettingName, string>> = {};
  for (const name of settingNames()) {
    if (!concerns(name, settings.role)) continue;
    described[name] = TEXTS[name](settings as AnySettings) + (notes[name] ?? "");
  }
  return described;
}

/** The settings of all roles as one: a text is asked for only where the node's role has it. */
type AnySettings = Omit<GroupNodeSettings, "role"> &
  Omit<WorkerSettings, "role"> &
  Omit<ControllerSettings, "role" | "dataDirectory"> & { readonly role: Role };

const TEXTS: Readonly<Record<SettingName, (settings: AnySettings) => string>> = {
  ROLE: ({ role }) => role,
  NODE_ID: ({ nodeId }) => nodeId,
  HOST: ({ host }) => host,
  PORT: ({ port }) => String(port),
  REDIS_PORT: ({ redisPort }) => String(redisPort ?? "none"),
  ADDRESS: ({ address }) => address,
  FOLLOWERS: ({ followers }) => followers.join(",") || "none",
  MEMBERS: ({ members }) => members?.join(",") ?? "where they were",
  WRITE_QUORUM: ({ writeQuorum }) => orAsFirst(writeQuorum),
  CONTROLLER: ({ controller }) => controller,
  WORKERS: ({ workers }) => workers.join(",") || "none",
  REPLICAS: ({ replicas }) => orAsFirst(replicas),
  PARTITIONS: ({ partitions }) => orAsFirst(partitions),
  HEARTBEAT_INTERVAL: ({ heartbeatIntervalMs }) => formatDuration(heartbeatIntervalMs),
  HEARTBEAT_TIMEOUT: ({ heartbeatTimeoutMs }) => formatDuration(heartbeatTimeoutMs),
  CHECK_INTERVAL: ({ checkIntervalMs }) => formatDuration(checkIntervalMs),
  REBALANCE_PARTITIONS: ({ rebalancePartitions }) => String(rebalancePartitions),
  REBALANCE_RATE: ({ rebalanceBytesPerSecond }) => `${formatBytes(rebalanceBytesPerSecond)}/s`,
  MIN_DELAY: ({ minDelayMs }) => formatDuration(minDelayMs),
  MAX_DELAY: ({ maxDelayMs }) => formatDuration(maxDelayMs),
  REPLICATION_TIMEOUT: ({ replicationTimeoutMs }) => formatDuration(replicationTimeoutMs),
  FAILOVER_TIMEOUT: ({ failoverMs }) =>
    failoverMs === undefined ? "none: a person promotes" : formatDuration(failoverMs),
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
  MAX_VALUE_BYTES: ({ maxValueBytes }) => formatBytes(maxValueBytes),
  LINK_QUEUE_BYTES: ({ linkQueueBytes }) => formatBytes(linkQueueBytes),
  PENDING_BYTES: ({ pendingBytes }) => formatBytes(pendingBytes),
  MAX_CONNECTIONS: ({ maxConnections }) => String(maxConnections),
  IDLE_TIMEOUT: ({ idleTimeoutMs }) => formatDuration(idleTimeoutMs),
  WARM_UP: ({ warmUpMs = 0 }) => formatDuration(warmUpMs),
  LOG_LEVEL: ({ logLevel }) => logLevel,
  LOG_FORMAT: ({ logFormat }) => logFormat,
};

/** A controller may leave the numbers of the cluster to its first worker. */
function orAsFirst(value: number | undefined): string {
  return value === undefined ? "as the first worker says" : String(value);
}
