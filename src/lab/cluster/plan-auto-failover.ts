/**
 * Plans `kvnode cluster --auto-failover`: a group of six that elects its own leader. For
 * compatibility, the flags have the same meaning as in a cluster with a controller.
 */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { formatDuration } from "../../base/duration.ts";
import { invariant } from "../../base/invariant.ts";
import { defaultAddress } from "../../config/address.ts";
import { readDirectory } from "../../config/read-settings.ts";
import { GROUP_ROLES } from "../../config/row.ts";
import type { GroupNodeSettings } from "../../config/settings.ts";
import { concerns, settingNames } from "../../config/table.ts";
import {
  type Environment,
  type NodePlan,
  planNode,
  readPlanned,
  refusePortsOutside,
  sharedEnvironment,
  withRedisPorts,
} from "./node-plan.ts";
import { withDelays } from "./plan.ts";
import { LAB } from "./plan-partitioned.ts";

const DEFAULT_FAILOVER = "2s";
/** The minimum FAILOVER_TIMEOUT that a node accepts. */
const FAILOVER_MS_MIN = 1_000;
/** A subdirectory that separates the group's data from that of a cluster with a controller. */
const GROUP_DIRECTORY = "group";

export interface AutoFailoverOptions {
  /** The gateway's port. The nodes use the following ports. */
  readonly port: number;
  readonly host: string;
  /** As in ClusterOptions, except that WRITE_QUORUM includes the leader. */
  readonly settings: Environment;
}

export interface AutoFailoverPlan {
  readonly host: string;
  /** The gateway's port. */
  readonly port: number;
  readonly nodes: readonly NodePlan[];
  /** The first node's parsed settings. */
  readonly settings: GroupNodeSettings;
  /** The cluster's data directory. */
  readonly directory: string | undefined;
}

/** Plans the group. Throws SettingError or CommandError if the options are invalid. */
export function planAutoFailover(
  options: AutoFailoverOptions,
  environment: Environment,
): AutoFailoverPlan {
  const { host, port } = options;
  const amount = LAB.workers;
  refusePortsOutside(port, amount, `A gateway on port ${port} and ${amount} nodes after it`);
  const shared = sharedEnvironment(options.settings, environment);
  const all = directoryOf(shared);
  const common = withDelays({
    ...ofGroups(shared),
    ...failoverSettings(shared, options.settings),
    // The same default as for workers, since a client may write to one node and read from another.
    READ_LEVEL: shared.READ_LEVEL ?? "linearizable",
    ...(all === undefined ? {} : { DATA_DIR: join(all, GROUP_DIRECTORY) }),
  });
  const ports = Array.from({ length: amount }, (_, index) => port + 1 + index);
  const MEMBERS = ports.map((one) => defaultAddress(host, one)).join(",");
  const members = ports.map((one, index) => {
    const role = index === 0 ? "leader" : "follower";
    return planNode(`worker${index + 1}`, { host, port: one, role }, { ...common, MEMBERS });
  });
  const nodes = withRedisPorts(members, options.settings);
  const [settings] = nodes.map(({ env }) => readPlanned(env, GROUP_ROLES));
  invariant(settings !== undefined, "there is a node");
  return { host, port, nodes, settings, directory: all };
}

/**
 * Whether the data directory belongs to a cluster with a controller, which must then keep using
 * one.
 */
export function hasController(settings: Environment, environment: Environment): boolean {
  const all = directoryOf(sharedEnvironment(settings, environment));
  if (all === undefined) return false;
  return !existsSync(join(all, GROUP_DIRECTORY)) && existsSync(join(all, "controller"));
}

/** The cluster's data directory. An empty DATA_DIR is left for settings validation to reject. */
function directoryOf(shared: Environment): string | undefined {
  return shared.DATA_DIR?.trim() ? readDirectory(shared.DATA_DIR, shared) : undefined;
}

/** Translates a controller's settings into those of a group without one. */
function failoverSettings(shared: Environment, flags: Environment): Record<string, string> {
  // The default interval is short enough that it never conflicts with a short timeout.
  const { HEARTBEAT_INTERVAL = "100ms", HEARTBEAT_TIMEOUT, CHECK_INTERVAL, WRITE_QUORUM } = shared;
  const { writeQuorum = LAB.writeQuorum, heartbeatTimeoutMs } = readPlanned(
    {
      ROLE: "controller",
      REPLICAS: String(LAB.replicas),
      HEARTBEAT_INTERVAL,
      HEARTBEAT_TIMEOUT,
      CHECK_INTERVAL,
      WRITE_QUORUM,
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

/** Removes the settings that do not apply to a group member, which would warn about them. */
function ofGroups(shared: Readonly<Record<string, string>>): Record<string, string> {
  const foreign = new Set<string>(settingNames().filter((name) => !concerns(name, "leader")));
  return Object.fromEntries(Object.entries(shared).filter(([name]) => !foreign.has(name)));
}
