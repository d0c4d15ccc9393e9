/** Computes the settings that depend on others, and runs the checks that involve several. */

import { isLoopback, isSamePlace } from "#base/endpoints/loopback.ts";
import { formatDuration } from "#base/text/duration.ts";
import { named } from "#base/text/terms.ts";
import {
  DEFAULT_WRITE_QUORUM,
  defaultWriteQuorum,
} from "#core/contracts/protocol/default-quorum.ts";
import { defaultAddress } from "./address.ts";
import { resolveEtcd } from "./controller-store.ts";
import { controllerDirectory, nodeDirectory } from "./data-directory.ts";
import { resolveMemory } from "./max-memory.ts";
import type { Role } from "./row.ts";
import { isStrict, resolveSecurity } from "./security.ts";
import { SettingError } from "./setting.ts";
import type {
  CommonSettings,
  Computed,
  ControllerSettings,
  GroupNodeSettings,
  ReplicaSettings,
  Resolved,
  Settings,
  WorkerSettings,
} from "./settings.ts";
import { SETTINGS, type SettingName } from "./table.ts";
import { type Parsed, type SettingsOf, settingsOf } from "./values.ts";

/**
 * The default write quorum of a partition. It counts replicas including the primary, whereas a
 * group's quorum counts only followers.
 */
const DEFAULT_REPLICA_QUORUM = 2;
/** Enough for the controller's next check, an election, and a retry at the new leader. */
const ELECTION_MS = 3_000;

/** A write quorum, and the note that follows it in the startup log line. */
interface Quorum<T> {
  readonly value: T;
  readonly note: string;
}

/** Builds a node's settings. Throws SettingError if they conflict. */
export function resolveSettings(parsed: Parsed, terminal: boolean): Resolved<Settings> {
  const role = parsed.ROLE ?? (parsed.CONTROLLER === undefined ? "leader" : "worker");
  if (startsFromMembers(role, parsed)) return resolveFromMembers(parsed, terminal);
  const common = resolveCommon(role, parsed, terminal);
  if (role === "controller") return resolveController(common, parsed);
  if (role === "worker") return resolveWorker(common, parsed);
  return resolveGroupNode(role, common, parsed);
}

function resolveCommon(role: Role, parsed: Parsed, terminal: boolean): Computed {
  const { host, port } = settingsOf(role, parsed);
  const security = resolveSecurity(parsed, role);
  return {
    nodeId: parsed.NODE_ID ?? role,
    address: parsed.ADDRESS ?? defaultAddress(host, port),
    logFormat: parsed.LOG_FORMAT ?? (terminal ? "pretty" : "json"),
    security,
    opensHttp: true,
    protectedMode: security.hasCredentials || parsed.HOST !== undefined ? undefined : "kvnode",
  };
}

function resolveGroupNode(
  role: GroupNodeSettings["role"],
  common: Computed,
  parsed: Parsed,
): Resolved<GroupNodeSettings> {
  if (parsed.CONTROLLER !== undefined) {
    throw new SettingError(
      `${named("CONTROLLER")}="${parsed.CONTROLLER}" is not allowed: a ${role} has no ` +
        `controller. Remove it, or make this node a worker (${named("ROLE")}=worker).`,
    );
  }
  const given = { ...settingsOf(role, parsed), ...common };
  if (role === "leader") refuseItself("FOLLOWERS", role, given.followers, given);
  const quorum = resolveQuorum(role, given.followers.length, parsed);
  const { settings, notes } = resolveReplicas(parsed, given.failoverMs && 2 * given.failoverMs);
  const defaultQuorum = parsed.WRITE_QUORUM === undefined;
  const { autoJoin, note } = resolveAutoJoin(common, parsed);
  const isUnused = parsed.LEADER_PRIORITY !== undefined && given.failoverMs === undefined;
  const LEADER_PRIORITY = isUnused ? ` (unused without ${named("FAILOVER_TIMEOUT")})` : "";
  return {
    settings: { ...given, ...settings, role, writeQuorum: quorum.value, defaultQuorum, autoJoin },
    notes: { ...notes, WRITE_QUORUM: quorum.note, AUTO_JOIN: note, LEADER_PRIORITY },
  };
}

