/**
 * Forwards requests to another node over the regular HTTP API, with a header that marks them as
 * forwarded.
 */

import { forwardedBy, type LeaderForward, type Sent } from "../api/forward-port.ts";
import { ALIAS_HEADER } from "../api/idempotency-key.ts";
import type {
  FoundEntry,
  LabConfig,
  ListPage,
  ReadLevel,
  RemoveAnswer,
  WriteAnswer,
} from "../api/service.ts";
import type { Settled } from "../api/transaction.ts";
import { durationMs, formatDuration, readDuration } from "../base/duration.ts";
import { errorIn, refusal } from "../base/errors.ts";
import { type HttpRequest, requestTo } from "../base/http-connection.ts";
import { HttpPool } from "../base/http-pool.ts";
import { invariant } from "../base/invariant.ts";
import { elementTexts, memberTexts } from "../base/json-text.ts";
import type { Entry } from "../entries/entry.ts";
import type { ListOptions } from "../entries/replica.ts";
import { watchOverHttp } from "./http-watch.ts";
import { readEntry } from "./read-entry.ts";
import { batchBody, readBatchAnswer, readVersion } from "./transaction-call.ts";

export interface HttpForwardOptions {
  /** The ID of the forwarding node. */
  readonly nodeId: string;
  /** How long the other node may take to respond. */
  readonly timeoutMs: number;
}

/** Converts a JSON response body to the request's result. */
type Reader<T> = (body: string) => T;

function aliasHeader(alias: string | undefined): string[] {
  return alias === undefined ? [] : [`${ALIAS_HEADER}: ${alias}`];
}

/** Connections stay open until `close` is called. */
export function createHttpForward({ nodeId, timeoutMs }: HttpForwardOptions): LeaderForward {
  const pool = new HttpPool();
  const mark = forwardedBy(nodeId);

  async function send<T>(
    to: string,
    call: Omit<HttpRequest, "headers">,
    read: Reader<T>,
    headers: readonly string[] = [],
  ): Promise<Sent<T>> {
    const request = requestTo(to, { ...call, headers: [mark, ...headers] });
    const exchange = await pool.exchange(to, request, timeoutMs);
    if (exchange.kind !== "answer") {
      return exchange;
    }
    try {
      return readResponse(exchange, read);
    } catch {
      // No kvnode node responds like this, so the request's outcome is unknown.
      return { kind: "lost" };
    }
  }

  return {
    write: (to, key, value) =>
      send(to, { method: "PUT", path: pathOf(key), body: `{"value":${value}}` }, (body) =>
        readWriteAnswer(key, value, body),
      ),
    transact: async (to, transaction) => {
      const { once, lenient } = transaction;
      if (lenient) {
        const call = { method: "POST", path: "/transact", body: JSON.stringify(transaction) };
        return checkSupported(await send(to, call, JSON.parse), to);
      }
      const sent = await send(
        to,
        { method: "POST", path: "/batch", body: batchBody(transaction) },
        readBatchAnswer,
        once && [`idempotency-key: ${once.idempotencyKey}`, ...aliasHeader(once.alias)],
      );
      return checkSupported(sent, to);
    },
    settle: async (to, { ageMs, alias, ...request }) => {
      const age = ageMs === undefined ? {} : { age: formatDuration(ageMs) };
      const body = JSON.stringify({ ...request, ...age });
      const call = { method: "POST", path: "/settle", body };
      return checkSupported(await send(to, call, readSettled, aliasHeader(alias)), to);
    },
    configure: (to, { writeQuorum, minDelayMs: minDelay, maxDelayMs: maxDelay }, { force }) => {
      const body = JSON.stringify({ writeQuorum, minDelay, maxDelay, ...(force && { force }) });
      return send(to, { method: "PATCH", path: "/config", body }, readConfig);
    },
    remove: (to, key) =>
      send(to, { method: "DELETE", path: pathOf(key) }, (body) => readRemoveAnswer(key, body)),
    read: async (to, key, level) => readSent(key, await sendRead(to, key, level)),
    list: (to, options) => send(to, { method: "GET", path: listPath(options) }, readListPage),
    dump: (to, partition) =>
      send(to, { method: "GET", path: `/dump?partition=${partition}` }, readDump),
    hold: async (to, call) => {
      const body = JSON.stringify(call);
      return checkSupported(
        await send(to, { method: "POST", path: "/hold", body }, JSON.parse),
        to,
      );
    },
    watch: (to, options) => watchOverHttp(to, options, { mark, timeoutMs }),
    close: () => pool.close(),
  };

  function sendRead(to: string, key: string, level: ReadLevel) {
    const path = `${pathOf(key)}&level=${level}`;
    return send(to, { method: "GET", path }, (body) => readEntry(memberTexts(body)));
  }
}

