/** `PUT`, `GET` and `DELETE /kv/{key}`: the native single-key API, and the hot path. */

import type { FoundEntry, ReadLevel } from "../../api/service.ts";
import type { Logger } from "../../base/log.ts";
import { type HttpParts, keysFor } from "../parts.ts";
import { invalidRequest } from "../request/body.ts";
import { type Fetch, failWithoutKey, keyOfPath } from "../request/path.ts";
import { databaseIn, type Query, strictQuery } from "../request/query.ts";
import { errorAnswer, quote, toKvError } from "../response/answers.ts";
import { rawRoute } from "../route.ts";
import { blockingRead, isBlocking } from "../watch/blocking-read.ts";
import { createKeyWrites } from "./key-writes.ts";
import { DELETE_DOC, GET_DOC, PUT_DOC } from "./kv-docs.ts";
import { PAGE_PARAMETERS } from "./members.ts";
import { createReadAnswers } from "./read-answers.ts";

const PREFIX = "/kv/";
const READ_PARAMETERS = ["key", "level", "raw", "atleast", "wait", "db", ...PAGE_PARAMETERS];

/** The search for a URL's path starts here, after the slashes of the scheme. */
const ORIGIN_MIN = "https://".length;

/** The single-key handlers, by HTTP method. */
export type KeyHandlers = Readonly<Record<"GET" | "PUT" | "DELETE", Fetch>>;

/** Creates the single-key handlers of a node. */
export function keyHandlers(parts: HttpParts): KeyHandlers {
  const { service } = parts;
  const { put, remove } = createKeyWrites(parts);
  const ownNode = quote(service.nodeId);
  const { answerFound, relayIfFollower } = createReadAnswers(parts);
  const { partitioned, readLevel } = service;
  const levelByDefault = readLevel ?? (partitioned === undefined ? "local" : "linearizable");
  const keysOf = (request: Request) => keysFor(request, parts, databaseIn(request.url));

  function get(request: Request): Response | Promise<Response> {
    const { url } = request;
    const key = keyOfPath(url, PREFIX);
    const query = url.includes("?") ? strictQuery(url, READ_PARAMETERS) : undefined;
    if (query !== undefined && isBlocking(query)) return getBlocking(request, key, query);
    const level = query === undefined ? levelByDefault : levelOf(query, levelByDefault);
    if (level === "linearizable") return getLinearizable(request, key);
    // Only a worker may have to forward a local read.
    const timing = partitioned && parts.slow.timingOf(request);
    const found = keysOf(request).service.readLocal(key, timing);
    if (found instanceof Promise) {
      return found.then((entry) => answerFound(request, key, entry, nameOf(entry?.node)));
    }
    return answerFound(request, key, found, ownName());
  }

  async function getLinearizable(request: Request, key: string): Promise<Response> {
    const timing = parts.slow.timingOf(request);
    let entry: FoundEntry | undefined;
    try {
      entry = await keysOf(request).service.readLinearizable(key, timing);
    } catch (error) {
      return relayIfFollower(request, key, error);
    }
    return answerFound(request, key, entry, nameOf(entry?.node));
  }

  /** A local read that first waits for a version or a change. */
  async function getBlocking(request: Request, key: string, query: Query): Promise<Response> {
    const entry = await blockingRead(request, keysOf(request), { key, query });
    return answerFound(
      request,
      key,
      entry,
      entry?.node === undefined ? ownName() : nameOf(entry.node),
    );
  }

  /** The name of the node that served the read, as JSON text. */
  function nameOf(node: string | undefined): string {
    return node === undefined ? ownNode : quote(node);
  }

  /** This node's name as JSON text, plus a `warning` field if its replica may be stale. */
  function ownName(): string {
    const { warning } = service;
    return warning === undefined ? ownNode : `${ownNode},"warning":${quote(warning)}`;
  }

  return { GET: get, PUT: put, DELETE: remove };
}

/** Registers the single-key handlers as routes. */
export function kv(calls: KeyHandlers) {
  return [
    rawRoute("PUT /kv/*", PUT_DOC, calls.PUT),
    rawRoute("GET /kv/*", GET_DOC, calls.GET),
    rawRoute("DELETE /kv/*", DELETE_DOC, calls.DELETE),
    rawRoute("PUT /kv", undefined, failWithoutKey),
    // The path has an empty key, but `?key=` may supply one. The wildcard does not match these
    // paths, because the routes without a trailing slash take precedence.
    rawRoute("PUT /kv/", undefined, calls.PUT),
    rawRoute("GET /kv/", undefined, calls.GET),
    rawRoute("DELETE /kv/", undefined, calls.DELETE),
  ];
}

/**
 * Handles single-key requests directly and passes all others to the app. Elysia's router and
 * per-request context would take a tenth of the time of a read.
 */
export function keysFirst(calls: KeyHandlers, logger: Logger, app: Fetch): Fetch {
  const byMethod = new Map<string, Fetch>(Object.entries(calls));
  const fail = (error: unknown, request: Request) => errorAnswer(toKvError(error, logger, request));
  return (request) => {
    const { url, method } = request;
    const call = byMethod.get(method);
    if (call === undefined || !url.startsWith(PREFIX, url.indexOf("/", ORIGIN_MIN))) {
      return app(request);
    }
    try {
      const answered = call(request);
      if (answered instanceof Response) return answered;
      return answered.catch((error) => fail(error, request));
    } catch (error) {
      return fail(error, request);
    }
  };
}

function levelOf(query: Query, byDefault: ReadLevel): ReadLevel {
  const level = query.get("level") ?? byDefault;
  if (level === "local" || level === "linearizable") return level;
  throw invalidRequest("The level is unknown; use local or linearizable.", { field: "level" });
}
