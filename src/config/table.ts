/**
 * The one table of settings: the parser, the help and docs/settings.md come from it. A setting is
 * an environment variable or the flag of the same name (`WRITE_QUORUM`, `--write-quorum`).
 */

import {
  FOLLOWERS_MAX,
  parseAddress,
  parseAddressList,
  parseHost,
  WORKERS_MAX,
} from "./address.ts";
import { parseDirectory } from "./directory.ts";
import { parseFile, parseSecrets } from "./secret.ts";
import {
  type Environment,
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

/** One row of the table; T is what the rest of the program gets. */
export interface Setting<T> {
  /** Other variables that mean the same. */
  readonly aliases: readonly string[];
  /** What stands behind the flag in the help, without brackets. */
  readonly placeholder: string;
  /** The default as text for the help and the docs. */
  readonly defaultText: string;
  /** One or two sentences for the help and the docs. */
  readonly meaning: string;
  /** The roles to which it means something; without it, all. */
  readonly roles?: readonly Role[];
  /**
   * Text to value, without quotes and comments around it; throws NotAllowed. The text is not empty
   * unless `emptyAllowed`. Variables that a path names come from `env`.
   */
  readonly parse: (text: string, env: Environment) => T;
  /** An empty text has a meaning of its own (an empty list). */
  readonly emptyAllowed?: boolean;
  /** Quotes and comments are left in the text: `parse` knows better what they are. */
  readonly asWritten?: boolean;
  /** No error repeats its text: it is a secret, or one may have been put there by mistake. */
  readonly unquotable?: boolean;
  /** It has no flag, which the list of processes would show. */
  readonly secret?: boolean;
}

/** Keeps T where the table is written down; most rows have no aliases. */
function setting<T>(row: Omit<Setting<T>, "aliases"> & Partial<Setting<T>>): Setting<T> {
  return { aliases: [], ...row };
}

/** A setting that names a file. */
function file(defaultText: string, meaning: string): Setting<string> {
  const read = { parse: parseFile, asWritten: true, unquotable: true };
  return setting({ placeholder: "file", defaultText, meaning, ...read });
}

const KIB = 1024;
const MIB = 1024 ** 2;

/** Longest simulated delay, in ms. */
export const DELAY_MS_MAX = 60_000;

/**
 * Most partitions. Each costs memory at every worker and a row at the controller; with a thousand
 * workers there are still 65 for each of them.
 */
export const PARTITIONS_MAX = 65_536;

/** A primary and as many followers as a leader may have. */
export const REPLICAS_MAX = FOLLOWERS_MAX + 1;

/** The roles that keep a replica, and so have links. */
const COPIES = [...GROUP_ROLES, "worker"] as const;

/** Every setting, in the order in which the help and the docs show them. */
export const SETTINGS = {
  ROLE: setting({
    aliases: ["NODE_TYPE"],
    placeholder: "role",
    defaultText: "leader; worker where CONTROLLER is set",
    meaning:
      "leader (accepts writes) or follower of a group; controller or worker of a partitioned " +
      "cluster.",
    parse: parseChoice(ROLES),
  }),
  NODE_ID: setting({
    aliases: ["ID"],
    placeholder: "name",
    defaultText: "the role",
    meaning: "The node's name in answers, logs and tables.",
    parse: parseName,
  }),
  HOST: setting({
    placeholder: "host",
    defaultText: "0.0.0.0",
    meaning: "The interface to listen on; 0.0.0.0 is every one.",
    parse: parseHost,
  }),
  PORT: setting({
    placeholder: "port",
    defaultText: "5000",
    meaning: "The port for clients and for other nodes; 0 takes a free one.",
    parse: parsePort,
  }),
  REDIS_PORT: setting({
    placeholder: "port",
    defaultText: "none",
    meaning:
      "A second port, for clients of Redis, with this node's HOST, TLS and tokens; 0 is none.",
    roles: COPIES,
    // Kubernetes sets REDIS_PORT=tcp://… in every container beside a service named redis.
    parse: (text) => (/^$|^tcp:\/\//.test(text) ? undefined : parsePort(text) || undefined),
    emptyAllowed: true,
  }),
  ADDRESS: setting({
    placeholder: "url",
    defaultText: "http://HOST:PORT",
    meaning:
      "Where clients and other nodes reach this node. Where HOST is 0.0.0.0 the default says " +
      "127.0.0.1, so set it wherever nodes run on several machines or in containers " +
      "(http://leader:5000).",
    parse: parseAddress,
  }),
  FOLLOWERS: setting({
    aliases: ["FOLLOWER_URLS"],
    placeholder: "list",
    defaultText: "none",
    meaning:
      "The leader's followers, with which a group begins: a list by commas or a JSON array, with " +
      `or without http://, at most ${FOLLOWERS_MAX}.`,
    roles: GROUP_ROLES,
    parse: parseAddressList(FOLLOWERS_MAX),
    emptyAllowed: true,
  }),
  MEMBERS: setting({
    placeholder: "list",
    defaultText: "where they were",
    meaning:
      "Where the members of a group are now if some have moved, for one start of each node: all " +
      "of them, in the order in which /status names them.",
    roles: GROUP_ROLES,
    parse: parseAddressList(FOLLOWERS_MAX + 1),
  }),
  WRITE_QUORUM: setting({
    placeholder: "count",
    defaultText: "3; worker 2",
    meaning:
      "How many followers must confirm a write before its client is answered, from 0 to the " +
      "number of followers. With fewer than 3 followers the default is all of them. It counts " +
      "when a group begins; later PATCH /config turns it. In a partitioned cluster: how many " +
      "copies, the primary's own included, from 1 to REPLICAS, for good.",
    parse: parseWhole(0, FOLLOWERS_MAX),
  }),
  CONTROLLER: setting({
    placeholder: "url",
    defaultText: "none",
    meaning: "The controller to which a worker belongs (http://controller:8000).",
    roles: ["worker"],
    parse: parseAddress,
  }),
  WORKERS: setting({
    placeholder: "list",
    defaultText: "none",
    meaning:
      "Whom a controller expects at its first start, so that it places the partitions when they " +
      "are there: a list as FOLLOWERS. Others may come at any time.",
    roles: ["controller"],
    parse: parseAddressList(WORKERS_MAX),
    emptyAllowed: true,
  }),
  REPLICAS: setting({
    placeholder: "count",
    defaultText: "3",
    meaning:
      "How many copies of each key a partitioned cluster keeps, the primary's included. " +
      "REPLICAS, PARTITIONS and WRITE_QUORUM hold for the whole cluster, from its first start " +
      "on: the controller's where it has them, else the first worker's.",
    roles: PARTITIONED_ROLES,
    parse: parseWhole(1, REPLICAS_MAX),
  }),
  PARTITIONS: setting({
    placeholder: "count",
    defaultText: "64",
    meaning: "Into how many parts the keys of a partitioned cluster are divided.",
    roles: PARTITIONED_ROLES,
    parse: parseWhole(1, PARTITIONS_MAX),
  }),
  HEARTBEAT_INTERVAL: setting({
    placeholder: "duration",
    defaultText: "1s",
    meaning: "How often a worker says that it lives; a bare number is seconds.",
    roles: PARTITIONED_ROLES,
    parse: parseTimeout(10, 60_000),
  }),
  HEARTBEAT_TIMEOUT: setting({
    placeholder: "duration",
    defaultText: "6s",
    meaning:
      "How long a worker may be silent before the controller takes it for down, more than " +
      "HEARTBEAT_INTERVAL; a bare number is seconds.",
    roles: PARTITIONED_ROLES,
    parse: parseTimeout(20, 600_000),
  }),
  CHECK_INTERVAL: setting({
    placeholder: "duration",
    defaultText: "2s",
    meaning: "How often the controller looks for workers that are down; a bare number is seconds.",
    roles: ["controller"],
    parse: parseTimeout(10, 60_000),
  }),
  REBALANCE_PARTITIONS: setting({
    placeholder: "count",
    defaultText: "4",
    meaning:
      "How many partitions may be moving for balance at once. Copies that were lost are made " +
      "again first, so many at once at each worker.",
    roles: ["controller"],
    parse: parseWhole(1, PARTITIONS_MAX),
  }),
  REBALANCE_RATE: setting({
    placeholder: "size",
    defaultText: "32MiB",
    meaning: "Bytes a second that a worker sends to copies which are being brought up to date.",
    roles: ["worker"],
    parse: parseRate(64 * KIB, 16_384 * MIB),
  }),
  MIN_DELAY: setting({
    placeholder: "duration",
    defaultText: "0ms",
    meaning: "Shortest simulated network delay of each copy; a bare number is milliseconds.",
    roles: COPIES,
    parse: parseDelay(DELAY_MS_MAX),
  }),
  MAX_DELAY: setting({
    placeholder: "duration",
    defaultText: "MIN_DELAY",
    meaning: "Longest simulated network delay of each copy, at most 60s.",
    roles: COPIES,
    parse: parseDelay(DELAY_MS_MAX),
  }),
  REPLICATION_TIMEOUT: setting({
    aliases: ["REPL_TIMEOUT", "REQUEST_TIMEOUT"],
    placeholder: "duration",
    defaultText: "2s",
    meaning:
      "How long a write waits for its quorum before it is answered as indeterminate, and a call " +
      "at a worker for a primary before it is refused; a bare number is seconds.",
    parse: parseTimeout(1, 600_000),
  }),
  FAILOVER_TIMEOUT: setting({
    placeholder: "duration",
    defaultText: "none: a person promotes",
    meaning:
      "After how long without a leader another node takes over by itself; the same at each node " +
      "of the group. Every node then takes every call. A bare number is seconds.",
    roles: GROUP_ROLES,
    parse: parseTimeout(1_000, 600_000),
  }),
  READ_LEVEL: setting({
    placeholder: "level",
    defaultText: "local",
    meaning:
      "What GET /kv/{key} without ?level= reads at a node of a group: local (its own copy) or " +
      "linearizable (the newest value, wherever it is). With FAILOVER_TIMEOUT lists follow it too.",
    roles: GROUP_ROLES,
    parse: parseChoice(["local", "linearizable"]),
  }),
  DATA_DIR: setting({
    placeholder: "directory",
    defaultText: "none: in memory; controller ./kvnode-data/NODE_ID",
    meaning:
      "The directory of this node's database, made if it is not there, one for each node. " +
      "Without it a node that ends has lost what it held; a controller always has one.",
    parse: parseDirectory,
    asWritten: true,
  }),
  CLUSTER: setting({
    placeholder: "name",
    defaultText: "kvnode",
    meaning: "Nodes of another cluster's name are refused.",
    parse: parseName,
  }),
  TLS_CERT: file(
    "none: plain HTTP",
    "This node's certificate and its chain, in PEM: the port speaks TLS alone. The files of TLS " +
      "are read again when they change.",
  ),
  TLS_KEY: file("none", "The private key of TLS_CERT, in PEM."),
  TLS_CA: file("none", "The private authorities whose certificates other nodes must have."),
  TLS_CLIENT_CA: file(
    "none",
    "Every client must show a certificate of these authorities or of TLS_CA, also for /health.",
  ),
  TLS_LINKS: setting({
    placeholder: "mode",
    defaultText: "required with TLS_CERT",
    meaning:
      "required or optional: whether the nodes that this one dials must speak TLS. optional is " +
      "for turning TLS on node by node.",
    parse: parseChoice(["required", "optional"]),
  }),
  TOKENS_FILE: file(
    "none: everybody gets in",
    "The tokens that clients need, as kvnode token create writes them; read again when it changes.",
  ),
  PEER_SECRET: setting({
    placeholder: "secret",
    defaultText: "none",
    meaning:
      "What nodes prove to one another; it has no flag. NEW,OLD admits both while it is changed, " +
      "and NEW, also nodes without one.",
    parse: parseSecrets,
    ...{ asWritten: true, unquotable: true, secret: true },
  }),
  PEER_SECRET_FILE: file("none", "A file that holds PEER_SECRET."),
  MAX_VALUE_BYTES: setting({
    placeholder: "size",
    defaultText: "1MiB",
    meaning: "Largest value, as bytes of JSON text.",
    parse: parseSize(1, 64 * MIB),
  }),
  LINK_QUEUE_BYTES: setting({
    placeholder: "size",
    defaultText: "16MiB",
    meaning:
      "Bytes under way to one follower that it has not confirmed; one that is further behind " +
      "is served by catch-up. Where too few others are left a write is refused (503 overloaded).",
    roles: COPIES,
    parse: parseSize(64 * KIB, 1024 * MIB),
  }),
  PENDING_BYTES: setting({
    placeholder: "size",
    defaultText: "64MiB",
    meaning:
      "Bytes of writes that wait for their quorum, and of large bodies that are being received; " +
      "above it a write is refused at once (503 overloaded).",
    parse: parseSize(64 * KIB, 16_384 * MIB),
  }),
  MAX_CONNECTIONS: setting({
    placeholder: "count",
    defaultText: "4096",
    meaning:
      "Connections of clients. With more of them open, idle ones are closed; with more requests " +
      "under way, the next is refused (503 overloaded). Other nodes do not count.",
    parse: parseWhole(1, 1_000_000),
  }),
  IDLE_TIMEOUT: setting({
    placeholder: "duration",
    defaultText: "30s",
    meaning:
      "How long a connection may be idle and a request may take; where that is less than " +
      "REPLICATION_TIMEOUT and 10s, those hold. A bare number is seconds.",
    parse: parseTimeout(1_000, 255_000),
  }),
  WARM_UP: setting({
    placeholder: "duration",
    defaultText: "0s",
    meaning:
      "How long a node writes to a scratch group of its own before it opens its ports, so that " +
      "its first clients meet compiled code. A bare number is seconds.",
    roles: COPIES,
    parse: parseTimeout(0, 60_000),
  }),
  LOG_LEVEL: setting({
    placeholder: "level",
    defaultText: "info",
    meaning: "debug, info, warn, error or silent.",
    parse: parseChoice(["debug", "info", "warn", "error", "silent"]),
  }),
  LOG_FORMAT: setting({
    placeholder: "format",
    defaultText: "pretty on a terminal, else json",
    meaning: "pretty (for people) or json (one object a line).",
    parse: parseChoice(["pretty", "json"]),
  }),
};

export type SettingName = keyof typeof SETTINGS;

/** The values that were given, before defaults and what no row can check alone. */
export type Parsed = {
  -readonly [Name in SettingName]?: (typeof SETTINGS)[Name] extends Setting<infer T> ? T : never;
};

/** What the start line says behind a value, where it needs that. */
export type Notes = { -readonly [Name in SettingName]?: string };

/** Settings, and what is to be said of them. */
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

/**
 * Options as the option parser names them, by variable: `{ writeQuorum: 3 }` → `{ WRITE_QUORUM: "3"
 * }`.
 */
export function variablesOf(options: object): Record<string, string> {
  const named = Object.entries(options).map(([name, value]) => {
    return [name.replace(/[A-Z]/g, (letter) => `_${letter}`).toUpperCase(), String(value)];
  });
  return Object.fromEntries(named);
}

/** The table of docs/settings.md, in markdown. */
export function settingsTable(): string {
  const rows = settingNames().map((name) => {
    const { aliases, defaultText, meaning } = SETTINGS[name];
    const also =
      aliases.length > 0 ? ` (${aliases.map((alias) => `\`${alias}\``).join(", ")})` : "";
    return `| \`${name}\`${also} | ${defaultText} | ${meaning} |`;
  });
  return ["| variable (alias) | default | meaning |", "|---|---|---|", ...rows, ""].join("\n");
}
