/**
 * The gateway: a single address for a local group. It forwards requests to the leader, or to any
 * node while there is no leader. For programs that expect a controller on this port, it also serves
 * the controller's endpoints for workers and partitions.
 *
 * It uses the nodes' TLS settings and does not check tokens itself. A node authorizes each request
 * with the caller's token before the gateway responds or acts.
 */

import type { Server } from "bun";
import { KvError, refusal } from "#base/errors.ts";
import type { Dialer } from "#base/net/dial.ts";
import { relay } from "#base/net/http-relay.ts";
import { Listeners } from "#base/net/listeners.ts";
import type { ServerTls } from "#server/security/certificates.ts";
import type { ChildNode } from "./child-node.ts";
import type { ClusterSecurity } from "./cluster-security.ts";
import { answerAsController, type Gateway } from "./controller-api.ts";
import type { FailoverWatch } from "./failover-watch.ts";
import type { RunningCluster } from "./running-cluster.ts";

/** Hop-by-hop headers, which are dropped or recomputed when forwarding. */
const HOP_HEADERS = ["connection", "keep-alive", "transfer-encoding", "content-length"];

/** How long the old listener keeps serving its connections after a certificate renewal. */
const RENEWAL_MS = 30_000;

type Answer = (request: Request, server: Server<undefined>) => Response | Promise<Response>;

/** Returns a server's handlers, which refuse paths that the runtime has rewritten. */
export type WithPathCheck = (answer: Answer) => { routes: Record<string, Answer>; fetch: Answer };

/** Starts listening immediately. The caller must stop the server. */
export function openGateway(
  running: RunningCluster,
  watch: FailoverWatch,
  { certificates, dialer, guarded }: ClusterSecurity,
  withPathCheck: WithPathCheck,
): Listeners<Server<undefined>> {
  const draining = new Set<string>();
  const forward: Gateway["forward"] = (...all) => forwardOnce(dialer, ...all);
  async function answer(request: Request): Promise<Response> {
    const { nodes } = running;
    const path = request.url.slice(request.url.indexOf("/", "https://".length));
    const [via, id] = /^\/via\/([^/?]+)(?=\/)/.exec(path) ?? [];
    const named = nodes.filter(({ plan }) => plan.id === id);
    if (via !== undefined) return forward(request, path.slice(via.length), named);
    const preferred = nodes.toSorted((a, b) => rank(a, watch.leader) - rank(b, watch.leader));
    const own = await answerAsController(request, { preferred, nodes, guarded, draining, forward });
    return own ?? forward(request, path, preferred);
  }
  const open = (tls: ServerTls | undefined, reusePort: boolean) =>
    Bun.serve({
      hostname: running.plan.host,
      port: running.plan.port,
      development: false,
      reusePort,
      ...(tls && { tls }),
      // A watch stream can be idle for a long time.
      idleTimeout: 0,
      ...withPathCheck((request) => answer(request).catch(errorResponse)),
    });
  const listeners = new Listeners(open(certificates.server, false));
  certificates.onRenewal((tls) => listeners.replace((shared) => open(tls, shared), RENEWAL_MS));
  return listeners;
}

/** Sorts the leader first, and nodes that can't respond last. */
function rank({ running, frozen, plan }: ChildNode, leader: string | undefined): number {
  if (!running || frozen) return 2;
  return plan.id === leader ? 0 : 1;
}

/** Forwards to the first node that accepts the connection. A request is never sent twice. */
async function forwardOnce(
  dialer: Dialer,
  request: Request,
  path: string,
  to: readonly ChildNode[],
) {
  const { method, signal } = request;
  const body = request.body === null ? null : await request.arrayBuffer();
  const sent = { method, headers: endToEnd(request), body, signal, decompress: false };
  for (const { plan } of to.filter(({ running }) => running)) {
    const reply = await relay(plan.address + path, sent, dialer.tlsFor(plan.address));
    if (reply === "unsent") continue;
    if (reply !== "lost") {
      return new Response(reply.body, { status: reply.status, headers: endToEnd(reply) });
    }
    const message = `${plan.id} was sent the request but did not respond.`;
    const outcome = method === "GET" ? undefined : "indeterminate";
    return Response.json({ error: "forward_lost", message, outcome }, { status: 503 });
  }
  return errorResponse(refusal("recovering", "No node of this cluster is responding."));
}

function endToEnd(message: Request | Response): Headers {
  const headers = new Headers(message.headers);
  for (const name of HOP_HEADERS) headers.delete(name);
  return headers;
}

function errorResponse(error: unknown): Response {
  if (!(error instanceof KvError)) throw error;
  const { code, message, outcome, status } = error;
  return Response.json({ error: code, message, outcome }, { status });
}
