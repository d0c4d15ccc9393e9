/** Checks what a local cluster's data directory holds from an earlier run. */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { GROUP_DIRECTORY } from "#base/process/data-names.ts";
import { count, printNote } from "../../cli/io/output.ts";
import { directoryOf, sharedEnvironment } from "./node-plan.ts";
import {
  type ClusterOptions,
  type ClusterPlan,
  planAutoFailover,
  planGroup,
  planPartitioned,
  withDelays,
} from "./plan.ts";

/** Returns the member URLs stored in a node's directory, or undefined if it has no group yet. */
export type StoredMembers = (directory: string) => readonly string[] | undefined;

/**
 * Adjusts the plan to the number of followers with which the stored group was created. Each of
 * those followers has a data directory here. Members that were added later run elsewhere.
 */
export function withStoredSize(plan: ClusterPlan, storedMembers: StoredMembers): ClusterPlan {
  for (const { env } of plan.nodes) {
    const directory = directoryOf(env);
    const members = directory === undefined ? undefined : storedMembers(directory);
    if (members === undefined) continue;
    if (members.length === plan.nodes.length) break;
    printNote(
      `kvnode cluster: starting a leader and ${count(members.length - 1, "follower")}, because ` +
        `the data in ${plan.directory} belongs to a group of that size. For a different size, ` +
        "use another --data-dir.",
    );
    return (plan.kind === "group" ? planGroup : planAutoFailover)(plan, members.length - 1);
  }
  return plan;
}

/**
 * In release 0.1, `--auto-failover` ran a controller with one partition. Returns the plan that
 * opens such a data directory, or undefined for any other.
 */
export function planWithController(options: ClusterOptions): ClusterPlan | undefined {
  const shared = sharedEnvironment(options);
  const directory = directoryOf(shared);
  const has = (name: string) => directory !== undefined && existsSync(join(directory, name));
  if (has(GROUP_DIRECTORY) || !has("controller")) return undefined;
  const { MIN_DELAY, MAX_DELAY } = withDelays(options, shared);
  const replicas = 6;
  const fixed = { MIN_DELAY, MAX_DELAY, REPLICAS: String(replicas), PARTITIONS: "1" };
  const flags = { WRITE_QUORUM: "4", ...options.flags, ...fixed };
  return planPartitioned({ ...options, flags }, replicas, "");
}