/** Converts a response to the request's result, or to the error that the other node returned. */
function readResponse<T>(
  { status, body }: { readonly status: number; readonly body: string },
  read: Reader<T>,
): Sent<T> {
  if (status === 200) {
    return { kind: "answer", answer: read(body) };
  }
  const error = errorIn(JSON.parse(body));
  return error === undefined ? { kind: "lost" } : { kind: "error", error };
}

/** A worker of the first release does not have this endpoint and responds with `not_found`. */
function checkSupported<T>(sent: Sent<T>, to: string): Sent<T> {
  if (sent.kind !== "error" || sent.error.code !== "not_found" || "key" in sent.error.details) {
    return sent;
  }
  const message = `The leader ${to} is too old to support this request; upgrade it.`;
  return { kind: "error", error: refusal("upgrade_first", message, { nodes: [to] }) };
}

function readSettled(body: string): Settled {
  const { outcome, version } = JSON.parse(body);
  return outcome === "applied" ? { outcome, version: readVersion(version) } : { outcome };
}

function readConfig(body: string): LabConfig {
  const { writeQuorum, minDelay, maxDelay } = JSON.parse(body);
  return { writeQuorum, minDelayMs: readMs(minDelay), maxDelayMs: readMs(maxDelay) };
}

function readMs(text: string): number {
  const read = readDuration(text);
  invariant(read !== undefined, "a node reports its delays as durations");
  return durationMs(read.amount, read.unit ?? "ms");
}

/** The key goes in the query string, where `.` and `..` are not normalized away. */
function pathOf(key: string): string {
  return `/kv/?key=${encodeURIComponent(key)}`;
}

function listPath({ prefix, after, limit }: ListOptions): string {
  const afterParameter = after === null ? "" : `&after=${encodeURIComponent(after)}`;
  return `/kv?prefix=${encodeURIComponent(prefix)}${afterParameter}&limit=${limit}`;
}

function readWriteAnswer(key: string, value: string, body: string): WriteAnswer {
  const { version, acks, required, node } = JSON.parse(body);
  return { entry: { key, value, ...readVersion(version) }, acks, required, node };
}

function readRemoveAnswer(key: string, body: string): RemoveAnswer {
  const { version, acks, required, node, existed } = JSON.parse(body);
  const entry = version === null ? undefined : { key, value: undefined, ...readVersion(version) };
  return { existed, entry, acks, required, node };
}

/** A missing key is a valid result, with the tombstone's version if there is one. */
function readSent(key: string, sent: Sent<FoundEntry>): Sent<FoundEntry | undefined> {
  if (sent.kind !== "error" || sent.error.code !== "not_found") {
    return sent;
  }
  const { version } = sent.error.details;
  const answer =
    typeof version === "string" ? { key, value: undefined, ...readVersion(version) } : undefined;
  return { kind: "answer", answer };
}

function readListPage(body: string): ListPage {
  const members = memberTexts(body);
  const items = elementTexts(members.get("items") ?? "[]");
  return {
    items: items.map((item) => readEntry(memberTexts(item))),
    next: JSON.parse(members.get("next") ?? "null"),
    partitions: JSON.parse(members.get("partitions") ?? "[]"),
  };
}

function readDump(body: string): Entry[] {
  return [...memberTexts(body)].map(([key, text]) => {
    const members = memberTexts(text);
    const number = (name: string) => Number(members.get(name));
    return {
      key,
      value: members.get("value"),
      epoch: number("epoch"),
      sequence: number("version"),
    };
  });
}
