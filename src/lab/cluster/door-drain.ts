/**
 * `POST /admin/drain` at the first port of a local group. Every node keeps all keys, so none can be
 * emptied: a drained node gives up the lead, and can then be stopped without a pause in writes.
 */
import { refusal } from "../../base/errors.ts";
import type { ChildNode } from "./child-node.ts";
import { leaderAmong, type SeenProcess } from "./group-scout.ts";

export interface DrainedGroup {
  readonly seen: readonly SeenProcess[];
  /** Ids of the nodes that are not to lead. */
  readonly draining: Set<string>;
  /** Asks a node to lead, in the name of who has asked for the drain. */
  readonly promote: (node: ChildNode) => Promise<Response>;
}

/** Notes the order in `draining` and gives the node's id; throws KvError where it can't be done. */
export async function drainNode(request: Request, group: DrainedGroup): Promise<string> {
  const { seen, draining } = group;
  if (request.headers.has("origin")) {
    throw refusal("foreign_page", "A page asked for this; use kvnode drain instead.");
  }
  const order = (await request.json().catch(() => null)) as Record<string, unknown> | null;
  const id = seen.find(({ node }) => node.plan.id === order?.worker)?.node.plan.id;
  if (id === undefined) {
    throw refusal("not_found", 'Name a node as {"worker": "worker1"}; GET /workers lists them.');
  }
  if (order?.undo === true) {
    draining.delete(id);
    return id;
  }
  if (leaderAmong(seen)?.node.plan.id === id) await moveLead(group);
  draining.add(id);
  return id;
}

async function moveLead({ seen, draining, promote }: DrainedGroup): Promise<void> {
  const next = seen.find(({ node, status }) => {
    return status?.role === "follower" && status.synced && !draining.has(node.plan.id);
  });
  if (next === undefined) {
    throw refusal("unsafe", "No other node can lead now; start one, or undo the drain of one.");
  }
  const reply = await promote(next.node);
  const { message } = (await reply.json()) as { message?: unknown };
  if (!reply.ok) throw refusal("unsafe", String(message));
}
