/**
 * What `kvnode cluster --auto-failover` consists of: a group of six that finds its next leader by
 * itself. Its flags are those of a time when a controller did that, and mean the same.
 */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { formatDuration } from "../../base/duration.ts";
import { invariant } from "../../base/invariant.ts";
import { defaultAddress } from "../../config/address.ts";
import { concerns } from "../../config/describe.ts";
import { readDirectory } from "../../config/read-settings.ts";
import { GROUP_ROLES, type GroupNodeSettings } from "../../config/settings.ts";
import { settingNames } from "../../config/table.ts";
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
/** The shortest FAILOVER_TIMEOUT that a node takes. */
const FAILOVER_MS_MIN = 1_000;
/** In the cluster's directory, beside what a cluster with a controller may keep there. */
const GROUP_DIRECTORY = "group";

export interface HealingOptions {
  /** Where all of them are reached through one address; the nodes take the next ones. */
  readonly port: number;
  readonly host: string;
  /** As ClusterOptions, with the copies that confirm a write as WRITE_QUORUM. */
  readonly settings: Environment;
}

export interface HealingPlan {
  readonly host: string;
  /** Of the address for all of them. */
  readonly port: number;
  readonly nodes: readonly NodePlan[];
  /** The first node's settings, as it will understand them. */
  readonly settings: GroupNodeSettings;
  /** The cluster's own directory. */
  readonly directory: string | undefined;
}

/** Plans the group; throws SettingError or CommandError for what can't work. */
export function planHealing(options: HealingOptions, environment: Environment): HealingPlan {
  const { host, port } = options;
  const amount = LAB.workers;
  refusePortsOutside(port, amount, `A group on ${port} and the ${amount} ports behind it`);
  const shared = sharedEnvironment(options.settings, environment);
  const all = directoryOf(shared);
  const common = withDelays({
    ...ofGroups(shared),
    ...healing(shared, options.settings),
    // As at workers: a client may write at one node and read at another.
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
 * Whether a directory holds the data of such a cluster from when it had a controller: it goes on
 * with one.
 */
export function hasController(settings: Environment, environment: Environment): boolean {
  const all = directoryOf(sharedEnvironment(settings, environment));
  if (all === undefined) return false;
  return !existsSync(join(all, GROUP_DIRECTORY)) && existsSync(join(all, "controller"));
}

/** The cluster's own directory; an empty one is left for the settings to refuse. */
function directoryOf(shared: Environment): string | undefined {
  return shared.DATA_DIR?.trim() ? readDirectory(shared.DATA_DIR, shared) : undefined;
}

/** What a controller's settings mean to a group without one. */
function healing(shared: Environment, flags: Environment): Record<string, string> {
  // Where none is given there is no interval that a short time-out could contradict.
  const { HEARTBEAT_INTERVAL = "100ms", HEARTBEAT_TIMEOUT, CHECK_INTERVAL, WRITE_QUORUM } = shared;
  const { writeQuorum = LAB.writeQuorum, heartbeatTimeoutMs } = readPlanned(
    {
      ...{ ROLE: "controller", REPLICAS: String(LAB.replicas) },
      ...{ HEARTBEAT_INTERVAL, HEARTBEAT_TIMEOUT, CHECK_INTERVAL, WRITE_QUORUM },
    },
    ["controller"],
  );
  const told = formatDuration(Math.max(FAILOVER_MS_MIN, heartbeatTimeoutMs));
  const byEnvironment = HEARTBEAT_TIMEOUT === undefined ? DEFAULT_FAILOVER : told;
  return {
    // The leader's own copy is one of them.
    WRITE_QUORUM: String(writeQuorum - 1),
    FAILOVER_TIMEOUT:
      flags.HEARTBEAT_TIMEOUT === undefined ? (shared.FAILOVER_TIMEOUT ?? byEnvironment) : told,
  };
}

/** Without the settings that mean nothing to a node of a group: it would warn about them. */
function ofGroups(shared: Readonly<Record<string, string>>): Record<string, string> {
  const foreign = new Set<string>(settingNames().filter((name) => !concerns(name, "leader")));
  return Object.fromEntries(Object.entries(shared).filter(([name]) => !foreign.has(name)));
}
