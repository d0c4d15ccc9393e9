/** Sends one request to one node. A failure becomes an error that states the request's outcome. */
import type { ErrorCode, Outcome } from "../base/errors.ts";
import { causesOf, KvnodeError } from "./errors.ts";
import { within } from "./event-stream.ts";
import { type ProgressOptions, readProgress } from "./progress.ts";
import { TIMER_MS_MAX } from "./time.ts";
import { tlsErrorOf, withTlsHint } from "./tls-errors.ts";
import type { Transport } from "./transport.ts";

/** A node's URL and the transport that reaches it. */
export interface Route {
  readonly node: string;
  readonly transport: Transport;
}

/** A request that can be sent to any node. */
export interface Call {
  readonly method: "GET" | "PUT" | "DELETE" | "POST";
  readonly path: string;
  /** JSON text. */
  readonly body?: string;
  readonly idempotencyKey?: string | undefined;
  /** Whether it is safe to send the request twice. */
  readonly repeatable: boolean;
  /** Set for a request that may take any time, as long as the node reports progress. */
  readonly progress?: ProgressOptions;
}

/** A node's JSON response. */
export type Answer = Readonly<Record<string, unknown>>;

/** Each runtime's error codes for a failed connection attempt, which mean that nothing was sent. */
const NEVER_SENT = new Set([
  ...["ECONNREFUSED", "EHOSTUNREACH", "ENETUNREACH", "ENOTFOUND", "EAI_AGAIN"],
  ...["ConnectionRefused", "FailedToOpenSocket", "UND_ERR_CONNECT_TIMEOUT"],
]);
/** Deno's errors have no codes. */
const NEVER_SENT_WORDS = /tcp connect error|dns error/;

/** Renewing a key keeps its ETag, so a browser's cache would return the old TTL. */
const UNCACHED = { cache: "no-store" } as const;

/** Returns the response of a successful request, and throws KvnodeError otherwise. */
export async function exchange(route: Route, call: Call, limitMs: number): Promise<Answer> {
  if (call.progress !== undefined) return exchangeLong(route, call, call.progress);
  const { node } = route;
  // Node.js accepts only an integer timeout.
  const signal = AbortSignal.timeout(Math.min(Math.max(1, Math.ceil(limitMs)), TIMER_MS_MAX));
  const response = await reach(route, call, signal);
  const answer = await answerOf(response, node, call);
  if (response.ok && answer !== undefined) return answer;
  throw failureOf(response, node, call, answer);
}

async function exchangeLong(route: Route, call: Call, options: ProgressOptions): Promise<Answer> {
  const { node } = route;
  const connection = new AbortController();
  try {
    const sent = reach(route, call, connection.signal);
    const response = await within(options.silenceMs, sent, connection);
    const { ok, text } = await readProgress(response, options, connection);
    const answer = parseObject(text);
    if (ok && answer !== undefined) return answer;
    throw failureOf(response, node, call, answer);
  } catch (error) {
    connection.abort();
    if (error instanceof KvnodeError) throw error;
    const message = `${node} stopped responding; repeat the delete to finish it.`;
    throw new KvnodeError({ code: "unreachable", message, outcome: "indeterminate" });
  }
}

/** Opens the event stream of `GET /watch`. Throws KvnodeError for any other response. */
export async function openStream(
  route: Route,
  path: string,
  signal: AbortSignal,
): Promise<ReadableStream<Uint8Array>> {
  const { node } = route;
  const call = { method: "GET", path, repeatable: true } as const;
  const response = await reach(route, call, signal);
  const isStream = response.headers.get("content-type")?.startsWith("text/event-stream");
  if (response.ok && isStream && response.body !== null) return response.body;
  throw failureOf(response, node, call, await answerOf(response, node, call));
}

async function reach(
  { node, transport }: Route,
  call: Call,
  signal: AbortSignal,
): Promise<Response> {
  const { method, path, body, idempotencyKey, repeatable } = call;
  try {
    return await transport.send(node, path, {
      method,
      signal,
      ...UNCACHED,
      headers: {
        ...(body === undefined ? {} : { "content-type": "application/json" }),
        ...(idempotencyKey === undefined ? {} : { "idempotency-key": idempotencyKey }),
      },
      ...(body === undefined ? {} : { body }),
      // With keep-alive, Bun would resend the request if a reused connection closed.
      ...(repeatable ? {} : { keepalive: false }),
    });
  } catch (error) {
    const lost = unreachable(node, method, error);
    if (wasNeverSent(error)) throw lost;
    const attempt = { node, transport, signal };
    throw (await tlsErrorOf(error, attempt)) ?? withTlsHint(lost, attempt);
  }
}

/** Returns the body, or undefined if it is not a JSON object. */
async function answerOf(
  response: Response,
  node: string,
  { method }: Call,
): Promise<Answer | undefined> {
  try {
    return parseObject(await response.text());
  } catch (error) {
    throw unreachable(node, method, error);
  }
}

function failureOf(
  { status }: Response,
  node: string,
  { method }: Call,
  answer: Answer | undefined,
): KvnodeError {
  return typeof answer?.error === "string" ? errorOf(answer) : notKvnode(node, method, status);
}

function errorOf({ error, message, outcome, ...details }: Answer): KvnodeError {
  return new KvnodeError({
    code: error as ErrorCode,
    message: String(message),
    outcome: outcome as Outcome | undefined,
    details,
  });
}

/** The error for a node that did not respond, or whose response was cut off. */
export function unreachable(node: string, method: string, error: unknown): KvnodeError {
  if (wasNeverSent(error)) {
    return new KvnodeError({
      code: "unreachable",
      message: `Can't connect to ${node}; start the node, or use another address.`,
      ...(method === "GET" ? {} : { outcome: "refused" }),
    });
  }
  return new KvnodeError({
    code: "unreachable",
    ...(method === "GET"
      ? { message: `${node} did not respond; try again.` }
      : {
          message:
            `${node} did not respond to the write, which may have been applied; read the key ` +
            "to check.",
          outcome: "indeterminate",
        }),
  });
}

function wasNeverSent(error: unknown): boolean {
  return causesOf(error).some(
    ({ code, message }) => NEVER_SENT.has(String(code)) || NEVER_SENT_WORDS.test(String(message)),
  );
}

/** The response came from a proxy or from some other server. */
function notKvnode(node: string, method: string, status: number): KvnodeError {
  const isAway = status >= 500;
  return new KvnodeError({
    code: isAway ? "unreachable" : "invalid_request",
    message: `The response from ${node} is not from a kvnode (HTTP ${status}); check the address.`,
    ...(method === "GET" ? {} : { outcome: isAway ? "indeterminate" : "refused" }),
  });
}

/** Returns undefined unless the text is a JSON object. */
export function parseObject(text: string): Answer | undefined {
  try {
    const value: unknown = JSON.parse(text);
    const isObject = typeof value === "object" && value !== null && !Array.isArray(value);
    return isObject ? (value as Answer) : undefined;
  } catch {
    return undefined;
  }
}
