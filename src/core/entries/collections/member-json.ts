/**
 * A member as JSON, in HTTP responses, backups, exports and the `load` operation. The Descriptor of
 * the collection's type names the JSON fields, and this file converts their contents.
 */

import { toByteString } from "#base/encoding/utf8.ts";
import { hasManyControls, textIn } from "#base/encoding/value-bytes.ts";
import {
  type CollectionType,
  DESCRIPTORS,
  hasIds,
  hasPositions,
  type MemberPart,
  type NameForm,
  type ValueForm,
} from "#base/keyspace/collection-types.ts";
import { formatDuration, readMs } from "#base/text/duration.ts";
import { formatRecord, GROUP_TAG, parseRecord } from "./group-records.ts";
import { type CollectionMember, SCORE_LENGTH } from "./member-entry.ts";
import { fromSortable, toSortable } from "./sortable.ts";
import {
  areJoinedFields,
  formatId,
  idNameFromJson,
  idOfName,
  isIdName,
  joinFields,
  MIN_ID,
  nameOfId,
  splitFields,
} from "./stream-entry.ts";

/**
 * A member with its remaining TTL instead of an expiry time, because the group clock means nothing
 * outside its group.
 */
export interface TimedMember extends CollectionMember {
  readonly ttlMs?: number | undefined;
}

/** Converts between JSON and the byte string that is stored. */
interface Form {
  toJson(stored: string): unknown;
  /** Returns undefined if the JSON has the wrong shape. */
  fromJson(json: unknown): string | undefined;
  isValid(stored: string): boolean;
  /** Returns the bytes that count toward MAX_VALUE_BYTES. Absent if none do. */
  limited?(stored: string): string;
}

/**
 * The largest position of a list element. Beyond it, a double could not represent the next position
 * for a push.
 */
const POSITION_MAX = 2 ** 52;

const FORMS: Readonly<Record<NameForm | ValueForm, Form>> = {
  bytes: {
    toJson: bytesToJson,
    fromJson: bytesFromJson,
    isValid: () => true,
    limited: (stored) => stored,
  },
  score: {
    toJson: (stored) => scoreToJson(fromSortable(stored)),
    fromJson: (json) =>
      numberFromJson(json === "inf" ? Infinity : json === "-inf" ? -Infinity : json),
    isValid: (stored) => !Number.isNaN(numberIn(stored)),
  },
  // A list element without a position gets an empty name, and is appended to the list.
  position: {
    toJson: fromSortable,
    fromJson: (json) => (json === undefined ? "" : numberFromJson(json)),
    isValid: (stored) => stored === "" || Math.abs(numberIn(stored)) <= POSITION_MAX,
  },
  id: {
    toJson: (stored) => formatId(idOfName(stored)),
    fromJson: idNameFromJson,
    isValid: (stored) => isIdName(stored) && stored !== nameOfId(MIN_ID),
  },
  fields: {
    toJson: (stored) => splitFields(stored).map(hasManyControls(stored) ? base64Of : bytesToJson),
    fromJson: fieldsFromJson,
    isValid: areJoinedFields,
    limited: (stored) => splitFields(stored).join(""),
  },
};

/**
 * Converts a member to JSON. A list element's position is included only with `placed`, which is for
 * readers that may get the members out of order.
 */
export function memberToJson(type: CollectionType, member: TimedMember, placed = false) {
  if (isRecord(type, member)) return convertNames(parseRecord(member), bytesToJson);
  const { name, value } = DESCRIPTORS[type];
  const json: Record<string, unknown> = {};
  if (placed || !hasPositions(type)) json[name.field] = FORMS[name.form].toJson(member.name);
  if (value !== undefined) json[value.field] = FORMS[value.form].toJson(member.value);
  if (member.ttlMs !== undefined) json.ttl = formatDuration(member.ttlMs);
  return json;
}

/**
 * Parses a member from JSON. Returns undefined if the JSON is not a valid member of this type, or
 * has extra fields.
 */
