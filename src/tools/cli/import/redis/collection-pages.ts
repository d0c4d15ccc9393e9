/** Reads the members of a Redis collection in pages, as the JSON texts that `load` takes. */

import {
  type CollectionType,
  DESCRIPTORS,
  hasIds,
  hasPositions,
  type ValueForm,
} from "#base/keyspace/collection-types.ts";
import { bytesToJson } from "#core/entries/collections/member-json.ts";
import { formatId, nextId, parseId } from "#core/entries/collections/stream-entry.ts";
import type { RedisCommand } from "./connection.ts";

/** A page aims at this size, but Redis limits only the number of members. */
const PAGE_UNITS = 1024 * 1024;
export const COUNT = { unknown: 64, most: 2_000 };
/** A collection that takes at most this much of Redis's memory is read in one page. */
export const SMALL_BYTES = 256 * 1024;

export interface Page {
  readonly members: readonly string[];
  /** Where the next page starts. Undefined on the last one. */
  readonly next: Position | undefined;
  /** The names of a hash's fields. */
  readonly fields: readonly Buffer[];
  /** The Unix time at which each of `fields` expires, or 0 if it is gone. Unset if none does. */
  expiresAtMs?: readonly number[];
}

export interface Position {
  /** A scan's cursor, a list's index or a stream's ID. */
  readonly cursor: string;
  readonly count: number;
}

export interface SourceKey {
  readonly key: Buffer;
  readonly type: CollectionType;
  /** The key's size according to MEMORY USAGE. Undefined if the server forbids that command. */
  readonly bytes: number | undefined;
}

/**
 * Returns the first page's position. A large collection starts with a page of one member, because
 * its members may be large too.
 */
export function startOf({ bytes }: SourceKey): Position {
  if (bytes === undefined) return { cursor: "0", count: COUNT.unknown };
  return { cursor: "0", count: bytes > SMALL_BYTES ? 1 : COUNT.most };
}

export function pageCommand({ key, type }: SourceKey, { cursor, count }: Position): RedisCommand {
  const command = DESCRIPTORS[type].importCommand;
  if (hasPositions(type)) return [command, key, cursor, String(Number(cursor) + count - 1)];
  if (hasIds(type)) return [command, key, cursor, "+", "COUNT", String(count)];
  return [command, key, cursor, "COUNT", String(count)];
}

export function parsePage(
  type: CollectionType,
  reply: unknown,
  from: Position,
  fetchBytes: number,
): Page {
  const { json, cursor } = parse(type, reply, from);
  const members = json.map((member) => JSON.stringify(member));
  const pairs = type === "hash" ? (reply as [Buffer, Buffer[]])[1] : [];
  const fields = pairs.filter((_, at) => at % 2 === 0);
  if (cursor === undefined) return { members, fields, next: undefined };
  const units = members.reduce((sum, { length }) => sum + length, 1);
  const pageUnits = Math.min(PAGE_UNITS, fetchBytes);
  const fitting = Math.ceil((Math.max(1, members.length) * pageUnits) / units);
  const count = Math.min(fitting, 4 * from.count, COUNT.most);
  return { members, fields, next: { cursor, count } };
}

function parse(type: CollectionType, reply: unknown, from: Position) {
  const { name, value } = DESCRIPTORS[type];
  const valueFrom = (item: unknown) => value && { [value.field]: VALUES[value.form](item) };
  switch (name.form) {
    case "position": {
      const json = (reply as unknown[]).map(valueFrom);
      const isLast = json.length < from.count;
      return { json, cursor: isLast ? undefined : String(Number(from.cursor) + json.length) };
    }
    case "id": {
      const entries = reply as [id: Buffer, value: unknown][];
      const json = entries.map(([id, item]) => ({ [name.field]: String(id), ...valueFrom(item) }));
      const isLast = json.length < from.count;
      return { json, cursor: isLast ? undefined : idAfter(String(entries.at(-1)?.[0])) };
    }
    case "bytes": {
      const [cursor, items] = reply as [Buffer, Buffer[]];
      const json: object[] = [];
      for (let at = 0; at < items.length; at += value === undefined ? 1 : 2) {
        json.push({ [name.field]: toJson(items[at]), ...valueFrom(items[at + 1]) });
      }
      return { json, cursor: String(cursor) === "0" ? undefined : String(cursor) };
    }
  }
}

const VALUES: Readonly<Record<ValueForm, (item: unknown) => unknown>> = {
  bytes: toJson,
  score: (item) => (String(item).endsWith("inf") ? String(item) : Number(String(item))),
  fields: (item) => (item as unknown[]).map(toJson),
};

/**
 * Returns the next stream ID, or undefined after the highest possible one. Paging needs it, because
 * Redis before 6.2 has no exclusive ranges.
 */
export function idAfter(id: string): string | undefined {
  const last = parseId(id);
  const next = last && nextId(last);
  return next && formatId(next);
}

export function toJson(bytes: unknown) {
  return bytesToJson((bytes as Buffer).toString("latin1"));
}
