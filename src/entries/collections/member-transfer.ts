/** What backups, exports and the `load` operation need beyond member-json.ts. */

import { COLLECTION_TYPES, type CollectionType } from "../value.ts";
import { type CollectionMember, SCORE_LENGTH } from "./member-entry.ts";
import { memberFromJson, memberToJson } from "./member-json.ts";
import { KINDS } from "./metadata.ts";
import { fromSortable, toSortable } from "./sortable.ts";
import { formatId, idOfName, MIN_ID, nameOfId, parseId, toStreamEntry } from "./stream-entry.ts";

/** Beyond this, a push could not take the next position. */
const POSITION_MAX = 2 ** 52;

/** For error messages. */
export const MEMBER_FORMS: Readonly<Record<CollectionType, string>> = {
  hash: '{"field": "name", "value": "text"}',
  set: '{"member": "text"}',
  zset: '{"member": "text", "score": 1.5}',
  list: '{"value": "text"}',
  stream: '{"id": "1-0", "fields": ["name", "text"]}',
};

const FIELDS: Readonly<Record<CollectionType, readonly string[]>> = {
  hash: ["field", "value"],
  set: ["member"],
  zset: ["member", "score"],
  list: ["value", "position"],
  stream: ["id", "fields"],
};

export function typeOfId(id: string): CollectionType {
  return COLLECTION_TYPES.find((type) => KINDS[type] === id[0]) as CollectionType;
}

/** Like `memberToJson`, with the `position` of a list's element, so that order does not matter. */
export function placedMemberToJson(type: CollectionType, member: CollectionMember): object {
  const json = memberToJson(type, member);
  return type === "list" ? { position: fromSortable(member.name), ...json } : json;
}

/**
 * The opposite of `placedMemberToJson`. A list's element without a position has an empty name.
 * Returns undefined if the JSON is no member of this type, or has other fields.
 */
export function placedMemberFromJson(
  type: CollectionType,
  json: unknown,
): CollectionMember | undefined {
  const member = memberFromJson(type, json, 0);
  if (member === undefined || !isWellFormed(type, member)) return undefined;
  if (!Object.keys(json as object).every((name) => FIELDS[type].includes(name))) return undefined;
  if (type !== "list") return member;
  const { position } = json as { readonly position?: unknown };
  if (position === undefined) return { name: "", value: member.value };
  return isPosition(position) ? { name: toSortable(position), value: member.value } : undefined;
}

/** The strings of a member that MAX_VALUE_BYTES limits. */
export function partsOf(
  type: CollectionType,
  { name, value }: CollectionMember,
): readonly string[] {
  if (type === "hash") return [name, value];
  if (type === "stream") return [toStreamEntry({ name, value }).fields.join("")];
  return type === "list" ? [value] : [name];
}

/** Whether `placedMemberFromJson` can have returned this member. */
export function isWellFormed(type: CollectionType, { name, value }: CollectionMember): boolean {
  switch (type) {
    case "hash":
      return true;
    case "set":
      return value === "";
    case "zset":
      return value.length === SCORE_LENGTH && !Number.isNaN(fromSortable(value));
    case "list":
      return name === "" || (name.length === SCORE_LENGTH && isPosition(fromSortable(name)));
    case "stream":
      return isStreamName(name) && name !== nameOfId(MIN_ID) && hasStreamFields(value);
  }
}

/** Whether this is the name of a stream's entry. */
export function isStreamName(name: string): boolean {
  return lastIdFromJson(formatId(idOfName(name))) === name;
}

/** Returns `,"lastId":"5-0"` for a stream with this `extra`, and nothing for other types. */
export function lastIdField(type: CollectionType, extra: string): string {
  return type === "stream" ? `,"lastId":"${formatId(parseId(extra) ?? MIN_ID)}"` : "";
}

/** Returns the ID in the form of a member's name, or undefined if it is invalid. */
export function lastIdFromJson(json: unknown): string | undefined {
  const id = typeof json === "string" ? parseId(json) : undefined;
  return id && nameOfId(id);
}

function isPosition(position: unknown): position is number {
  return typeof position === "number" && Math.abs(position) <= POSITION_MAX;
}

function hasStreamFields(value: string): boolean {
  const length = /\d{1,9}:/y;
  let [at, count] = [0, 0];
  for (; at < value.length; count++) {
    length.lastIndex = at;
    const found = length.exec(value)?.[0];
    if (found === undefined) return false;
    at += found.length + Number.parseInt(found, 10);
  }
  return at === value.length && count > 0 && count % 2 === 0;
}
