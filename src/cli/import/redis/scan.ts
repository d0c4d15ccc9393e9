/** Reads the strings of one Redis server with their TTLs, a few megabytes at a time. */

import { TTL_MS_MAX } from "../../../api/transaction.ts";
import { fromBytes, type JsonValue } from "../../../base/value-bytes.ts";
import { keyBytesProblem } from "../check-entries.ts";
import type { RedisCommand, RedisConnection } from "./connection.ts";

const SCAN_COUNT = "1000";
/** Values are fetched in groups of about this size. */
const FETCH_BYTES = 4 * 1024 * 1024;
/** The highest MAX_VALUE_BYTES that a node can have; larger values are not even fetched. */
const VALUE_BYTES_MAX = 64 * 1024 * 1024;
const RECENT_KEYS = 20_000;
const PTTL = { missing: -2, persistent: -1 };

export const VALUE_TOO_LARGE = "the value is larger than MAX_VALUE_BYTES";

/** The result of reading a key that SCAN returned. */
export type ScannedKey = { readonly key: Buffer } & (
  | {
      readonly kind: "string";
      readonly stored: JsonValue;
      /** On the clock of `performance.now()`; undefined if the key has no TTL. */
      readonly expiresAtMs: number | undefined;
    }
  | { readonly kind: "unsupported"; readonly reason: string }
  /** Expired or deleted before its value was read. */
  | { readonly kind: "gone" }
);

/** Yields every key that exists throughout the scan, a group at a time. */
export async function* scanKeys(redis: RedisConnection): AsyncGenerator<ScannedKey[]> {
  const isNew = duplicateFilter();
  let cursor = "0";
  do {
    const [next, page] = (await redis.call("scan", cursor, "COUNT", SCAN_COUNT)) as [
      Buffer,
      Buffer[],
    ];
    cursor = next.toString();
    yield* readPage(redis, page.filter(isNew));
  } while (cursor !== "0");
}

/**
 * SCAN repeats keys when Redis shrinks its hash table, and then those just before the cursor.
 * Remembering the recent keys is enough to drop them; one that slips through is written twice.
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

async function* readPage(redis: RedisConnection, keys: Buffer[]): AsyncGenerator<ScannedKey[]> {
  const lengths = await redis.pipeline(keys.map((key) => ["strlen", key]));
  const otherTypes: Buffer[] = [];
  const unsupported: ScannedKey[] = [];
  let [group, groupBytes] = [[] as Buffer[], 0];
  for (const [index, key] of keys.entries()) {
    if (isWrongType(lengths[index])) {
      otherTypes.push(key);
      continue;
    }
    const length = Number(redis.expect(lengths[index]));
    const reason = keyBytesProblem(key) ?? (length > VALUE_BYTES_MAX ? VALUE_TOO_LARGE : undefined);
    if (reason !== undefined) {
      unsupported.push({ kind: "unsupported", key, reason });
      continue;
    }
    if (groupBytes + length > FETCH_BYTES) {
      yield await readStrings(redis, group);
      [group, groupBytes] = [[], 0];
    }
    group.push(key);
    groupBytes += length;
  }
  yield await readStrings(redis, group);
  yield unsupported.concat(await readTypes(redis, otherTypes));
}

async function readStrings(redis: RedisConnection, keys: Buffer[]): Promise<ScannedKey[]> {
  // PTTL comes second: a key that expires in between must not look like one without a TTL.
  const replies = await redis.pipeline(
    keys.flatMap((key): RedisCommand[] => [
      ["get", key],
      ["pttl", key],
    ]),
  );
  const nowMs = performance.now();
  return keys.map((key, index): ScannedKey => {
    const reply = replies[2 * index];
    if (isWrongType(reply)) return { kind: "unsupported", key, reason: "no longer a string" };
    const value = redis.expect(reply) as Buffer | null;
    const ttlMs = Number(redis.expect(replies[2 * index + 1]));
    if (value === null || ttlMs === PTTL.missing) return { kind: "gone", key };
    if (ttlMs > TTL_MS_MAX) {
      return { kind: "unsupported", key, reason: "the TTL is longer than ten years" };
    }
    const expiresAtMs = ttlMs === PTTL.persistent ? undefined : nowMs + ttlMs;
    return { kind: "string", key, stored: fromBytes(value), expiresAtMs };
  });
}

async function readTypes(redis: RedisConnection, keys: Buffer[]): Promise<ScannedKey[]> {
  const types = await redis.pipeline(keys.map((key) => ["type", key]));
  return keys.map((key, index) => {
    const type = String(redis.expect(types[index]));
    return type === "none"
      ? { kind: "gone", key }
      : { kind: "unsupported", key, reason: `type ${type}` };
  });
}

function isWrongType(reply: unknown): boolean {
  return reply instanceof Error && reply.message.startsWith("WRONGTYPE");
}
