/** Checks what a local cluster's data directory holds from an earlier run. */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { shellWord } from "#base/words.ts";
import { count, printNote } from "../../cli/io/output.ts";
import { type ClusterPlan, GROUP_DIRECTORY, planAutoFailover, planGroup } from "./plan.ts";

/** Returns the member URLs stored in a node's directory, or undefined if it has no group yet. */
export type StoredMembers = (directory: string) => readonly string[] | undefined;

/**
 * Plans as many followers as the stored group was created with, each of which has a directory here.
 * Members that were added later run elsewhere.
 */
export function withStoredSize(plan: ClusterPlan, storedMembers: StoredMembers): ClusterPlan {
  for (const { env } of plan.nodes) {
    const members = env.DATA_DIR === undefined ? undefined : storedMembers(env.DATA_DIR);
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

/** Each way to run kvnode, by an entry that only it creates in the data directory. */
const LAYOUTS = {
  node: { entry: "kvnode.db", owner: "a single node", command: "kvnode" },
  group: { entry: "leader", owner: "a group with manual failover", command: "kvnode cluster" },
  "auto-failover": {
    entry: GROUP_DIRECTORY,
    owner: "a group with automatic failover",
    command: "kvnode cluster --auto-failover",
  },
  partitioned: {
    entry: "worker1",
    owner: "a partitioned cluster",
    command: "kvnode cluster --partitioned",
  },
};

/**
 * Warns when a new cluster starts next to data of another kind. The kinds can share a directory
 * without seeing each other's data, so the user may have meant the other one.
 */
export function noteOtherKind({ kind, directory }: ClusterPlan): void {
  if (directory === undefined) return;
  const found = Object.values(LAYOUTS).filter(({ entry }) => existsSync(join(directory, entry)));
  const [other] = found;
  if (other === undefined || found.includes(LAYOUTS[kind])) return;
  printNote(
    `kvnode cluster: starting a new, empty cluster in ${directory}, which also holds the data of ` +
      `${other.owner}. To use that data, run ${other.command} --data-dir ${shellWord(directory)}`,
  );
}