/**
 * Decides whether AUTO_JOIN applies. If MEMBERS does not list this node, it is turned off instead
 * of being an error: the node may still be a member that awaits its removal, and must start.
 */
function resolveAutoJoin({ address, security }: Computed, { AUTO_JOIN, MEMBERS }: Parsed) {
  if (!AUTO_JOIN) return { autoJoin: false, note: "" };
  if (MEMBERS === undefined) {
    throw new SettingError(
      `${named("AUTO_JOIN")} needs ${named("MEMBERS")}: list the group's members there, followed ` +
        "by this node.",
    );
  }
  if (!isStrict(security.peerSecrets)) {
    throw new SettingError(
      `${named("AUTO_JOIN")} needs ${named("PEER_SECRET")}: set the same secret on every node, ` +
        "without a trailing comma.",
    );
  }
  const autoJoin = MEMBERS.some((member) => isSamePlace(member, address));
  return { autoJoin, note: autoJoin ? "" : ` (${named("MEMBERS")} does not list this node)` };
}

/**
 * Whether the node takes its role from MEMBERS. With automatic failover, all nodes can share one
 * environment: MEMBERS lists them all, and the first one creates the group. With manual failover,
 * only a leader with FOLLOWERS creates a group, so a node that has just MEMBERS must become a
 * follower instead of creating a second group.
 */
function startsFromMembers(role: Role, parsed: Parsed): boolean {
  const { MEMBERS: members, FOLLOWERS: followers = [], FAILOVER_TIMEOUT: failoverMs } = parsed;
  if (members === undefined || (role !== "leader" && role !== "follower")) return false;
  if (failoverMs !== undefined) return true;
  const { address } = resolveCommon(role, parsed, false);
  const namesOthers = members.some((member) => !isSamePlace(member, address));
  return role === "leader" && followers.length === 0 && namesOthers;
}

/**
 * Derives the role and the default name from the node's position in MEMBERS. A node that is not
 * listed waits as a follower until it is added.
 */
function resolveFromMembers(parsed: Parsed, terminal: boolean): Resolved<GroupNodeSettings> {
  const { MEMBERS: members = [], FAILOVER_TIMEOUT: failoverMs } = parsed;
  const { address } = resolveCommon("leader", parsed, terminal);
  const slot = members.findIndex((member) => isSamePlace(member, address));
  if (slot < 0 && failoverMs !== undefined && isLoopback(address) && !members.some(isLoopback)) {
    throw new SettingError(
      `${named("MEMBERS")}="${members.join(",")}" is not allowed: these nodes can't reach this ` +
        `node's ${named("ADDRESS")}, ${address}; set ${named("ADDRESS")} to the URL at which ` +
        "they can.",
    );
  }
  const role = slot === 0 && failoverMs !== undefined ? "leader" : "follower";
  const common = {
    ...resolveCommon(role, parsed, terminal),
    nodeId: parsed.NODE_ID ?? (slot < 0 ? nameAfter(address) : `node${slot + 1}`),
    address: members[slot] ?? address,
  };
  const others = members.filter((_, at) => at !== slot);
  const { WRITE_QUORUM: quorum = 0 } = parsed;
  if (role === "leader" && quorum > others.length) {
    throw new SettingError(
      `${named("WRITE_QUORUM")}="${quorum}" is not allowed: expected a whole number from 0 to ` +
        `${others.length}, the number of other nodes in ${named("MEMBERS")}. To add this node to ` +
        `a running group, list one of that group's members first in ${named("MEMBERS")}.`,
    );
  }
  return resolveGroupNode(role, common, { ...parsed, FOLLOWERS: others });
}

