/** Reading request bodies: bounded, strict UTF-8, JSON with fields as raw text. */
import { type KvError, refusal } from "../../base/errors.ts";
import { findUnkeepable, memberTexts } from "../../base/json-text.ts";
import type { BodyBudget } from "./body-budget.ts";
import { decompress, KNOWN_ENCODINGS } from "./content-encoding.ts";

/** Room in a body for everything but the value: field names, white space, an escaped key. */
const BODY_OVERHEAD_BYTES = 16 * 1024;

/** Announced bodies up to this are received whole, which is quicker, and are not counted. */
const SMALL_BODY_BYTES = 64 * 1024;

const strictUtf8 = new TextDecoder("utf-8", { fatal: true });

/** `{"value": …}` and nothing before it, which is what nearly every client sends. */
const VALUE_FIELD_FIRST = /^[ \t\n\r]*\{[ \t\n\r]*"value"[ \t\n\r]*:/;
const LAST_BRACE_AND_SPACE = /^\}[ \t\n\r]*$/;

/** The most ordinary body: a value that is a string of ASCII without escapes. It may be kept. */
const PLAIN_STRING_BODY = /^\{"value": ?"[ !#-[\]-~]*"\}$/;
/** Where a string value can begin at the earliest. */
const PLAIN_STRING_FROM = '{"value":'.length;
/** Above this length parsing is quicker than matching. */
const PLAIN_STRING_BODY_MAX = 512;

/** How forms begin: `name=value`, or the boundary before the first part. */
const FORM = /^(?:[\w.%+-]+=|--)/;

/** What bounds a body. */
export interface BodyLimits {
  /** Longest value, in bytes of JSON text as UTF-8. */
  readonly maxValueBytes: number;
  readonly bodies: BodyBudget;
}

/** A 400 `invalid_request`; nothing was applied. */
export function invalidRequest(message: string, details?: Record<string, unknown>): KvError {
  return refusal("invalid_request", message, details);
}

function tooLarge(maxValueBytes: number): KvError {
  return refusal(
    "too_large",
    `The value is larger than ${maxValueBytes} bytes of JSON text; send a smaller one.`,
    { maxValueBytes },
  );
}

/**
 * Reads a body that carries at most one value, as text; an absent body is the empty text.
 * Rejects with `too_large` without reading where the length is announced, `overloaded` where too
 * much is being received, and `invalid_request` for bytes that are not UTF-8 or a body that ends
 * early. A small body takes one promise behind the runtime's own.
 */
export function readBody(request: Request, limits: BodyLimits): Promise<string> {
  return readBytes(request, limits, (bytes) => textOf(bytes, limits, request));
}

/** As `readBody`, of a body that is kept byte for byte. */
export function readRawBody(request: Request, limits: BodyLimits): Promise<Buffer> {
  return readBytes(request, limits, (bytes) => {
    const buffer = Buffer.from(bytes as Uint8Array);
    if (buffer.length > limits.maxValueBytes) throw tooLarge(limits.maxValueBytes);
    return buffer;
  });
}

function readBytes<T>(
  request: Request,
  limits: BodyLimits,
  make: (bytes: Uint8Array | ArrayBuffer) => T,
): Promise<T> {
  const limitBytes = limits.maxValueBytes + BODY_OVERHEAD_BYTES;
  const announced = request.headers.get("content-length");
  const announcedBytes = announced === null ? Number.NaN : Number(announced);
  if (announcedBytes > limitBytes) return Promise.reject(tooLarge(limits.maxValueBytes));
  if (announcedBytes <= SMALL_BODY_BYTES) {
    return request.arrayBuffer().then(make, failCutOff);
  }
  if (request.body === null) return Promise.resolve(new Uint8Array()).then(make);
  return readStream(request.body, limitBytes, limits).then(make);
}

/** Compressed JSON is never UTF-8, so a body that is needs no second look. */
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
  const { maxValueBytes } = limits;
  const bytes = decompress(new Uint8Array(packed), encoding, maxValueBytes + BODY_OVERHEAD_BYTES);
  if (bytes === "too large") throw tooLarge(maxValueBytes);
  if (bytes !== undefined) return bytes;
  throw invalidRequest(
    `The body is not what its Content-Encoding says, ${JSON.stringify(encoding.slice(0, 64))}; ` +
      `send it as it is, or as ${KNOWN_ENCODINGS}.`,
  );
}

