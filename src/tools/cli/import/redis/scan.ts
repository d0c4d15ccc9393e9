/** Reads the keys of one Redis server with their TTLs, a few megabytes at a time. */

import { type JsonValue, VALUE_BYTES_MAX, valueFromBytes } from "#base/encoding/value-bytes.ts";
import { COLLECTION_TYPES, type CollectionType, hasIds } from "#base/keyspace/collection-types.ts";
import { keyBytesProblem } from "../check-entries.ts";
import {
  COUNT,
  type Page,
  type Position,
  pageCommand,
  parsePage,
  SMALL_BYTES,
  type SourceKey,
  startOf,
} from "./collection-pages.ts";
import { isKeyChanged, type RedisCommand, type RedisConnection } from "./connection.ts";
import { expiryReaderOf, readFieldExpiries } from "./expiry-times.ts";
import { streamPartsOf } from "./group-pages.ts";
import { fetchBytesFor } from "./source-memory.ts";

const SCAN_COUNT = 1_000;
const RECENT_KEYS = 20_000;

export const VALUE_TOO_LARGE = "the value is larger than MAX_VALUE_BYTES";

interface LiveKey {
  readonly key: Buffer;
  /** A Unix time; undefined if the key has no TTL. */
  readonly expiresAtMs: number | undefined;
}

export interface ScannedCollection extends LiveKey, ReturnType<typeof streamPartsOf> {
  readonly kind: "collection";
  readonly type: CollectionType;
  /** The members are fetched as they are needed, after the first page. */
  readonly first: Page;
  readonly fetch: (from: Position) => Promise<Page>;
}

export type ScannedKey =
  | (LiveKey & { readonly kind: "string"; readonly stored: JsonValue })
  | ScannedCollection
  | { readonly kind: "unsupported"; readonly key: Buffer; readonly reason: string }
  /** The key got another type between two reads. */
  | { readonly kind: "changed"; readonly key: Buffer; readonly reason: string }
  /** Expired or deleted before its value was read. */
  | { readonly kind: "gone"; readonly key: Buffer };

type Sized = Pick<SourceKey, "key" | "bytes">;

/** Yields every key that exists throughout the scan, a group at a time. */
export async function* scanKeys(redis: RedisConnection): AsyncGenerator<ScannedKey[]> {
  for await (const keys of scanNames(redis)) yield* readKeys(redis, keys);
}

/** Like `scanKeys`, for only the names, in pages of about SCAN_COUNT. A page may be empty. */
export async function* scanNames(redis: RedisConnection) {
  const isNew = duplicateFilter();
  let cursor = "0";
  do {
    const reply = await redis.call("scan", cursor, "COUNT", `${SCAN_COUNT}`);
    const [next, page] = reply as [Buffer, Buffer[]];
    cursor = next.toString();
    yield page.filter(isNew);
  } while (cursor !== "0");
}

/**
 * Returns a test of whether a key is new. SCAN repeats keys when Redis shrinks its hash table, but
 * only those just before the cursor. Remembering the recent keys is enough to drop them; one that
 * slips through is written twice.
 */
export function duplicateFilter(): (key: Buffer) => boolean {
  let [older, recent] = [new Set<string>(), new Set<string>()];
  return (key) => {
    const name = key.toString("latin1");
    if (recent.has(name) || older.has(name)) return false;
    if (recent.size === RECENT_KEYS) [older, recent] = [recent, new Set()];
    recent.add(name);
    return true;
  };
}

/**
 * Yields each of these keys once, a group at a time. Each result is yielded as soon as it is read.
 * The caller may copy any key between two groups, so a result that was held back could overwrite a
 * newer copy.
 */
export async function* readKeys(
  redis: RedisConnection,
  keys: Buffer[],
): AsyncGenerator<ScannedKey[]> {
  if (keys.length === 0) return;
  const lengths = await redis.pipeline([
    ...keys.map((key): RedisCommand => ["strlen", key]),
    ["info", "memory"],
  ]);
  const fetchBytes = fetchBytesFor(lengths.pop());
  const otherTypes: Buffer[] = [];
  const unsupported: ScannedKey[] = [];
  const strings: Sized[] = [];
  for (const [index, key] of keys.entries()) {
    if (isKeyChanged(lengths[index])) {
      otherTypes.push(key);
      continue;
    }
    const bytes = Number(redis.expect(lengths[index]));
    if (bytes <= VALUE_BYTES_MAX) strings.push({ key, bytes });
    else unsupported.push({ kind: "unsupported", key, reason: VALUE_TOO_LARGE });
  }
  if (unsupported.length > 0) yield unsupported;
  for (const group of inGroups(strings, fetchBytes)) yield await readStrings(redis, group);
  const { sources, others } = await findCollections(redis, otherTypes);
  if (others.length > 0) yield others;
  for (const group of inGroups(sources, fetchBytes)) {
    yield await readCollections(redis, group, fetchBytes);
  }
}

