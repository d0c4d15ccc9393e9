/** What a local cluster's directory holds from an earlier start, and whether that is its kind. */
import { existsSync } from "node:fs";
import { dirname, join } from "node:path";
import { count, printNote } from "../../cli/output.ts";
import type { NodePlan } from "./node-plan.ts";

/** Gives the URLs of the members to which a node's directory belongs; undefined: to none yet. */
export type StoredMembers = (directory: string) => readonly string[] | undefined;

/**
 * How many followers a group had when it began, which it keeps; undefined where these directories
 * hold no group.
 */
export function keptFollowers(
  nodes: readonly NodePlan[],
  storedMembers: StoredMembers,
): number | undefined {
  for (const { env } of nodes) {
    const members = env.DATA_DIR === undefined ? undefined : storedMembers(env.DATA_DIR);
    if (members !== undefined) return members.length - 1;
  }
  return undefined;
}

/** A group has as many nodes as it began with, whatever is asked for now. */
export function sayKeptFollowers(first: NodePlan, followers: number): void {
  printNote(
    `kvnode cluster: the data in ${dirname(first.env.DATA_DIR ?? "")} is of a leader and ` +
      `${count(followers, "follower")}, and a group keeps its members: that many are started. ` +
      "Another number needs another --data-dir.",
  );
}

/** The two kinds of cluster, by the node that each has, and how a person starts them. */
const KINDS = { leader: "kvnode cluster", controller: "kvnode cluster --partitioned" } as const;

/**
 * A leader/follower group and a partitioned cluster can keep their data in one directory and do not
 * see each other there: whoever begins one may have meant the other.
 */
export function sayOtherKind(own: keyof typeof KINDS, first: NodePlan): void {
  const { DATA_DIR: directory } = first.env;
  if (directory === undefined || existsSync(directory)) return;
  const other = own === "leader" ? "controller" : "leader";
  const all = dirname(directory);
  if (!existsSync(join(all, other))) return;
  printNote(
    `kvnode cluster: a new cluster begins in ${all}, beside the data of another kind, which it ` +
      `does not see; ${KINDS[other]} --data-dir ${all} starts that one.`,
  );
}
