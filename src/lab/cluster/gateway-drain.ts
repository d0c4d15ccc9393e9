/**
 * `POST /admin/drain` at the gateway of a local group. Every node stores all keys, so none can be
 * emptied. A drained node hands over leadership, and can then be stopped without pausing writes.
 */
import { refusal } from "../../base/errors.ts";
import type { ChildNode } from "./child-node.ts";
import { leaderAmong, type SeenProcess } from "./group-leader.ts";

export interface DrainedGroup {
  readonly seen: readonly SeenProcess[];
  /** The IDs of the nodes that must not be chosen as leader. */
  readonly draining: Set<string>;
  /** Promotes a node, with the credentials of the client that requested the drain. */
  readonly promote: (node: ChildNode) => Promise<Response>;
}

/** Updates `draining` and returns the node's ID. Throws KvError if the drain is not possible. */
export async function drainNode(request: Request, group: DrainedGroup): Promise<string> {
  const { seen, draining } = group;
  if (request.headers.has("origin")) {
    throw refusal("foreign_page", "Web pages can't drain a node here. Use kvnode drain instead.");
  }
  const order = (await request.json().catch(() => null)) as Record<string, unknown> | null;
  const id = seen.find(({ node }) => node.plan.id === order?.worker)?.node.plan.id;
  if (id === undefined) {
    throw refusal(
      "not_found",
      'Specify a node, such as {"worker": "worker1"}. GET /workers lists them.',
    );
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
  // The most advanced follower has the least to fetch.
  const [next] = seen
    .filter(({ node, status }) => {
      return status?.role === "follower" && status.synced && !draining.has(node.plan.id);
    })
    .sort((one, other) => (other.status?.watermark ?? 0) - (one.status?.watermark ?? 0));
  if (next === undefined) {
    throw refusal("unsafe", "No other node can become leader. Start one, or undo another drain.");
  }
  const reply = await promote(next.node);
  const { message } = (await reply.json()) as { message?: unknown };
  if (!reply.ok) throw refusal("unsafe", String(message));
}