/** `http://db4:5000` → `db4-5000`, which differs from the names of other new nodes. */
function nameAfter(address: string): string {
  return address
    .slice("http://".length)
    .replace(/[^\w.-]+/g, "-")
    .slice(-64);
}

/**
 * Builds a worker's settings. Its PARTITIONS, REPLICAS and WRITE_QUORUM apply only if it is the
 * first worker to register and the controller sets none.
 */
function resolveWorker(common: Computed, parsed: Parsed): Resolved<WorkerSettings> {
  const controllers = parsed.CONTROLLER;
  if (controllers === undefined) {
    throw new SettingError(
      `${named("CONTROLLER")} is missing: a worker needs its controller's URL, such as ` +
        "http://controller:8000.",
    );
  }
  const given = { ...settingsOf("worker", parsed), ...common };
  if (given.redisDiscovery === "cluster") {
    throw new SettingError(
      `${named("REDIS_DISCOVERY")}="cluster" is not allowed: a partitioned cluster has no hash ` +
        "slots. Remove it, and connect with a plain or a Sentinel client.",
    );
  }
  refuseItself("CONTROLLER", "worker", controllers, given);
  const { settings, notes } = resolveReplicas(parsed, given.heartbeatTimeoutMs);
  const { value: writeQuorum = DEFAULT_REPLICA_QUORUM, note } = resolveReplicaQuorum(parsed);
  checkLiveness(given);
  return {
    settings: { ...given, ...settings, role: "worker", writeQuorum, controllers },
    notes: { ...notes, WRITE_QUORUM: note },
  };
}

function resolveController(common: Computed, parsed: Parsed): Resolved<ControllerSettings> {
  const given = { ...settingsOf("controller", parsed), ...common };
  refuseItself("WORKERS", "controller", given.workers, given);
  const quorum = resolveReplicaQuorum(parsed);
  checkLiveness(given);
  return {
    settings: {
      ...given,
      role: "controller",
      dataDirectory: controllerDirectory(parsed, common.nodeId),
      etcd: resolveEtcd(parsed),
      partitions: parsed.PARTITIONS,
      replicas: parsed.REPLICAS,
      writeQuorum: quorum.value,
    },
    notes: { WRITE_QUORUM: quorum.note },
  };
}

function refuseItself(
  setting: SettingName,
  itself: Role,
  addresses: readonly string[],
  { port, address }: CommonSettings,
): void {
  const own = addresses.find(
    (each) => each === address || isSamePlace(each, `http://localhost:${port}`),
  );
  if (own === undefined) return;
  throw new SettingError(
    `${named(setting)} is not allowed: ${own} is this ${itself}'s own address; remove it, ` +
      "or give each node its own port.",
  );
}

/** An explicit quorum is never lowered. Only the default is capped at the number of followers. */
function resolveQuorum(
  role: GroupNodeSettings["role"],
  followers: number,
  { WRITE_QUORUM: requested, FAILOVER_TIMEOUT: failoverMs }: Parsed,
): Quorum<number> {
  const byDefault =
    failoverMs === undefined ? DEFAULT_WRITE_QUORUM : defaultWriteQuorum(followers + 1, true);
  const value = requested ?? byDefault;
  if (role === "follower" || value <= followers) return { value, note: "" };
  if (requested !== undefined) {
    throw new SettingError(
      `${named("WRITE_QUORUM")}="${requested}" is not allowed: expected a whole number from 0 to ` +
        `${followers}, the number of followers in ${named("FOLLOWERS")}.`,
    );
  }
  const note = ` (the default ${DEFAULT_WRITE_QUORUM} exceeds the number of followers)`;
  return { value: followers, note };
}

/**
 * Computes the settings of a node that holds replicas. `noticedMs` is how long a frozen leader may
 * go unnoticed; it is undefined if failover is manual.
 */
