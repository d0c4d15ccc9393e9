/**
 * A member as JSON, in HTTP responses, backups and exports.
 *
 * | type | JSON |
 * |---|---|
 * | hash | `{"field", "value"}` |
 * | set | `{"member"}` |
 * | zset | `{"member", "score"}`; the score is a number, `"inf"` or `"-inf"` |
 * | list | `{"value"}` |
 * | stream | `{"id", "fields": [name, value, …]}` |
 */
import { fromByteString, toByteString } from "../../base/utf8.ts";
import type { CollectionType } from "../value.ts";
import type { CollectionMember } from "./member-entry.ts";
import { fromSortable, toSortable } from "./sortable.ts";
import { formatId, fromStreamEntry, parseId, toStreamEntry } from "./stream-entry.ts";

/** Bytes are a string if they are UTF-8. */
export type BytesJson = string | { readonly base64: string };

export type MemberJson =
  | { readonly field: BytesJson; readonly value: BytesJson }
  | { readonly member: BytesJson; readonly score?: number | "inf" | "-inf" }
  | { readonly value: BytesJson }
  | { readonly id: string; readonly fields: readonly BytesJson[] };

export function memberToJson(type: CollectionType, { name, value }: CollectionMember): MemberJson {
  switch (type) {
    case "hash":
      return { field: bytesToJson(name), value: bytesToJson(value) };
    case "set":
      return { member: bytesToJson(name) };
    case "zset":
      return { member: bytesToJson(name), score: scoreToJson(fromSortable(value)) };
    case "list":
      return { value: bytesToJson(value) };
    case "stream": {
      const { id, fields } = toStreamEntry({ name, value });
      return { id: formatId(id), fields: fields.map(bytesToJson) };
    }
  }
}

/**
 * The opposite of `memberToJson`, or undefined if the JSON is no member of this type. `index` is
 * the member's place in its collection, which becomes the position of a list's element.
 */
export function memberFromJson(
  type: CollectionType,
  json: unknown,
  index: number,
): CollectionMember | undefined {
  if (typeof json !== "object" || json === null) return undefined;
  const { field, member, value, score, id, fields } = json as Record<string, unknown>;
  switch (type) {
    case "hash":
      return whole(bytesFromJson(field), bytesFromJson(value));
    case "set":
      return whole(bytesFromJson(member), "");
    case "zset":
      return whole(bytesFromJson(member), scoreFromJson(score));
    case "list":
      return whole(toSortable(index), bytesFromJson(value));
    case "stream":
      return entryFromJson(id, fields);
  }
}

export function bytesToJson(bytes: string): BytesJson {
  return fromByteString(bytes) ?? { base64: btoa(bytes) };
}

/** Returns a byte string, or undefined if the JSON is neither valid text nor valid base64. */
export function bytesFromJson(json: unknown): string | undefined {
  if (typeof json === "string") return json.isWellFormed() ? toByteString(json) : undefined;
  const base64 = (json as { readonly base64?: unknown } | null | undefined)?.base64;
  if (typeof base64 !== "string") return undefined;
  try {
    const bytes = atob(base64);
    return btoa(bytes) === base64 ? bytes : undefined;
  } catch {
    return undefined;
  }
}

function scoreToJson(score: number): number | "inf" | "-inf" {
  return Number.isFinite(score) ? score : score > 0 ? "inf" : "-inf";
}

function scoreFromJson(json: unknown): string | undefined {
  if (json === "inf") return toSortable(Number.POSITIVE_INFINITY);
  if (json === "-inf") return toSortable(Number.NEGATIVE_INFINITY);
  return typeof json === "number" && !Number.isNaN(json) ? toSortable(json) : undefined;
}

function entryFromJson(idJson: unknown, fieldsJson: unknown): CollectionMember | undefined {
  const id = typeof idJson === "string" ? parseId(idJson) : undefined;
  const fields = Array.isArray(fieldsJson) ? fieldsJson.map(bytesFromJson) : [];
  if (id === undefined || fields.length === 0 || fields.length % 2 === 1) return undefined;
  return fields.every((field) => field !== undefined) ? fromStreamEntry({ id, fields }) : undefined;
}

function whole(name: string | undefined, value: string | undefined): CollectionMember | undefined {
  return name === undefined || value === undefined ? undefined : { name, value };
}
