/**
 * Sends a command's requests to the node in --node, or to one of several. A read is repeated at the
 * next node. A write is repeated only if it was never sent.
 */

import { inDatabase } from "#base/keyspace/databases.ts";
import { type CommandError, EXIT, UsageError } from "#base/process/exit-code.ts";
import type { StatusAnswer } from "#core/contracts/api/status.ts";
import { askedSince } from "#server/diagnosis/clocks.ts";
import {
  type Answer,
  exchange,
  type NodeRequest,
  openStream,
  type Reply,
  readReply,
  type Send,
} from "../../client/exchange.ts";
import { pathOfKey, pathWith, type Query } from "../../client/keys.ts";
import { type ChoiceOptions, chooseNode } from "./choose-node.ts";
import { selectedDatabase } from "./database.ts";
import { ignoreFailure, ignoreForbidden } from "./errors.ts";
import { Liveness } from "./liveness.ts";
import { mayLackRequest, refuseOldRelease } from "./old-release.ts";
import { noReply, refusal } from "./replies.ts";
import { transport } from "./transport.ts";

export interface CommandRequest extends NodeRequest {
  /** The database of a request on keys. By default, that of --db. */
  readonly db?: number;
  /** Set if the request's work grows with the data. The timeout then limits only silence. */
  readonly isLong?: true;
}

/** Every request throws CommandError if no kvnode replies within `timeoutMs`. */
export class NodeClient {
  readonly urls: readonly string[];
  readonly timeoutMs: number;
  readonly #options: ChoiceOptions;
  /**
   * The chosen node, shared with the clients that `within` returns. `isValid` is true from when
   * that node responds until a request to it fails.
   */
  #choice: { url: string; isValid: boolean };

  constructor(urls: string | readonly string[], timeoutMs: number, options: ChoiceOptions = {}) {
    this.urls = [urls].flat();
    this.timeoutMs = timeoutMs;
    this.#options = options;
    this.#choice = { url: this.urls[0] ?? "", isValid: false };
  }

  /** The node in use. If there are several, it is only meaningful after a request or `connect`. */
  get url(): string {
    return this.#choice.url;
  }

  at(url: string, timeoutMs = this.timeoutMs): NodeClient {
    return new NodeClient(url, timeoutMs);
  }

