/**
 * What a local cluster of a leader and its followers consists of. Every node's settings are checked
 * here, before the first process starts.
 */
import { formatDuration } from "../../base/duration.ts";
import { CommandError, EXIT } from "../../base/exit-code.ts";
import { defaultAddress, FOLLOWERS_MAX } from "../../config/address.ts";
import { GROUP_ROLES, type GroupNodeSettings } from "../../config/settings.ts";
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
  /** The leader's port; the followers take the next ones. */
  readonly port: number;
  readonly host: string;
  /**
   * Settings for every node by variable, from the command's flags. DATA_DIR is the cluster's own
   * directory: each node gets one of its own in it.
   */
  readonly settings: Environment;
}

export interface ClusterPlan {
  readonly leader: NodePlan;
  readonly followers: readonly NodePlan[];
  /** The leader's settings as it will understand them. */
  readonly settings: GroupNodeSettings;
}

const DEFAULT_MIN_MS = 0.1;
const DEFAULT_MAX_MS = 1;

/** Plans a cluster; throws SettingError or CommandError for what can't work. */
export function planCluster(options: ClusterOptions, environment: Environment): ClusterPlan {
  const { host, port, followers } = options;
  refusePortsOutside(port, followers, `A leader on ${port} and ${followers} followers behind it`);
  if (followers > FOLLOWERS_MAX) {
    throw new CommandError(`Allowed are at most ${FOLLOWERS_MAX} followers.`, EXIT.usage);
  }
  const addresses = Array.from({ length: followers + 1 }, (_, index) =>
    defaultAddress(host, port + index),
  );
  const shared = withDelays(sharedEnvironment(options.settings, environment));
  // The data may be of a start on other ports.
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

/** The lab's default delays, which bend to the one that was given. */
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
