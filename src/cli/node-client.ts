/** Talks to one node by the canonical HTTP surface and turns what can go wrong into sentences. */
import { CommandError, EXIT } from "../base/exit-code.ts";
import { parseObject } from "../client/exchange.ts";
import { transport } from "./access/transport.ts";
import {
  DeniedError,
  ForbiddenError,
  isShutOut,
  NeverSentError,
  UnknownHostError,
} from "./call-errors.ts";

/** A node's answer, whatever its status. */
export interface Reply {
  readonly status: number;
  readonly ok: boolean;
  /** The JSON text as it came. */
  readonly text: string;
  readonly body: Readonly<Record<string, unknown>>;
}

export interface NodeRequest {
  readonly method?: "GET" | "PUT" | "PATCH" | "DELETE" | "POST";
  readonly path: string;
  /** JSON text, or bytes as they are. */
  readonly body?: string | Uint8Array<ArrayBuffer>;
  readonly headers?: Readonly<Record<string, string>>;
  /** Ends the wait for the answer. */
  readonly signal?: AbortSignal | undefined;
}

/** Codes of a connect that failed, so that nothing was sent. */
const NEVER_SENT = new Set(["ECONNREFUSED", "EHOSTUNREACH", "ENETUNREACH"]);
const NO_SUCH_HOST = new Set(["ENOTFOUND", "EAI_AGAIN"]);

const LOOK_EVERY_MS = 100;

/** A client of the node at `url`; every request ends within `timeoutMs`. */
export class NodeClient {
  readonly url: string;
  readonly timeoutMs: number;

  constructor(url: string, timeoutMs: number) {
    this.url = url;
    this.timeoutMs = timeoutMs;
  }

  /** The same for another node. */
  at(url: string): NodeClient {
    return new NodeClient(url, this.timeoutMs);
  }

  /** The same with another time-out, in ms. */
  within(timeoutMs: number): NodeClient {
    return new NodeClient(this.url, timeoutMs);
  }

  /** The node's answer; throws CommandError where there is none that makes sense. */
  async request(request: NodeRequest): Promise<Reply> {
    const { signal } = request;
    const timeout = AbortSignal.timeout(this.timeoutMs);
    const ended = signal === undefined ? timeout : AbortSignal.any([timeout, signal]);
    try {
      return await this.#replyOf(await this.#send(request, ended));
    } catch (error) {
      throw this.#explain(error, isWrite(request));
    }
  }

  /**
   * The bytes of an answer that goes on; only its beginning has to come in time. Where the node
   * refuses, its reply.
   */
  async open(path: string): Promise<ReadableStream<Uint8Array> | Reply> {
    const late = new AbortController();
    const timer = setTimeout(() => {
      late.abort(new DOMException("The answer did not begin.", "TimeoutError"));
    }, this.timeoutMs);
    try {
      const response = await this.#send({ path }, late.signal);
      const goesOn = /^(text\/event-stream|application\/x-ndjson)/;
      const isStream = goesOn.test(response.headers.get("content-type") ?? "");
      if (response.ok && isStream && response.body !== null) return response.body;
      return await this.#replyOf(response);
    } catch (error) {
      throw this.#explain(error, false);
    } finally {
      clearTimeout(timer);
    }
  }

  #send(request: NodeRequest, signal: AbortSignal): Promise<Response> {
    const { method = "GET", path, body, headers } = request;
    return transport().send(this.url + path, {
      method,
      signal,
      headers: { ...(body === undefined ? {} : { "content-type": typeOf(body) }), ...headers },
      ...(body === undefined ? {} : { body }),
    });
  }

  async #replyOf(response: Response): Promise<Reply> {
    const { status, ok } = response;
    const text = await response.text();
    // "Not modified" has no body.
    const body = status === 304 ? {} : parseObject(text);
    if (body !== undefined) return { status, ok, text, body };
    throw new CommandError(
      `${this.url} answers, but not as a kvnode does (HTTP ${status}): check the address.`,
      EXIT.unreachable,
    );
  }

  /** The body of a GET that has to succeed. */
  async get(path: string, signal?: AbortSignal): Promise<Readonly<Record<string, unknown>>> {
    const reply = await this.request({ path, signal });
    if (!reply.ok) throw refusal(reply);
    return reply.body;
  }

  #explain(error: unknown, write: boolean): CommandError {
    if (error instanceof CommandError) return error;
    const { code, name } = error as { code?: unknown; name?: unknown };
    if (NO_SUCH_HOST.has(String(code))) {
      return new UnknownHostError(
        `No node answers at ${this.url} (no such host): name another by --node URL.`,
      );
    }
    if (NEVER_SENT.has(String(code))) {
      const portless = new URL(this.url).port === "" ? " (no port is named; nodes take 5000)" : "";
      return new NeverSentError(
        `No node answers at ${this.url}${portless}: start it, or name another by --node URL.`,
      );
    }
    const late = name === "TimeoutError";
    const what = late
      ? `${this.url} did not answer within ${this.timeoutMs} ms`
      : `${this.url} closed the connection without an answer`;
    if (!write) return new CommandError(`${what}.`, EXIT.unreachable);
    return new CommandError(
      `${what}; the write may or may not have been applied: read the key to see.`,
      EXIT.indeterminate,
    );
  }
}

