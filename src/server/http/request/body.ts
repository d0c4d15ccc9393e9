/** Reads request bodies with a size limit and strict UTF-8, and keeps JSON fields as raw text. */

import { isJson, PARSED_LENGTH_MAX } from "#base/encoding/json-syntax.ts";
import { findUnkeepable, isObject, memberTexts } from "#base/encoding/json-text.ts";
import { jsonBytesMax } from "#base/encoding/value-bytes.ts";
import { type KvError, refusal } from "#base/errors.ts";
import type { Budget } from "#base/memory/budget.ts";
import { checkValueBytes, checkValueSize } from "#core/contracts/requests/transaction.ts";
import { BodyReservation, SMALL_BODY_BYTES } from "./body-memory.ts";
import { decompress, KNOWN_ENCODINGS } from "./content-encoding.ts";

/** Allowance for everything in a body except the value: field names, whitespace, an escaped key. */
const BODY_OVERHEAD_BYTES = 16 * 1024;

const strictUtf8 = new TextDecoder("utf-8", { fatal: true });

/** Matches a body whose first field is "value", which is what nearly every client sends. */
const VALUE_FIELD_FIRST = /^[ \t\n\r]*\{[ \t\n\r]*"value"[ \t\n\r]*:/;
const LAST_BRACE_AND_SPACE = /^\}[ \t\n\r]*$/;

/** The most common body: an ASCII string without escapes. It needs no further validation. */
const PLAIN_STRING_BODY = /^\{"value": ?"[ !#-[\]-~]*"\}$/;
/** The earliest offset at which a string value can start. */
const PLAIN_STRING_FROM = '{"value":'.length;
/** PLAIN_STRING_BODY is tried only up to this length. A longer body is faster to parse. */
const PLAIN_STRING_BODY_MAX = 512;

/** The start of form data: `name=value`, or a multipart boundary. */
const FORM = /^(?:[\w.%+-]+=|--)/;

export interface BodyLimits {
  /** The maximum size of a value, in bytes. */
  readonly maxValueBytes: number;
  /**
   * The size limit of the body, excluding BODY_OVERHEAD_BYTES. The default suits a body that is
   * parsed whole.
   */
  readonly encodedBytesMax?: number;
  readonly bodies: Budget;
  /**
   * If set, a body counts toward the budget until its request is answered, not just until it is
   * read.
   */
  readonly connections?: { isUnderWay(request: Request): boolean } | undefined;
}

/** The limits for a body with one value as JSON, whose escapes do not count toward its size. */
export function valueLimits({ maxValueBytes, bodies, connections }: BodyLimits): BodyLimits {
  return { maxValueBytes, encodedBytesMax: jsonBytesMax(maxValueBytes), bodies, connections };
}

function bodyBytesMax({ maxValueBytes, encodedBytesMax }: BodyLimits): number {
  return (encodedBytesMax ?? Math.min(maxValueBytes, 2 * PARSED_LENGTH_MAX)) + BODY_OVERHEAD_BYTES;
}

/** Returns the `too_large` error. `bytes` is unknown if the body is chunked or compressed. */
function bodyTooLarge(limits: BodyLimits, bytes?: number): KvError {
  const body = bytes === undefined ? "The body" : `A body of ${bytes} bytes`;
  return refusal(
    "too_large",
    `${body} exceeds the limit of ${bodyBytesMax(limits)} bytes; send less at once.`,
    { maxValueBytes: limits.maxValueBytes },
  );
}

/** A 400 `invalid_request`; nothing was applied. */
export function invalidRequest(message: string, details?: Record<string, unknown>): KvError {
  return refusal("invalid_request", message, details);
}

export function invalidField(field: string | undefined, message: string): KvError {
  return invalidRequest(message, { field });
}

/**
 * Reads a body that carries at most one value. An absent body is the empty string. Rejects with
 * `too_large` (before reading, if Content-Length is set), `overloaded` if the budget is used up,
 * and `invalid_request` for invalid UTF-8 or a truncated body. A small body allocates only one
 * promise besides the runtime's own.
 */
export function readBody(request: Request, limits: BodyLimits): Promise<string> {
  return readBytes(request, limits, (bytes) => textOf(bytes, limits, request));
}

/** Like `readBody`, but returns the bytes unchanged. */
export function readRawBody(request: Request, limits: BodyLimits): Promise<Buffer> {
  const { maxValueBytes, bodies, connections } = limits;
  const raw = { maxValueBytes, encodedBytesMax: maxValueBytes, bodies, connections };
  return readBytes(request, raw, (bytes) => {
    const buffer = Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes as Uint8Array);
    checkValueBytes(buffer.length, maxValueBytes);
    return buffer;
  });
}

function readBytes<T>(
  request: Request,
  limits: BodyLimits,
  make: (bytes: Uint8Array | ArrayBuffer) => T,
): Promise<T> {
  const limitBytes = bodyBytesMax(limits);
  const announced = request.headers.get("content-length");
  const announcedBytes = announced === null ? Number.NaN : Number(announced);
  if (announcedBytes > limitBytes) return Promise.reject(bodyTooLarge(limits, announcedBytes));
  if (announcedBytes <= SMALL_BODY_BYTES) {
    return request.arrayBuffer().then(make, failCutOff);
  }
  if (announced === null && !request.body) return Promise.resolve(new Uint8Array()).then(make);
  return readStream(request, announcedBytes, limits).then(make);
}

/** Compressed JSON is never valid UTF-8, so Content-Encoding is checked only if decoding fails. */
function textOf(bytes: Uint8Array | ArrayBuffer, limits: BodyLimits, request?: Request): string {
  try {
    return strictUtf8.decode(bytes);
  } catch {
    const encoding = request?.headers.get("content-encoding") ?? undefined;
    if (encoding !== undefined) return textOf(unpack(bytes, encoding, limits), limits);
    throw invalidRequest("The body is not UTF-8; send JSON text encoded as UTF-8.");
  }
}

