/** Checks whether all nodes are up to date, and whether the cluster can tolerate killing one. */

import { votingFollowers } from "../../api/quorum-risk.ts";
import type { StatusAnswer, WorkerStatus } from "../../api/status.ts";
import { CommandError } from "../../base/exit-code.ts";
import { list } from "../../base/words.ts";
import { type FoundNodes, type ReachedMember, readCluster } from "../../cli/nodes/discovery.ts";
import { ignoreFailure } from "../../cli/nodes/errors.ts";
import type { NodeClient } from "../../cli/nodes/node-client.ts";
import { pause } from "../../client/time.ts";

const LOOK_EVERY_MS = 200;
const RECOVERY_MS_MAX = 60_000;

/** Returns a sentence that lists what is not up to date, or undefined if everything is. */
export async function missingOf(nodes: FoundNodes): Promise<string | undefined> {
  const { controller } = nodes;
  const late =
    controller === undefined ? await lateNodes(nodes) : await lateParts(controller, nodes);
  return late.length === 0 ? undefined : `Not up to date: ${list(late)}.`;
}

/**
 * Whether killing the node loses no acknowledged write: either it stores its data on disk, or the
 * quorum puts every write on another node too.
 */
export async function toleratesKill(nodes: FoundNodes, node: ReachedMember): Promise<boolean> {
  const { durable, cluster, writeQuorum } =
    await node.client.status<Partial<WorkerStatus & StatusAnswer>>();
  if (durable === true) return true;
  // In a partitioned cluster, the quorum includes the primary.
  if (nodes.controller !== undefined) return (cluster?.writeQuorum ?? 0) > 1;
  return (writeQuorum ?? 0) > 0;
}

/** The members that are not up to date, according to their own status or the leader's. */
async function lateNodes({ all }: FoundNodes): Promise<readonly string[]> {
  const views = await Promise.all(all.map(({ client }) => client.status().catch(ignoreFailure)));
  const leader = views.find((view) => view?.role === "leader" && view.ready);
  if (leader === undefined) return ["the leader"];
  const late = all.filter((_, index) => {
    const view = views[index];
    return view === undefined || !view.synced || view.blank || view.epoch !== leader.epoch;
  });
  const behind = votingFollowers(leader).filter(({ connected, synced }) => !connected || !synced);
  return [...new Set([...late.map(({ id }) => id), ...behind.map(({ node }) => node)])];
}

/** The workers that are down or incomplete, and the partitions that lack a replica. */
async function lateParts(controller: NodeClient, { all }: FoundNodes): Promise<readonly string[]> {
  const { status } = await readCluster(controller);
  const statusOf = ({ client }: ReachedMember) =>
    client.status<WorkerStatus>().catch(ignoreFailure);
  const views = await Promise.all(all.map(statusOf));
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

/** Resolves when all nodes are running and up to date. */
export async function untilHealthy(nodes: FoundNodes): Promise<void> {
  const deadlineMs = performance.now() + RECOVERY_MS_MAX;
  for (;;) {
    const missing = await missingOf(nodes);
    if (missing === undefined) return;
    if (performance.now() > deadlineMs) throw new CommandError(missing);
    await pause(LOOK_EVERY_MS);
  }
}
