/**
 * The gateway: a single address for a local group. It forwards requests to the leader, or to any
 * node while there is no leader. For programs that expect a controller on this port, it also serves
 * the controller's endpoints for workers and partitions.
 *
 * It uses the nodes' TLS settings and does not check tokens itself. A node authorizes each request
 * with the caller's token before the gateway responds or acts.
 */

import type { Server } from "bun";
import { KvError } from "../../base/errors.ts";
import { Listeners } from "../../base/listeners.ts";
import type { ServerTls } from "../../security/certificates.ts";
import type { ChildNode } from "./child-node.ts";
import type { ClusterSecurity } from "./cluster-security.ts";
import { drainNode } from "./gateway-drain.ts";
import { clusterView, type JsonBody, placeOf } from "./gateway-view.ts";
import { lookAtGroup } from "./group-leader.ts";

const CONNECT_ERRORS = new Set(["ConnectionRefused", "ECONNREFUSED"]);
/** Hop-by-hop headers, which are dropped or recomputed when forwarding. */
const HOP_HEADERS = ["connection", "keep-alive", "transfer-encoding", "content-length"];

/** How long the old listener keeps serving its connections after a certificate renewal. */
const RENEWAL_MS = 30_000;
const PROMOTE_MS = 10_000;

export interface GatewayOptions {
  readonly host: string;
  readonly port: number;
  readonly security: ClusterSecurity;
  /** The current process of each node. */
  readonly nodes: () => readonly ChildNode[];
  /** The ID of the last known leader. */
  readonly leader: () => string | undefined;
}

/** Starts listening immediately. The caller must stop the server. */
export function openGateway(options: GatewayOptions): Listeners<Server<undefined>> {
  const { host, port } = options;
  const { certificates } = options.security;
  const draining = new Set<string>();
  const open = (tls: ServerTls | undefined, reusePort: boolean) =>
    Bun.serve({
      hostname: host,
      port,
      development: false,
      reusePort,
      ...(tls && { tls }),
      // A watch stream can be idle for a long time.
      idleTimeout: 0,
      fetch: (request) => answer(request, options, draining),
    });
  const listeners = new Listeners(open(certificates.server, false));
  certificates.onRenewal((tls) => listeners.replace((shared) => open(tls, shared), RENEWAL_MS));
  return listeners;
}

async function answer(
  request: Request,
  options: GatewayOptions,
  draining: Set<string>,
): Promise<Response> {
  const { pathname, searchParams } = new URL(request.url);
  const [, via, id] = /^\/via\/([^/]+)(?=\/)/.exec(pathname) === null ? [] : pathname.split("/");
  const nodes = options.nodes();
  const path = request.url.slice(request.url.indexOf("/", "https://".length));
  const { security } = options;
  if (via !== undefined) {
    const named = nodes.filter(({ plan }) => plan.id === id);
    return forward(request, path.slice(`/via/${id}`.length), { nodes: named, security });
  }
  const leader = options.leader();
  const first = { nodes: nodes.toSorted((a, b) => rank(a, leader) - rank(b, leader)), security };
  if (request.method === "POST" && pathname === "/admin/drain") {
    const denial = await denialOf(request, pathname, first);
    return denial ?? drain(request, { nodes, security }, draining);
  }
  if (request.method !== "GET" || !["/status", "/workers", "/map"].includes(pathname)) {
    return forward(request, path, first);
  }
  const denial = await denialOf(request, "/status?data=false", first);
  if (denial !== undefined) return denial;
  const view = clusterView(await lookAtGroup(nodes), draining);
  if (pathname === "/workers") return Response.json({ workers: view.workers });
  if (pathname === "/map") return Response.json(placeOf(view, searchParams.get("key")));
  const own = await forward(request, path, first);
  if (!own.ok) return own;
  return Response.json({ ...((await own.json()) as JsonBody), ...view });
}

/** The nodes that a request may be sent to, in order of preference. */
interface Targets {
  readonly nodes: readonly ChildNode[];
  readonly security: ClusterSecurity;
}

/** Returns the rejection, or undefined if a node authorizes the caller or security is off. */
async function denialOf({ url, method, headers, signal }: Request, path: string, to: Targets) {
  if (!to.security.guarded) return undefined;
  const reply = await forward(new Request(url, { method, headers, signal }), path, to);
  // A group member has no drain endpoint, but returns 404 only to authorized callers.
  if (!reply.ok && reply.status !== 404) return reply;
  await reply.body?.cancel();
  return undefined;
}

async function drain(request: Request, { nodes, security }: Targets, draining: Set<string>) {
  const promote = (node: ChildNode) => {
    const authorization = request.headers.get("authorization");
    const headers = authorization === null ? {} : { authorization };
    const signal = AbortSignal.timeout(PROMOTE_MS);
    const order = new Request(request.url, { method: "POST", headers, signal });
    return forward(order, "/admin/promote", { nodes: [node], security });
  };
  try {
    const drained = await drainNode(request, { seen: await lookAtGroup(nodes), draining, promote });
    const { workers } = clusterView(await lookAtGroup(nodes), draining);
    return Response.json(workers.find(({ id }) => id === drained));
  } catch (error) {
    if (!(error instanceof KvError)) throw error;
    const { code, message, outcome, status } = error;
    return Response.json({ error: code, message, outcome }, { status });
  }
}

/** Sorts the leader first, and nodes that can't respond last. */
function rank({ running, frozen, plan }: ChildNode, leader: string | undefined): number {
  if (!running || frozen) return 2;
  return plan.id === leader ? 0 : 1;
}

/** Forwards to the first node that accepts the connection. A request is never sent twice. */
async function forward(
  request: Request,
  path: string,
  { nodes, security }: Targets,
): Promise<Response> {
  const headers = new Headers(request.headers);
  for (const name of HOP_HEADERS) headers.delete(name);
  const body = request.body === null ? null : await request.arrayBuffer();
  for (const { plan } of nodes.filter(({ running }) => running)) {
    const tls = security.dialer.tlsFor(plan.address) as BunFetchRequestInitTLS | undefined;
    try {
      const reply = await fetch(plan.address + path, {
        method: request.method,
        headers,
        body,
        redirect: "manual",
        signal: request.signal,
        // On a reused connection, the runtime may resend a write by itself.
        keepalive: false,
        decompress: false,
        ...(tls && { tls }),
      });
      const told = new Headers(reply.headers);
      for (const name of HOP_HEADERS) told.delete(name);
      return new Response(reply.body, { status: reply.status, headers: told });
    } catch (error) {
      if (CONNECT_ERRORS.has(String((error as { code?: unknown }).code))) continue;
      return refusal("forward_lost", `${plan.id} was sent the request but did not respond.`, {
        outcome: request.method === "GET" ? undefined : "indeterminate",
      });
    }
  }
  return refusal("recovering", "No node of this cluster is responding.", { outcome: "refused" });
}

function refusal(error: string, message: string, more: object): Response {
  return Response.json({ error, message, ...more }, { status: 503 });
}