function* inGroups<Key extends Sized>(keys: Key[], fetchBytes: number): Generator<Key[]> {
  let start = 0;
  let total = 0;
  for (const [at, { bytes = SMALL_BYTES }] of keys.entries()) {
    if (at > start && total + bytes > fetchBytes) {
      yield keys.slice(start, at);
      [start, total] = [at, 0];
    }
    total += bytes;
  }
  if (keys.length > 0) yield keys.slice(start);
}

async function readStrings(redis: RedisConnection, keys: Sized[]): Promise<ScannedKey[]> {
  const expiry = await expiryReaderOf(redis);
  // The expiry comes second: a key that expires in between must not look like one without a TTL.
  const replies = await redis.pipeline(
    keys.flatMap(({ key }): RedisCommand[] => [
      ["get", key],
      [expiry.command, key],
    ]),
  );
  return keys.map(({ key }, index): ScannedKey => {
    const reply = replies[2 * index];
    if (isKeyChanged(reply)) return { kind: "changed", key, reason: "no longer a string" };
    const value = redis.expect(reply) as Buffer | null;
    const expiresAtMs = expiry.read(replies[2 * index + 1]);
    if (value === null || expiresAtMs === null) return { kind: "gone", key };
    return problemOf(key) ?? { kind: "string", key, stored: valueFromBytes(value), expiresAtMs };
  });
}

async function findCollections(redis: RedisConnection, keys: Buffer[]) {
  const replies = await redis.pipeline(
    keys.flatMap((key): RedisCommand[] => [
      ["type", key],
      ["memory", "usage", key, "SAMPLES", `${COUNT.most}`],
    ]),
  );
  const others: ScannedKey[] = [];
  const sources: SourceKey[] = [];
  for (const [index, key] of keys.entries()) {
    const name = String(redis.expect(replies[2 * index]));
    const usage = replies[2 * index + 1];
    const type = COLLECTION_TYPES.find((each) => each === name);
    if (name === "none") others.push({ kind: "gone", key });
    else if (name === "string") others.push({ kind: "changed", key, reason: "now a string" });
    else if (type === undefined) others.push({ kind: "unsupported", key, reason: `type ${name}` });
    else sources.push({ key, type, bytes: typeof usage === "number" ? usage : undefined });
  }
  return { sources, others };
}

async function readCollections(
  redis: RedisConnection,
  sources: SourceKey[],
  fetchBytes: number,
): Promise<ScannedKey[]> {
  const expiry = await expiryReaderOf(redis);
  const commands = sources.map((source): RedisCommand[] => [
    pageCommand(source, startOf(source)),
    [expiry.command, source.key],
    ...(hasIds(source.type) ? [["xinfo", "stream", source.key] as const] : []),
  ]);
  const replies = await redis.pipeline(commands.flat());
  const read = sources.map((source, index) => {
    const [page, time, info = []] = replies.splice(0, commands[index]?.length);
    return collectionOf(redis, source, { page, info, expiresAtMs: expiry.read(time) }, fetchBytes);
  });
  const pages = read.flatMap((it) => ("first" in it ? { key: it.key, page: it.first } : []));
  await readFieldExpiries(redis, pages);
  return read;
}

function collectionOf(
  redis: RedisConnection,
  source: SourceKey,
  {
    page,
    info,
    expiresAtMs,
  }: { page: unknown; info: unknown; expiresAtMs: number | null | undefined },
  fetchBytes: number,
): ScannedKey {
  const { key, type } = source;
  if (expiresAtMs === null) return { kind: "gone", key };
  const problem = problemOf(key);
  if (problem !== undefined) return problem;
  if ([page, info].some(isKeyChanged))
    return { kind: "changed", key, reason: `no longer a ${type}` };
  return {
    kind: "collection",
    key,
    type,
    first: parsePage(type, redis.expect(page), startOf(source), fetchBytes),
    async fetch(from) {
      const page = parsePage(
        type,
        await redis.call(...pageCommand(source, from)),
        from,
        fetchBytes,
      );
      await readFieldExpiries(redis, [{ key, page }]);
      return page;
    },
    ...streamPartsOf(redis, key, redis.expect(info)),
    expiresAtMs,
  };
}

function problemOf(key: Buffer): ScannedKey | undefined {
  const reason = keyBytesProblem(key);
  return reason === undefined ? undefined : { kind: "unsupported", key, reason };
}
