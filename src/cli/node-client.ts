/** Sends HTTP requests to one node, and converts failures to messages and exit codes. */

import { inDatabase } from "../base/databases.ts";
import { CommandError, EXIT, UsageError } from "../base/exit-code.ts";
import { within } from "../client/event-stream.ts";
import { parseObject } from "../client/exchange.ts";
import { lacksDatabases } from "../client/prefixes.ts";
import { type LastLine, readProgress } from "../client/progress.ts";
import { transport } from "./access/transport.ts";
import {
  DeniedError,
  ForbiddenError,
  isAccessError,
  LoadingError,
  NeverSentError,
  UnknownHostError,
  UnreachableError,
} from "./call-errors.ts";
import { selectedDatabase } from "./database.ts";

/** A node's response, successful or not. */
export interface Reply {
  readonly status: number;
  readonly ok: boolean;
  /** The unparsed JSON body. */
  readonly text: string;
  readonly body: Readonly<Record<string, unknown>>;
}

export interface NodeRequest {
  readonly method?: "GET" | "PUT" | "PATCH" | "DELETE" | "POST";
  readonly path: string;
  /** The database of a request on keys. By default, that of --db. */
  readonly db?: number;
  /** JSON text or raw bytes. */
  readonly body?: string | Uint8Array<ArrayBuffer>;
  readonly headers?: Readonly<Record<string, string>>;
  /** Aborts the request. */
  readonly signal?: AbortSignal | undefined;
  /** Set for a request that reports progress. The timeout then applies to each report. */
  readonly onProgress?: (deleted: number) => void;
}

/** Error codes of a failed connection attempt, which mean that nothing was sent. */
const NEVER_SENT = new Set(["ECONNREFUSED", "EHOSTUNREACH", "ENETUNREACH"]);
const NO_SUCH_HOST = new Set(["ENOTFOUND", "EAI_AGAIN"]);

const POLL_MS = 100;

/** A client of the node at `url`; every request ends within `timeoutMs`. */
export class NodeClient {
  readonly #url: string;
  readonly timeoutMs: number;

  constructor(url: string, timeoutMs: number) {
    this.#url = url;
    this.timeoutMs = timeoutMs;
  }

  /** The node in use. If there are several, it is only meaningful after a request or `connect`. */
  get url(): string {
    return this.#url;
  }

  /** Every node that this client may use. */
  get urls(): readonly string[] {
    return [this.#url];
  }

  /** Chooses the node to use, if there are several. Throws CommandError if none responds. */
  async connect(_signal?: AbortSignal): Promise<void> {}

  /** Returns a client for another node, with the same timeout. */
  at(url: string): NodeClient {
    return new NodeClient(url, this.timeoutMs);
  }

  /** Returns a client for the same node, with another timeout. */
  within(timeoutMs: number): NodeClient {
    return new NodeClient(this.url, timeoutMs);
  }

  /** Throws CommandError if there is no response, or if it is not a JSON object. */
  async request(request: NodeRequest): Promise<Reply> {
    if (request.onProgress !== undefined) return this.#requestLong(request);
    const { signal } = request;
    const timeout = AbortSignal.timeout(this.timeoutMs);
    const ended = signal === undefined ? timeout : AbortSignal.any([timeout, signal]);
    try {
      return await this.#replyOf(await this.#send(request, ended));
    } catch (error) {
      throw this.#explain(error, isWrite(request));
    }
  }

  async #requestLong(request: NodeRequest): Promise<Reply> {
    const options = { silenceMs: this.timeoutMs, onProgress: request.onProgress };
    const late = new AbortController();
    try {
      const response = await within(this.timeoutMs, this.#send(request, late.signal), late);
      return this.#parse(await readProgress(response, options, late));
    } catch (error) {
      throw this.#explain(late.signal.aborted ? { name: "TimeoutError" } : error, true);
    }
  }

  /**
   * Opens a streaming response; the timeout applies only to its headers. Returns the reply instead
   * if the node refuses the request.
   */
  async open(path: string): Promise<ReadableStream<Uint8Array> | Reply> {
    const late = new AbortController();
    const timer = setTimeout(() => {
      late.abort(new DOMException("The response did not start in time.", "TimeoutError"));
    }, this.timeoutMs);
    try {
      const response = await this.#send({ path }, late.signal);
      const streamTypes = /^(text\/event-stream|application\/x-ndjson)/;
      const isStream = streamTypes.test(response.headers.get("content-type") ?? "");
      if (response.ok && isStream && response.body !== null) return response.body;
      return await this.#replyOf(response);
    } catch (error) {
      throw this.#explain(error, false);
    } finally {
      clearTimeout(timer);
    }
  }

  #send(request: NodeRequest, signal: AbortSignal): Promise<Response> {
    const { method = "GET", path, db = selectedDatabase(), body, headers } = request;
    return transport().send(this.url + inDatabase(path, db), {
      method,
      signal,
      headers: { ...(body === undefined ? {} : { "content-type": typeOf(body) }), ...headers },
      ...(body === undefined ? {} : { body }),
    });
  }