async function readStream(
  stream: ReadableStream<Uint8Array>,
  limitBytes: number,
  { maxValueBytes, bodies }: BodyLimits,
): Promise<Uint8Array> {
  const chunks: Uint8Array[] = [];
  let size = 0;
  const reader = stream.getReader();
  try {
    for (;;) {
      const { done, value } = await reader.read().catch(failCutOff);
      if (done) return Buffer.concat(chunks, size);
      if (size + value.byteLength > limitBytes) throw tooLarge(maxValueBytes);
      bodies.take(value.byteLength, size);
      size += value.byteLength;
      chunks.push(value);
    }
  } catch (error) {
    reader.cancel().catch(() => {});
    throw error;
  } finally {
    bodies.release(size);
  }
}

function failCutOff(): never {
  throw invalidRequest("The body ended early; send all of it.");
}

/**
 * The value's JSON text, byte for byte, from a canonical body `{"value": …}`. Throws
 * `invalid_request` or `too_large`. `takeTtl` gets the text of a field "ttl" if there is one.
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

/** Most bodies in one step: what stands between the first colon and the last brace is the value. */
function quickValue(text: string): string | undefined {
  const start = VALUE_FIELD_FIRST.exec(text)?.[0].length;
  if (start === undefined) return undefined;
  const end = text.lastIndexOf("}");
  if (end < start) return undefined;
  if (end !== text.length - 1 && !LAST_BRACE_AND_SPACE.test(text.slice(end))) return undefined;
  const slice = text.slice(start, end);
  try {
    JSON.parse(slice);
  } catch {
    return undefined;
  }
  return slice.trim();
}

function strictValue(text: string, takeTtl?: (text: string) => void): string {
  const fields = parseFields(text);
  onlyFields(fields, takeTtl === undefined ? ["value"] : ["value", "ttl"]);
  const ttl = fields.get("ttl");
  if (ttl !== undefined) takeTtl?.(ttl);
  const value = fields.get("value");
  if (value === undefined) {
    throw invalidRequest('The field "value" is missing; send {"value": …}.', { field: "value" });
  }
  return value;
}

/** Gives the value's text back if it may be kept; else throws `too_large` or `invalid_request`. */
export function checkValue(value: string, maxValueBytes: number): string {
  const mayBeTooLarge = value.length * 3 > maxValueBytes;
  if (mayBeTooLarge && Buffer.byteLength(value) > maxValueBytes) throw tooLarge(maxValueBytes);
  const reason = findUnkeepable(value);
  if (reason !== undefined) {
    throw invalidRequest(`The value can't be kept exactly: ${reason}.`, { field: "value" });
  }
  return value;
}

/** The raw texts of a JSON object's fields by name. Throws `invalid_request` for anything else. */
export function parseFields(text: string): Map<string, string> {
  if (text.trim() === "") throw invalidRequest("The body is empty; send a JSON object.");
  let parsed: unknown;
  try {
    parsed = JSON.parse(text);
  } catch (error) {
    if (text.includes("\0")) {
      throw invalidRequest("The body holds NULs, as UTF-16 does; send JSON text encoded as UTF-8.");
    }
    if (FORM.test(text)) throw invalidRequest("The body is a form; send a JSON object instead.");
    const reason = error instanceof Error ? error.message.slice(0, 120) : "";
    throw invalidRequest(`The body is not JSON (${reason}); send a JSON object.`);
  }
  if (typeof parsed !== "object" || parsed === null || Array.isArray(parsed)) {
    throw invalidRequest("The body must be a JSON object.");
  }
  return memberTexts(text);
}

/** Throws `invalid_request` for the first field that the call does not know. */
export function onlyFields(fields: ReadonlyMap<string, string>, allowed: readonly string[]): void {
  for (const field of fields.keys()) {
    if (!allowed.includes(field)) {
      throw invalidRequest(
        `The field ${JSON.stringify(field.slice(0, 64))} is unknown; known: ${allowed.join(", ")}.`,
        { field: field.slice(0, 64) },
      );
    }
  }
}
