/** `PUT`, `GET` and `DELETE /kv/{key}`: the native single-key API, and the hot path. */

import { KvError, refusal } from "#base/errors.ts";
import type { Logger } from "#base/logging/log.ts";
import type { FoundEntry, KeyService, ReadLevel } from "#core/contracts/interfaces/service.ts";
import { wholeBytesIn } from "#core/entries/formats/body.ts";
import { CHUNKED_ABOVE } from "#core/entries/formats/chunks.ts";
import { isCollection } from "#core/entries/formats/value.ts";
import { formatVersion } from "#core/entries/formats/version.ts";
import { type HttpParts, keysFor } from "../parts.ts";
import { type Fetch, failWithoutKey, isKeyUrl, keyOfPath } from "../request/path.ts";
import { acceptsVersion, namesTag } from "../request/preconditions.ts";
import { databaseIn, type Query, strictQuery } from "../request/query.ts";
import {
  errorAnswer,
  keyField,
  NO_STORE,
  quote,
  REVALIDATE,
  SMALL_RESPONSE_BYTES,
  taggedText,
  toKvError,
} from "../response/answers.ts";
import { ttlField, valueField } from "../response/transaction-text.ts";
import { rawRoute } from "../route.ts";
import { blockingRead, isBlocking } from "../watch/blocking-read.ts";
import { PAGE_PARAMETERS, type Paged, readMembers } from "./collection-page.ts";
import { afterBarrier, defaultLevelOf, levelOf, untilReadable } from "./current-reads.ts";
import { describe, withoutBody } from "./described.ts";
import { DELETE_DOC, GET_DOC, PUT_DOC } from "./kv-docs.ts";
import { createLeaderRead } from "./leader-read.ts";
import { isRaw, notRaw, rawAnswer } from "./raw.ts";
import { createKeyWrites } from "./transactions.ts";

const PREFIX = "/kv/";
const READ_PARAMETERS = [
  "key",
  "keyEncoding",
  "level",
  "raw",
  "atleast",
  "wait",
  "db",
  ...PAGE_PARAMETERS,
];

type KeyHandlers = Readonly<Record<"GET" | "PUT" | "DELETE", Fetch>>;

export function keyHandlers(parts: HttpParts): KeyHandlers {
  const { service } = parts;
  const { put, remove } = createKeyWrites(parts);
  const { getAt, getBlocking, reserveFor } = createReads(parts);
  const levelByDefault = defaultLevelOf(service);

  function get(request: Request): Response | Promise<Response> {
    const { url } = request;
    const key = keyOfPath(url, PREFIX);
    const query = url.includes("?") ? strictQuery(url, READ_PARAMETERS) : undefined;
    if (query !== undefined && isBlocking(query)) return getBlocking(request, key, query);
    const level = query === undefined ? levelByDefault : levelOf(query, levelByDefault);
    if (level !== "current") return getAt(request, key, level);
    return service.holdsLease?.() ? getAt(request, key, "local") : getCurrent(request, key);
  }

  async function getCurrent(request: Request, key: string): Promise<Response> {
    if (!mayNeedNoValue(request)) await reserveFor(request, key);
    return afterBarrier(request, parts, (isFresh) =>
      getAt(request, key, isFresh ? "local" : "linearizable"),
    );
  }

  return { GET: get, PUT: put, DELETE: remove };
}

