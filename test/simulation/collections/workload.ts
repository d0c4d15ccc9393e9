/** The requests of the collection clients. */

import type { Random } from "#base/random.ts";
import type { Operation } from "#core/contracts/requests/operations.ts";
import type { Transaction } from "#core/contracts/requests/transaction.ts";
import { INLINE_LENGTH } from "#core/entries/collections/member-entry.ts";
import { CHUNK_BYTES, CHUNKED_ABOVE } from "#core/entries/formats/chunks.ts";
import { createStream } from "#playground/simulation/draw.ts";
import { commandOf } from "#server/redis/commands/table/table.ts";
import { between, chance, logUniform, pick } from "../draw.ts";

/**
 * Two lists, a set, a hash and a sorted set, until one is renamed or overwritten. A run with a
 * loss has three more. The last two are the lists of the blocked clients.
 */
export function collectionKeysOf({ losesWrites }: { readonly losesWrites?: boolean }): string[] {
  const more = losesWrites ? ["events", "text", "spare"] : [];
  return ["jobs", "active", "tags", "fields", "due", ...more, "queue", "taken"];
}

export interface CollectionParameters {
  /** 0 disables them. */
  readonly clients: number;
  /** The mean pause between two bursts of one client. */
  readonly thinkMs: number;
  /** The fraction of operations on a whole key, such as DEL, SET, RENAME and a TTL. */
  readonly wholeShare: number;
  /** Whether there are blocked clients too. */
  readonly blocks: boolean;
  /** Whether their queue is a stream instead of a list. */
  readonly streams: boolean;
  /** Whether the first two keys hold strings in chunks instead of lists. */
  readonly strings: boolean;
  /** The fraction of the operations on members that are about the TTL of a field. */
  readonly fieldTtlShare: number;
}

export function drawCollections(seed: number): CollectionParameters {
  const random = createStream(seed, "collection parameters");
  const clients = chance(random, 0.6) ? 0 : between(random, 1, 3);
  return {
    clients,
    thinkMs: logUniform(random, 30, 300),
    wholeShare: pick(random, [0.03, 0.15, 0.4]),
    blocks: clients > 0 && chance(random, 0.8),
    streams: chance(random, 0.5),
    strings: chance(random, 0.3),
    fieldTtlShare: pick(random, [0, 0, 0.15, 0.5]),
  };
}

export interface Drawing {
  readonly random: Random;
  readonly keys: readonly string[];
  readonly wholeShare: number;
  readonly strings: boolean;
  readonly fieldTtlShare: number;
  /** Returns a number that no earlier call has returned. */
  unique(): number;
}

const TWO_KEYS = ["RPOPLPUSH", "BRPOPLPUSH", "RENAME", "COPY"];
/** The long one turns a packed collection into one entry per member. */
const NAMES = ["a", "b", "c", "d", "e", "f".repeat(INLINE_LENGTH + 1)];

/** A TTL that outlasts a run. */
export const LASTING_MS = 2 ** 41;

/** Counters in a string, in bits. Each spans two chunks, and the last makes the string large. */
export const COUNTERS = [1, 2, 5, CHUNKED_ABOVE / CHUNK_BYTES].map(
  (at) => `${8 * at * CHUNK_BYTES - 24}`,
);

/** A Redis command as the port hands it to the engine. */
export function call(...args: string[]): Operation {
  const at = args[0] === "XGROUP" ? 2 : args.indexOf("STREAMS") + 1 || 1;
  const keys = args.slice(at, at + (TWO_KEYS.includes(args[0] ?? "") ? 2 : 1));
  return {
    do: "call",
    key: keys[0] ?? "",
    keys,
    args,
    writes: commandOf(args).needs === "write",
    protocol: 2,
    database: 0,
    script: undefined,
    grant: undefined,
  };
}

/** Several operations are a MULTI. */
export function requestOf(...operations: Operation[]): Transaction {
  return { conditions: [], operations, unversioned: true };
}

