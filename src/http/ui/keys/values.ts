/** The types of values. To add one, extend `Value`; the compiler then names each switch. */
import {
  type CollectionType,
  DESCRIPTORS,
  describeCollection,
} from "../../../base/collection-types.ts";
import { count } from "../../../base/words.ts";
import { type Bytes, fromBase64, toHex } from "./hex.ts";
import { shorten } from "./wording.ts";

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
  if (base64 !== undefined) return { type: "bytes", bytes: fromBase64(JSON.parse(base64)) };
  const json = members.get("value");
  return json === undefined ? undefined : fromJson(json);
}

/** The value that valid JSON without surrounding white space stands for. */
export function fromJson(json: string): Plain {
  if (json.startsWith('"')) return { type: "string", text: JSON.parse(json) };
  return { type: "json", text: json };
}

/** The size in bytes. That of a string does not include quotes or escapes. */
export function sizeOf(value: Plain): number {
  switch (value.type) {
    case "string":
    case "json":
      return new TextEncoder().encode(value.text).length;
    case "bytes":
      return value.bytes.length;
  }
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
