/** Chooses one of the nodes in --node. It asks all at once, so a frozen one costs little time. */
import { CommandError } from "../base/exit-code.ts";
import { UnreachableError } from "./call-errors.ts";
import { isDenial, type NodeClient, refusal } from "./node-client.ts";

export interface ChoiceOptions {
  /** Whether a controller can serve the command. It has no keys, so by default it comes last. */
  readonly acceptsController?: boolean;
  /** How long a better node may take to respond, if another has responded and is ready or not. */
  readonly patienceMs?: { readonly ready: number; readonly unready: number };
}

/** How well a node that responds suits the command. The lowest rank wins. */
const RANK = { ready: 0, unready: 1, loading: 2, controller: 3 };
const PATIENCE_MS = { ready: 250, unready: 1_000 };

/**
 * Returns the first node that is ready, or else the best one that responds. Returns undefined if
 * none responds. Adds the error of each node that fails to `failures`.
 */
export async function chooseNode(
  nodes: readonly NodeClient[],
  failures: Map<string, CommandError>,
  options: ChoiceOptions & { readonly signal?: AbortSignal | undefined },
): Promise<NodeClient | undefined> {
  const { acceptsController = false, patienceMs = PATIENCE_MS } = options;
  const chosen = new AbortController();
  const signal = AbortSignal.any([chosen.signal, ...(options.signal ? [options.signal] : [])]);
  const { promise, resolve, reject } = Promise.withResolvers<NodeClient | undefined>();
  const pending = new Set(nodes);
  const ranks = new Map<NodeClient, number>();
  const waited = new Set<string>();
  const decide = () => {
    const least = [...ranks.values()].sort()[0];
    const best = nodes.find((node) => ranks.has(node) && ranks.get(node) === least);
    const isReady = least === RANK.ready;
    const rivals = isReady ? nodes.slice(0, nodes.indexOf(best as NodeClient)) : nodes;
    const isLate = best !== undefined && waited.has(isReady ? "ready" : "unready");
    if (isLate || !rivals.some((node) => pending.has(node))) resolve(best);
  };
  const timers = Object.entries(patienceMs).map(([name, ms]) => {
    return setTimeout(() => {
      waited.add(name);
      decide();
    }, ms);
  });
  const ask = async (node: NodeClient) => {
    try {
      ranks.set(node, await rankOf(node, acceptsController, signal));
    } catch (error) {
      if (!(error instanceof CommandError)) throw error;
      if (!chosen.signal.aborted) failures.set(node.url, error);
    }
    pending.delete(node);
    decide();
  };
  for (const node of nodes) ask(node).catch(reject);
  if (nodes.length === 0) resolve(undefined);
  try {
    return await promise;
  } finally {
    // A pending request or timer would keep the command from exiting.
    chosen.abort();
    for (const timer of timers) clearTimeout(timer);
  }
}

/** Both endpoints need no token, so this also works with one that is limited to a prefix. */
async function rankOf(
  node: NodeClient,
  acceptsController: boolean,
  signal: AbortSignal,
): Promise<number> {
  const [health, ready] = await Promise.all([
    node.request({ path: "/health", signal }),
    node.request({ path: "/ready", signal }),
  ]);
  if (isDenial(health)) throw refusal(health);
  const { role, loading } = health.body;
  if (typeof role !== "string") {
    const reason = "not the base URL of a kvnode";
    throw new UnreachableError(`${node.url} is ${reason}.`, reason);
  }
  if (role === "controller" && !acceptsController) return RANK.controller;
  if (loading === true) return RANK.loading;
  return ready.ok ? RANK.ready : RANK.unready;
}
