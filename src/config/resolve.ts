/** Defaults, and what no setting can check alone. */

import { join, resolve } from "node:path";
import { formatDuration } from "../base/duration.ts";
import { isSamePlace } from "../base/loopback.ts";
import { defaultAddress } from "./address.ts";
import { resolveSecurity } from "./security.ts";
import { SettingError } from "./setting.ts";
import type {
  CommonSettings,
  ControllerSettings,
  GroupNodeSettings,
  LivenessSettings,
  ReplicaSettings,
  Role,
  Settings,
  WorkerSettings,
} from "./settings.ts";
import type { Parsed, Resolved } from "./table.ts";

const MIB = 1024 ** 2;
const DEFAULT_PORT = 5000;
/** Followers that confirm a write; in a partitioned cluster replicas, the primary's included. */
const DEFAULT_QUORUM = 3;
const DEFAULT_COPY_QUORUM = 2;
const DEFAULT_PARTITIONS = 64;
const DEFAULT_REPLICAS = 3;

/** A write quorum, and what the start line says behind it. */
interface Quorum<T> {
  readonly value: T;
  readonly note: string;
}

/** The settings of one node; throws SettingError where they do not go together. */
export function resolveSettings(parsed: Parsed, terminal: boolean): Resolved<Settings> {
  const role = parsed.ROLE ?? (parsed.CONTROLLER === undefined ? "leader" : "worker");
  if (isOneList(role, parsed)) return resolveByList(parsed, terminal);
  const common = resolveCommon(role, parsed, terminal);
  if (role === "controller") return resolveController(common, parsed);
  if (role === "worker") return resolveWorker(common, parsed);
  return resolveGroupNode(role, common, parsed);
}

function resolveCommon(role: Role, parsed: Parsed, terminal: boolean): CommonSettings {
  const host = parsed.HOST ?? "0.0.0.0";
  const port = parsed.PORT ?? DEFAULT_PORT;
  return {
    nodeId: parsed.NODE_ID ?? role,
    host,
    port,
    address: parsed.ADDRESS ?? defaultAddress(host, port),
    replicationTimeoutMs: parsed.REPLICATION_TIMEOUT ?? 2_000,
    cluster: parsed.CLUSTER ?? "kvnode",
    maxValueBytes: parsed.MAX_VALUE_BYTES ?? MIB,
    pendingBytes: parsed.PENDING_BYTES ?? 64 * MIB,
    maxConnections: parsed.MAX_CONNECTIONS ?? 4_096,
    idleTimeoutMs: parsed.IDLE_TIMEOUT ?? 30_000,
    logLevel: parsed.LOG_LEVEL ?? "info",
    logFormat: parsed.LOG_FORMAT ?? (terminal ? "pretty" : "json"),
    security: resolveSecurity(parsed),
  };
}

function resolveGroupNode(
  role: GroupNodeSettings["role"],
  common: CommonSettings,
  parsed: Parsed,
): Resolved<GroupNodeSettings> {
  if (parsed.CONTROLLER !== undefined) {
    throw new SettingError(
      `CONTROLLER="${parsed.CONTROLLER}" is not allowed: a ${role} has no controller. Leave it ` +
        "out, or make this node a worker (ROLE=worker).",
    );
  }
  const followers = parsed.FOLLOWERS ?? [];
  if (role === "leader") {
    refuseItself("FOLLOWERS", "leader", followers, common);
  }
  const quorum = resolveQuorum(role, followers.length, parsed);
  const copies = resolveReplicas(parsed);
  return {
    settings: {
      ...{ role, ...common, ...copies.settings },
      ...{ followers, members: parsed.MEMBERS, writeQuorum: quorum.value },
      ...{ failoverMs: parsed.FAILOVER_TIMEOUT, readLevel: parsed.READ_LEVEL },
    },
    notes: { ...copies.notes, WRITE_QUORUM: quorum.note },
  };
}

/**
 * Nodes of a group that heals itself may share one environment: MEMBERS lists all of them, and the
 * first begins the group.
 */
