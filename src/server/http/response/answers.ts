/**
 * Builds JSON responses as text, so that stored values are never parsed on the way out. The
 * response to a failed write always includes its outcome.
 */

import { keyFields, TEXT_KEY_BYTES_MAX } from "#base/encoding/binary-keys.ts";
import { KvError, withOutcome } from "#base/errors.ts";
import { InvariantError } from "#base/invariant.ts";
import type { Logger } from "#base/logging/log.ts";
import { FORWARDED_HEADER } from "#core/contracts/interfaces/forward-port.ts";
import { sized } from "./sizes.ts";

const JSON_TYPE = "application/json";

/** Without Cache-Control, an intermediate cache may store a response and serve it to others. */
export const NO_STORE = "no-store";

export const LINES_HEADERS = { "content-type": "application/x-ndjson", "cache-control": NO_STORE };
/** For responses with an entity tag: caches may store them, but must revalidate on every use. */
export const REVALIDATE = "no-cache";

// A Response copies a Headers instance twice as fast as a plain object.
const PLAIN_HEADERS = new Headers({ "content-type": JSON_TYPE, "cache-control": NO_STORE });
export const PLAIN = { headers: PLAIN_HEADERS };
const WRITTEN = { headers: new Headers({ "content-type": JSON_TYPE }) };
const TAGGED_HEADERS = new Headers({ "content-type": JSON_TYPE, "cache-control": REVALIDATE });
const TAGGED = { headers: TAGGED_HEADERS };

/** Printable ASCII except quote and backslash, which needs no escaping in a JSON string. */
const NEEDS_NO_ESCAPE = /^[ !#-[\]-~]*$/;

/** Encodes a JSON string. Faster than JSON.stringify for typical keys. */
export function quote(text: string): string {
  return NEEDS_NO_ESCAPE.test(text) ? `"${text}"` : JSON.stringify(text);
}

/** Returns the `key` field as JSON text, with `keyBase64` for a binary key. */
export function keyField(key: string): string {
  const isPlain = key.length <= TEXT_KEY_BYTES_MAX && NEEDS_NO_ESCAPE.test(key);
  return isPlain ? `"key":"${key}"` : JSON.stringify(keyFields(key)).slice(1, -1);
}

/**
 * A response up to this size usually fits in the socket's buffer, and needs no memory reservation.
 */
export const SMALL_RESPONSE_BYTES = 32 * 1024;
/** Stands for the size of a streamed response, which is produced as fast as its client reads. */
export const STREAMED = Number.POSITIVE_INFINITY;

const HELD_BYTES = new WeakMap<Response, number>();

/**
 * Records how much memory a response holds until it is read, since the runtime does not report it.
 */
export function holding(bytes: number, response: Response): Response {
  if (bytes > SMALL_RESPONSE_BYTES) HELD_BYTES.set(response, bytes);
  return bytes === STREAMED ? response : sized(response, bytes);
}

/** Returns the size that `holding` recorded, or 0 for a small response. */
export function heldBytesOf(response: Response): number {
  return HELD_BYTES.get(response) ?? 0;
}

function textAnswer(text: string, init: ResponseInit): Response {
  const response = new Response(text, init);
  // A UTF-16 code unit takes at most three bytes.
  if (3 * text.length <= SMALL_RESPONSE_BYTES) return sized(response, text);
  return holding(Buffer.byteLength(text), response);
}

export function jsonText(text: string, status = 200): Response {
  return textAnswer(text, status === 200 ? PLAIN : { status, headers: PLAIN_HEADERS });
}

/** Responds to a write. No Cache-Control is needed: PUT and DELETE are not cacheable (RFC 9111). */
export function writtenText(text: string): Response {
  return sized(new Response(text, WRITTEN), text);
}

export function taggedText(text: string, etag: string): Response {
  TAGGED_HEADERS.set("etag", etag);
  return textAnswer(text, TAGGED);
}

/**
 * A JSON response that bypasses the memory budget. It is for errors and reports, which hold no
 * values and must not wait behind unread responses.
 */
export function jsonOf(value: unknown, status = 200): Response {
  const text = JSON.stringify(value);
  return sized(new Response(text, { status, headers: PLAIN_HEADERS }), text);
}

export const READS: ReadonlySet<string> = new Set(["GET", "HEAD", "OPTIONS"]);

/**
 * Converts a thrown value to a KvError, with an outcome if the request was a write. Unexpected
 * errors are logged and become `internal`. A violated invariant is also rethrown as an uncaught
 * exception, which ends the process.
 */
export function toKvError(error: unknown, logger: Logger, request: Request): KvError {
  const known = error instanceof KvError ? error : unexpected(error, logger, request);
  // The node that has forwarded a request reports the outcome itself, and may retry.
  const needsNoOutcome = READS.has(request.method) || request.headers.has(FORWARDED_HEADER);
  return needsNoOutcome ? known : withOutcome(known);
}

function unexpected(error: unknown, logger: Logger, request: Request): KvError {
  if (error instanceof InvariantError) {
    queueMicrotask(() => {
      throw error;
    });
  }
  const stack = error instanceof Error ? error.stack : String(error);
  logger.error("http.failed", { method: request.method, url: request.url.slice(0, 256), stack });
  return new KvError({
    code: "internal",
    message: "An internal error occurred; see the node's log for details.",
  });
}

/** The native API's error fields: code, message, outcome and details. */
export function errorFields(error: KvError): Record<string, unknown> {
  const outcome = error.outcome === undefined ? {} : { outcome: error.outcome };
  return { error: error.code, message: error.message, ...outcome, ...error.details };
}

export function errorAnswer(error: KvError): Response {
  const { key } = error.details;
  const named = typeof key === "string" && keyFields(key);
  const answer = jsonOf({ ...errorFields(error), ...named }, error.status);
  const allow = error.details.allow;
  // Otherwise the client would reuse this connection and find it closed.
  if (error.code === "stopping") answer.headers.set("connection", "close");
  if (error.code === "unauthenticated") {
    answer.headers.set("www-authenticate", 'Basic realm="kvnode", Bearer realm="kvnode"');
  }
  if (error.code === "method_not_allowed" && Array.isArray(allow)) {
    answer.headers.set("allow", allow.join(", "));
  }
  return answer;
}

/** Reads the code from an error response in any format, or else returns its status. */
export async function errorCodeOf(answer: Response): Promise<string> {
  const text = await answer.clone().text();
  return /"(?:error|code)":"(\w+)"/.exec(text)?.[1] ?? String(answer.status);
}
