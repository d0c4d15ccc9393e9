/** `?raw`: a value as its bytes, without JSON around it. */

import type { FoundEntry } from "../../api/service.ts";
import { toBytes } from "../../base/value-bytes.ts";
import type { HttpParts } from "../parts.ts";
import { invalidRequest, readRawBody } from "../request/body.ts";
import { queryOf, strictQuery } from "../request/query.ts";
import { ttlOf } from "../request/ttl.ts";
import { REVALIDATE } from "../response/answers.ts";
import { keyOfPath } from "./keys.ts";
import { writeConditionally } from "./transactions.ts";

/** Whether the query asks for the value as it is. */
export function isRaw(url: string): boolean {
  const raw = queryOf(url, ["raw"]).get("raw");
  if (raw !== undefined && raw !== "" && raw !== "true") {
    throw invalidRequest("The parameter raw takes no value; leave it out for JSON.", {
      field: "raw",
    });
  }
  return raw !== undefined;
}

/** Stores the body as the value, byte for byte. */
export async function putRaw(request: Request, parts: HttpParts): Promise<Response> {
  const query = strictQuery(request.url, ["key", "raw", "ttl"]);
  const key = keyOfPath(request.url, "/kv/");
  const ttl = query.get("ttl");
  const value = `"${(await readRawBody(request, parts)).toString("base64")}"`;
  const expiry = ttl === undefined ? {} : { ttlMs: ttlOf(ttl) };
  return writeConditionally(request, parts, { do: "put", key, value, raw: true, ...expiry });
}

/** The bytes of a raw value, a text without its quotes, any other value as its JSON text. */
export function rawAnswer(
  { value = "null", raw }: Pick<FoundEntry, "value" | "raw">,
  etag: string,
): Response {
  const isText = value.startsWith('"');
  const body = toBytes(value, raw);
  const type = raw ? "application/octet-stream" : isText ? "text/plain" : "application/json";
  // A browser must not take what somebody has stored here for a page.
  const headers = { etag, "cache-control": REVALIDATE, "x-content-type-options": "nosniff" };
  return new Response(body, { headers: { ...headers, "content-type": type } });
}
