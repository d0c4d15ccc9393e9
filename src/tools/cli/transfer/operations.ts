/** Turns entries into the operations of batches: a `put`, or the `load`s of a collection. */

import type { CollectionType } from "#base/keyspace/collection-types.ts";
import { readMs } from "#base/text/duration.ts";
import { partsOf } from "#core/entries/collections/member-json.ts";
import { type HistoryJson, historyIn } from "#core/entries/collections/stream-history.ts";
import { sizeOf } from "#core/entries/formats/value.ts";
import { inParts } from "#server/redis-files/parts.ts";
import type { BulkOperation } from "./bulk-writer.ts";
import { earliestExpiryOf, parseMember, withExpiry } from "./expiry.ts";

export interface Contents<Members = readonly string[]> extends HistoryJson {
  readonly type: CollectionType;
  /** As JSON text, in order; see entries/collections/member-json.ts. */
  readonly members: Members;
}

export interface StoredEntry {
  readonly key: string;
  /** JSON text, or base64 in a JSON string for raw bytes. */
  readonly value: string;
  readonly raw?: true;
  /** In the API's format, such as `30s`. In an export, the result of `untilText`. */
  readonly ttl?: string | undefined;
  /** A Unix time, instead of `ttl`. */
  readonly expiresAtMs?: number | undefined;
  /** Set for a collection, whose `value` is `null`. */
  readonly collection?: Contents;
}

export function putOperation(
  entry: Omit<StoredEntry, "collection"> & Pick<CollectionKey, "db">,
): BulkOperation {
  const { db, key, value, raw, ttl, expiresAtMs } = entry;
  const put = `{"put":${JSON.stringify(key)},"${raw ? "base64" : "value"}":${value}}`;
  if (ttl === undefined) return { db, key, text: withExpiry(put, expiresAtMs), expiresAtMs };
  const text = (ageMs: number) => withTtl(put, ttlLeft(ttl, ageMs));
  const expiring = { text, correction: text };
  return { db, key, text: withTtl(put, ttl), expiring };
}

export function deleteOperation({ db, key }: Omit<CollectionKey, "type">): BulkOperation {
  return { db, key, text: `{"delete":${JSON.stringify(key)}}`, effect: "deletes" };
}

/**
 * Returns the TTL that is left after `ageMs`. An expired TTL becomes 1 ms, so that the write still
 * replaces any older value of the key.
 */
function ttlLeft(ttl: string, ageMs: number): string {
  const ttlMs = readMs(ttl);
  if (ttlMs === undefined) return ttl;
  return `${Math.max(1, Math.ceil(ttlMs - ageMs))}ms`;
}

/** Everything but the key, as members of a JSON object. */
export function fieldsOf({ value, raw, ttl }: StoredEntry): string {
  const expiry = ttl === undefined ? "" : `,"ttl":${JSON.stringify(ttl)}`;
  return `"${raw ? "base64" : "value"}":${value}${expiry}`;
}

export interface CollectionKey {
  readonly db?: number | undefined;
  readonly key: string;
  readonly type: CollectionType;
}

export interface Chunk extends HistoryJson {
  /** As JSON text. */
  readonly members: readonly string[];
  /** The first chunk replaces the key. */
  readonly isFirst: boolean;
  /**
   * The key's TTL. Like a stream's history, it belongs in the last chunk, so that the key can't
   * expire while it is written.
   */
  readonly ttl?: string | undefined;
  readonly expiresAtMs?: number | undefined;
}

/** Matches the TTLs in the JSON of a `load`. User data can't match, as its quotes are escaped. */
const TTL_IN_LOAD = /(?<=[,{]"ttl":")[^"]+/g;

export function loadOperation({ db, key, type }: CollectionKey, chunk: Chunk): BulkOperation {
  const { members, isFirst, ttl, expiresAtMs } = chunk;
  const textOf = (members: readonly string[], replace?: true) => {
    const head = JSON.stringify({
      load: key,
      type,
      replace,
      ...historyIn(chunk),
      ttl,
      expiresAtMs,
    });
    return `${head.slice(0, -1)},"members":[${members.join(",")}]}`;
  };
  const text = textOf(members, isFirst || undefined);
  const operation: BulkOperation = {
    db,
    key,
    text,
    members: members.length,
    expiresAtMs,
    ...(!isFirst && { continues: true, effect: "extends" }),
    fieldExpiryMs: type === "hash" ? earliestExpiryOf(members) : undefined,
  };
  if (text.search(TTL_IN_LOAD) < 0) return operation;
  const aged = (text: string, ageMs: number) =>
    text.replace(TTL_IN_LOAD, (it) => ttlLeft(it, ageMs));
  const expiring = {
    text: (ageMs: number) => aged(text, ageMs),
    // Only hash fields have their own TTLs, so only they are resent. A list would get duplicates.
    correction: (ageMs: number) => aged(textOf(type === "hash" ? members : []), ageMs),
  };
  return { ...operation, expiring };
}

function withTtl(operation: string, ttl: string): string {
  return `${operation.slice(0, -1)},"ttl":"${ttl}"}`;
}

/** Yields the `load` operations of a collection, at least one. They must be applied in order. */
export function* loadOperations(
  entry: Omit<CollectionKey, "type"> & Pick<StoredEntry, "ttl" | "expiresAtMs">,
  { type, members: all, ...history }: Contents<Iterable<string>>,
): Generator<BulkOperation> {
  const target = { ...entry, type };
  for (const { members, isFirst, isLast } of chunksOf(all)) {
    const last = isLast && { ttl: entry.ttl, expiresAtMs: entry.expiresAtMs, ...history };
    yield loadOperation(target, { members, isFirst, ...last });
  }
}

/** The size of the value as MAX_VALUE_BYTES counts it. */
export function valueBytesOf({ value, raw }: Pick<StoredEntry, "value" | "raw">): number {
  return raw ? Buffer.byteLength(JSON.parse(value), "base64") : sizeOf({ value });
}

/** The member with the longest string, and the size of that string as MAX_VALUE_BYTES counts it. */
export function largestMemberOf({ type, members }: Contents<Iterable<string>>) {
  let largest: { bytes: number; member: string | undefined } = { bytes: 0, member: undefined };
  for (const member of members) {
    if (Buffer.byteLength(member) <= largest.bytes) continue;
    const parsed = parseMember(type, member);
    for (const { length: bytes } of parsed ? partsOf(type, parsed) : []) {
      if (bytes > largest.bytes) largest = { bytes, member };
    }
  }
  return largest;
}

export function chunksOf(members: Iterable<string>) {
  return inParts(members, (text) => text.length);
}
