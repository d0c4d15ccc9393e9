/**
 * The table of settings, from which the parser, the help and the docs are derived. Each
 * setting is an environment variable and a flag of the same name (`WRITE_QUORUM`,
 * `--write-quorum`).
 */

import { formatBytes, readBytes } from "../base/bytes.ts";
import {
  FOLLOWERS_MAX,
  parseAddress,
  parseAddressList,
  parseControllers,
  parseHost,
  WORKERS_MAX,
} from "./address.ts";
import { parseEndpoints } from "./controller-store.ts";
import { parseDirectory } from "./directory.ts";
import { parseFile, parseSecrets } from "./secret.ts";
import {
  type Environment,
  NotAllowed,
  parseChoice,
  parseDelay,
  parseName,
  parsePort,
  parseRate,
  parseSize,
  parseTimeout,
  parseWhole,
} from "./setting.ts";
import { GROUP_ROLES, PARTITIONED_ROLES, ROLES, type Role } from "./settings.ts";

/** One row of the table. T is the type of the parsed value. */
export interface Setting<T> {
  /** Alternative variable names. */
  readonly aliases: readonly string[];
  /** The name of the flag's argument in the help, without brackets. */
  readonly placeholder: string;
  /** The default as text for the help and the docs. */
  readonly defaultText: string;
  /** One or two sentences for the help and the docs. */
  readonly meaning: string;
  /** The roles that the setting applies to. If omitted, it applies to all. */
  readonly roles?: readonly Role[];
  /**
   * Parses the value after quotes and comments are stripped, or throws NotAllowed. The string is
   * not empty unless `emptyAllowed` is set. `env` is used to expand variables in paths.
   */
  readonly parse: (text: string, env: Environment) => T;
  /** Whether an empty string is a valid value, such as an empty list. */
  readonly emptyAllowed?: boolean;
  /** Whether quotes and comments are left for `parse` to handle. */
  readonly asWritten?: boolean;
  /** Whether errors must omit the value, because it is a secret or may be one by mistake. */
  readonly unquotable?: boolean;
  /** Whether the setting has no flag, because flags are visible in the process list. */
  readonly secret?: boolean;
}

/** Half of the silence after which nodes close a link. */
const SCRIPT_MS_MAX = 1_500;

/** Builds a row, inferring T and defaulting to no aliases. */
function setting<T>(row: Omit<Setting<T>, "aliases"> & Partial<Setting<T>>): Setting<T> {
  return { aliases: [], ...row };
}

/** A setting that names a file. */
function file(defaultText: string, meaning: string): Setting<string> {
  const read = { parse: parseFile, asWritten: true, unquotable: true };
  return setting({ placeholder: "file", defaultText, meaning, ...read });
}

function etcdFile(defaultText: string, meaning: string): Setting<string> {
  return { ...file(defaultText, meaning), roles: ["controller"] };
}

const KIB = 1024;
const MIB = 1024 ** 2;

/** The lowest MAX_MEMORY: what a busy process needs without data, plus a little room for data. */
export const MEMORY_BYTES_MIN = 128 * MIB;

function parseMaxMemory(text: string): number {
  const bytes = readBytes(text);
  if (bytes !== undefined && bytes < MEMORY_BYTES_MIN) {
    throw new NotAllowed(
      `a node needs at least ${formatBytes(MEMORY_BYTES_MIN)}; write a size such as 2GiB (a bare ` +
        "number is bytes), or leave it unset",
    );
  }
  return parseSize(MEMORY_BYTES_MIN, 65_536 * 1024 * MIB)(text);
}

/** The longest simulated delay, in milliseconds. */
export const DELAY_MS_MAX = 60_000;

/**
 * The most partitions a cluster may have. Each costs memory on every worker and a row on the
 * controller. With 1,000 workers, this still gives 65 per worker.
 */
export const PARTITIONS_MAX = 65_536;

/** A primary plus the maximum number of followers. */
export const REPLICAS_MAX = FOLLOWERS_MAX + 1;

/** The roles that hold a replica and therefore have links. */
const REPLICA_ROLES = [...GROUP_ROLES, "worker"] as const;