/** Reads each key as each type. */
export function readAll(keys: readonly string[]): Transaction {
  return requestOf(
    ...keys.flatMap((key) => [
      call("LRANGE", key, "0", "-1"),
      call("SMEMBERS", key),
      call("HGETALL", key),
      call("ZRANGE", key, "0", "-1"),
      call("BITFIELD_RO", key, ...COUNTERS.flatMap((offset) => ["GET", "u32", offset])),
    ]),
  );
}

export function drawRequest(drawing: Drawing): Transaction {
  const { random, wholeShare } = drawing;
  const length = chance(random, 0.8) ? 1 : between(random, 2, 3);
  const draw = () => (chance(random, wholeShare) ? onWholeKey(drawing) : onMembers(drawing));
  return requestOf(...Array.from({ length }, draw));
}

/** Only two fields get a TTL, because the model tries each combination of expired ones. */
function onFieldTtl({ random, keys, unique }: Drawing): Operation {
  const hash = keys[3] ?? "";
  const field = ["FIELDS", "1", pick(random, NAMES.slice(0, 2))];
  const ttlMs = `${Math.ceil(logUniform(random, 1, 1_000))}`;
  return pick(random, [
    call("HSETEX", hash, "PX", ttlMs, ...field, `v${unique()}`),
    call("HSETEX", hash, "FNX", "PX", ttlMs, ...field, `v${unique()}`),
    call("HPEXPIRE", hash, ttlMs, ...field),
    call(pick(random, ["HPERSIST", "HGETDEL"]), hash, ...field),
    call("HGETALL", hash),
  ]);
}

function onMembers(drawing: Drawing): Operation {
  const { random, keys, unique, strings, fieldTtlShare } = drawing;
  if (fieldTtlShare > 0 && chance(random, fieldTtlShare)) return onFieldTtl(drawing);
  const [, , set = "", hash = "", zset = ""] = keys;
  const list = () => pick(random, keys.slice(0, 2));
  const names = () => [...new Set([1, 2, 3].map(() => pick(random, NAMES)))];
  const element = () => padded(`e${unique()}`, random);
  const elements = () => Array.from({ length: pick(random, [1, 2, 3, 11]) }, element);
  const add = () => ["INCRBY", "u32", pick(random, COUNTERS), `${between(random, 1, 999)}`];
  if (strings) return call("BITFIELD", list(), ...add(), ...(chance(random, 0.5) ? add() : []));
  return pick(random, [
    () => call("RPUSH", list(), ...elements()),
    () => call("LPUSH", list(), ...elements()),
    () => call("LPOP", list(), pick(random, ["1", "1", "3"])),
    () => call("LPOP", list(), "1"),
    () => call("LSET", list(), `${between(random, 0, 9)}`, element()),
    () => call("RPOPLPUSH", list(), list()),
    () => (chance(random, 0.7) ? call("LRANGE", list(), "0", "-1") : trim(list())),
    () => call(pick(random, ["SADD", "SADD", "SREM"]), set, ...names()),
    () => call("HSET", hash, ...names().flatMap((name) => [name, `v${unique()}`])),
    () => pick(random, [call("HDEL", hash, ...names()), call("HGETALL", hash)]),
    () => call("ZADD", zset, ...names().flatMap((name) => [`${between(random, 1, 9)}`, name])),
    () => call("ZPOPMIN", zset),
  ])();
}

/** Four of most sizes fill a chunk, and the last needs its own entry. */
export function padded(text: string, random: Random): string {
  return text.padEnd(pick(random, [0, 240, 240, 240, 240, 300]), ".");
}

function trim(list: string): Operation {
  return call("LTRIM", list, "-9", "-1");
}

function onWholeKey({ random, keys }: Drawing): Operation {
  const key = pick(random, keys);
  const from = chance(random, 0.8) ? keys.slice(0, 2) : keys;
  const [source, target] = [pick(random, from), pick(random, from)];
  return pick<Operation>(random, [
    { do: "delete", key },
    { do: "delete", key },
    { do: "delete", key },
    { do: "put", key, value: '"plain"' },
    { do: "renew", key, ttlMs: chance(random, 0.8) ? between(random, 1, 300) : null },
    call("RENAME", source, target),
    call("COPY", source, target, "REPLACE"),
  ]);
}
