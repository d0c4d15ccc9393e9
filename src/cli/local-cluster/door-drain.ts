/**
 * `POST /admin/drain` at the first port of a local group. Every node keeps all keys, so none can be
 * emptied: a drained node gives up the lead, and can then be stopped without a pause in writes.
 */
import { refusal } from "../../base/errors.ts";
import { NodeClient } from "../node-client.ts";
import { leaderAmong, type SeenProcess } from "./group-scout.ts";

const PROMOTE_MS = 10_000;

/** Notes the order in `draining` and gives the node's id; throws KvError where it can't be done. */
export async function drainNode(
  request: Request,
  seen: readonly SeenProcess[],
  draining: Set<string>,
): Promise<string> {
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
  if (leaderAmong(seen)?.node.plan.id === id) await moveLead(seen, draining);
  draining.add(id);
  return id;
}

async function moveLead(seen: readonly SeenProcess[], draining: Set<string>): Promise<void> {
  const next = seen.find(({ node, status }) => {
    return status?.role === "follower" && status.synced && !draining.has(node.plan.id);
  });
  if (next === undefined) {
    throw refusal("unsafe", "No other node can lead now; start one, or undo the drain of one.");
  }
  const client = new NodeClient(next.node.plan.address, PROMOTE_MS);
  const { ok, body } = await client
    .request({ method: "POST", path: "/admin/promote" })
    .catch(({ message }: Error) => ({ ok: false, body: { message } }));
  if (!ok) throw refusal("unsafe", String(body.message));
}
