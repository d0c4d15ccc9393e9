/** Forwards a linearizable read from a follower to its leader. */

import type { IncomingHttpHeaders } from "node:http";
import { memberTexts } from "#base/encoding/json-text.ts";
import { KvError, refusal } from "#base/errors.ts";
import { inDatabase } from "#base/keyspace/databases.ts";
import { HttpPool } from "#base/net/http-pool.ts";
import { FORWARDED_HEADER, forwardedBy } from "#core/contracts/interfaces/forward-port.ts";
import { valueIn } from "#core/entries/formats/value.ts";
import type { HttpParts } from "../parts.ts";
import { pathOfKey } from "../request/path.ts";
import { databaseIn, queryOf } from "../request/query.ts";
import { holding } from "../response/answers.ts";
import { PAGE_PARAMETERS } from "./collection-page.ts";
import { isRaw, notRaw, rawAnswer } from "./raw.ts";

/** Wait longer than the leader's own timeout, because its error is more informative than ours. */
const MARGIN_MS = 500;

const PASSED_HEADERS = ["content-type", "etag", "cache-control"];

const CONDITIONS = ["if-match", "if-none-match"];

/**
 * Reads a key linearizably on the leader and relays the response. Rejects with `recovering` if no
 * leader is known or the request was already forwarded, and with `leader_unreachable` if the leader
 * does not respond.
 */
export function createLeaderRead({ service, forwardTimeoutMs }: HttpParts) {
  const pool = new HttpPool();
  return async (request: Request, key: string, notLeader: KvError): Promise<Response> => {
    // The refusal usually names the leader, which saves building the whole status for each read.
    const named = notLeader.details.leader;
    const leader = typeof named === "string" ? named : service.status().leader;
    if (leader === null || request.headers.has(FORWARDED_HEADER)) {
      throw refusal(
        "recovering",
        "This node currently knows of no leader; try again soon, or read with level=local.",
      );
    }
    const path = inDatabase(pathOfKey("/kv/", key), databaseIn(request.url));
    const page = queryOf(request.url, PAGE_PARAMETERS);
    const query = new URLSearchParams([["level", "linearizable"], ...page]);
    const asked = {
      method: "GET",
      path: `${path}${path.includes("?") ? "&" : "?"}${query}`,
      headers: { ...forwardedBy(service.nodeId, service.storeId), ...conditionsOf(request) },
    };
    const exchange = await pool.exchange(leader, asked, forwardTimeoutMs + MARGIN_MS);
    if (exchange.kind !== "answer") {
      throw new KvError({
        code: "leader_unreachable",
        message: `The leader at ${leader} did not respond; try again, or read with level=local.`,
        details: { leader },
      });
    }
    const { status, headers, body } = exchange;
    if (status === 200 && isRaw(request.url)) return rawAnswerOf(key, body);
    const init = { status, headers: passedHeaders(headers) };
    return holding(body.length, new Response(status === 304 ? null : body, init));
  };
}

/**
 * Converts the leader's JSON response to a raw one. The leader is always asked for JSON, because
 * the connection to it carries only text.
 */
function rawAnswerOf(key: string, body: string): Response {
  const fields = memberTexts(body);
  if (fields.has("type")) throw notRaw(key);
  const stored = valueIn(fields);
  // As JSON text, the version already has the quotes of an entity tag.
  return rawAnswer(stored, fields.get("version") ?? "");
}

function conditionsOf({ headers }: Request): Record<string, string> {
  const conditions: Record<string, string> = {};
  for (const name of CONDITIONS) {
    const value = headers.get(name);
    // The server accepts a DEL character, but the client can't send one. It matches no version.
    if (value !== null) conditions[name] = value.replaceAll("\x7f", "?");
  }
  return conditions;
}

function passedHeaders(received: IncomingHttpHeaders): Headers {
  const headers = new Headers();
  for (const name of PASSED_HEADERS) {
    const value = received[name];
    if (typeof value === "string") headers.set(name, value);
  }
  return headers;
}
