/**
 * Typed values. A value is stored in the form in which it was written, and converted only when it
 * is read through the other protocol.
 *
 * | type | written by | `value` holds | HTTP shows | Redis shows |
 * |---|---|---|---|---|
 * | none | HTTP, counters | JSON text | the JSON | a string's contents, or else the JSON |
 * | `string` | Redis | bytes | a string if it is text, or else base64 | the bytes |
 * | `bytes` | HTTP with `?raw` | bytes | base64 | the bytes |
 *
 * Bytes are held as a *byte string*, with one Latin-1 character per byte. The runtime stores such a
 * string as those bytes, and creates one much faster than a buffer.
 */

import type { StringOrBytes } from "#base/encoding/received-bytes.ts";
import { holdsUtf8, type TextBytes, toByteString, utf8Length } from "#base/encoding/utf8.ts";
import { hasManyControls, type JsonValue, textIn, unquoted } from "#base/encoding/value-bytes.ts";
import type { CollectionType } from "#base/keyspace/collection-types.ts";
import { parseMetadata } from "../collections/metadata.ts";

/**
 * The type of a value that is not JSON. For a collection, the stored value is its metadata. The
 * same is true for `chunks`, a large string in parts, but clients never see that type.
 */
export type ValueType = "string" | "bytes" | "chunks" | CollectionType;

export function hasMetadata(type: ValueType | undefined): boolean {
  return type !== undefined && type !== "string" && type !== "bytes";
}

export function isCollection(type: ValueType | undefined): type is CollectionType {
  return hasMetadata(type) && type !== "chunks";
}

/** Bytes that are read a part at a time, such as a byte string. */
export interface Sliced {
  readonly length: number;
  slice(from: number, to: number): string;
}

/** Bytes as either a sliceable string or a buffer, whichever avoids a copy. */
export type Bytes = Sliced | TextBytes;

/** Like `slice` of a byte string, for offsets that are not negative. */
export function sliceOf(bytes: Bytes, from: number, to: number): string {
  return bytes instanceof Uint8Array ? bytes.toString("latin1", from, to) : bytes.slice(from, to);
}

export interface Value {
  /** The stored value. Undefined if there is none, as in a tombstone. */
  readonly value: string | undefined;
  /** The value's type, or undefined if the value is JSON text. */
  readonly type?: ValueType | undefined;
}

export interface PresentValue extends Value {
  readonly value: string;
}

/** A value on its way into the store. Only a `string` or `bytes` may be undecoded. */
export interface NewValue {
  readonly value: StringOrBytes;
  readonly type?: ValueType | undefined;
}

/** What HTTP shows of a collection in place of its metadata. Undefined for other values. */
export function summaryOf({ value = "", type }: Partial<Value>) {
  return isCollection(type) ? { type, size: parseMetadata(value).size } : undefined;
}

/** The value as HTTP shows it. A missing value is `null`, and a collection is its summary. */
export function toJson({ value = "null", type }: Partial<Value>): JsonValue {
  if (type === undefined) return { value };
  if (isCollection(type)) return { value: JSON.stringify(summaryOf({ value, type })) };
  const text = type === "string" ? textIn(value) : undefined;
  return text === undefined
    ? { value: `"${btoa(value)}"`, raw: true }
    : { value: JSON.stringify(text) };
}

export function fromJson({ value, raw }: JsonValue): PresentValue {
  if (!raw) return { value };
  return { value: atob(unquoted(value)), type: "bytes" };
}

/**
 * Returns the value in a JSON object of the HTTP API, from its `base64` or `value` field. `members`
 * has the JSON text of each field.
 */
export function valueIn(members: ReadonlyMap<string, string>): Value {
  const base64 = members.get("base64");
  return base64 ? fromJson({ value: base64, raw: true }) : { value: members.get("value") };
}

/** The value as Redis shows it, as a byte string. */
export function bytesOf({ value = "", type }: Partial<Value>): string {
  return type === undefined ? toByteString(unquoted(value)) : value;
}

/** Whether HTTP is known to show the value as JSON rather than as base64. */
export function isText({ value = "", type }: Value | NewValue): boolean {
  if (type !== "string") return type === undefined;
  if (typeof value !== "string") return false;
  // Every plain SET calls this function, so it checks the bytes without decoding them.
  return holdsUtf8(value) && !hasManyControls(value);
}

/** The size that MAX_VALUE_BYTES limits: that of the value as Redis shows it. */
export function sizeOf({ value, type }: NewValue): number {
  if (type !== undefined || typeof value !== "string") return value.length;
  const text = unquoted(value);
  // A lone surrogate has no UTF-8 form, so measure the JSON text, which has it as an escape.
  return utf8Length(text.isWellFormed() ? text : value);
}

/**
 * Returns the form in which to store JSON text. That is the text itself, unless a string's quotes
 * and escapes take it beyond the limit. The string's contents are then stored as bytes.
 */
export function storedJson(value: string, maxValueBytes: number): PresentValue {
  const fits = 3 * value.length <= maxValueBytes || utf8Length(value) <= maxValueBytes;
  return fits ? { value } : { value: bytesOf({ value }), type: "string" };
}