  async #replyOf(response: Response): Promise<Reply> {
    const { status, ok } = response;
    return this.#parse({ status, ok, text: await response.text() });
  }

  #parse({ status, ok, text }: LastLine): Reply {
    // A 304 Not Modified response has no body.
    const body = status === 304 ? {} : parseObject(text);
    if (body !== undefined) return { status, ok, text, body };
    throw new UnreachableError(
      `The server at ${this.url} is not a kvnode (HTTP ${status}): check the address.`,
      `not a kvnode, HTTP ${status}`,
    );
  }

  /** Returns the body of a GET response. Throws if the request fails. */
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
        `Can't connect to ${this.url} (no such host): use --node URL to select another node.`,
      );
    }
    if (NEVER_SENT.has(String(code))) {
      const portless =
        new URL(this.url).port === "" ? " (the URL has no port; nodes use 5000 by default)" : "";
      return new NeverSentError(
        `Can't connect to ${this.url}${portless}: start the node, or use --node URL to ` +
          "select another.",
      );
    }
    const late = name === "TimeoutError";
    const reason = late
      ? `did not respond within ${this.timeoutMs} ms`
      : "closed the connection without responding";
    const what = `${this.url} ${reason}`;
    if (!write) return new UnreachableError(`${what}.`, reason);
    return new CommandError(
      `${what}; the write may or may not have been applied: read the key to check.`,
      EXIT.indeterminate,
    );
  }
}

/**
 * Polls until `isDone` or until the time is up, and returns the last result. An unreachable node is
 * polled again, unless its host name does not resolve or it rejects the credentials.
 */
export async function pollUntil<T>(
  waitMs: number,
  poll: () => Promise<T>,
  isDone: (seen: T) => boolean,
): Promise<T> {
  const deadlineMs = performance.now() + waitMs;
  for (;;) {
    try {
      const seen = await poll();
      if (isDone(seen) || performance.now() >= deadlineMs) return seen;
    } catch (error) {
      if (!mayRespondLater(error) || performance.now() >= deadlineMs) throw error;
    }
    await Bun.sleep(POLL_MS);
  }
}

function mayRespondLater(error: unknown): boolean {
  const isSilent = error instanceof CommandError && error.exitCode === EXIT.unreachable;
  return isSilent && !(error instanceof UnknownHostError) && !isAccessError(error);
}

/** Sends a request for keys. Throws CommandError if the node is a controller, which has none. */
export async function requestKeys(client: NodeClient, request: NodeRequest): Promise<Reply> {
  const reply = await client.request(request);
  await refuseController(client, reply);
  return reply;
}

/** Throws CommandError if the reply is a 404 because the node is a controller. */
export async function refuseController(client: NodeClient, reply: Reply): Promise<void> {
  // A 404 for a missing key includes that key.
  if (reply.body.error !== "not_found" || reply.body.key !== undefined) return;
  const { role, workers } = await client.get("/status").catch((error: unknown) => {
    if (error instanceof ForbiddenError) return client.get("/health");
    throw error;
  });
  if (role !== "controller") return;
  const [first] = (Array.isArray(workers) ? workers : []) as { address?: unknown }[];
  const example = typeof first?.address === "string" ? `, such as --node ${first.address}` : "";
  throw new UsageError(
    `${client.url} is a controller and stores no keys: use one of its workers${example}.`,
  );
}

/** Converts a node's error response to a CommandError with the matching exit code. */
export function refusal(reply: Reply): CommandError {
  const { error, message, outcome } = reply.body;
  const sentence =
    typeof message === "string" ? message : `The node returned ${reply.status} ${error ?? ""}.`;
  if (reply.body.loading === true) return new LoadingError(sentence);
  if (lacksDatabases(reply.body)) {
    const old = "The node runs an older kvnode that has only database 0: upgrade it first.";
    return new CommandError(old, EXIT.no);
  }
  if (error === "forbidden") return new ForbiddenError(sentence);
  if (error === "unauthenticated") {
    return new DeniedError(
      transport().hasToken
        ? "The token is unknown to this node or was revoked: set KVNODE_TOKEN to a valid one."
        : "This node requires a token: set KVNODE_TOKEN, or KVNODE_TOKEN_FILE to a file that " +
            "contains it.",
    );
  }
  // Commands treat a node that is loading its data like one that has not started.
  if (reply.body.loading === true) return new CommandError(sentence, EXIT.unreachable);
  if (outcome === "indeterminate") return new CommandError(sentence, EXIT.indeterminate);
  return new CommandError(sentence, error === "invalid_request" ? EXIT.usage : EXIT.no);
}

/** Whether the token was missing, invalid or not permitted. */
export function isDenial({ body }: Reply): boolean {
  return body.error === "unauthenticated" || body.error === "forbidden";
}

/**
 * Returns the URL path of a key. The keys `.` and `..` cannot appear in a path, so they use a
 * query.
 */
export function pathOfKey(key: string): string {
  if (key === "") throw new UsageError("The key is empty.");
  if (key === "." || key === "..") return `/kv/?key=${key}`;
  if (!key.isWellFormed()) throw new UsageError("The key is not valid Unicode.");
  return `/kv/${encodeURIComponent(key)}`;
}

/** Appends query parameters. An empty string produces a parameter without a value. */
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
