/** Checks what a local cluster's data directory holds from an earlier run. */
import { existsSync } from "node:fs";
import { dirname, join } from "node:path";
import { count, printNote } from "../../cli/output.ts";
import type { NodePlan } from "./node-plan.ts";

/** Returns the member URLs stored in a node's directory, or undefined if it has no group yet. */
export type StoredMembers = (directory: string) => readonly string[] | undefined;

/**
 * The number of followers that the stored group was created with, each of which has a directory
 * here. Members that were added later run elsewhere. Undefined if these directories hold no group.
 */
export function storedFollowers(
  nodes: readonly NodePlan[],
  storedMembers: StoredMembers,
): number | undefined {
  for (const { env } of nodes) {
    const members = env.DATA_DIR === undefined ? undefined : storedMembers(env.DATA_DIR);
    if (members !== undefined) return members.length - 1;
  }
  return undefined;
}

/** Explains that the stored group's size overrides the requested one. */
export function noteStoredFollowers(first: NodePlan, followers: number): void {
  printNote(
    `kvnode cluster: starting a leader and ${count(followers, "follower")}, because the ` +
      `data in ${dirname(first.env.DATA_DIR ?? "")} belongs to a group of that size. For a ` +
      "different size, use another --data-dir.",
  );
}

/** The command for each kind of cluster, keyed by the node that identifies that kind. */
const KINDS = { leader: "kvnode cluster", controller: "kvnode cluster --partitioned" } as const;

/**
 * Warns when a new cluster starts next to data of the other kind. A group and a partitioned cluster
 * can share a directory without seeing each other's data, so the user may have meant the other one.
 */
export function noteOtherKind(own: keyof typeof KINDS, first: NodePlan): void {
  const { DATA_DIR: directory } = first.env;
  if (directory === undefined || existsSync(directory)) return;
  const other = own === "leader" ? "controller" : "leader";
  const all = dirname(directory);
  if (!existsSync(join(all, other))) return;
  printNote(
    `kvnode cluster: starting a new, empty cluster in ${all}, which also holds data from a ` +
      `different kind of cluster. To start that one, run ${KINDS[other]} --data-dir ${all}`,
  );
}
