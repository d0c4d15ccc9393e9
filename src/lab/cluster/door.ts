/**
 * One address for a local group: who calls it speaks to the leader, or while there is none to any
 * node. It stands where such a cluster once had its controller, and answers what programs asked
 * that one about workers and partitions.
 *
 * It has the nodes' TLS and judges no token itself: a node hears each call, with the caller's own
 * token, before the door says or does anything.
 */

import type { Server } from "bun";
import { KvError } from "../../base/errors.ts";
import { Listeners } from "../../base/listeners.ts";
import type { ServerTls } from "../../security/certificates.ts";
import type { ChildNode } from "./child-node.ts";
import type { ClusterSecurity } from "./cluster-security.ts";
import { drainNode } from "./door-drain.ts";
import { type Called, clusterView, placeOf } from "./door-view.ts";
import { lookAtGroup } from "./group-scout.ts";

const CONNECT_ERRORS = new Set(["ConnectionRefused", "ECONNREFUSED"]);
/** Of one hop: they mean nothing behind it, or are made anew. */
const HOP_HEADERS = ["connection", "keep-alive", "transfer-encoding", "content-length"];

/** How long a listener with a replaced certificate stays for its connections. */
const RENEWAL_MS = 30_000;
const PROMOTE_MS = 10_000;

export interface DoorOptions {
  readonly host: string;
  readonly port: number;
  readonly security: ClusterSecurity;
  /** The newest process of each node. */
  readonly nodes: () => readonly ChildNode[];
  /** The id of the last known leader. */
  readonly leader: () => string | undefined;
}

/** Listens at once; the caller stops the server. */
export function openDoor(options: DoorOptions): Listeners<Server<undefined>> {
  const { host, port } = options;
  const { certificates } = options.security;
  const draining = new Set<string>();
  const open = (tls: ServerTls | undefined, reusePort: boolean) =>
    Bun.serve({
      ...{ hostname: host, port, development: false, reusePort, ...(tls && { tls }) },
      // Who watches changes hears nothing for a long time.
      idleTimeout: 0,
      fetch: (request) => answer(request, options, draining),
    });
  const listeners = new Listeners(open(certificates.server, false));
  certificates.onRenewal((tls) => listeners.replace((shared) => open(tls, shared), RENEWAL_MS));
  return listeners;
}

async function answer(
  request: Request,
  options: DoorOptions,
  draining: Set<string>,
): Promise<Response> {
  const { pathname, searchParams } = new URL(request.url);
  const [, via, id] = /^\/via\/([^/]+)(?=\/)/.exec(pathname) === null ? [] : pathname.split("/");
  const nodes = options.nodes();
  const path = request.url.slice(request.url.indexOf("/", "https://".length));
  const { security } = options;
  if (via !== undefined) {
    const named = nodes.filter(({ plan }) => plan.id === id);
    return passOn(request, path.slice(`/via/${id}`.length), { nodes: named, security });
  }
  const leader = options.leader();
  const first = { nodes: nodes.toSorted((a, b) => rank(a, leader) - rank(b, leader)), security };
  if (request.method === "POST" && pathname === "/admin/drain") {
    const denial = await denialOf(request, pathname, first);
    return denial ?? drain(request, { nodes, security }, draining);
  }
  if (request.method !== "GET" || !["/status", "/workers", "/map"].includes(pathname)) {
    return passOn(request, path, first);
  }
  const denial = await denialOf(request, "/status?data=false", first);
  if (denial !== undefined) return denial;
  const view = clusterView(await lookAtGroup(nodes), draining);
  if (pathname === "/workers") return Response.json({ workers: view.workers });
  if (pathname === "/map") return Response.json(placeOf(view, searchParams.get("key")));
  const own = await passOn(request, path, first);
  if (!own.ok) return own;
  return Response.json({ ...((await own.json()) as Called), ...view });
}

/** The nodes that a call may go to, in order. */
interface Targets {
  readonly nodes: readonly ChildNode[];
  readonly security: ClusterSecurity;
}

/** Undefined only where a node admits the caller to this path, or all are open to everybody. */
async function denialOf({ url, method, headers, signal }: Request, path: string, to: Targets) {
  if (!to.security.guarded) return undefined;
  const reply = await passOn(new Request(url, { method, headers, signal }), path, to);
  // A node of a group knows no drain, and says so only to those who may ask for one.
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
    return passOn(order, "/admin/promote", { nodes: [node], security });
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

/** The leader first, and last those that can't answer. */
function rank({ running, frozen, plan }: ChildNode, leader: string | undefined): number {
  if (!running || frozen) return 2;
  return plan.id === leader ? 0 : 1;
}

/** To the first that is there; a call that has reached one is never sent to another. */
async function passOn(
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
        ...{ method: request.method, headers, body, redirect: "manual", signal: request.signal },
        // On a connection that was used before, the runtime may send a write twice by itself.
        ...{ keepalive: false, decompress: false, ...(tls && { tls }) },
      });
      const told = new Headers(reply.headers);
      for (const name of HOP_HEADERS) told.delete(name);
      return new Response(reply.body, { status: reply.status, headers: told });
    } catch (error) {
      if (CONNECT_ERRORS.has(String((error as { code?: unknown }).code))) continue;
      return refusal("forward_lost", `${plan.id} was sent the call and did not answer.`, {
        outcome: request.method === "GET" ? undefined : "indeterminate",
      });
    }
  }
  return refusal("recovering", "No node of this cluster answers.", { outcome: "refused" });
}

function refusal(error: string, message: string, more: object): Response {
  return Response.json({ error, message, ...more }, { status: 503 });
}
