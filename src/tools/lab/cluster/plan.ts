/** Plans a local cluster. All settings are validated here, before any process starts. */
import { join } from "node:path";
import { invariant } from "#base/invariant.ts";
import { GROUP_DIRECTORY } from "#base/process/data-names.ts";
import { UsageError } from "#base/process/exit-code.ts";
import { formatDuration } from "#base/text/duration.ts";
import { defaultAddress } from "#server/config/address.ts";
import { GROUP_ROLES } from "#server/config/row.ts";
import type { Environment } from "#server/config/setting.ts";
import type {
  ControllerSettings,
  GroupNodeSettings,
  WorkerSettings,
} from "#server/config/settings.ts";
import { concerns, settingNames } from "#server/config/table.ts";
import {
  addressOf,
  directoryOf,
  type NodePlan,
  planNode,
  readPlanned,
  sharedEnvironment,
} from "./node-plan.ts";

export interface ClusterOptions {
  readonly host: string;
  /** The port of the leader, gateway or controller. The other nodes use the following ports. */
  readonly port: number;
  /** Settings for all nodes from the command's flags, by variable name. */
  readonly flags: Environment;
  readonly environment: Environment;
}

export interface ClusterPlan extends ClusterOptions {
  readonly kind: "group" | "auto-failover" | "partitioned";
  /** The first one is the controller or the first leader. */
  readonly nodes: readonly [NodePlan, ...NodePlan[]];
  /** The parsed settings of the first node that stores keys. */
  readonly settings: GroupNodeSettings | WorkerSettings;
  readonly controller?: ControllerSettings;
  /** The cluster's DATA_DIR, in which each node gets a subdirectory. */
  readonly directory: string | undefined;
}

export const DEFAULT_FOLLOWERS = 5;

const DEFAULT_FAILOVER = "2s";
/** The minimum FAILOVER_TIMEOUT that a node accepts. */
const FAILOVER_MS_MIN = 1_000;
const DEFAULT_MIN_MS = 0.1;
const DEFAULT_MAX_MS = 1;
/** Settings for only one of the roles. The other role would warn about them. */
const CONTROLLERS_OWN = ["CHECK_INTERVAL", "REBALANCE_PARTITIONS"];
const WORKERS_OWN = ["MIN_DELAY", "MAX_DELAY", "LINK_QUEUE_BYTES", "REBALANCE_RATE"];

export function planGroup(options: ClusterOptions, followers: number): ClusterPlan {
  const { host, port } = options;
  const ports = portsAfter(port, followers, `A leader on port ${port} and ${followers} followers`);
  const shared = withDelays(options, sharedEnvironment(options));
  checkQuorum(shared, { least: 0, followers });
  const MEMBERS = [port, ...ports].map((one) => defaultAddress(host, one)).join(",");
  // With a data directory, set MEMBERS, because the stored data may come from a run on other ports.
  const common = directoryOf(shared) ? { ...shared, MEMBERS } : shared;
  const FOLLOWERS = ports.map((one) => addressOf({ host, port: one }, common)).join(",");
  const leader = planNode("leader", { host, port, role: "leader" }, { ...common, FOLLOWERS });
  const others = ports.map((port, at) =>
    planNode(`follower${at + 1}`, { host, port, role: "follower" }, common),
  );
  return toPlan("group", options, [leader, ...others]);
}

/**
 * Plans a group with automatic failover. For compatibility, the flags have the same meaning as in a
 * cluster with a controller.
 */
