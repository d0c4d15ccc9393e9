/**
 * The types of values. To add a type, extend `Value`. The compiler then reports each switch that
 * needs a new case.
 */
import {
  type CollectionType,
  DESCRIPTORS,
  describeCollection,
} from "#base/keyspace/collection-types.ts";
import { count } from "#base/text/words.ts";
import { type Bytes, toHex } from "./hex.ts";

/** A value that the console can edit. */
export type Plain =
  | { readonly type: "string"; readonly text: string }
  /** Any other JSON, exactly as it was written. */
  | { readonly type: "json"; readonly text: string }
  | { readonly type: "bytes"; readonly bytes: Bytes };

/** A collection without its members. */
export interface Collection {
  readonly type: "collection";
  readonly kind: CollectionType;
  readonly size: number;
}

export type Value = Plain | Collection;

const PLAIN_NAMES = { string: "String", json: "JSON", bytes: "Bytes" };

export function typeNameOf(value: Value): string {
  if (value.type !== "collection") return PLAIN_NAMES[value.type];
  return DESCRIPTORS[value.kind].nouns[0].replace(/^./, (first) => first.toUpperCase());
}

/** Reads the value from the members of a response or event. Undefined for a delete. */
export function valueIn(members: ReadonlyMap<string, string>): Value | undefined {
  const kind = members.get("type");
  if (kind !== undefined) {
    return { type: "collection", kind: JSON.parse(kind), size: Number(members.get("size")) };
  }
  const base64 = members.get("base64");
  if (base64 !== undefined)
    return { type: "bytes", bytes: Uint8Array.fromBase64(JSON.parse(base64)) };
  const json = members.get("value");
  return json === undefined ? undefined : fromJson(json);
}

/** The value that valid JSON without surrounding white space stands for. */
export function fromJson(json: string): Plain {
  if (json.startsWith('"')) return { type: "string", text: JSON.parse(json) };
  return { type: "json", text: json };
}

/**
 * Treats a string with control characters as bytes. A sparse bitmap is often valid UTF-8, but a
 * browser would draw it as boxes.
 */
export function asShown(value: Value): Value {
  const isBinary = value.type === "string" && /[^\t\n\r -~\x80-\uffff]/.test(value.text);
  return isBinary ? { type: "bytes", bytes: new TextEncoder().encode(value.text) } : value;
}

/** The value's size in bytes. A string's quotes and escapes do not count. */
export function sizeOf(value: Plain): number {
  return (value.type === "bytes" ? value.bytes : new TextEncoder().encode(value.text)).length;
}

/** The start of a value, for one line of a table. */
export function previewOf(value: Value): string {
  switch (value.type) {
    case "string":
      return JSON.stringify(shorten(value.text, 200));
    case "json":
      return shorten(value.text, 200);
    case "collection":
      return `(${describeCollection(value.kind, value.size)})`;
    case "bytes": {
      const more = value.bytes.length > 16 ? " …" : "";
      return `${count(value.bytes.length, "byte")}: ${toHex(value.bytes.subarray(0, 16))}${more}`;
    }
  }
}

/** Truncates a string to `most` characters, including a final `…`. */
export function shorten(text: string, most: number): string {
  // A character has at most two code units, and the text may have millions.
  const characters = [...text.slice(0, 2 * most + 1)];
  return characters.length <= most ? text : `${characters.slice(0, most - 1).join("")}…`;
}

/** Rounds a remaining TTL for a list: `30 s`, `30 min`, `3 days`. */
export function timeLeft(ms: number): string {
  const seconds = Math.max(0, ms / 1_000);
  if (seconds < 120) return `${Math.ceil(seconds)} s`;
  if (seconds < 7_200) return `${Math.round(seconds / 60)} min`;
  if (seconds < 172_800) return `${Math.round(seconds / 3_600)} h`;
  return `${Math.round(seconds / 86_400)} days`;
}

/** A remaining TTL in its two largest units: `42 s`, `29 min 59 s`, `2 d 23 h`. */
export function countdown(ms: number): string {
  const seconds = Math.max(0, Math.ceil(ms / 1_000));
  const [minutes, hours] = [Math.floor(seconds / 60), Math.floor(seconds / 3_600)];
  if (minutes === 0) return `${seconds} s`;
  if (hours === 0) return `${minutes} min ${seconds % 60} s`;
  if (hours < 24) return `${hours} h ${minutes % 60} min`;
  return `${Math.floor(hours / 24)} d ${hours % 24} h`;
}