function isOneList(role: Role, parsed: Parsed): boolean {
  const grouped = role === "leader" || role === "follower";
  return grouped && parsed.FAILOVER_TIMEOUT !== undefined && parsed.MEMBERS !== undefined;
}

function resolveByList(parsed: Parsed, terminal: boolean): Resolved<GroupNodeSettings> {
  const { MEMBERS: members = [] } = parsed;
  const { address } = resolveCommon("leader", parsed, terminal);
  const place = members.findIndex((member) => isSamePlace(member, address));
  if (place < 0) {
    throw new SettingError(
      `MEMBERS="${members.join(",")}" is not allowed: with FAILOVER_TIMEOUT it lists all nodes ` +
        `of the group, and this one's ADDRESS, ${address}, is not among them.`,
    );
  }
  const role = place === 0 ? "leader" : "follower";
  const named = { NODE_ID: `node${place + 1}`, ...parsed };
  const common = { ...resolveCommon(role, named, terminal), address: members[place] ?? address };
  const others = members.filter((_, at) => at !== place);
  return resolveGroupNode(role, common, { ...parsed, FOLLOWERS: others });
}

/** The numbers of the cluster hold where it is the first worker and the controller sets none. */
function resolveWorker(common: CommonSettings, parsed: Parsed): Resolved<WorkerSettings> {
  const controller = parsed.CONTROLLER;
  if (controller === undefined) {
    throw new SettingError(
      "CONTROLLER is missing: a worker needs its controller's URL, such as http://controller:8000.",
    );
  }
  refuseItself("CONTROLLER", "worker", [controller], common);
  const copies = resolveReplicas(parsed);
  const quorum = resolveReplicaQuorum(parsed);
  return {
    settings: {
      ...{ role: "worker", ...common, ...copies.settings, ...resolveLiveness(parsed) },
      partitions: parsed.PARTITIONS ?? DEFAULT_PARTITIONS,
      replicas: parsed.REPLICAS ?? DEFAULT_REPLICAS,
      writeQuorum: quorum.value ?? DEFAULT_COPY_QUORUM,
      controller,
      rebalanceBytesPerSecond: parsed.REBALANCE_RATE ?? 32 * MIB,
    },
    notes: { ...copies.notes, WRITE_QUORUM: quorum.note },
  };
}

function resolveController(common: CommonSettings, parsed: Parsed): Resolved<ControllerSettings> {
  const workers = parsed.WORKERS ?? [];
  refuseItself("WORKERS", "controller", workers, common);
  const quorum = resolveReplicaQuorum(parsed);
  return {
    settings: {
      ...{ role: "controller", ...common, workers, ...resolveLiveness(parsed) },
      dataDirectory: parsed.DATA_DIR ?? resolve(join("kvnode-data", common.nodeId)),
      partitions: parsed.PARTITIONS,
      replicas: parsed.REPLICAS,
      writeQuorum: quorum.value,
      checkIntervalMs: parsed.CHECK_INTERVAL ?? 2_000,
      rebalancePartitions: parsed.REBALANCE_PARTITIONS ?? 4,
    },
    notes: { WRITE_QUORUM: quorum.note },
  };
}

function refuseItself(
  variable: string,
  itself: Role,
  addresses: readonly string[],
  { port, address }: CommonSettings,
): void {
  const own = addresses.find(
    (each) => each === address || isSamePlace(each, `http://localhost:${port}`),
  );
  if (own === undefined) return;
  throw new SettingError(
    `${variable} is not allowed: ${own} is this ${itself} itself; leave it out there, or give ` +
      "each node a port of its own.",
  );
}

/**
 * A quorum that was asked for is never lowered; only the default bends to the number of followers.
 */
