/** Proxies a client's request to another node. Both bodies are relayed byte for byte. */
import { FORMAT_HEADER } from "../../api/backup.ts";
import { DialBackoff, tlsFor } from "../../base/dial.ts";
import { KvError } from "../../base/errors.ts";
import { NO_STORE } from "../response/answers.ts";

const CONNECT_MS_MAX = 1_000;

const REQUEST_HEADERS = [
  ...["content-type", "content-encoding", "if-match", "if-none-match", "accept", "last-event-id"],
  // The target checks the client's token. A proxied request gets none of this node's privileges.
  ...["idempotency-key", "authorization"],
];
const ANSWER_HEADERS = ["content-type", "etag", "allow", "cache-control", FORMAT_HEADER];

/** Wait longer than the target's quorum timeout, so that it can report its own error. */
const MARGIN_MS = 1_000;
/** A response can be large, such as a full dump. */
const BODY_MS_MAX = 120_000;

/** Marks a proxied request so that it is not proxied again. It grants no privileges. */
export const PROXIED_HEADER = "x-kvnode-passed-on";

export interface ProxyOptions {
  /** Time limit for a response body. Null means for as long as the client keeps waiting. */
  readonly bodyMsMax: number | null;
}

/** The node that receives the request. */
export interface Target {
  readonly address: string;
  /** The subject of error messages, such as `The worker w1`. */
  readonly name: string;
  /** Extra fields for error responses. */
  readonly details: Readonly<Record<string, string>>;
  /** The error code to use if the target is unreachable. */
  readonly unreachable: "worker_unreachable" | "leader_unreachable";
}

/** Sends the request to `path` on the target. `path` has no leading slash. */
export type ProxyRequest = (request: Request, target: Target, path: string) => Promise<Response>;

/**
 * The proxy has a timeout and follows no redirects. A request that never reached the target is
 * refused. A write that was sent but got no response fails with `forward_lost` (indeterminate).
 */
export function createProxy(
  forwardTimeoutMs: number,
  { bodyMsMax }: ProxyOptions = { bodyMsMax: BODY_MS_MAX },
): ProxyRequest {
  const ways = new Map<string, DialBackoff>();
  const locate = (address: string) => {
    const way = ways.get(address) ?? new DialBackoff(address);
    ways.set(address, way);
    return way.locate(CONNECT_MS_MAX);
  };
  return async (request, target, path) => {
    const { method } = request;
    const location = await locate(target.address);
    if (location === undefined) throw notReached(target, method);
    const headers = chosen(request.headers, REQUEST_HEADERS);
    headers.set("host", new URL(target.address).host);
    headers.set(PROXIED_HEADER, "1");
    const abort = new AbortController();
    if (bodyMsMax === null) request.signal.addEventListener("abort", () => abort.abort());
    const timer = setTimeout(() => abort.abort(), forwardTimeoutMs + MARGIN_MS);
    try {
      const answer = await fetch(`${location}/${path}`, {
        method,
        headers,
        body: method === "GET" ? null : request.body,
        redirect: "manual",
        // If a reused connection closes, the runtime resends the request automatically, which could
        // apply a write twice.
        keepalive: false,
        signal: abort.signal,
        tls: (tlsFor(target.address) ?? {}) as BunFetchRequestInitTLS,
      });
      clearTimeout(timer);
      return new Response(
        bodyMsMax === null
          ? relayed(answer.body)
          : bounded(answer.body, bodyMsMax, () => abort.abort()),
        {
          status: answer.status,
          // Workers of earlier releases send no Cache-Control.
          headers: chosen(answer.headers, ANSWER_HEADERS, { "cache-control": NO_STORE }),
        },
      );
    } catch (error) {
      clearTimeout(timer);
      throw noAnswer(target, method, error);
    }
  };
}

function chosen(headers: Headers, names: readonly string[], byDefault = {}): Headers {
  const picked = new Headers(byDefault);
  for (const name of names) {
    const value = headers.get(name);
    if (value !== null) picked.set(name, value);
  }
  return picked;
}

/** The runtime's error codes for a connection that was never established. */
const NOT_REACHED = new Set(["ECONNREFUSED", "ConnectionRefused", "ENOTFOUND", "EHOSTUNREACH"]);

/** A request that never reached the target changed nothing. Any other write is indeterminate. */
function noAnswer(target: Target, method: string, error: unknown): KvError {
  const { name, address, details } = target;
  if (method === "GET" || NOT_REACHED.has(String((error as { code?: unknown } | null)?.code))) {
    return notReached(target, method);
  }
  return new KvError({
    code: "forward_lost",
    message: `${name} at ${address} did not respond; it may have applied the request.`,
    outcome: "indeterminate",
    details,
  });
}

function notReached({ name, address, details, unreachable }: Target, method: string): KvError {
  return new KvError({
    code: unreachable,
    message: `${name} at ${address} did not respond; check that it is running.`,
    ...(method === "GET" ? {} : { outcome: "refused" as const }),
    details,
  });
}

/** Streams the body at the client's pace, and aborts it if the target does. */
function relayed(body: Response["body"]): Response["body"] {
  if (body === null) return null;
  const reader = body.getReader();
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

/** Streams the body, and aborts it after `msMax`. */
function bounded(body: Response["body"], msMax: number, abort: () => void): Response["body"] {
  if (body === null) return null;
  const timer = setTimeout(abort, msMax);
  timer.unref();
  const end = () => clearTimeout(timer);
  // `cancel` is called when either side aborts. The type definitions don't include it yet.
  const ends: Transformer & { cancel(): void } = { flush: end, cancel: end };
  return body.pipeThrough(new TransformStream(ends));
}