/**
 * Looks again and again until `isDone` or the time is up, and gives the last look. A node that does
 * not answer yet may do so later; one whose host is unknown here stays unknown.
 */
export async function lookUntil<T>(
  waitMs: number,
  look: () => Promise<T>,
  isDone: (seen: T) => boolean,
): Promise<T> {
  const deadlineMs = performance.now() + waitMs;
  for (;;) {
    try {
      const seen = await look();
      if (isDone(seen) || performance.now() >= deadlineMs) return seen;
    } catch (error) {
      if (!mayAnswerLater(error) || performance.now() >= deadlineMs) throw error;
    }
    await Bun.sleep(LOOK_EVERY_MS);
  }
}

function mayAnswerLater(error: unknown): boolean {
  const isSilent = error instanceof CommandError && error.exitCode === EXIT.unreachable;
  return isSilent && !(error instanceof UnknownHostError) && !isShutOut(error);
}

/** Sends a call about keys; throws CommandError where the node is a controller, which has none. */
export async function requestKeys(client: NodeClient, request: NodeRequest): Promise<Reply> {
  const reply = await client.request(request);
  await refuseController(client, reply);
  return reply;
}

/** Throws CommandError where the node knows no such call since it is a controller. */
export async function refuseController(client: NodeClient, reply: Reply): Promise<void> {
  // A node that has keys names the one that is not there.
  if (reply.body.error !== "not_found" || reply.body.key !== undefined) return;
  const { role, workers } = await client.get("/status").catch((error: unknown) => {
    if (error instanceof ForbiddenError) return client.get("/health");
    throw error;
  });
  if (role !== "controller") return;
  const [first] = (Array.isArray(workers) ? workers : []) as { address?: unknown }[];
  const example = typeof first?.address === "string" ? `, such as --node ${first.address}` : "";
  throw new CommandError(
    `${client.url} is a controller and keeps no keys: name one of its workers${example}.`,
    EXIT.usage,
  );
}

/** A node's refusal as the end of the command. */
export function refusal(reply: Reply): CommandError {
  const { error, message, outcome } = reply.body;
  const sentence =
    typeof message === "string" ? message : `The node answered ${reply.status} ${error ?? ""}.`;
  if (error === "forbidden") return new ForbiddenError(sentence);
  if (error === "unauthenticated") {
    return new DeniedError(
      transport().hasToken
        ? "The token is unknown at this node or was revoked: set KVNODE_TOKEN to a valid one."
        : "This node wants a token: set KVNODE_TOKEN, or KVNODE_TOKEN_FILE to a file with it.",
    );
  }
  if (outcome === "indeterminate") return new CommandError(sentence, EXIT.indeterminate);
  return new CommandError(sentence, error === "invalid_request" ? EXIT.usage : EXIT.no);
}

/** Whether the node has refused the token, or missed one. */
export function isDenial({ body }: Reply): boolean {
  return body.error === "unauthenticated" || body.error === "forbidden";
}

/** The path that names a key; a key that is a dot segment can't stand in a path at all. */
export function pathOfKey(key: string): string {
  if (key === "") throw new CommandError("The key is empty.", EXIT.usage);
  if (key === "." || key === "..") return `/kv/?key=${key}`;
  if (!key.isWellFormed()) throw new CommandError("The key is not valid Unicode.", EXIT.usage);
  return `/kv/${encodeURIComponent(key)}`;
}

/** The path with more parameters; one with an empty text has no value. */
export function withQuery(path: string, parameters: Readonly<Record<string, string>>): string {
  const texts = Object.entries(parameters).map(([name, text]) =>
    text === "" ? name : `${name}=${encodeURIComponent(text)}`,
  );
  if (texts.length === 0) return path;
  return `${path}${path.includes("?") ? "&" : "?"}${texts.join("&")}`;
}

function isWrite({ method = "GET" }: NodeRequest): boolean {
  return method !== "GET";
}

function typeOf(body: string | Uint8Array): string {
  return typeof body === "string" ? "application/json" : "application/octet-stream";
}