function unpack(packed: Uint8Array | ArrayBuffer, encoding: string, limits: BodyLimits) {
  const bytes = decompress(new Uint8Array(packed), encoding, bodyBytesMax(limits));
  if (bytes === "too large") throw bodyTooLarge(limits);
  if (bytes !== undefined) return bytes;
  throw invalidRequest(
    "The body can't be decoded with its Content-Encoding, " +
      `${JSON.stringify(encoding.slice(0, 64))}; send it uncompressed, or as ` +
      `${KNOWN_ENCODINGS}.`,
  );
}

async function readStream(
  request: Request,
  announcedBytes: number,
  limits: BodyLimits,
): Promise<Uint8Array> {
  const limitBytes = bodyBytesMax(limits);
  // Reserve first, because the runtime starts to buffer the body as soon as `body` is accessed.
  const room = new BodyReservation(limits.bodies, announcedBytes);
  const chunks: Uint8Array[] = [];
  let size = 0;
  let isKept = true;
  const reader = (request.body as ReadableStream<Uint8Array>).getReader();
  try {
    for (;;) {
      const { done, value } = await reader.read().catch(failCutOff);
      if (done) return Buffer.concat(chunks, size);
      if (size + value.byteLength > limitBytes) throw bodyTooLarge(limits);
      size += value.byteLength;
      room.fill(size);
      chunks.push(value);
    }
  } catch (error) {
    // Leave the rest to `UnreadBodies`. The chunks are garbage, however long that takes.
    reader.releaseLock();
    isKept = false;
    throw error;
  } finally {
    room.end(() => isKept && (limits.connections?.isUnderWay(request) ?? false));
  }
}

function failCutOff(): never {
  throw invalidRequest("The body ended early; send all of it.");
}

/**
 * Extracts the value's exact JSON text from a body `{"value": …}`. Throws `invalid_request` or
 * `too_large`. If there is a "ttl" field, its text is passed to `takeTtl`.
 */
export function valueOfBody(
  text: string,
  maxValueBytes: number,
  takeTtl?: (text: string) => void,
): string {
  if (
    text.length <= Math.min(PLAIN_STRING_BODY_MAX, maxValueBytes) &&
    PLAIN_STRING_BODY.test(text)
  ) {
    return text.slice(text.indexOf('"', PLAIN_STRING_FROM), -1);
  }
  return checkValue(quickValue(text) ?? strictValue(text, takeTtl), maxValueBytes);
}

/** Fast path: in most bodies, the value is the text between the first colon and the last brace. */
function quickValue(text: string): string | undefined {
  const start = VALUE_FIELD_FIRST.exec(text)?.[0].length;
  if (start === undefined) return undefined;
  const end = text.lastIndexOf("}");
  if (end < start) return undefined;
  if (end !== text.length - 1 && !LAST_BRACE_AND_SPACE.test(text.slice(end))) return undefined;
  const slice = text.slice(start, end);
  return isJson(slice) ? slice.trim() : undefined;
}

function strictValue(text: string, takeTtl?: (text: string) => void): string {
  const fields = parseFields(text);
  onlyFields(fields, takeTtl === undefined ? ["value"] : ["value", "ttl"]);
  const ttl = fields.get("ttl");
  if (ttl !== undefined) takeTtl?.(ttl);
  const value = fields.get("value");
  if (value === undefined) {
    throw invalidField("value", 'The field "value" is missing; send {"value": …}.');
  }
  return value;
}

/** Returns the value if it can be stored. Otherwise throws `too_large` or `invalid_request`. */
export function checkValue(value: string, maxValueBytes: number): string {
  checkValueSize({ value }, maxValueBytes);
  const reason = findUnkeepable(value);
  if (reason !== undefined) {
    throw invalidField("value", `The value can't be stored exactly: ${reason}.`);
  }
  return value;
}

/** Returns the raw text of each field of a JSON object. */
export function parseFields(text: string): Map<string, string> {
  if (text.length <= PARSED_LENGTH_MAX) parseObject(text);
  else if (!/^\s*\{/.test(text) || !isJson(text)) {
    throw invalidRequest("The body is not a valid JSON object; check its syntax.");
  }
  return memberTexts(text);
}

/** Throws `invalid_request` for anything but a JSON object. */
export function parseObject(text: string): object {
  if (text.trim() === "") throw invalidRequest("The body is empty; send a JSON object.");
  let parsed: unknown;
  try {
    parsed = JSON.parse(text);
  } catch (error) {
    if (text.includes("\0")) {
      throw invalidRequest(
        "The body contains NUL bytes and may be UTF-16; send JSON text encoded as UTF-8.",
      );
    }
    if (FORM.test(text)) throw invalidRequest("The body is a form; send a JSON object instead.");
    const reason = error instanceof Error ? error.message.slice(0, 120) : "";
    throw invalidRequest(`The body is not JSON (${reason}); send a JSON object.`);
  }
  if (isObject(parsed)) return parsed;
  throw invalidRequest("The body must be a JSON object.");
}

/** Throws `invalid_request` for the first field that is not allowed. */
export function onlyFields(fields: { keys(): Iterable<string> }, allowed: readonly string[]): void {
  for (const field of fields.keys()) {
    if (!allowed.includes(field)) {
      throw invalidField(
        field.slice(0, 64),
        `The field ${JSON.stringify(field.slice(0, 64))} is unknown; known: ${allowed.join(", ")}.`,
      );
    }
  }
}
