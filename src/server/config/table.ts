/**
 * The table of settings, from which the parser, the help and the docs are derived. Each
 * setting is an environment variable and a flag of the same name (`WRITE_QUORUM`,
 * `--write-quorum`).
 */

import { VALUE_BYTES_MAX } from "#base/encoding/value-bytes.ts";
import { DISCOVERY_MODES } from "#base/keyspace/discovery-modes.ts";
import { adviceForPolicy, EVICTION_POLICIES } from "#base/keyspace/eviction.ts";
import { LEADER_PRIORITY_DEFAULT, LEADER_PRIORITY_MAX } from "#base/keyspace/leader-priority.ts";
import { formatBytes } from "#base/text/bytes.ts";
import {
  FOLLOWERS_MAX,
  parseAddress,
  parseAddressList,
  parseControllers,
  parseHost,
  parseRedisAddress,
  WORKERS_MAX,
} from "./address.ts";
import { withoutQuotes } from "./clean-value.ts";
import { ETCD_URLS } from "./controller-store.ts";
import {
  DELAY_MS_MAX,
  PARTITIONS_MAX,
  parseMaxMemory,
  REPLICAS_MAX,
  SCRIPT_MS_MAX,
} from "./limits.ts";
import { parsePassword, parseSecrets } from "./paths.ts";
import {
  addresses,
  COMMAND_NAMES,
  choice,
  count,
  DIRECTORY,
  delay,
  FILE,
  FILE_MODE,
  GROUP_ROLES,
  HOST_NAMES,
  kind,
  OPTIONAL_PORT,
  PARTITIONED_ROLES,
  ROLES,
  type Role,
  rate,
  type Setting,
  SOCKET,
  SWITCH,
  secret,
  setting,
  size,
  timeout,
} from "./row.ts";
import {
  parseChoice,
  parseDatabases,
  parseEvents,
  parseName,
  parsePort,
  parseWhole,
} from "./setting.ts";

const BY_FIRST_WORKER = "set by the first worker";

const KIB = 1024;
const MIB = 1024 ** 2;

/** The roles that hold a replica and therefore have links. */
const REPLICA_ROLES = [...GROUP_ROLES, "worker"] as const;