export function planAutoFailover(
  options: ClusterOptions,
  followers = DEFAULT_FOLLOWERS,
): ClusterPlan {
  if (followers < 2) {
    throw new UsageError("A failover needs a majority to survive: use --followers 2 or more.");
  }
  const { host, port } = options;
  const replicas = followers + 1;
  const ports = portsAfter(port, replicas, `A gateway on port ${port} and ${replicas} nodes`);
  checkQuorum(options.flags, { least: 1, followers });
  const shared = sharedEnvironment(options);
  const directory = directoryOf(shared);
  const foreign = settingNames().filter((name) => !concerns(name, "leader"));
  const common = withDelays(options, {
    ...without(shared, foreign),
    ...failoverSettings(shared, options.flags, replicas),
    // Default to linearizable reads, as workers do, because a client may write to one node and then
    // read from another.
    READ_LEVEL: shared.READ_LEVEL ?? "linearizable",
    ...(directory && { DATA_DIR: join(directory, GROUP_DIRECTORY) }),
    MEMBERS: ports.map((one) => defaultAddress(host, one)).join(","),
  });
  const nodes = ports.map((port, at) =>
    planNode(`worker${at + 1}`, { host, port, role: at === 0 ? "leader" : "follower" }, common),
  );
  return toPlan("auto-failover", options, nodes);
}

/** Without DATA_DIR, the controller still needs a directory, and uses `temporary`. */
export function planPartitioned(
  options: ClusterOptions,
  workers: number,
  temporary: string,
): ClusterPlan {
  const { host, port } = options;
  const ports = portsAfter(port, workers, `A controller on port ${port} and ${workers} workers`);
  const shared = sharedEnvironment(options);
  // A single worker could never reach the default quorum.
  if (workers === 1) shared.WRITE_QUORUM ??= "1";
  const common = { ...without(shared, CONTROLLERS_OWN), CONTROLLER: addressOf(options, shared) };
  const nodes = ports.map((port, at) =>
    planNode(`worker${at + 1}`, { host, port, role: "worker" }, common),
  );
  const plan = toPlan("partitioned", options, nodes);
  const { writeQuorum = 0 } = plan.settings;
  if (writeQuorum > workers) {
    throw new UsageError(
      `WRITE_QUORUM is ${writeQuorum}, which requires at least that many workers. ` +
        `Use --workers ${writeQuorum}.`,
    );
  }
  const WORKERS = nodes.map(({ address }) => address).join(",");
  const own = { ...without(shared, WORKERS_OWN), DATA_DIR: plan.directory ?? temporary, WORKERS };
  const first = planNode("controller", { host, port, role: "controller" }, own);
  const controller = readPlanned(first.env, ["controller"]);
  return { ...plan, nodes: [first, ...plan.nodes], controller };
}

/**
 * Rejects an impossible write quorum. A node's own error would name FOLLOWERS or REPLICAS, which
 * the user did not set. `least` is 1 where the quorum counts the leader.
 */
function checkQuorum({ WRITE_QUORUM }: Environment, size: { least: number; followers: number }) {
  if (WRITE_QUORUM === undefined) return;
  const { least, followers } = size;
  const { writeQuorum } = readPlanned({ ROLE: "follower", WRITE_QUORUM }, GROUP_ROLES);
  if (writeQuorum >= least && writeQuorum <= least + followers) return;
  const orMore = writeQuorum < least ? "" : `, or --followers ${writeQuorum - least}`;
  throw new UsageError(
    `A write quorum of ${writeQuorum} is not possible with --followers ${followers}: use ` +
      `--write-quorum from ${least} to ${least + followers}${orMore}.`,
  );
}

/** Gives the nodes that store keys their Redis ports, and validates their settings. */
function toPlan(
  kind: ClusterPlan["kind"],
  options: ClusterOptions,
  planned: NodePlan[],
): ClusterPlan {
  // Give the first Redis port to a follower. Clients use that port, and it should keep working when
  // the leader is killed.
  const offsets = kind === "auto-failover" ? [2, 1, 0] : [];
  const [first, ...others] = withRedisPorts(planned, options.flags, offsets);
  invariant(first !== undefined, "a cluster has a node that stores keys");
  const read = ({ env }: NodePlan) => readPlanned(env, [...GROUP_ROLES, "worker"]);
  others.forEach(read);
  const directory = directoryOf(sharedEnvironment(options));
  return { ...options, kind, nodes: [first, ...others], settings: read(first), directory };
}