function resolveReplicas(parsed: Parsed, noticedMs: number | undefined): Resolved<ReplicaSettings> {
  const given = settingsOf("leader", parsed);
  if (given.redisPort === given.port) {
    throw new SettingError(
      `${named("REDIS_PORT")} and ${named("PORT")} are the same: choose a different port for one ` +
        "of them.",
    );
  }
  if (parsed.EVICTION_DATABASES !== undefined && parsed.EVICTION === undefined) {
    throw new SettingError(
      `${named("EVICTION_DATABASES")} needs a policy: set ${named("EVICTION")} too.`,
    );
  }
  const delay = resolveDelay(given);
  const memory = resolveMemory(parsed);
  const waitsLonger = noticedMs !== undefined && parsed.REPLICATION_TIMEOUT === undefined;
  const requestTimeoutMs = waitsLonger ? noticedMs + ELECTION_MS : undefined;
  return {
    settings: {
      dataDirectory: nodeDirectory(parsed, given.port),
      maxDelayMs: delay.maxMs,
      requestTimeoutMs,
      ...memory.settings,
      redisPlaces: undefined,
      redisIdleSeconds: 0,
      redisKeepAliveSeconds: 60,
      subscriberBytesMax: 32 * 1024 * 1024,
      redisParameters: {},
      reportedMemory: "process",
    },
    notes: { MAX_DELAY: delay.note, ...memory.notes },
  };
}

/** A minimum alone means a constant delay. A maximum alone means a delay from 0 up to it. */
function resolveDelay({ minDelayMs: minMs, maxDelayMs: maxMs }: SettingsOf<"leader">) {
  if (maxMs === undefined) {
    return { maxMs: minMs, note: minMs ? ` (defaults to ${named("MIN_DELAY")})` : "" };
  }
  if (minMs <= maxMs) return { maxMs, note: "" };
  throw new SettingError(
    `${named("MIN_DELAY")}="${formatDuration(minMs)}" is not allowed: it must not exceed ` +
      `${named("MAX_DELAY")}, which is ${formatDuration(maxMs)}.`,
  );
}

/**
 * Throws unless the heartbeat timeout is longer than the interval. Otherwise every worker would
 * appear down.
 */
function checkLiveness(given: SettingsOf<"worker" | "controller">): void {
  const { heartbeatIntervalMs, heartbeatTimeoutMs } = given;
  if (heartbeatTimeoutMs > heartbeatIntervalMs) return;
  throw new SettingError(
    `${named("HEARTBEAT_TIMEOUT")}="${formatDuration(heartbeatTimeoutMs)}" is not allowed: it ` +
      `must be longer than ${named("HEARTBEAT_INTERVAL")}, which is ` +
      `${formatDuration(heartbeatIntervalMs)} (use the same values on the controller and the ` +
      "workers).",
  );
}

/**
 * Resolves a partition's write quorum. The value is undefined if WRITE_QUORUM is unset and the
 * default does not exceed REPLICAS. The default is capped at the number of replicas, but an
 * explicit quorum is never lowered.
 */
function resolveReplicaQuorum(parsed: Parsed): Quorum<number | undefined> {
  const { WRITE_QUORUM: requested, REPLICAS: replicas = SETTINGS.REPLICAS.default } = parsed;
  if (requested === undefined) {
    if (replicas >= DEFAULT_REPLICA_QUORUM) return { value: undefined, note: "" };
    const note = ` (the default ${DEFAULT_REPLICA_QUORUM} exceeds ${named("REPLICAS")})`;
    return { value: replicas, note };
  }
  if (requested >= 1 && requested <= replicas) return { value: requested, note: "" };
  const hint = parsed.REPLICAS === undefined ? ` (${replicas} by default): raise both` : "";
  throw new SettingError(
    `${named("WRITE_QUORUM")}="${requested}" is not allowed: expected a whole number from 1 to ` +
      `${replicas}, the value of ${named("REPLICAS")}${hint}.`,
  );
}