/** The ways to read a key, once the request's level is known. */
function createReads(parts: HttpParts) {
  const { service } = parts;
  const { partitioned } = service;
  const ownNodeField = nodeField(service.nodeId);
  const { answerFound, relayIfFollower } = createReadAnswers(parts);
  const keysOf = (request: Request) => keysFor(request, parts, databaseIn(request.url));

  function getAt(request: Request, key: string, level: ReadLevel): Response | Promise<Response> {
    return mayNeedNoValue(request)
      ? getDescribed(request, key, level)
      : getWhole(request, key, level);
  }

  function getWhole(request: Request, key: string, level: ReadLevel) {
    if (level === "linearizable") return getLinearizable(request, key);
    // Only a worker may have to forward a local read.
    const timing = partitioned && parts.slow.timingOf(request);
    const found = keysOf(request).service.readLocal(key, timing);
    if (found instanceof Promise) {
      return found.then((entry) => answerFound(request, key, entry, servedBy(entry?.node)));
    }
    return answerFound(request, key, found, servedLocally());
  }

  /** Answers a HEAD request, or a request that gets a 304, without reading a large value. */
  async function getDescribed(request: Request, key: string, level: ReadLevel): Promise<Response> {
    const keys = keysOf(request).service;
    const bytes = expectedBytes(keys, key);
    if (bytes > 0 && bytes <= CHUNKED_ABOVE) return getWhole(request, key, level);
    const timing = level === "local" ? undefined : parts.slow.timingOf(request);
    const { entry, moreBytes, node } = (await describe(request, keys, key, timing)) ?? {};
    const fields = node === undefined && level === "local" ? servedLocally() : servedBy(node);
    const bare = entry && answerRead(request, key, entry, fields);
    const isEnough = bare?.status === 304 || (request.method === "HEAD" && moreBytes);
    if (!bare || !isEnough) return getWhole(request, key, level);
    parts.metrics.lookedUp(entry);
    return bare.status === 304 ? bare : withoutBody(bare, moreBytes ?? 0);
  }

  async function getLinearizable(request: Request, key: string): Promise<Response> {
    const timing = parts.slow.timingOf(request);
    let entry: FoundEntry | undefined;
    try {
      await reserveFor(request, key);
      entry = await keysOf(request).service.readLinearizable(key, timing);
    } catch (error) {
      return relayIfFollower(request, key, error);
    }
    return answerFound(request, key, entry, servedBy(entry?.node));
  }

  /** One confirmation releases all waiting reads at once, and each then copies its value. */
  function reserveFor(request: Request, key: string): Promise<void> | undefined {
    const bytes = expectedBytes(keysOf(request).service, key);
    return bytes > SMALL_RESPONSE_BYTES ? parts.responses.reserve(request, bytes) : undefined;
  }

  /** A read of the local replica that first waits for a version or a change. */
  async function getBlocking(request: Request, key: string, query: Query): Promise<Response> {
    const catchUp = () => untilReadable(request, parts);
    const entry = await blockingRead(request, keysOf(request), { key, query, catchUp });
    const fields = entry?.node === undefined ? servedLocally() : nodeField(entry.node);
    return answerFound(request, key, entry, fields);
  }

  /** The `node` field of a read that this or the named node has served. */
  function servedBy(node: string | undefined): string {
    return node === undefined ? ownNodeField : nodeField(node);
  }

  /** This node's `node` field, plus a `warning` field if its replica may be stale. */
  function servedLocally(): string {
    const { warning } = service;
    return warning === undefined ? ownNodeField : `${ownNodeField},"warning":${quote(warning)}`;
  }

  return { getAt, getBlocking, reserveFor };
}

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
  // HEAD bypasses Elysia too, which would replace the Content-Length of the response.
  const byMethod = new Map<string, Fetch>([...Object.entries(calls), ["HEAD", calls.GET]]);
  const fail = (error: unknown, request: Request) => errorAnswer(toKvError(error, logger, request));
  return (request) => {
    const call = byMethod.get(request.method);
    if (call === undefined || !isKeyUrl(request.url)) return app(request);
    try {
      const answered = call(request);
      // The write handlers turn their own errors into responses, which saves a promise.
      if (answered instanceof Response || call !== calls.GET) return answered;
      return answered.catch((error) => fail(error, request));
    } catch (error) {
      return fail(error, request);
    }
  };
}

function mayNeedNoValue(request: Request): boolean {
  return request.method === "HEAD" || request.headers.has("if-none-match");
}