/**
 * Gives the nodes consecutive Redis ports, starting at `--redis-port`. `offsets` can change which
 * node gets which port.
 */
function withRedisPorts(nodes: NodePlan[], { REDIS_PORT }: Environment, offsets: number[]) {
  if (REDIS_PORT === undefined) return nodes;
  const first = Number(REDIS_PORT);
  checkLastPort(
    first + nodes.length - 1,
    `${nodes.length} nodes starting at --redis-port ${first}`,
  );
  return nodes.map((node, index) => {
    const redisPort = first + (offsets[index] ?? index);
    return { ...node, redisPort, env: { ...node.env, REDIS_PORT: String(redisPort) } };
  });
}

/** The `amount` ports that follow `port`. */
function portsAfter(port: number, amount: number, what: string): number[] {
  checkLastPort(port + amount, `${what} after it`);
  return Array.from({ length: amount }, (_, index) => port + 1 + index);
}

function checkLastPort(lastPort: number, what: string): void {
  if (lastPort > 65_535) throw new UsageError(`${what} do not fit in the port range 1 to 65535.`);
}

/** Fills in the default delays. If only one limit is set, the other is adjusted to fit it. */
export function withDelays(
  { flags }: ClusterOptions,
  shared: Record<string, string>,
): typeof shared {
  const { MIN_DELAY: min, MAX_DELAY: max } = shared;
  // With --redis-port the nodes stand in for Redis, so they get no simulated delay by default.
  if (flags.REDIS_PORT !== undefined && (min ?? max) === undefined) return shared;
  if (min !== undefined && max !== undefined) return shared;
  const settings = readPlanned({ MIN_DELAY: min, MAX_DELAY: max }, GROUP_ROLES);
  const minMs = min === undefined ? DEFAULT_MIN_MS : settings.minDelayMs;
  const maxMs = max === undefined ? DEFAULT_MAX_MS : settings.maxDelayMs;
  return {
    ...shared,
    MIN_DELAY: formatDuration(max === undefined ? minMs : Math.min(minMs, maxMs)),
    MAX_DELAY: formatDuration(min === undefined ? maxMs : Math.max(minMs, maxMs)),
  };
}

/** Translates a controller's settings into those of a group without one. */
function failoverSettings(shared: Environment, flags: Environment, replicas: number) {
  // The interval defaults to 100 ms here, so that even a short HEARTBEAT_TIMEOUT passes validation.
  const { HEARTBEAT_INTERVAL = "100ms", HEARTBEAT_TIMEOUT, CHECK_INTERVAL } = shared;
  const { writeQuorum = Math.floor(replicas / 2) + 1, heartbeatTimeoutMs } = readPlanned(
    {
      ROLE: "controller",
      REPLICAS: String(replicas),
      HEARTBEAT_INTERVAL,
      HEARTBEAT_TIMEOUT,
      CHECK_INTERVAL,
      // Only the flag can change this quorum, not the environment.
      WRITE_QUORUM: flags.WRITE_QUORUM,
    },
    ["controller"],
  );
  const told = formatDuration(Math.max(FAILOVER_MS_MIN, heartbeatTimeoutMs));
  const byEnvironment = HEARTBEAT_TIMEOUT === undefined ? DEFAULT_FAILOVER : told;
  return {
    // The flag counts the leader, but a group's quorum counts only followers.
    WRITE_QUORUM: String(writeQuorum - 1),
    FAILOVER_TIMEOUT:
      flags.HEARTBEAT_TIMEOUT === undefined ? (shared.FAILOVER_TIMEOUT ?? byEnvironment) : told,
  };
}

function without(environment: Readonly<Record<string, string>>, names: readonly string[]) {
  return Object.fromEntries(Object.entries(environment).filter(([name]) => !names.includes(name)));
}
