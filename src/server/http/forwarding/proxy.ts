/** Proxies a client's request to another node. Both bodies are relayed byte for byte. */

import { KvError, refusal } from "#base/errors.ts";
import { DialBackoff, tlsFor } from "#base/net/dial.ts";
import { relay } from "#base/net/http-relay.ts";
import { systemClock } from "#base/scheduling/system-clock.ts";
import { PARTIAL_HEADER } from "#core/contracts/api/backup.ts";
import { CLUSTER_HEADER } from "#core/contracts/interfaces/forward-port.ts";
import { hasLargeBody } from "../request/unread-bodies.ts";
import { holding, NO_STORE, READS } from "../response/answers.ts";

const REQUEST_HEADERS = [
  "content-type",
  "content-encoding",
  "if-match",
  "if-none-match",
  "accept",
  "last-event-id",
  "idempotency-key",
  "prefer",
  // The target checks the client's token. A proxied request gets none of this node's privileges.
  "authorization",
];
const ANSWER_HEADERS = ["content-type", "etag", "allow", "cache-control", PARTIAL_HEADER];

/** Wait longer than the target's quorum timeout, so that it can report its own error. */
const MARGIN_MS = 1_000;
/** How long the response to a write may take once it has begun. */
const BODY_MS_MAX = 120_000;

/** Marks a proxied request so that it is not proxied again. It grants no privileges. */
export const PROXIED_HEADER = "x-kvnode-passed-on";
/** The value of PROXIED_HEADER if a node wrote the body, instead of relaying a client's. */
export const BODY_OF_NODE = "node";

export interface Upstream {
  readonly address: string;
  /** The subject of error messages, such as `The worker w1`. */
  readonly name: string;
  /** Extra fields for error responses. */
  readonly details: Readonly<Record<string, string>>;
  /** The error code to use if the target is unreachable. */
  readonly unreachable: "worker_unreachable" | "leader_unreachable";
  /** If set, a target of another group or cluster refuses the request. */
  readonly storeId?: string | undefined;
}

/** Sends the request to `path` on the target. `path` has no leading slash. */
export type ProxyRequest = (request: Request, target: Upstream, path: string) => Promise<Response>;

/**
 * Creates a proxy that has a timeout and follows no redirects. A request that never reached the
 * target is refused. A write that was sent but got no response fails with `forward_lost`
 * (indeterminate). The body of a read has no time limit, and ends when the client disconnects. The
 * same holds for any request if `bodyMsMax` is infinite.
 */
export function createProxy(forwardTimeoutMs: number, bodyMsMax = BODY_MS_MAX): ProxyRequest {
  const ways = new Map<string, DialBackoff>();
  return async (request, target, path) => {
    const { method } = request;
    const way = ways.getOrInsertComputed(target.address, (address) => new DialBackoff(address));
    const location = await way.locate();
    if (location === undefined) throw notReached(target, method);
    const headers = chosen(request.headers, REQUEST_HEADERS);
    headers.set("host", new URL(target.address).host);
    headers.set(PROXIED_HEADER, request.headers.get(PROXIED_HEADER) ?? "1");
    if (target.storeId !== undefined) headers.set(CLUSTER_HEADER, target.storeId);
    const connection = new AbortController();
    const abort = () => connection.abort();
    const isUnlimited = READS.has(method) || !Number.isFinite(bodyMsMax);
    if (isUnlimited && request.signal.aborted) throw notReached(target, method);
    if (isUnlimited) request.signal.addEventListener("abort", abort);
    const release = systemClock.onEnd(abort);
    // `relay` opens its own connection and reports no progress, so the timeout includes a
    // handshake.
    const timeoutMs = way.handshakeMs + forwardTimeoutMs + MARGIN_MS;
    const cancelTimer = systemClock.longWork.sharedClock.after(timeoutMs, abort);
    const { signal } = connection;
    const upload = uploadOf(request);
    const sent = { method, headers, body: upload.body, signal };
    const answer = await relay(`${location}/${path}`, sent, tlsFor(target.address));
    cancelTimer();
    upload.stop?.();
    if (typeof answer === "string" || answer.body === null) release();
    if (answer === "lost" && method !== "GET") throw lost(target);
    if (typeof answer === "string") throw notReached(target, method);
    const cancelLimit = isUnlimited ? undefined : systemClock.after(bodyMsMax, abort);
    const ended = () => {
      cancelLimit?.();
      release();
    };
    const body = answer.body && relayed(answer.body, ended);
    const response = new Response(body, {
      status: answer.status,
      headers: chosen(answer.headers, ANSWER_HEADERS, { "cache-control": NO_STORE }),
    });
    return holding(Number(answer.headers.get("content-length")), response);
  };
}

/** The target may refuse a large body early. `stop` then leaves the rest to `UnreadBodies`. */
function uploadOf(request: Request): { body: ReadableStream | null; stop?(): void } {
  const body = request.method === "GET" ? null : request.body;
  if (body === null || !hasLargeBody(request)) return { body };
  const reader = body.getReader();
  let isStopped = false;
  const upload = new ReadableStream({
    async pull(controller) {
      const read = await reader.read().catch(() => undefined);
      // An error would also abort the response, which may still be arriving.
      if (isStopped) return;
      if (read === undefined) controller.error();
      else if (read.done) controller.close();
      else controller.enqueue(read.value);
    },
  });
  function stop(): void {
    isStopped = true;
    reader.releaseLock();
  }
  return { body: upload, stop };
}

function chosen(headers: Headers, names: readonly string[], byDefault = {}): Headers {
  const picked = new Headers(byDefault);
  for (const name of names) {
    const value = headers.get(name);
    if (value !== null) picked.set(name, value);
  }
  return picked;
}

function lost({ name, address, details }: Upstream): KvError {
  const message = `${name} at ${address} did not respond; it may have applied the request.`;
  return new KvError({ code: "forward_lost", message, outcome: "indeterminate", details });
}

function notReached({ name, address, details, unreachable }: Upstream, method: string): KvError {
  const message = `${name} at ${address} did not respond; check that it is running.`;
  const outcome = method === "GET" ? undefined : "refused";
  return new KvError({ code: unreachable, message, outcome, details });
}

/** Streams the body at the client's pace, and aborts it if the target does. */
function relayed(body: ReadableStream<Uint8Array>, onEnd: () => void): ReadableStream {
  const reader = body.getReader();
  void reader.closed.then(onEnd, onEnd);
  return new ReadableStream({
    async pull(controller) {
      const read = await reader.read().catch(() => undefined);
      // Passing a reason would make the runtime print a stack trace to the log.
      if (read === undefined) controller.error();
      else if (read.done) controller.close();
      else controller.enqueue(read.value);
    },
    cancel: () => reader.cancel().catch(() => {}),
  });
}

/** Describes a node other than the leader as a proxy target. `details` identify it in errors. */
export function nodeAt(address: string, name: string, details: Upstream["details"] = {}): Upstream {
  return { address, name, details: { ...details, address }, unreachable: "worker_unreachable" };
}

export function leaderAt(leader: string): Upstream {
  const unreachable = "leader_unreachable";
  return { address: leader, name: "The leader", details: { leader }, unreachable };
}

export function noLeader() {
  return refusal("recovering", "This node currently knows of no leader; try again soon.");
}
