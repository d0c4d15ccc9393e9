/** Reads the members of a Redis collection in pages, as the JSON texts that `load` takes. */
import { bytesToJson } from "../../../entries/collections/member-json.ts";
import { formatId, nextId, parseId } from "../../../entries/collections/stream-entry.ts";
import type { CollectionType } from "../../../entries/value.ts";
import type { RedisCommand, RedisConnection } from "./connection.ts";

/** A page aims at this size, but Redis limits only the number of members. */
const PAGE_UNITS = 1024 * 1024;
const COUNT = { first: 64, most: 2_000 };
const SCANS = { hash: "hscan", set: "sscan", zset: "zscan" } as const;

export interface Page {
  readonly members: readonly string[];
  /** Where the next page starts. Undefined on the last one. */
  readonly next: Position | undefined;
}

export interface Position {
  /** A scan's cursor, a list's index or a stream's ID. */
  readonly cursor: string;
  readonly count: number;
}

export interface Source {
  readonly key: Buffer;
  readonly type: CollectionType;
}

export const START: Position = { cursor: "0", count: COUNT.first };

export function pageCommand({ key, type }: Source, { cursor, count }: Position): RedisCommand {
  if (type === "list") return ["lrange", key, cursor, String(Number(cursor) + count - 1)];
  if (type === "stream") return ["xrange", key, cursor, "+", "COUNT", String(count)];
  return [SCANS[type], key, cursor, "COUNT", String(count)];
}

export function parsePage(type: CollectionType, reply: unknown, from: Position): Page {
  const { json, cursor } = parse(type, reply, from);
  const members = json.map((member) => JSON.stringify(member));
  if (cursor === undefined) return { members, next: undefined };
  const units = members.reduce((sum, { length }) => sum + length, 1);
  const fitting = Math.ceil((Math.max(1, members.length) * PAGE_UNITS) / units);
  return { members, next: { cursor, count: Math.min(fitting, 4 * from.count, COUNT.most) } };
}

export async function fetchPage(redis: RedisConnection, source: Source, from: Position) {
  return parsePage(source.type, await redis.call(...pageCommand(source, from)), from);
}

function parse(type: CollectionType, reply: unknown, from: Position) {
  if (type === "list") {
    const json = (reply as Buffer[]).map((value) => ({ value: toJson(value) }));
    const isLast = json.length < from.count;
    return { json, cursor: isLast ? undefined : String(Number(from.cursor) + json.length) };
  }
  if (type === "stream") {
    const entries = reply as [id: Buffer, fields: Buffer[]][];
    const json = entries.map(([id, fields]) => ({ id: String(id), fields: fields.map(toJson) }));
    return { json, cursor: json.length < from.count ? undefined : idAfter(json.at(-1)?.id) };
  }
  const [cursor, items] = reply as [Buffer, Buffer[]];
  const json: object[] = [];
  for (let at = 0; at < items.length; at += type === "set" ? 1 : 2) {
    const [name, value] = [toJson(items[at] as Buffer), items[at + 1] as Buffer];
    if (type === "hash") json.push({ field: name, value: toJson(value) });
    else json.push(type === "set" ? { member: name } : { member: name, score: scoreOf(value) });
  }
  return { json, cursor: String(cursor) === "0" ? undefined : String(cursor) };
}

/** Redis before 6.2 has no exclusive ranges. Undefined after the highest possible ID. */
function idAfter(id = ""): string | undefined {
  const last = parseId(id);
  const next = last && nextId(last);
  return next && formatId(next);
}

function scoreOf(bytes: Buffer): number | string {
  const text = String(bytes);
  return text.endsWith("inf") ? text : Number(text);
}

function toJson(bytes: Buffer) {
  return bytesToJson(bytes.toString("latin1"));
}
