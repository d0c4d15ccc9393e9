/**
 * The controller's endpoints at the gateway of a local group, for the lab's programs that expect a
 * controller on that port. The nodes appear as workers that share one partition.
 */

import { isLoopback } from "#base/endpoints/loopback.ts";
import { refusal } from "#base/errors.ts";
import { onBehalfOf } from "#base/net/http-relay.ts";
import type {
  ControllerStatus,
  MemberView,
  PartitionView,
  WorkerView,
} from "#core/contracts/api/status.ts";
import { leaderAmong } from "#server/diagnosis/group.ts";
import { parseObject } from "../../client/exchange.ts";
import type { ChildNode } from "./child-node.ts";
import { lookAtGroup, type SeenProcess } from "./group-leader.ts";

const PROMOTE_MS = 10_000;

export interface Gateway {
  /** The leader comes first. */
  readonly preferred: readonly ChildNode[];
  readonly nodes: readonly ChildNode[];
  readonly guarded: boolean;
  /** The IDs of the nodes that must not be chosen as leader. */
  readonly draining: Set<string>;
  forward(request: Request, path: string, to: readonly ChildNode[]): Promise<Response>;
}

/** Returns undefined for the requests that go to a node as they are. */
export async function answerAsController(request: Request, gateway: Gateway) {
  const { preferred, nodes, guarded, draining, forward } = gateway;
  const { url, method, headers, signal } = request;
  const { pathname, search, searchParams } = new URL(url);
  const isDrain = method === "POST" && pathname === "/admin/drain";
  if (!isDrain && !(method === "GET" && /^\/(status|workers|map)$/.test(pathname)))
    return undefined;
  if (guarded || !isLoopback(url)) {
    const path = isDrain ? pathname : "/status?data=false";
    const reply = await forward(new Request(url, { method, headers, signal }), path, preferred);
    // The forwarded request only checks the caller's token and the host name. A group member has no
    // drain endpoint, but it returns 404 only to authorized callers, so a 404 means success.
    if (!reply.ok && reply.status !== 404) return reply;
    await reply.body?.cancel();
  }
  const drained = isDrain ? await drain(request, gateway) : undefined;
  const view = clusterView(await lookAtGroup(nodes), draining);
  if (isDrain) return Response.json(view.workers.find(({ id }) => id === drained));
  if (pathname === "/workers") return Response.json({ workers: view.workers });
  if (pathname === "/map") return Response.json(placeOf(view, searchParams.get("key")));
  const own = await forward(request, pathname + search, preferred);
  return own.ok ? Response.json({ ...((await own.json()) as object), ...view }) : own;
}

/**
 * Drains a node. Every node stores all keys, so no data is moved. The node only hands over
 * leadership, and can then be stopped without pausing writes. Returns the node's ID, or throws
 * KvError.
 */
async function drain(request: Request, gateway: Gateway): Promise<string> {
  const { nodes, draining } = gateway;
  if (request.headers.has("origin")) {
    throw refusal("foreign_page", "Web pages can't drain a node here. Use kvnode drain instead.");
  }
  const { worker, undo } = parseObject(await request.text()) ?? {};
  const id = nodes.find(({ plan }) => plan.id === worker)?.plan.id;
  if (id === undefined) {
    const message = 'Specify a node, such as {"worker": "worker1"}. GET /workers lists them.';
    throw refusal("not_found", message);
  }
  if (undo === true) {
    draining.delete(id);
    return id;
  }
  const seen = await lookAtGroup(nodes);
  if (leaderAmong(seen)?.node.plan.id === id) await moveLead(request, seen, gateway);
  draining.add(id);
  return id;
}

/** Promotes another node, with the credentials of the client that requested the drain. */
async function moveLead(request: Request, seen: readonly SeenProcess[], gateway: Gateway) {
  // The most advanced follower has the least to fetch.
  const [next] = seen
    .filter(({ status }) => status?.role === "follower" && status.synced)
    .filter(({ node }) => !gateway.draining.has(node.plan.id))
    .sort((one, other) => (other.status?.watermark ?? 0) - (one.status?.watermark ?? 0));
  if (next === undefined) {
    throw refusal("unsafe", "No other node can become leader. Start one, or undo another drain.");
  }
  const order = onBehalfOf(request, { method: "POST", signal: AbortSignal.timeout(PROMOTE_MS) });
  const reply = await gateway.forward(order, "/admin/promote", [next.node]);
  const { message } = (await reply.json()) as { message?: unknown };
  if (!reply.ok) throw refusal("unsafe", String(message));
}

type ClusterView = Pick<ControllerStatus, "workers" | "partitions">;

/** The workers and partitions in the format of a controller's `GET /status`. */
function clusterView(seen: readonly SeenProcess[], draining: ReadonlySet<string>): ClusterView {
  const leader = leaderAmong(seen);
  const workers = seen.map(({ node: { plan }, status }, slot): WorkerView => {
    const up = draining.has(plan.id) ? "draining" : "up";
    return {
      id: plan.id,
      address: plan.address,
      slot,
      status: status === undefined ? "down" : up,
      heartbeatAgeMs: status === undefined ? null : 0,
      partitions: 1,
      primaries: leader?.node.plan === plan ? 1 : 0,
    };
  });
  return { workers, partitions: [partitionOf(seen, leader)] };
}

function partitionOf(seen: readonly SeenProcess[], leader: SeenProcess | undefined): PartitionView {
  const members = seen.map(({ node: { plan }, status }): MemberView => {
    const follower = leader?.status?.followers.find(({ address }) => address === plan.address);
    const role = leader?.node.plan === plan ? "primary" : "replica";
    const state = status === undefined ? "down" : status.synced ? "synced" : "catching up";
    const { id, address } = plan;
    return { id, address, role, state, lagEntries: follower?.lagEntries ?? null };
  });
  const missing = members.filter(({ state }) => state === "down").map(({ id }) => id);
  const synced = members.every(({ state }) => state === "synced") ? "ok" : "catching up";
  const led = missing.length > 0 ? "under-replicated" : synced;
  const epoch = leader?.status?.epoch ?? null;
  return {
    partition: 0,
    generation: epoch ?? 0,
    epoch,
    primary: leader?.node.plan.id ?? null,
    members,
    missing,
    needed: 0,
    state: leader?.status?.ready ? led : "taking over",
  };
}

/** A controller's `GET /map` response: the location of one key, or the whole map. */
function placeOf({ partitions }: ClusterView, key: string | null): object {
  const places = partitions.map(({ partition, generation, primary, members, state }) => ({
    partition,
    epoch: generation,
    state,
    primary: members.find(({ id }) => id === primary)?.address ?? null,
    replicas: members.filter(({ id }) => id !== primary).map(({ address }) => address),
    members: members.map(({ lagEntries: _, ...member }) => member),
  }));
  return key === null
    ? { mapVersion: places[0]?.epoch, partitions: places }
    : { key, ...places[0] };
}
