/** Checks whether all nodes are up to date, and whether the cluster can tolerate killing one. */
import { votingFollowers } from "../../api/quorum-risk.ts";
import type { StatusAnswer, WorkerStatus } from "../../api/status.ts";
import { CommandError } from "../../base/exit-code.ts";
import { list } from "../../base/words.ts";
import type { NodeClient } from "../../cli/node-client.ts";
import { readCluster } from "../../cli/partitioned/cluster-status.ts";
import type { TestedNode, TestedNodes } from "./tested-nodes.ts";

/** Returns a sentence that lists what is not up to date, or undefined if everything is. */
export async function missingOf(nodes: TestedNodes): Promise<string | undefined> {
  const { controller } = nodes;
  const late =
    controller === undefined ? await lateNodes(nodes) : await lateParts(controller, nodes);
  return late.length === 0 ? undefined : `Not up to date: ${list(late)}.`;
}

/**
 * Whether killing the node loses no acknowledged write: either it stores its data on disk, or the
 * quorum puts every write on another node too.
 */
export async function toleratesKill(nodes: TestedNodes, node: TestedNode): Promise<boolean> {
  const { durable, cluster, writeQuorum } = (await node.client.get(
    "/status?data=false",
  )) as unknown as Partial<WorkerStatus & StatusAnswer>;
  if (durable === true) return true;
  // In a partitioned cluster, the quorum includes the primary.
  if (nodes.controller !== undefined) return (cluster?.writeQuorum ?? 0) > 1;
  return (writeQuorum ?? 0) > 0;
}

/** The members that are not up to date, according to their own status or the leader's. */
async function lateNodes({ all }: TestedNodes): Promise<readonly string[]> {
  const views = await Promise.all(all.map(statusOf));
  const leader = views.find((view) => view?.role === "leader" && view.ready);
  if (leader === undefined) return ["the leader"];
  const late = all.filter((_, index) => {
    const view = views[index];
    return view === undefined || !view.synced || view.blank || view.epoch !== leader.epoch;
  });
  const behind = votingFollowers(leader).filter(({ connected, synced }) => !connected || !synced);
  return [...new Set([...late.map(({ id }) => id), ...behind.map(({ node }) => node)])];
}

async function statusOf<Status = StatusAnswer>({ client }: TestedNode) {
  try {
    return (await client.get("/status?data=false")) as unknown as Status;
  } catch (error) {
    if (error instanceof CommandError) return undefined;
    throw error;
  }
}

/** The workers that are down or incomplete, and the partitions that lack a replica. */
async function lateParts(controller: NodeClient, { all }: TestedNodes): Promise<readonly string[]> {
  const { status } = await readCluster(controller);
  const views = await Promise.all(all.map((node) => statusOf<WorkerStatus>(node)));
  const late = all.filter(({ id }, index) => {
    const seen = status.workers.find((worker) => worker.id === id);
    const view = views[index];
    // A worker that has just started may not have received its assignments yet.
    if (seen?.status !== "up" || view === undefined) return true;
    if (view.partitions.length < seen.partitions) return true;
    return view.partitions.some(({ role, blank }) => blank && role !== "away");
  });
  // A partition that is only being rebalanced still has all its replicas.
  const parts = status.partitions.filter(({ state }) => state !== "ok" && state !== "moving");
  return [...late.map(({ id }) => id), ...parts.map(({ partition }) => `partition ${partition}`)];
}