  /** Returns a client for the same nodes, with another timeout. */
  within(timeoutMs: number): NodeClient {
    const client = new NodeClient(this.urls, timeoutMs, this.#options);
    client.#choice = this.#choice;
    return client;
  }

  /** Chooses the node to use, if there are several. */
  async connect(signal?: AbortSignal, failures = new Map<string, CommandError>()): Promise<string> {
    if (this.urls.length === 1 || (this.#choice.isValid && !failures.has(this.url)))
      return this.url;
    const nodes = this.urls.map((url) => this.at(url));
    const url = await chooseNode(nodes, failures, { ...this.#options, signal });
    Object.assign(this.#choice, { url, isValid: true });
    return url;
  }

  async request(request: CommandRequest): Promise<Reply> {
    return this.#unlessOld(
      await this.#send(request, request.isLong ? this.#exchangeLong : exchange),
    );
  }

  /** An old node's own refusal would name parameters and fields that the user never typed. */
  async #unlessOld(reply: Reply): Promise<Reply> {
    if (!mayLackRequest(reply)) return reply;
    const status = await this.#send({ path: "/status?data=false" }, exchange).catch(ignoreFailure);
    if (status?.ok) refuseOldRelease(this.url, status.body);
    return reply;
  }

  readonly #exchangeLong: typeof exchange = async (send, request, limitMs) => {
    using liveness = new Liveness(this.url, limitMs);
    const onProgress = (count: number) => {
      liveness.heard();
      request.onProgress?.(count);
    };
    const headers = { ...request.headers, accept: "application/x-ndjson" };
    const signal = AbortSignal.any([liveness.signal, request.signal ?? []].flat());
    const long = { ...request, headers, onProgress, signal };
    return await exchange(send, long, Number.POSITIVE_INFINITY);
  };

  /** Yields a response of any size. The timeout limits only silence. */
  async *download(path: string): AsyncGenerator<Uint8Array> {
    const { timeoutMs } = this;
    const url = await this.connect();
    using liveness = new Liveness(url, timeoutMs);
    try {
      const response = await transport().send(url + path, { signal: liveness.signal });
      if (!response.ok) throw refusal(await readReply(response));
      for await (const bytes of response.body ?? []) {
        liveness.heard();
        yield bytes;
      }
    } catch (thrown) {
      throw noReply(thrown, { url, timeoutMs, isWrite: false });
    }
  }

  /** Opens a streaming response, unless the node refuses. The timeout applies only to its start. */
  async open(path: string): Promise<ReadableStream<Uint8Array> | Reply> {
    const answer = await this.#send({ path }, openStream);
    return answer instanceof ReadableStream ? answer : this.#unlessOld(answer);
  }

  post(path: string, body: object): Promise<Reply> {
    return this.request({ method: "POST", path, body });
  }

  /** Returns the body of a GET response. Throws if the node refuses. */
  async get<Body = Answer>(path: string, signal?: AbortSignal): Promise<Body> {
    const reply = await this.request({ path, signal });
    if (!reply.ok) throw refusal(reply);
    return reply.body as Body;
  }

  async status<Status extends object = StatusAnswer>(signal?: AbortSignal): Promise<Status> {
    return askedSince(performance.now(), await this.get<Status>("/status?data=false", signal));
  }

  async #send<T>(
    request: CommandRequest,
    run: (send: Send, request: NodeRequest, limitMs: number) => Promise<T>,
  ): Promise<T> {
    const { method, db = selectedDatabase(), signal } = request;
    const { timeoutMs } = this;
    for (const failures = new Map<string, CommandError>(); ;) {
      const url = await this.connect(signal, failures);
      const send: Send = (path, options) => transport().send(url + inDatabase(path, db), options);
      try {
        return await run(send, request, timeoutMs);
      } catch (thrown) {
        const error = noReply(thrown, { url, timeoutMs, isWrite: method !== undefined });
        if (this.urls.length === 1 || signal?.aborted) throw error;
        if (this.url === url) this.#choice.isValid = false;
        // Only "unreachable" is retried. A write that may have arrived is indeterminate instead.
        if (error.exitCode !== EXIT.unreachable) throw error;
        failures.set(url, error);
      }
    }
  }
}

/** Sends a request for keys. Throws CommandError if the node is a controller, which has none. */
export async function requestKeys(client: NodeClient, request: CommandRequest): Promise<Reply> {
  const reply = await client.request(request);
  await refuseController(client, reply);
  return reply;
}

/** Throws CommandError if the reply is a 404 because the node is a controller. */
export async function refuseController(client: NodeClient, reply: Reply): Promise<void> {
  // A 404 for a missing key includes that key.
  if (reply.body.error !== "not_found" || reply.body.key !== undefined) return;
  const status = await client.get("/status?data=false").catch(ignoreForbidden);
  const { role, workers } = status ?? (await client.get<Answer>("/health"));
  if (role !== "controller") return;
  const [first] = (Array.isArray(workers) ? workers : []) as { address?: unknown }[];
  const example = typeof first?.address === "string" ? `, such as --node ${first.address}` : "";
  throw new UsageError(
    `${client.url} is a controller and stores no keys: use one of its workers${example}.`,
  );
}

export function keyPath(key: string, query: Query = {}): string {
  if (query.keyEncoding) return pathWith("/kv/", { key, ...query });
  if (key === "") throw new UsageError("The key is empty.");
  if (!key.isWellFormed()) throw new UsageError("The key is not valid Unicode.");
  return pathWith(pathOfKey(key), query);
}

/** Yields the pages of `GET /kv`, each when it is asked for. */
export async function* listPages(
  client: NodeClient,
  query: Query,
  db = selectedDatabase(),
): AsyncGenerator<Reply> {
  for (let { after } = query; ;) {
    const path = pathWith("/kv", { ...query, after });
    const reply = await requestKeys(client, { path, db, isLong: true });
    if (!reply.ok) throw refusal(reply);
    yield reply;
    if (typeof reply.body.next !== "string") return;
    after = reply.body.next;
  }
}
