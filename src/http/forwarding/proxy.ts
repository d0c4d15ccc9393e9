/** Passes a person's call on to another node, body and answer byte for byte. */
import { DialBackoff, tlsFor } from "../../base/dial.ts";
import { KvError } from "../../base/errors.ts";
import { NO_STORE } from "../response/answers.ts";

const CONNECT_MS_MAX = 1_000;

const REQUEST_HEADERS = [
  ...["content-type", "content-encoding", "if-match", "if-none-match", "accept"],
  // The other node checks the token itself: this one lends the call none of its own rights.
  ...["idempotency-key", "authorization"],
];
const ANSWER_HEADERS = ["content-type", "etag", "allow", "cache-control"];

/** A write waits for its quorum at the other node, which then says what went wrong. */
const MARGIN_MS = 1_000;
/** An answer may be long: a dump of everything. */
const BODY_MS_MAX = 120_000;

/** Marks a request that was passed on, so that it is not passed on again. It grants nothing. */
export const PROXIED_HEADER = "x-kvnode-passed-on";

export interface ProxyOptions {
  /** How long the body of a response may take; null: for as long as the client waits for it. */
  readonly bodyMsMax: number | null;
}

/** Who is asked. */
export interface Target {
  readonly address: string;
  /** At the beginning of a sentence: `The worker w1`. */
  readonly name: string;
  /** What an error says beside its sentence. */
  readonly details: Readonly<Record<string, string>>;
  /** Of the error where nobody was reached. */
  readonly unreachable: "worker_unreachable" | "leader_unreachable";
}

/** Sends the request to that path of the target, which begins behind the address's slash. */
export type ProxyRequest = (request: Request, target: Target, path: string) => Promise<Response>;

/**
 * Follows no redirect, and is bounded in time. A call that reached nobody is refused; a write that
 * was sent and not answered is `forward_lost`, indeterminate.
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
        // On a connection that was used before, the runtime sends a write again by itself when that
        // one closes under it: it might be carried out twice.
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
          // A worker of an older version names no cache-control.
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

/** What the runtime says where no connection came about. */
const NOT_REACHED = new Set(["ECONNREFUSED", "ConnectionRefused", "ENOTFOUND", "EHOSTUNREACH"]);

/** A call that did not reach the other node changed nothing; of any other write nobody knows. */
function noAnswer(target: Target, method: string, error: unknown): KvError {
  const { name, address, details } = target;
  if (method === "GET" || NOT_REACHED.has(String((error as { code?: unknown } | null)?.code))) {
    return notReached(target, method);
  }
  return new KvError({
    code: "forward_lost",
    message:
      `${name} at ${address} was sent the call and did not answer; what was asked for may have ` +
      "happened.",
    outcome: "indeterminate",
    details,
  });
}

function notReached({ name, address, details, unreachable }: Target, method: string): KvError {
  return new KvError({
    code: unreachable,
    message: `${name} at ${address} did not answer; is it running?`,
    ...(method === "GET" ? {} : { outcome: "refused" as const }),
    details,
  });
}

/** The body, read as fast as the client takes it; if the other node breaks off, so does this. */
function relayed(body: Response["body"]): Response["body"] {
  if (body === null) return null;
  const reader = body.getReader();
  return new ReadableStream({
    async pull(controller) {
      const read = await reader.read().catch(() => undefined);
      // With a reason, the runtime would print a stack trace into the log.
      if (read === undefined) controller.error();
      else if (read.done) controller.close();
      else controller.enqueue(read.value);
    },
    cancel: () => reader.cancel().catch(() => {}),
  });
}

/** The body, which is given up when it takes too long. */
function bounded(body: Response["body"], msMax: number, abort: () => void): Response["body"] {
  if (body === null) return null;
  const timer = setTimeout(abort, msMax);
  timer.unref();
  const end = () => clearTimeout(timer);
  // `cancel` comes where either side breaks off; the types do not know it yet.
  const ends: Transformer & { cancel(): void } = { flush: end, cancel: end };
  return body.pipeThrough(new TransformStream(ends));
}
