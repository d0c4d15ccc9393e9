/** Lets long-running commands continue at another node, using the client library's failover. */
import { CommandError } from "../base/exit-code.ts";
import type { NodeOrder } from "../client/node-order.ts";
import { Rounds } from "../client/rounds.ts";
import { findGroup } from "./group.ts";
import type { NodeClient } from "./node-client.ts";
import { findPartitioned, reachWorkers } from "./partitioned/cluster-status.ts";

/** The longest time for which an unresponsive node delays discovery. */
const DISCOVER_MS = 1_000;

export interface RetryOptions {
  /** The average pause after all nodes have been tried. */
  readonly pauseMs: number;
  /** No attempt starts after this time, by `performance.now()`. */
  readonly endMs?: number;
  readonly signal?: AbortSignal;
  /** By default every CommandError is retried. */
  readonly isTransient?: (error: CommandError) => boolean;
}

/** Runs `attempt` at one node after another until it succeeds. Throws the last error otherwise. */
export async function retry<T>(
  nodes: NodeOrder,
  attempt: (node: string) => Promise<T>,
  { pauseMs, endMs = Number.POSITIVE_INFINITY, signal, isTransient = () => true }: RetryOptions,
): Promise<T> {
  const rounds = new Rounds(nodes, { backoff: { minMs: pauseMs, maxMs: pauseMs }, signal });
  for (;;) {
    const node = rounds.next();
    try {
      const result = await attempt(node);
      nodes.prefer(node);
      return result;
    } catch (error) {
      nodes.demote(node);
      const mayRetry = error instanceof CommandError && isTransient(error);
      if (!mayRetry || !(await rounds.waitToRetry(endMs))) throw error;
    }
  }
}

/**
 * Adds the responding nodes of the client's group or cluster, if it can list them, and then the
 * rest of --node, which may be down.
 */
export async function discoverNodes(nodes: NodeOrder, client: NodeClient): Promise<void> {
  try {
    for (const url of await peersOf(client.at(client.url).within(DISCOVER_MS))) nodes.add(url);
  } catch (error) {
    if (!(error instanceof CommandError)) throw error;
  }
  for (const url of client.urls) nodes.add(url);
}

/** Only nodes that respond now: from here, any other address might lead to an unrelated node. */
async function peersOf(client: NodeClient): Promise<readonly string[]> {
  const cluster = await findPartitioned(client);
  if (cluster !== undefined) {
    const workers = await reachWorkers(cluster.controller, cluster.status.workers);
    return [...workers.values()].map(({ url }) => url);
  }
  const { members } = await findGroup(client);
  return members.filter(({ status }) => status !== undefined).map(({ url }) => url);
}
