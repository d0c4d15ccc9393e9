/**
 * An entry's *body*: everything but its key and version, as bytes. The store, frames and node
 * files hold the same bytes, so a follower copies a body without decoding it.
 *
 * | bytes | content |
 * |---|---|
 * | 1 | the type: 0 tombstone, 1 JSON, 2 string, 3 bytes; metadata of 4–8 a collection, 16 chunks |
 * | 1 | flags: 1 has an expiry time, 2 has a client version |
 * | 8 | the expiry time, if flagged |
 * | 16 | the client version's epoch and sequence, if flagged |
 * | rest | the value; JSON is UTF-8 |
 *
 * Numbers are little-endian doubles.
 */

import { isUtf8Between, type TextBytes, utf8Length } from "#base/encoding/utf8.ts";
import { COLLECTION_TYPES } from "#base/keyspace/collection-types.ts";
import { ID_LENGTH, parseMetadata } from "../collections/metadata.ts";
import type { Entry, Write } from "./entry.ts";
import type { ValueType } from "./value.ts";
import type { Version } from "./version.ts";

export const TOMBSTONE_TYPE = 0;
export const JSON_TYPE = 1;
const STRING_TYPE = 2;
const BYTES_TYPE = 3;
const TYPES: (ValueType | undefined)[] = [
  undefined,
  undefined,
  "string",
  "bytes",
  ...COLLECTION_TYPES,
];
// The numbers 9 to 15 are reserved for further collection types.
TYPES[16] = "chunks";

const HAS_EXPIRY = 1;
const HAS_VERSION = 2;

const FIXED_BYTES = 2;
const EXPIRY_BYTES = 8;
const VERSION_BYTES = 16;
const HEADER_BYTES_MAX = FIXED_BYTES + EXPIRY_BYTES + VERSION_BYTES;

export function bodyLength({ value, type, expiresAtMs, clientVersion }: Write): number {
  if (value === undefined) return FIXED_BYTES;
  const expiry = expiresAtMs === undefined ? 0 : EXPIRY_BYTES;
  const version = clientVersion === undefined ? 0 : VERSION_BYTES;
  const isJson = type === undefined && typeof value === "string";
  return FIXED_BYTES + expiry + version + (isJson ? utf8Length(value) : value.length);
}

/** An upper bound for the length of the body, without scanning the value. */
export function bodyLengthMax({ value = "", type }: Write): number {
  // A UTF-16 unit takes at most three bytes.
  return HEADER_BYTES_MAX + (type === undefined ? 3 : 1) * value.length;
}

/** Writes the body into a buffer that has room for it, and returns where it ends. */
export function writeBody(write: Write, to: TextBytes, start: number): number {
  const { value, type, expiresAtMs, clientVersion } = write;
  let at = start + FIXED_BYTES;
  if (value === undefined) {
    to[start] = TOMBSTONE_TYPE;
    to[start + 1] = 0;
    return at;
  }
  let flags = 0;
  if (expiresAtMs !== undefined) {
    flags |= HAS_EXPIRY;
    at = to.writeDoubleLE(expiresAtMs, at);
  }
  if (clientVersion !== undefined) {
    flags |= HAS_VERSION;
    at = to.writeDoubleLE(clientVersion.sequence, to.writeDoubleLE(clientVersion.epoch, at));
  }
  to[start] =
    type === undefined ? JSON_TYPE : type === "string" ? STRING_TYPE : TYPES.indexOf(type);
  to[start + 1] = flags;
  if (typeof value !== "string") return value.writeTo(to, at);
  if (value === "") return at;
  const room = to.length - at;
  return (
    at + (type === undefined ? to.utf8Write(value, at, room) : to.latin1Write(value, at, room))
  );
}

export interface BodyBytes {
  readonly bytes: TextBytes;
  readonly bodyStart: number;
  readonly bodyEnd: number;
}

