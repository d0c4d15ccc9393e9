/**
 * JSON answers, made as text: values are kept as text and never parsed on their way out. The answer
 * to a change that failed always says what became of it.
 */
import { FORWARDED_HEADER } from "../../api/forward-port.ts";
import { KvError, withOutcome } from "../../base/errors.ts";
import { InvariantError } from "../../base/invariant.ts";
import type { Logger } from "../../base/log.ts";

const JSON_TYPE = "application/json";

/** `cache-control`: without one, any cache on the way may keep an answer and give it to others. */
export const NO_STORE = "no-store";
/** For what has an entity tag: a cache may keep it, and asks each time whether it still holds. */
export const REVALIDATE = "no-cache";

// As Headers, which an answer copies in half the time that it needs for an object.
const PLAIN_HEADERS = new Headers({ "content-type": JSON_TYPE, "cache-control": NO_STORE });
const PLAIN = { headers: PLAIN_HEADERS };
const WRITTEN = { headers: new Headers({ "content-type": JSON_TYPE }) };
const TAGGED_HEADERS = new Headers({ "content-type": JSON_TYPE, "cache-control": REVALIDATE });
const TAGGED = { headers: TAGGED_HEADERS };

/** Printable ASCII without quote and backslash: a JSON string is that text between quotes. */
const NEEDS_NO_ESCAPE = /^[ !#-[\]-~]*$/;

/** A text as JSON string, quicker than JSON.stringify for ordinary keys. */
export function quote(text: string): string {
  return NEEDS_NO_ESCAPE.test(text) ? `"${text}"` : JSON.stringify(text);
}

/** 200, or another status, with a JSON text. */
export function jsonText(text: string, status = 200): Response {
  if (status === 200) return new Response(text, PLAIN);
  return new Response(text, { status, headers: PLAIN_HEADERS });
}

/** What a write has done, as JSON text. Caches keep no answer to a PUT or DELETE (RFC 9111). */
export function writtenText(text: string): Response {
  return new Response(text, WRITTEN);
}

/** A JSON text with its entity tag. */
export function taggedText(text: string, etag: string): Response {
  TAGGED_HEADERS.set("etag", etag);
  return new Response(text, TAGGED);
}

/** A plain object as JSON answer. */
export function jsonOf(value: unknown, status = 200): Response {
  return jsonText(JSON.stringify(value), status);
}

/** Methods that change nothing. */
export const READS: ReadonlySet<string> = new Set(["GET", "HEAD", "OPTIONS"]);

/**
 * Whether a request changes nothing. One that another worker has sent on counts as such: that
 * worker says what became of the call, and may make it again.
 */
export function changesNothing({ method, headers }: Request): boolean {
  return READS.has(method) || headers.has(FORWARDED_HEADER);
}

/**
 * Makes a KvError of whatever was thrown, with an outcome where the call was to change something;
 * what nobody expected is logged and becomes `internal`. A broken invariant also becomes an
 * uncaught exception, which ends the process.
 */
export function toKvError(error: unknown, logger: Logger, request: Request): KvError {
  const known = error instanceof KvError ? error : unexpected(error, logger, request);
  return changesNothing(request) ? known : withOutcome(known);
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
    message: "Something went wrong inside the node; its log says more.",
  });
}

/** The canonical fields of an error: code, message, outcome and details. */
export function errorFields(error: KvError): Record<string, unknown> {
  const outcome = error.outcome === undefined ? {} : { outcome: error.outcome };
  return { error: error.code, message: error.message, ...outcome, ...error.details };
}

/** The canonical answer to an error. */
export function errorAnswer(error: KvError): Response {
  const answer = jsonOf(errorFields(error), error.status);
  const allow = error.details.allow;
  // A client that kept this connection for its next call would find it closed.
  if (error.code === "stopping") answer.headers.set("connection", "close");
  if (error.code === "unauthenticated") {
    answer.headers.set("www-authenticate", 'Basic realm="kvnode", Bearer realm="kvnode"');
  }
  if (error.code === "method_not_allowed" && Array.isArray(allow)) {
    answer.headers.set("allow", allow.join(", "));
  }
  return answer;
}