/** Every setting, in the order in which the help and the docs show them. */
export const SETTINGS = {
  ROLE: setting({
    aliases: ["NODE_TYPE"],
    placeholder: "role",
    defaultText: "leader; worker if CONTROLLER is set",
    meaning:
      "The node's role: leader (accepts writes) or follower in a group, controller or " +
      "worker in a partitioned cluster.",
    parse: parseChoice(ROLES),
  }),
  NODE_ID: setting({
    aliases: ["ID"],
    placeholder: "name",
    defaultText: "the role; with MEMBERS, node1, node2, … or host-port",
    meaning: "The node's name in responses, logs and tables.",
    parse: parseName,
  }),
  HOST: setting({
    placeholder: "host",
    defaultText: "0.0.0.0",
    meaning: "The interface to listen on; 0.0.0.0 means all interfaces.",
    parse: parseHost,
  }),
  PORT: setting({
    placeholder: "port",
    defaultText: "5000",
    meaning: "The port for clients and other nodes; 0 picks a free port.",
    parse: parsePort,
  }),
  REDIS_PORT: setting({
    placeholder: "port",
    defaultText: "none",
    meaning:
      "A second port, for Redis clients, that uses this node's HOST, TLS and tokens; 0 " +
      "disables it.",
    roles: REPLICA_ROLES,
    // Kubernetes sets REDIS_PORT=tcp://… in every container if a service is named redis.
    parse: (text) => (/^$|^tcp:\/\//.test(text) ? undefined : parsePort(text) || undefined),
    emptyAllowed: true,
  }),
  ADDRESS: setting({
    placeholder: "url",
    defaultText: "http://HOST:PORT",
    meaning:
      "The URL that clients and other nodes use to reach this node, such as " +
      "http://leader:5000. If HOST is 0.0.0.0, the default uses 127.0.0.1, so set it when " +
      "nodes run on several machines or in containers.",
    parse: parseAddress,
  }),
  FOLLOWERS: setting({
    aliases: ["FOLLOWER_URLS"],
    placeholder: "list",
    defaultText: "none",
    meaning:
      `The followers that the leader creates a new group with: up to ${FOLLOWERS_MAX} ` +
      "addresses, with or without http://, as a comma-separated list or a JSON array.",
    roles: GROUP_ROLES,
    parse: parseAddressList(FOLLOWERS_MAX),
    emptyAllowed: true,
  }),
  MEMBERS: setting({
    placeholder: "list",
    defaultText: "the stored addresses",
    meaning:
      "Every node's address, in the same order on each node (the order that /status shows). " +
      "With FAILOVER_TIMEOUT, it bootstraps a new group. If it names a running group, an empty " +
      "node waits for kvnode member add. The stored members win at a restart, but changing an " +
      "entry in place moves that member.",
    roles: GROUP_ROLES,
    parse: parseAddressList(FOLLOWERS_MAX + 1),
  }),
  WRITE_QUORUM: setting({
    placeholder: "count",
    defaultText: "3; worker 2",
    meaning:
      "How many followers must acknowledge a write before it succeeds, from 0 to the number " +
      "of followers. With FAILOVER_TIMEOUT the default is half the nodes, rounded down; " +
      "otherwise it is 3, or all followers if there are fewer. The default follows the number of " +
      "voters. A value applies when the group is created; change it later with kvnode quorum. " +
      "In a partitioned cluster it counts " +
      "replicas including the primary, ranges from 1 to REPLICAS, and can't be changed.",
    parse: parseWhole(0, FOLLOWERS_MAX),
  }),
  CONTROLLER: setting({
    placeholder: "list",
    defaultText: "none",
    meaning:
      "The URL of the worker's controller, such as http://controller:8000. With " +
      "CONTROLLER_STORE, list all controllers, separated by commas.",
    roles: ["worker"],
    parse: parseControllers,
  }),
  CONTROLLER_STORE: setting({
    placeholder: "list",
    defaultText: "none: in DATA_DIR",
    meaning:
      "The client URLs of an etcd cluster, such as http://etcd1:2379,http://etcd2:2379. The " +
      "controller stores its decisions there, so that several controllers can run.",
    roles: ["controller"],
    parse: parseEndpoints,
  }),
  CONTROLLER_STORE_CA: etcdFile(
    "the system's CAs",
    "The PEM file of the CA that signed etcd's certificates.",
  ),
  CONTROLLER_STORE_CERT: etcdFile(
    "none",
    "The PEM file of the client certificate that the controller presents to etcd.",
  ),
  CONTROLLER_STORE_KEY: etcdFile("none", "The PEM file of that certificate's private key."),
  WORKERS: setting({
    placeholder: "list",
    defaultText: "none",
    meaning:
      "The workers that a controller waits for at its first start before it assigns " +
      "partitions, in the same format as FOLLOWERS. Other workers can join at any time.",
    roles: ["controller"],
    parse: parseAddressList(WORKERS_MAX),
    emptyAllowed: true,
  }),
  REPLICAS: setting({
    placeholder: "count",
    defaultText: "3",
    meaning:
      "How many replicas of each key a partitioned cluster keeps, including the primary. " +
      "REPLICAS, PARTITIONS and WRITE_QUORUM are fixed for the whole cluster at its first " +
      "start. The controller's values apply if it has them, otherwise the first worker's.",
    roles: PARTITIONED_ROLES,
    parse: parseWhole(1, REPLICAS_MAX),
  }),
  PARTITIONS: setting({
    placeholder: "count",
    defaultText: "64",
    meaning: "How many partitions the keys of a partitioned cluster are divided into.",
    roles: PARTITIONED_ROLES,
    parse: parseWhole(1, PARTITIONS_MAX),
  }),
  HEARTBEAT_INTERVAL: setting({
    placeholder: "duration",
    defaultText: "1s",
    meaning: "How often a worker sends a heartbeat to the controller. A bare number is seconds.",
    roles: PARTITIONED_ROLES,
    parse: parseTimeout(10, 60_000),
  }),
  HEARTBEAT_TIMEOUT: setting({
    placeholder: "duration",
    defaultText: "6s",
    meaning:
      "How long the controller waits for a heartbeat before it considers a worker down. It " +
      "must be longer than HEARTBEAT_INTERVAL. A bare number is seconds.",
    roles: PARTITIONED_ROLES,
    parse: parseTimeout(20, 600_000),
  }),
  CHECK_INTERVAL: setting({
    placeholder: "duration",
    defaultText: "2s",
    meaning: "How often the controller checks for workers that are down. A bare number is seconds.",
    roles: ["controller"],
    parse: parseTimeout(10, 60_000),
  }),
  REBALANCE_PARTITIONS: setting({
    placeholder: "count",
    defaultText: "4",
    meaning:
      "How many partitions may move at once during rebalancing. Lost replicas are rebuilt " +
      "first, up to this many at once on each worker.",
    roles: ["controller"],
    parse: parseWhole(1, PARTITIONS_MAX),
  }),
  REBALANCE_RATE: setting({
    placeholder: "size",
    defaultText: "32MiB",
    meaning: "How many bytes per second a worker may send to replicas that are catching up.",
    roles: ["worker"],
    parse: parseRate(64 * KIB, 16_384 * MIB),
  }),
  MIN_DELAY: setting({
    placeholder: "duration",
    defaultText: "0ms",
    meaning:
      "The minimum simulated network delay for each replicated write. A bare number is " +
      "milliseconds.",
    roles: REPLICA_ROLES,
    parse: parseDelay(DELAY_MS_MAX),
  }),
  MAX_DELAY: setting({
    placeholder: "duration",
    defaultText: "MIN_DELAY",
    meaning: "The maximum simulated network delay for each replicated write, up to 60s.",
    roles: REPLICA_ROLES,
    parse: parseDelay(DELAY_MS_MAX),
  }),
  REPLICATION_TIMEOUT: setting({
    aliases: ["REPL_TIMEOUT", "REQUEST_TIMEOUT"],
    placeholder: "duration",
    defaultText: "2s",
    meaning:
      "How long a write waits for its quorum before it is reported as indeterminate, and " +
      "how long a request to a worker waits for a primary before it is refused. A bare " +
      "number is seconds.",
    parse: parseTimeout(1, 600_000),
  }),
  FAILOVER_TIMEOUT: setting({
    placeholder: "duration",
    defaultText: "none: manual failover",
    meaning:
      "Enables automatic failover: a new leader is elected after this long without one, and " +
      "every node accepts every request. Use the same value on all nodes of the group. A " +
      "bare number is seconds.",
    roles: GROUP_ROLES,
    parse: parseTimeout(1_000, 600_000),
  }),
  READ_LEVEL: setting({
    placeholder: "level",
    defaultText: "local; fresh on the Redis port",
    meaning:
      "The default level of GET /kv/{key} in a group: local (this node's replica) or " +
      "linearizable (always the latest value). ?level= overrides it. With FAILOVER_TIMEOUT " +
      "it also applies to listings. If set, it also replaces fresh reads on the Redis port.",
    roles: GROUP_ROLES,
    parse: parseChoice(["local", "linearizable"]),
  }),
  DATA_DIR: setting({
    placeholder: "directory",
    defaultText: "none: in memory; controller ./kvnode-data/NODE_ID",
    meaning:
      "The directory for this node's database, created if missing. Each node needs its own. " +
      "Without one, a node loses its data when it stops; a controller always has one.",
    parse: parseDirectory,
    asWritten: true,
  }),
  CLUSTER: setting({
    placeholder: "name",
    defaultText: "kvnode",
    meaning: "The cluster's name. Nodes with a different name are rejected.",
    parse: parseName,
  }),
  TLS_CERT: file(
    "none: plain HTTP",
    "This node's certificate and chain, in PEM format. When set, the port accepts only TLS. " +
      "The TLS files are reloaded when they change.",
  ),
  TLS_KEY: file("none", "The private key for TLS_CERT, in PEM format."),
  TLS_CA: file(
    "none",
    "The private certificate authorities (CAs) that other nodes' certificates must be signed by.",
  ),
  TLS_CLIENT_CA: file(
    "none",
    "Requires every client to present a certificate signed by one of these CAs or by " +
      "TLS_CA, even for /health.",
  ),
  TLS_LINKS: setting({
    placeholder: "mode",
    defaultText: "required with TLS_CERT",
    meaning:
      "Whether the nodes that this one connects to must use TLS: required or optional. Use " +
      "optional to enable TLS one node at a time.",
    parse: parseChoice(["required", "optional"]),
  }),
  TOKENS_FILE: file(
    "none: no authentication",
    "The file of client tokens that kvnode token create writes. It is reloaded when it changes.",
  ),
  PEER_SECRET: setting({
    placeholder: "secret",
    defaultText: "none",
    meaning:
      "The shared secret that nodes use to authenticate each other. It has no flag. To " +
      "rotate it, set NEW,OLD to accept both. A trailing comma (NEW,) also admits nodes " +
      "without a secret.",
    parse: parseSecrets,
    asWritten: true,
    unquotable: true,
    secret: true,
  }),
  PEER_SECRET_FILE: file("none", "A file that contains PEER_SECRET."),
  MAX_MEMORY: setting({
    placeholder: "size",
    defaultText: "70% of the cgroup limit or of physical memory",
    meaning:
      "The limit on the memory of this process. At the limit, writes that add data are refused " +
      "(507 out_of_memory); reads and deletes continue. Use the same value on all nodes.",
    roles: REPLICA_ROLES,
    parse: parseMaxMemory,
  }),
  EVICTION: setting({
    placeholder: "policy",
    defaultText: "none",
    meaning:
      "What a leader deletes to stay below MAX_MEMORY: none, or expiring (keys with a TTL, " +
      "including locks, soonest first). A key without a TTL is never evicted.",
    roles: REPLICA_ROLES,
    parse: parseChoice(["none", "expiring"]),
  }),
  MAX_VALUE_BYTES: setting({
    placeholder: "size",
    defaultText: "1MiB",
    meaning: "The maximum size of a value, in bytes of JSON.",
    parse: parseSize(1, 64 * MIB),
  }),
  LINK_QUEUE_BYTES: setting({
    placeholder: "size",
    defaultText: "16MiB, at most MAX_MEMORY / 64",
    meaning:
      "The limit on unacknowledged bytes in flight to one follower. A follower that falls " +
      "further behind switches to catch-up. If too few others remain, writes are refused " +
      "(503 overloaded).",
    roles: REPLICA_ROLES,
    parse: parseSize(64 * KIB, 1024 * MIB),
  }),
  TOMBSTONE_MAX_AGE: setting({
    placeholder: "duration",
    defaultText: "1h",
    meaning:
      "How long a delete is remembered for a member that is away. A member that returns later " +
      "is rebuilt from a snapshot. A bare number is seconds.",
    roles: REPLICA_ROLES,
    parse: parseTimeout(100, 365 * 86_400_000),
  }),
  TOMBSTONE_MAX_BYTES: setting({
    placeholder: "size",
    defaultText: "a sixteenth of the data; at least 16MiB if that fits",
    meaning: "How much memory a node may use to remember deletes for members that are away.",
    roles: REPLICA_ROLES,
    parse: parseSize(KIB, 16_384 * MIB),
  }),
  PENDING_BYTES: setting({
    placeholder: "size",
    defaultText: "64MiB, at most MAX_MEMORY / 16",
    meaning:
      "The limit on the total size of writes waiting for their quorum and large request " +
      "bodies being received. Above it, writes are refused immediately (503 overloaded).",
    parse: parseSize(64 * KIB, 16_384 * MIB),
  }),
  MAX_CONNECTIONS: setting({
    placeholder: "count",
    defaultText: "4096",
    meaning:
      "The limit on client connections. Above it, idle connections are closed; if more " +
      "requests than this are in progress, new ones are refused (503 overloaded). " +
      "Connections from other nodes do not count.",
    parse: parseWhole(1, 1_000_000),
  }),
  IDLE_TIMEOUT: setting({
    placeholder: "duration",
    defaultText: "30s",
    meaning:
      "How long a connection may be idle, and how long a request may take. The effective " +
      "value is never less than REPLICATION_TIMEOUT plus 10s. A bare number is seconds.",
    parse: parseTimeout(1_000, 255_000),
  }),
  SLOWLOG_THRESHOLD: setting({
    placeholder: "duration",
    defaultText: "10ms",
    meaning:
      "Requests that take at least this long are kept in the slow log; 0 keeps every request. " +
      "A bare number is milliseconds.",
    roles: REPLICA_ROLES,
    parse: parseDelay(3_600_000),
  }),
  SCRIPT_TIMEOUT: setting({
    placeholder: "duration",
    defaultText: "500ms",
    meaning:
      "How long a Lua script may run before it is stopped and its writes are discarded. It can " +
      "be at most half of FAILOVER_TIMEOUT, and at most 1500ms. A bare number is milliseconds.",
    roles: REPLICA_ROLES,
    parse: parseDelay(SCRIPT_MS_MAX, 1),
  }),
  SCRIPT_MEMORY: setting({
    placeholder: "size",
    defaultText: "64MiB",
    meaning:
      "How much memory a Lua script may use, and how much it may write, before it is stopped " +
      "and its writes are discarded.",
    roles: REPLICA_ROLES,
    parse: parseSize(4 * MIB, 1_024 * MIB),
  }),
  WARM_UP: setting({
    placeholder: "duration",
    defaultText: "0s",
    meaning:
      "How long a node writes to a scratch group before it opens its ports, so that its " +
      "code is already JIT-compiled for the first clients. A bare number is seconds.",
    roles: REPLICA_ROLES,
    parse: parseTimeout(0, 60_000),
  }),
  LOG_LEVEL: setting({
    placeholder: "level",
    defaultText: "info",
    meaning: "The minimum level to log: debug, info, warn, error or silent.",
    parse: parseChoice(["debug", "info", "warn", "error", "silent"]),
  }),
  LOG_FORMAT: setting({
    placeholder: "format",
    defaultText: "pretty on a terminal, otherwise json",
    meaning: "The log format: pretty (human-readable) or json (one object per line).",
    parse: parseChoice(["pretty", "json"]),
  }),
};

export type SettingName = keyof typeof SETTINGS;

/** The values that were set explicitly, before defaults and cross-setting checks. */
export type Parsed = {
  -readonly [Name in SettingName]?: (typeof SETTINGS)[Name] extends Setting<infer T> ? T : never;
};

/** Optional notes that follow a value in the startup log line. */
export type Notes = { -readonly [Name in SettingName]?: string };

/** Settings together with their notes. */
export interface Resolved<S> {
  readonly settings: S;
  readonly notes: Notes;
}

/** Names of all settings, in the table's order. */
export function settingNames(): readonly SettingName[] {
  return Object.keys(SETTINGS) as SettingName[];
}

/** `WRITE_QUORUM` → `--write-quorum`. */
export function flagOf(variable: string): string {
  return `--${variable.toLowerCase().replaceAll("_", "-")}`;
}

/** Converts parsed options to variables: `{ writeQuorum: 3 }` → `{ WRITE_QUORUM: "3" }`. */
export function variablesOf(options: object): Record<string, string> {
  const named = Object.entries(options).map(([name, value]) => {
    return [name.replace(/[A-Z]/g, (letter) => `_${letter}`).toUpperCase(), String(value)];
  });
  return Object.fromEntries(named);
}

/** Renders the table in docs/reference/settings.md as Markdown. */
export function settingsTable(): string {
  const rows = settingNames().map((name) => {
    const { aliases, defaultText, meaning } = SETTINGS[name];
    const also =
      aliases.length > 0 ? ` (${aliases.map((alias) => `\`${alias}\``).join(", ")})` : "";
    return `| \`${name}\`${also} | ${defaultText} | ${meaning} |`;
  });
  return ["| variable (alias) | default | meaning |", "|---|---|---|", ...rows, ""].join("\n");
}
