/**
 * Plans a local group: a leader and its followers. All settings are validated here, before any
 * process starts.
 */

import { formatDuration } from "../../base/duration.ts";
import { UsageError } from "../../base/exit-code.ts";
import { defaultAddress, FOLLOWERS_MAX } from "../../config/address.ts";
import { GROUP_ROLES } from "../../config/row.ts";
import type { GroupNodeSettings } from "../../config/settings.ts";
import {
  type Environment,
  type NodePlan,
  planNode,
  readPlanned,
  refusePortsOutside,
  sharedEnvironment,
  withRedisPorts,
} from "./node-plan.ts";

export interface ClusterOptions {
  readonly followers: number;
  /** The leader's port. The followers use the following ports. */
  readonly port: number;
  readonly host: string;
  /**
   * Settings for all nodes from the command's flags, by variable name. DATA_DIR is the cluster's
   * directory, in which each node gets a subdirectory.
   */
  readonly settings: Environment;
}

export interface ClusterPlan {
  readonly leader: NodePlan;
  readonly followers: readonly NodePlan[];
  /** The leader's parsed settings. */
  readonly settings: GroupNodeSettings;
}

const DEFAULT_MIN_MS = 0.1;
const DEFAULT_MAX_MS = 1;

/** Plans a cluster. Throws SettingError or CommandError if the options are invalid. */
export function planCluster(options: ClusterOptions, environment: Environment): ClusterPlan {
  const { host, port, followers } = options;
  refusePortsOutside(
    port,
    followers,
    `A leader on port ${port} and ${followers} followers after it`,
  );
  if (followers > FOLLOWERS_MAX) {
    throw new UsageError(`--followers must be at most ${FOLLOWERS_MAX}.`);
  }
  const addresses = Array.from({ length: followers + 1 }, (_, index) =>
    defaultAddress(host, port + index),
  );
  const shared = withDelays(sharedEnvironment(options.settings, environment));
  // The stored data may come from a run on different ports.
  const common = shared.DATA_DIR ? { ...shared, MEMBERS: addresses.join(",") } : shared;
  const follower = (index: number): NodePlan =>
    planNode(`follower${index + 1}`, { host, port: port + 1 + index, role: "follower" }, common);
  const followerPlans = Array.from({ length: followers }, (_, index) => follower(index));
  const first = planNode(
    "leader",
    { host, port, role: "leader" },
    {
      ...common,
      FOLLOWERS: followerPlans.map(({ address }) => address).join(","),
    },
  );
  const [leader = first, ...others] = withRedisPorts([first, ...followerPlans], options.settings);
  for (const { env } of others) readPlanned(env, GROUP_ROLES);
  return { leader, followers: others, settings: readPlanned(leader.env, GROUP_ROLES) };
}

/** Fills in the default delays. If only one limit is set, the other is adjusted to fit it. */
export function withDelays(shared: Record<string, string>): Record<string, string> {
  const { MIN_DELAY: min, MAX_DELAY: max } = shared;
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