/** The size of the value in the local replica, or 0 if it is unknown. */
function expectedBytes(service: KeyService, key: string): number {
  try {
    const body = service.peekLocal?.(key);
    return body === undefined ? 0 : wholeBytesIn(body);
  } catch (error) {
    // A node whose replica can't be read still forwards linearizable reads.
    if (error instanceof KvError) return 0;
    throw error;
  }
}

/** Turns the entry that `GET /kv/{key}` has found into its response. */
function createReadAnswers(parts: HttpParts) {
  const readAtLeader = createLeaderRead(parts);

  /**
   * Handles `not_leader` by reading at the leader, and rethrows other errors. With manual failover,
   * a follower's service does not forward reads itself.
   */
  function relayIfFollower(request: Request, key: string, error: unknown): Promise<Response> {
    if (!(error instanceof KvError) || error.code !== "not_leader") throw error;
    const timing = parts.slow.timingOf(request);
    timing.start("leader", performance.now());
    return readAtLeader(request, key, error).finally(() => timing.stop(performance.now()));
  }

  function answerFound(
    request: Request,
    key: string,
    entry: FoundEntry | undefined,
    lastFields: string,
  ) {
    parts.metrics.lookedUp(entry);
    return entry !== undefined && isCollection(entry.type)
      ? answerCollection(request, entry, lastFields)
      : answerRead(request, key, entry, lastFields);
  }

  async function answerCollection(request: Request, found: FoundEntry, lastFields: string) {
    const { key } = found;
    if (isRaw(request.url)) throw notRaw(key);
    // Check the preconditions first, because neither an error nor a 304 needs the members.
    const bare = answerRead(request, key, found, lastFields);
    if (bare.status === 304) return bare;
    const timing = parts.slow.timingOf(request);
    const { service } = keysFor(request, parts, databaseIn(request.url));
    let read: Paged;
    try {
      read = await readMembers(request.url, service, found, timing);
    } catch (error) {
      return relayIfFollower(request, key, error);
    }
    const { entry, page } = read;
    const served = entry === found ? lastFields : nodeField(entry?.node ?? parts.service.nodeId);
    const fields = page === undefined ? served : `${served},${page.slice(1, -1)}`;
    const answer = answerRead(request, key, entry, fields);
    if (page?.includes('"ttl":')) answer.headers.set("cache-control", NO_STORE);
    return answer;
  }

  return { answerFound, relayIfFollower };
}

function nodeField(name: string): string {
  return `"node":${quote(name)}`;
}

/** `lastFields` is the JSON text of the fields that end the answer, starting with `node`. */
function answerRead(
  request: Request,
  key: string,
  entry: FoundEntry | undefined,
  lastFields: string,
): Response {
  if (entry === undefined) throw notFound(key, undefined);
  const version = formatVersion(entry);
  if (entry.value === undefined) throw notFound(key, version);
  const wanted = request.headers.get("if-match");
  if (wanted !== null && !acceptsVersion(wanted, version)) throw otherVersion(key, version);
  const known = request.headers.get("if-none-match");
  const tag = `"${version}"`;
  // The TTL changes while the entity tag stays the same, so a cached response would be wrong.
  const caching = entry.ttlMs === undefined ? REVALIDATE : NO_STORE;
  if (known !== null && namesTag(known, tag)) {
    return new Response(null, { status: 304, headers: { etag: tag, "cache-control": caching } });
  }
  if (request.url.includes("?") && isRaw(request.url)) return rawAnswer(entry, tag);
  const answer = taggedText(
    `{${keyField(key)},${valueField(entry)},"version":"${version}"${ttlField(entry)},` +
      `${lastFields}}`,
    tag,
  );
  if (caching !== REVALIDATE) answer.headers.set("cache-control", caching);
  return answer;
}

function otherVersion(key: string, version: string): KvError {
  const message = `The key has version ${version}, which is not listed in If-Match.`;
  return refusal("condition_failed", message, { key, version });
}

function notFound(key: string, version: string | undefined): KvError {
  const details = { key, ...(version !== undefined && { version }) };
  return new KvError({ code: "not_found", message: "There is no such key.", details });
}