export function memberFromJson(type: CollectionType, json: unknown): TimedMember | undefined {
  if (typeof json !== "object" || json === null) return undefined;
  if (type === "hash" && "ttl" in json) {
    const { ttl, ...rest } = json;
    const member = memberFromJson(type, rest);
    const ttlMs = readMs(ttl);
    return member && (ttl === null || (ttlMs ?? 0) >= 1) ? { ...member, ttlMs } : undefined;
  }
  if (hasIds(type) && "group" in json) return recordFromJson(json);
  const parts = DESCRIPTORS[type];
  const isKnown = (field: string) => field === parts.name.field || field === parts.value?.field;
  const read = ({ field, form }: MemberPart<keyof typeof FORMS>) =>
    FORMS[form].fromJson((json as Record<string, unknown>)[field]);
  const name = read(parts.name);
  const value = parts.value === undefined ? "" : read(parts.value);
  if (name === undefined || value === undefined || !Object.keys(json).every(isKnown))
    return undefined;
  return isWellFormed(type, { name, value }) ? { name, value } : undefined;
}

/** Whether the member is valid for this type, so that `memberFromJson` could have returned it. */
export function isWellFormed(type: CollectionType, member: CollectionMember): boolean {
  if (isRecord(type, member)) {
    const again = formatRecord({ ...parseRecord(member) });
    return again?.name === member.name && again.value === member.value;
  }
  const { name, value } = DESCRIPTORS[type];
  const isValue =
    value === undefined ? member.value === "" : FORMS[value.form].isValid(member.value);
  return isValue && FORMS[name.form].isValid(member.name);
}

/** The strings of a member that MAX_VALUE_BYTES limits. */
export function partsOf(type: CollectionType, member: CollectionMember): string[] {
  if (isRecord(type, member)) return [];
  const { name, value } = DESCRIPTORS[type];
  const parts = [
    FORMS[name.form].limited?.(member.name),
    value && FORMS[value.form].limited?.(member.value),
  ];
  return parts.filter((part) => part !== undefined);
}

/** Whether the member is a record of a stream's consumer groups, and not a stream entry. */
export function isRecord(type: CollectionType, { name }: CollectionMember): boolean {
  return hasIds(type) && name.startsWith(GROUP_TAG);
}

/**
 * Returns an example of a valid member, for the error message about JSON that `memberFromJson` has
 * refused.
 */
export function exampleFor(type: CollectionType, json: unknown): string {
  const has = (field: string) => field in Object(json);
  const { example } = DESCRIPTORS[type];
  if (has("ttl") && type === "hash") return example.replace("}", ', "ttl": "30s"}');
  if (has("ttl")) return `${example} (only the fields of a hash can have a ttl)`;
  if (!hasIds(type) || !has("group")) return example;
  const rest = has("id")
    ? '"id":"5-0","consumer":"c","deliveredAtMs":0,"deliveries":1'
    : has("consumer")
      ? '"consumer":"c","seenAtMs":0'
      : '"lastId":"5-0"';
  return `{"group":"g",${rest}}, with names of at most 1,024 bytes`;
}

function recordFromJson(json: { group: unknown }): CollectionMember | undefined {
  const member = formatRecord(convertNames(json, bytesFromJson));
  const known = member ? parseRecord(member) : {};
  return Object.keys(json).every((field) => Object.hasOwn(known, field)) ? member : undefined;
}

function convertNames<Name>(
  record: { group: Name; consumer?: Name },
  convert: (name: Name) => unknown,
): Record<string, unknown> {
  const consumer = record.consumer !== undefined && { consumer: convert(record.consumer) };
  return { ...record, group: convert(record.group), ...consumer };
}

/** Converts a byte string to a JSON string if it is text, and otherwise to `{base64}`. */
export function bytesToJson(bytes: string): string | { readonly base64: string } {
  return textIn(bytes) ?? base64Of(bytes);
}

function base64Of(bytes: string) {
  return { base64: btoa(bytes) };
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

function numberFromJson(json: unknown): string | undefined {
  return typeof json === "number" && !Number.isNaN(json) ? toSortable(json) : undefined;
}

function numberIn(stored: string): number {
  return stored.length === SCORE_LENGTH ? fromSortable(stored) : Number.NaN;
}

function fieldsFromJson(json: unknown): string | undefined {
  const fields = Array.isArray(json) ? json.map(bytesFromJson) : [];
  return fields.every((field) => field !== undefined) ? joinFields(fields) : undefined;
}