/** Every setting, in the order in which the help and the docs show them. */
export const SETTINGS = {
  ROLE: setting(choice("role", ROLES), {
    field: "role",
    defaultText: "leader; worker if CONTROLLER is set",
    aliases: ["NODE_TYPE"],
    meaning:
      "The node's role: leader (accepts writes) or follower in a group, controller or " +
      "worker in a partitioned cluster.",
  }),
  NODE_ID: setting(kind("name", parseName), {
    field: "nodeId",
    defaultText: "the role; with MEMBERS, node1, node2, … or host-port",
    aliases: ["ID"],
    meaning:
      "The node's name in responses, logs and tables. With MEMBERS, the default comes from the " +
      "node's position in that list, or from its host and port if it is not listed.",
  }),
  HOST: setting(kind("host", parseHost), {
    field: "host",
    default: "0.0.0.0",
    defaultText: "0.0.0.0, in protected mode without credentials",
    meaning:
      "The interface to listen on; 0.0.0.0 means all interfaces. A node that has neither HOST " +
      "nor credentials (REQUIREPASS, TOKENS_FILE or TLS_CLIENT_CA) serves only its own machine.",
  }),
  PORT: setting(kind("port", parsePort), {
    field: "port",
    default: 5000,
    meaning: "The port for clients and other nodes; 0 picks a free port.",
  }),
  REDIS_PORT: setting(OPTIONAL_PORT, {
    field: "redisPort",
    meaning:
      "A second port, for Redis clients, that uses this node's HOST, TLS and tokens; 0 " +
      "disables it.",
    roles: REPLICA_ROLES,
  }),
  REDIS_SOCKET: setting(SOCKET, {
    field: "redisSocket",
    aliases: ["UNIXSOCKET"],
    meaning:
      "The path of a Unix socket for Redis clients, with or without REDIS_PORT. It uses this " +
      "node's tokens, but not TLS.",
    roles: REPLICA_ROLES,
  }),
  REDIS_SOCKET_MODE: setting(FILE_MODE, {
    field: "redisSocketMode",
    default: 0o660,
    aliases: ["UNIXSOCKETPERM"],
    meaning: "The permissions of REDIS_SOCKET, in octal. A client needs write permission.",
    roles: REPLICA_ROLES,
  }),
  REDIS_ADDRESS: setting(kind("address", parseRedisAddress), {
    field: "redisAddress",
    defaultText: "the host of ADDRESS, with REDIS_PORT",
    meaning:
      "The host:port at which Sentinel and cluster clients are told to reach this node. Set it " +
      "if clients use a different name or port than the nodes do, as with a container's " +
      "published port.",
    roles: REPLICA_ROLES,
  }),
  REDIS_DISCOVERY: setting(choice("mode", DISCOVERY_MODES), {
    field: "redisDiscovery",
    default: "sentinel",
    meaning:
      "How the Redis port describes the group: sentinel (it answers clients in Sentinel mode), " +
      "cluster (it is a Redis Cluster of one shard) or none (it names no other node). Plain " +
      "clients need sentinel or none. Use the same value on all nodes.",
    roles: REPLICA_ROLES,
  }),
  SENTINEL_NAME: setting(kind("name", parseName), {
    field: "sentinelName",
    default: "mymaster",
    meaning:
      "The master name that clients in Sentinel mode ask for. Use the same name on all nodes.",
    roles: REPLICA_ROLES,
  }),
  ADDRESS: setting(kind("url", parseAddress), {
    field: "address",
    defaultText: "http://HOST:PORT",
    meaning:
      "The URL that clients and other nodes use to reach this node, such as " +
      "http://leader:5000. If HOST is 0.0.0.0, the default uses 127.0.0.1, so set it when " +
      "nodes run on several machines or in containers.",
  }),
  FOLLOWERS: setting(addresses(FOLLOWERS_MAX), {
    field: "followers",
    default: [],
    aliases: ["FOLLOWER_URLS"],
    meaning:
      `The followers that the leader creates a new group with: up to ${FOLLOWERS_MAX} ` +
      "addresses, with or without http://, as a comma-separated list or a JSON array.",
    roles: GROUP_ROLES,
  }),
  MEMBERS: setting(kind("list", parseAddressList(FOLLOWERS_MAX + 1)), {
    field: "members",
    defaultText: "the stored addresses",
    unset: "as stored",
    meaning:
      "Every node's address, in the same order on each node (the order that /status shows). With " +
      "FAILOVER_TIMEOUT, the listed nodes create a new group. If they already run as a group, a " +
      "new node waits for kvnode member add. At a restart, the stored members override this " +
      "list, but an address that you replace in place moves that member.",
    roles: GROUP_ROLES,
  }),
  AUTO_JOIN: setting(SWITCH, {
    field: "autoJoin",
    default: false,
    meaning:
      "With true, a node that is not a member is added as a voter without kvnode member add. It " +
      "needs PEER_SECRET, and its own address in MEMBERS. A node that is removed stays out until " +
      "it restarts.",
    roles: GROUP_ROLES,
  }),
  WRITE_QUORUM: setting(count(0, FOLLOWERS_MAX), {
    field: "writeQuorum",
    defaultText:
      "half the voters with FAILOVER_TIMEOUT, rounded down; otherwise 3, or all followers if " +
      "there are fewer; 2 on a worker",
    unset: BY_FIRST_WORKER,
    meaning:
      "How many followers must acknowledge a write before it succeeds, from 0 to the number of " +
      "followers. In a partitioned cluster, it counts the primary too, ranges from 1 to " +
      "REPLICAS, and can't be changed. In a group, a value that differs from the node's previous " +
      "start applies once that node leads; kvnode quorum needs no restart. If you never set the " +
      "quorum, it follows the number of voters.",
  }),
  CONTROLLER: setting(kind("list", parseControllers), {
    field: "controllers",
    meaning:
      "The URL of the worker's controller, such as http://controller:8000. With " +
      "CONTROLLER_STORE, list all controllers, separated by commas.",
    roles: ["worker"],
  }),
  CONTROLLER_STORE: setting(ETCD_URLS, {
    unset: "none: in DATA_DIR",
    meaning:
      "The client URLs of an etcd cluster, such as http://etcd1:2379,http://etcd2:2379. The " +
      "controller stores its state there instead of in DATA_DIR, so that several controllers can " +
      "run.",
    roles: ["controller"],
  }),
  CONTROLLER_STORE_CA: setting(FILE, {
    defaultText: "the system's CAs",
    meaning: "The PEM file of the CA that signed etcd's certificates.",
    roles: ["controller"],
  }),
  CONTROLLER_STORE_CERT: setting(FILE, {
    meaning: "The PEM file of the client certificate that the controller presents to etcd.",
    roles: ["controller"],
  }),
  CONTROLLER_STORE_KEY: setting(FILE, {
    meaning: "The PEM file of the private key for CONTROLLER_STORE_CERT.",
    roles: ["controller"],
  }),
  CONTROLLER_STORE_USER: setting(kind("name", String), {
    meaning: "The user that the controller logs in as, if etcd has authentication enabled.",
    roles: ["controller"],
  }),
  CONTROLLER_STORE_PASSWORD: setting(secret(withoutQuotes), {
    meaning: "The password of CONTROLLER_STORE_USER. It has no flag.",
    roles: ["controller"],
  }),
  WORKERS: setting(addresses(WORKERS_MAX), {
    field: "workers",
    default: [],
    meaning:
      "The workers that a controller waits for at its first start before it assigns " +
      "partitions, in the same format as FOLLOWERS. Other workers can join at any time.",
    roles: ["controller"],
  }),
  REPLICAS: setting(count(1, REPLICAS_MAX), {
    field: "replicas",
    default: 3,
    unset: BY_FIRST_WORKER,
    meaning:
      "How many replicas of each key a partitioned cluster keeps, including the primary. " +
      "REPLICAS, PARTITIONS and WRITE_QUORUM are fixed for the whole cluster at its first start. " +
      "Values that are not set on the controller come from the first worker.",
    roles: PARTITIONED_ROLES,
  }),
  PARTITIONS: setting(count(1, PARTITIONS_MAX), {
    field: "partitions",
    default: 64,
    unset: BY_FIRST_WORKER,
    meaning: "How many partitions the keys of a partitioned cluster are divided into.",
    roles: PARTITIONED_ROLES,
  }),
  HEARTBEAT_INTERVAL: setting(timeout(10, 60_000), {
    field: "heartbeatIntervalMs",
    default: 1_000,
    meaning: "How often a worker sends a heartbeat to the controller. A bare number is seconds.",
    roles: PARTITIONED_ROLES,
  }),
  HEARTBEAT_TIMEOUT: setting(timeout(20, 600_000), {
    field: "heartbeatTimeoutMs",
    default: 6_000,
    meaning:
      "How long the controller waits for a heartbeat before it considers a worker down. It " +
      "must be longer than HEARTBEAT_INTERVAL. A bare number is seconds.",
    roles: PARTITIONED_ROLES,
  }),
  CHECK_INTERVAL: setting(timeout(10, 60_000), {
    field: "checkIntervalMs",
    default: 2_000,
    meaning: "How often the controller checks for workers that are down. A bare number is seconds.",
    roles: ["controller"],
  }),
  REBALANCE_PARTITIONS: setting(count(1, PARTITIONS_MAX), {
    field: "rebalancePartitions",
    default: 4,
    meaning:
      "How many partitions may move at once during rebalancing. Rebuilding lost replicas has " +
      "priority, and each worker rebuilds up to this many at once.",
    roles: ["controller"],
  }),
  REBALANCE_RATE: setting(rate(64 * KIB, 16_384 * MIB), {
    field: "rebalanceBytesPerSecond",
    default: 32 * MIB,
    defaultText: "32MiB",
    meaning: "How many bytes per second a worker may send to replicas that are catching up.",
    roles: ["worker"],
  }),
  MIN_DELAY: setting(delay(DELAY_MS_MAX), {
    field: "minDelayMs",
    default: 0,
    meaning:
      "The minimum simulated network delay for each replicated write. A bare number is " +
      "milliseconds.",
    roles: REPLICA_ROLES,
  }),
  MAX_DELAY: setting(delay(DELAY_MS_MAX), {
    field: "maxDelayMs",
    defaultText: "MIN_DELAY",
    meaning: "The maximum simulated network delay for each replicated write, up to 60s.",
    roles: REPLICA_ROLES,
  }),
  REPLICATION_TIMEOUT: setting(timeout(1, 600_000), {
    field: "replicationTimeoutMs",
    default: 2_000,
    aliases: ["REPL_TIMEOUT", "REQUEST_TIMEOUT"],
    meaning:
      "How long a write waits for its quorum before it is reported as indeterminate, and how " +
      "long a request waits for a leader. If it is not set, requests wait longer for a leader " +
      "during an automatic failover: twice FAILOVER_TIMEOUT plus 3s in a group, or " +
      "HEARTBEAT_TIMEOUT plus 3s in a partitioned cluster. A bare number is seconds.",
  }),
  FAILOVER_TIMEOUT: setting(timeout(1_000, 600_000), {
    field: "failoverMs",
    unset: "none: manual failover",
    meaning:
      "Enables automatic failover: a new leader is elected after this long without one, and " +
      "every node forwards requests to the leader when necessary. Use the same value on all " +
      "nodes of the group. A bare number is seconds.",
    roles: GROUP_ROLES,
  }),
  LEADER_PRIORITY: setting(kind("number", parseWhole(0, LEADER_PRIORITY_MAX)), {
    field: "leaderPriority",
    default: LEADER_PRIORITY_DEFAULT,
    meaning:
      "Where the leader should be, from 0 to 100. With FAILOVER_TIMEOUT, the leader hands over " +
      "to a voter with a higher priority once that voter has been healthy for 10s. Any voter " +
      "can still be elected.",
    roles: GROUP_ROLES,
  }),
  READ_LEVEL: setting(choice("level", ["local", "linearizable"]), {
    field: "readLevel",
    defaultText: "current; local over HTTP without FAILOVER_TIMEOUT",
    unset: "current",
    meaning:
      "Replaces a group's current reads, which see every acknowledged write or fail. local " +
      "reads this node's replica, which works without a leader but may be stale. linearizable " +
      "reads committed values at the leader, without a lease. ?level= overrides it.",
    roles: GROUP_ROLES,
  }),
  DATA_DIR: setting(DIRECTORY, {
    field: "dataDirectory",
    defaultText: "./kvnode-nodes/NODE_ID; controller ./kvnode-data/NODE_ID",
    unset: "none: in memory",
    meaning:
      "The directory for this node's database, created if missing. Each node needs its own. " +
      "Without NODE_ID, the default is ./kvnode-nodes/node-PORT. With none, which is the default " +
      "for PORT=0, a node runs in memory and loses its data when it stops. A controller always " +
      "has a directory.",
  }),
  CLUSTER: setting(kind("name", parseName), {
    field: "cluster",
    default: "kvnode",
    meaning: "The cluster's name. Nodes with a different name are rejected.",
  }),
  ALLOWED_HOSTS: setting(HOST_NAMES, {
    defaultText: "none",
    meaning:
      "More host names under which a node without credentials answers HTTP requests, such as " +
      "kv.example.com,*.example.org, or * for any. IP addresses, local names and the hosts of " +
      "the node's settings and members need no entry.",
  }),
  TLS_CERT: setting(FILE, {
    defaultText: "none: plain HTTP",
    meaning:
      "The PEM file of this node's certificate and chain. When it is set, PORT and REDIS_PORT " +
      "accept only TLS. The TLS files are reloaded when they change.",
  }),
  TLS_KEY: setting(FILE, { meaning: "The PEM file of the private key for TLS_CERT." }),
  TLS_CA: setting(FILE, {
    meaning:
      "The PEM file of the private certificate authorities (CAs) that other nodes' certificates " +
      "must be signed by.",
  }),
  TLS_CLIENT_CA: setting(FILE, {
    meaning:
      "A PEM file of CAs. Every client must present a certificate signed by one of these CAs or " +
      "by TLS_CA, even for /health.",
  }),
  TLS_LINKS: setting(choice("mode", ["required", "optional"]), {
    defaultText: "required with TLS_CERT",
    meaning:
      "Whether the nodes that this one connects to must use TLS: required or optional. Use " +
      "optional to enable TLS one node at a time.",
  }),
  TOKENS_FILE: setting(FILE, {
    defaultText: "none: no authentication",
    meaning:
      "The file of client tokens that kvnode token create writes. It is reloaded when it " +
      "changes. A node with peers also needs PEER_SECRET.",
  }),
  REQUIREPASS: setting(secret(parsePassword), {
    meaning:
      "The password that Redis and HTTP clients need, instead of TOKENS_FILE. It has no flag. " +
      "A node with peers also needs PEER_SECRET.",
  }),
  PEER_SECRET: setting(secret(parseSecrets), {
    meaning:
      "The shared secret that nodes use to authenticate each other. It has no flag. During a " +
      "rotation, set it to NEW,OLD so that the node accepts both secrets. A trailing comma " +
      "(NEW,) also admits nodes without a secret, unless there are tokens or a password.",
  }),
  PEER_SECRET_FILE: setting(FILE, { meaning: "A file that contains PEER_SECRET." }),
  MAX_MEMORY: setting(kind("size", parseMaxMemory, formatBytes), {
    field: "maxMemoryBytes",
    defaultText: "70% of the cgroup limit or of physical memory",
    meaning:
      "The limit on the memory of this process. At the limit, writes that add data are refused " +
      "(507 out_of_memory); reads and deletes continue. Use the same value on all nodes.",
    roles: REPLICA_ROLES,
  }),
  EVICTION: setting(kind("policy", parseChoice(EVICTION_POLICIES, adviceForPolicy)), {
    field: "eviction",
    default: "none",
    meaning:
      "What a leader deletes to stay below MAX_MEMORY: none, lru (any key, least recently used " +
      "first), expiring-lru (only keys with a TTL), or expiring (keys with a TTL, soonest to " +
      "expire first).",
    roles: REPLICA_ROLES,
  }),
  EVICTION_DATABASES: setting(kind("list", parseDatabases), {
    field: "evictionDatabases",
    unset: "all",
    meaning: "The only databases whose keys may be evicted, such as 1,2.",
    roles: REPLICA_ROLES,
  }),
  MAX_VALUE_BYTES: setting(size(1, VALUE_BYTES_MAX), {
    field: "maxValueBytes",
    default: 16 * MIB,
    defaultText: "16MiB, at most MAX_MEMORY / 32",
    meaning:
      "The maximum size of a value or of one member of a collection, not counting its encoding " +
      "for HTTP.",
  }),
  LINK_QUEUE_BYTES: setting(size(64 * KIB, 1024 * MIB), {
    field: "linkQueueBytes",
    default: 16 * MIB,
    defaultText: "16MiB, at most MAX_MEMORY / 64",
    meaning:
      "The limit on unacknowledged bytes in flight to one follower. A follower that falls " +
      "further behind switches to catch-up. If too few followers remain for the write quorum, " +
      "writes are refused (503 overloaded).",
    roles: REPLICA_ROLES,
  }),
  TOMBSTONE_MAX_AGE: setting(timeout(100, 365 * 86_400_000), {
    field: "tombstoneMaxAgeMs",
    default: 3_600_000,
    meaning:
      "How long a delete is remembered for an unreachable member. A member that has missed a " +
      "forgotten delete is rebuilt from a snapshot. A bare number is seconds.",
    roles: REPLICA_ROLES,
  }),
  TOMBSTONE_MAX_BYTES: setting(size(KIB, 16_384 * MIB), {
    field: "tombstoneMaxBytes",
    defaultText: "a sixteenth of the data; at least 16MiB if that fits",
    unset: "automatic",
    meaning:
      "How much memory a node may use to remember deletes for unreachable members. Above this " +
      "limit, the node forgets the oldest deletes.",
    roles: REPLICA_ROLES,
  }),
  PENDING_BYTES: setting(size(64 * KIB, 16_384 * MIB), {
    field: "pendingBytes",
    default: 64 * MIB,
    defaultText: "64MiB, at most MAX_MEMORY / 16",
    meaning:
      "A limit that applies separately to writes waiting for their quorum, to large requests in " +
      "progress, and to pub/sub. Above it, a group refuses writes (503 overloaded), but a node " +
      "that runs alone makes them wait.",
  }),
  MAX_CONNECTIONS: setting(count(1, 1_000_000), {
    field: "maxConnections",
    default: 4_096,
    meaning:
      "The limit on client connections. Above it, idle connections are closed; if more " +
      "requests than this are in progress, new ones are refused (503 overloaded). " +
      "Connections from other nodes do not count.",
  }),
  IDLE_TIMEOUT: setting(timeout(1_000, 255_000), {
    field: "idleTimeoutMs",
    default: 30_000,
    meaning:
      "How long an HTTP connection may be idle, and how long a request may take, before the " +
      "connection is closed. The effective value is never less than REPLICATION_TIMEOUT plus " +
      "10s. A bare number is seconds.",
  }),
  SLOWLOG_THRESHOLD: setting(delay(3_600_000), {
    field: "slowlogThresholdMs",
    default: 10,
    meaning:
      "Requests that take at least this long are kept in the slow log; 0 keeps every request. " +
      "A bare number is milliseconds.",
    roles: REPLICA_ROLES,
  }),
  SCRIPT_TIMEOUT: setting(delay(SCRIPT_MS_MAX, 1), {
    field: "scriptTimeoutMs",
    default: 500,
    meaning:
      "How long a Lua script may run before it is stopped and its writes are discarded. It can " +
      "be at most 60s. A bare number is milliseconds.",
    roles: REPLICA_ROLES,
  }),
  SCRIPT_MEMORY: setting(size(4 * MIB, 1_024 * MIB), {
    field: "scriptMemoryBytes",
    default: 64 * MIB,
    meaning:
      "How much memory a Lua script may use, and how much it may write, before it is stopped " +
      "and its writes are discarded.",
    roles: REPLICA_ROLES,
  }),
  NOTIFY_KEYSPACE_EVENTS: setting(kind("letters", parseEvents), {
    field: "notifyKeyspaceEvents",
    meaning:
      "Which keyspace notifications Redis clients get, such as `Ex` for expired keys. Use the " +
      "same value on all nodes. `CONFIG SET notify-keyspace-events` overrides this setting, even " +
      "after a restart.",
    roles: REPLICA_ROLES,
  }),
  DISABLED_COMMANDS: setting(COMMAND_NAMES, {
    field: "disabledCommands",
    default: [],
    meaning:
      "The Redis commands to disable, such as FLUSHALL,CONFIG SET. Clients and scripts are told " +
      "that these commands are unknown. Use the same value on all nodes.",
    roles: REPLICA_ROLES,
  }),
  WARM_UP: setting(timeout(0, 60_000), {
    field: "warmUpMs",
    default: 0,
    defaultText: "0s",
    meaning:
      "How long a node runs writes on throwaway data before it opens its ports, so that its code " +
      "is already JIT-compiled for the first clients. A bare number is seconds.",
    roles: REPLICA_ROLES,
  }),
  LOG_LEVEL: setting(choice("level", ["debug", "info", "warn", "error", "silent"]), {
    field: "logLevel",
    default: "info",
    meaning: "The minimum level to log: debug, info, warn, error or silent.",
  }),
  LOG_FORMAT: setting(choice("format", ["pretty", "json"]), {
    field: "logFormat",
    defaultText: "pretty on a terminal, otherwise json",
    meaning: "The log format: pretty (human-readable) or json (one object per line).",
  }),
};

export type SettingName = keyof typeof SETTINGS;

export function concerns(name: SettingName, role: Role): boolean {
  const { roles }: Setting = SETTINGS[name];
  return roles === undefined || roles.includes(role);
}

export function settingNames(): readonly SettingName[] {
  return Object.keys(SETTINGS) as SettingName[];
}