export function entryOfBody(body: BodyBytes, key: string, { epoch, sequence }: Version): Entry {
  const { bytes, bodyStart } = body;
  return {
    key,
    value: storedValueIn(body),
    type: typeAt(bytes, bodyStart),
    expiresAtMs: expiryAt(bytes, bodyStart),
    clientVersion: clientVersionAt(bytes, bodyStart),
    epoch,
    sequence,
  };
}

export function storedValueIn({ bytes, bodyStart, bodyEnd }: BodyBytes): string | undefined {
  const type = bytes[bodyStart];
  if (type === TOMBSTONE_TYPE) return undefined;
  const start = valueStartAt(bytes, bodyStart);
  return type === JSON_TYPE ? bytes.utf8Slice(start, bodyEnd) : bytes.latin1Slice(start, bodyEnd);
}

/** The stored value, without a copy. */
export function valueBytesIn({ bytes, bodyStart, bodyEnd }: BodyBytes): TextBytes {
  return bytes.subarray(valueStartAt(bytes, bodyStart), bodyEnd) as TextBytes;
}

/** Returns the size of the body, or for a string in chunks the size of the whole string. */
export function wholeBytesIn(body: BodyBytes): number {
  const isChunked = typeAt(body.bytes, body.bodyStart) === "chunks";
  return isChunked
    ? parseMetadata(storedValueIn(body) as string).bytes
    : body.bodyEnd - body.bodyStart;
}

export function typeAt(bytes: TextBytes, start: number): ValueType | undefined {
  return TYPES[bytes[start] as number];
}

export function hasMetadataAt(bytes: TextBytes, start: number): boolean {
  return (bytes[start] as number) > BYTES_TYPE;
}

/** Whether the body is neither a tombstone nor metadata. */
export function isWholeValueAt(bytes: TextBytes, start: number): boolean {
  return bytes[start] !== TOMBSTONE_TYPE && !hasMetadataAt(bytes, start);
}

export function valueStartAt(bytes: TextBytes, start: number): number {
  const flags = bytes[start + 1] as number;
  const expiry = flags & HAS_EXPIRY ? EXPIRY_BYTES : 0;
  return start + FIXED_BYTES + expiry + (flags & HAS_VERSION ? VERSION_BYTES : 0);
}

/** The expiry time of the body that starts here, if it has one. */
export function expiryAt(bytes: TextBytes, start: number): number | undefined {
  const has = (bytes[start + 1] as number) & HAS_EXPIRY;
  return has ? bytes.readDoubleLE(start + FIXED_BYTES) : undefined;
}

/** The client version of the body that starts here, if it has one. */
export function clientVersionAt(bytes: TextBytes, start: number): Version | undefined {
  if (((bytes[start + 1] as number) & HAS_VERSION) === 0) return undefined;
  const at = valueStartAt(bytes, start) - VERSION_BYTES;
  return { epoch: bytes.readDoubleLE(at), sequence: bytes.readDoubleLE(at + 8) };
}

/** Whether bytes from outside this process are a valid body that this build understands. */
export function isValidBody({ bytes, bodyStart, bodyEnd }: BodyBytes): boolean {
  if (bodyEnd - bodyStart < FIXED_BYTES) return false;
  const type = bytes[bodyStart] as number;
  const flags = bytes[bodyStart + 1] as number;
  if (type === TOMBSTONE_TYPE) return flags === 0 && bodyEnd === bodyStart + FIXED_BYTES;
  const valueStart = valueStartAt(bytes, bodyStart);
  if (!(type in TYPES) || flags > (HAS_EXPIRY | HAS_VERSION) || valueStart > bodyEnd) return false;
  for (let at = bodyStart + FIXED_BYTES; at < valueStart; at += 8) {
    const number = bytes.readDoubleLE(at);
    if (!(number >= 0 && number <= Number.MAX_SAFE_INTEGER)) return false;
  }
  if (type > BYTES_TYPE) return bodyEnd - valueStart >= ID_LENGTH;
  return type !== JSON_TYPE || isUtf8Between(bytes, valueStart, bodyEnd);
}