function resolveQuorum(
  role: GroupNodeSettings["role"],
  followers: number,
  { WRITE_QUORUM: asked, FAILOVER_TIMEOUT: heals }: Parsed,
): Quorum<number> {
  // Half the nodes: writes go on when the leader, or as many others as that, are lost.
  const byDefault = heals === undefined ? DEFAULT_QUORUM : Math.floor((followers + 1) / 2);
  const value = asked ?? byDefault;
  if (role === "follower" || value <= followers) return { value, note: "" };
  if (asked !== undefined) {
    throw new SettingError(
      `WRITE_QUORUM="${asked}" is not allowed: allowed is a whole number from 0 to ${followers}, ` +
        `the number of followers in FOLLOWERS.`,
    );
  }
  const note = ` (the default ${DEFAULT_QUORUM} is more than the followers there are)`;
  return { value: followers, note };
}

function resolveReplicas(parsed: Parsed): Resolved<ReplicaSettings> {
  if (parsed.REDIS_PORT === (parsed.PORT ?? DEFAULT_PORT)) {
    throw new SettingError("REDIS_PORT and PORT are the same: give each a port of its own.");
  }
  const delay = resolveDelay(parsed.MIN_DELAY, parsed.MAX_DELAY);
  return {
    settings: {
      minDelayMs: delay.minMs,
      maxDelayMs: delay.maxMs,
      dataDirectory: parsed.DATA_DIR,
      linkQueueBytes: parsed.LINK_QUEUE_BYTES ?? 16 * MIB,
      warmUpMs: parsed.WARM_UP,
      redisPort: parsed.REDIS_PORT,
    },
    notes: { MAX_DELAY: delay.note },
  };
}

/** A shortest delay alone means a constant one; a longest alone means any delay from 0 up. */
function resolveDelay(
  minMs: number | undefined,
  maxMs: number | undefined,
): { minMs: number; maxMs: number; note: string } {
  if (maxMs === undefined) {
    const note = minMs ? " (the same as MIN_DELAY, as no other was given)" : "";
    return { minMs: minMs ?? 0, maxMs: minMs ?? 0, note };
  }
  if ((minMs ?? 0) <= maxMs) return { minMs: minMs ?? 0, maxMs, note: "" };
  throw new SettingError(
    `MIN_DELAY="${formatDuration(minMs ?? 0)}" is not allowed: allowed is at most MAX_DELAY, ` +
      `which is ${formatDuration(maxMs)}.`,
  );
}

/**
 * Worker and controller both check this: with a time-out that no heartbeat meets, all would be
 * down.
 */
function resolveLiveness(parsed: Parsed): LivenessSettings {
  const heartbeatIntervalMs = parsed.HEARTBEAT_INTERVAL ?? 1_000;
  const heartbeatTimeoutMs = parsed.HEARTBEAT_TIMEOUT ?? 6_000;
  if (heartbeatTimeoutMs > heartbeatIntervalMs) return { heartbeatIntervalMs, heartbeatTimeoutMs };
  throw new SettingError(
    `HEARTBEAT_TIMEOUT="${formatDuration(heartbeatTimeoutMs)}" is not allowed: allowed is more ` +
      `than HEARTBEAT_INTERVAL, which is ${formatDuration(heartbeatIntervalMs)} (give the ` +
      "controller and the workers the same).",
  );
}

/**
 * Undefined where nobody has asked for one and the default is possible. A quorum that was asked for
 * is never lowered; the default bends where there are fewer replicas than it.
 */
function resolveReplicaQuorum(parsed: Parsed): Quorum<number | undefined> {
  const { WRITE_QUORUM: asked, REPLICAS: replicas = DEFAULT_REPLICAS } = parsed;
  if (asked === undefined) {
    if (replicas >= DEFAULT_COPY_QUORUM) return { value: undefined, note: "" };
    const note = ` (the default ${DEFAULT_COPY_QUORUM} is more than REPLICAS)`;
    return { value: replicas, note };
  }
  if (asked >= 1 && asked <= replicas) return { value: asked, note: "" };
  const whence = parsed.REPLICAS === undefined ? `, by default ${replicas}: raise both` : "";
  throw new SettingError(
    `WRITE_QUORUM="${asked}" is not allowed: allowed is a whole number from 1 to ${replicas}, ` +
      `the copies that REPLICAS says${whence}.`,
  );
}
