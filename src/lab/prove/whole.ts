/** Is every node there and up to date, and could the cluster spare what one of them holds? */
import type { StatusAnswer, WorkerStatus } from "../../api/status.ts";
import { CommandError } from "../../base/exit-code.ts";
import { list } from "../../base/words.ts";
import type { NodeClient } from "../../cli/node-client.ts";
import { readCluster } from "../../cli/partitioned/cluster-status.ts";
import type { TestedNode, TestedNodes } from "./tested-nodes.ts";

/** A sentence on what is missing; undefined where nothing is. */
export async function missingOf(nodes: TestedNodes): Promise<string | undefined> {
  const { controller } = nodes;
  const late =
    controller === undefined ? await lateNodes(nodes) : await lateParts(controller, nodes);
  return late.length === 0 ? undefined : `Not up to date: ${list(late)}.`;
}

/**
 * Whether the node can lose its memory without a loss for the cluster: it keeps all on its disk, or
 * the quorum has put every acknowledged write elsewhere, too.
 */
export async function spares(nodes: TestedNodes, node: TestedNode): Promise<boolean> {
  const { durable, cluster, writeQuorum } = (await node.client.get(
    "/status?data=false",
  )) as unknown as Partial<WorkerStatus & StatusAnswer>;
  if (durable === true) return true;
  // In a partitioned cluster the quorum counts the primary, too.
  if (nodes.controller !== undefined) return (cluster?.writeQuorum ?? 0) > 1;
  return (writeQuorum ?? 0) > 0;
}

/** Nodes of a group that its leader or they themselves do not call up to date. */
async function lateNodes({ all }: TestedNodes): Promise<readonly string[]> {
  const views = await Promise.all(all.map(statusOf));
  const leader = views.find((view) => view?.role === "leader" && view.ready);
  if (leader === undefined) return ["the leader"];
  const late = all.filter((_, index) => {
    const view = views[index];
    return view === undefined || !view.synced || view.blank || view.epoch !== leader.epoch;
  });
  const heard = leader.followers.filter(({ connected, synced }) => !connected || !synced);
  return [...new Set([...late.map(({ id }) => id), ...heard.map(({ node }) => node)])];
}

async function statusOf<Status = StatusAnswer>({ client }: TestedNode) {
  try {
    return (await client.get("/status?data=false")) as unknown as Status;
  } catch (error) {
    if (error instanceof CommandError) return undefined;
    throw error;
  }
}

/** Workers that are away or lack something, and partitions without all of their copies. */
async function lateParts(controller: NodeClient, { all }: TestedNodes): Promise<readonly string[]> {
  const { status } = await readCluster(controller);
  const views = await Promise.all(all.map((node) => statusOf<WorkerStatus>(node)));
  const late = all.filter(({ id }, index) => {
    const seen = status.workers.find((worker) => worker.id === id);
    const view = views[index];
    // One that has just started may not have heard yet what it is to hold.
    if (seen?.status !== "up" || view === undefined) return true;
    if (view.partitions.length < seen.partitions) return true;
    return view.partitions.some(({ role, blank }) => blank && role !== "away");
  });
  // One that only moves for balance has all its copies.
  const parts = status.partitions.filter(({ state }) => state !== "ok" && state !== "moving");
  return [...late.map(({ id }) => id), ...parts.map(({ partition }) => `partition ${partition}`)];
}
