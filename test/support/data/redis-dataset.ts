/**
 * Random data of every type and encoding for a server on the Redis protocol, and a server's data in
 * a form that tests can compare. All strings here are byte strings.
 */
import { Redis } from "ioredis";
import { randomBelow } from "#base/random.ts";
import { createSeededRandom } from "#playground/simulation/seeded-random.ts";
import { HOST } from "../processes/free-port.ts";
import { comparable, type Unordered } from "./member-order.ts";

type Command = readonly (string | number)[];
/** A port on this machine. */
export type ServerAddress =
  number | { readonly port: number; readonly password?: string; readonly tls?: { ca: string } };

export interface DatasetOptions {
  readonly seed?: number;
  /** How many small keys of each type there are, besides those for each encoding and limit. */
  readonly keysPerType?: number;
  /** The members of the one large collection of each type. Above 2,000, it has several parts. */
  readonly largeSize?: number;
  /** Needs Redis 7.4 or Valkey 9. */
  readonly hasFieldTtls?: boolean;
  /** Needs Redis 7.0. The default is true. */
  readonly hasLibraries?: boolean;
  readonly databases?: readonly number[];
}

/** No TTL ends before this time, which is in the year 2100. */
const FAR_MS = 4_102_444_800_000;
const INTEGERS = [7, 8, 12, 15, 23, 31, 53, 63].flatMap((bits) =>
  [-1n, 0n].flatMap((step) => [`${2n ** BigInt(bits) + step}`, `${step - 2n ** BigInt(bits)}`]),
);
const ALMOST_INTEGERS = ["", "0", "-1", "12", "13", "007", "-0", "+1", "1.0", " 1"];
/** Around each size at which a length, or the size after a listpack's element, gets longer. */
const LENGTHS = [63, 64, 125, 126, 253, 254, 4095, 4096, 16377, 16378, 16379, 16383, 16384, 70_000];
const SCORES = ["inf", "-inf", "0", "1e300", "-2.5e-300", "0.1", "9007199254740993", "-17"];

/** The same options give the same commands. */
export function datasetCommands(options: DatasetOptions = {}): Command[] {
  const { seed = 1, keysPerType = 12, largeSize = 2_100, databases = [0, 1, 15] } = options;
  const random = createSeededRandom(seed);
  const below = (limit: number) => randomBelow(random, limit);
  const pick = <T>(items: readonly T[]) => items[below(items.length)] as T;
  const bytes = (length: number) => Buffer.from(times(length, () => below(256))).toString("latin1");
  const word = () => {
    const kind = below(4);
    if (kind === 0) return pick([...INTEGERS, ...ALMOST_INTEGERS]);
    return kind === 1 ? bytes(1 + below(3)).repeat(below(20)) : bytes(below(20));
  };
  const commands: Command[] = [];
  const expiry = () => FAR_MS + below(2 ** 30);

  const fillers: Record<string, (key: string, words: string[]) => void> = {
    string: (key, words) => commands.push(["SET", key, words.join("")]),
    list: (key, words) => commands.push(["RPUSH", key, ...words]),
    set: (key, words) => commands.push(["SADD", key, ...words]),
    zset: (key, words) => {
      const score = () => (below(3) === 0 ? pick(SCORES) : (below(2e6) - 1e6) / pick([1, 7]));
      commands.push(["ZADD", key, ...words.flatMap((name) => [score(), name])]);
    },
    hash: (key, words) => {
      // A value that is overwritten could make a small hash large for a moment, and end its order.
      const fields = new Map(words.map((name) => [name, pick(words)]));
      commands.push(["HSET", key, ...[...fields].flat()]);
      if (!options.hasFieldTtls || (words.length < 100 && below(2) === 0)) return;
      const expiries = times(2, expiry);
      // In a large hash, only the last part has TTLs.
      for (const name of words.slice(-1 - below(5))) {
        commands.push(["HPEXPIREAT", key, pick(expiries), "FIELDS", 1, name]);
      }
    },
    stream: (key, words) => {
      let ms = pick([0, 1_700_000_000_000]);
      const ids = words.map((_, at) => {
        const step = pick([0, 0, 1, 5_000, 2 ** 33]);
        ms += step;
        return step === 0 ? `${ms}-${at + 1}` : `${ms}-0`;
      });
      for (const [at, value] of words.entries()) {
        const fields = below(4) === 0 ? [word(), value, "b", word()] : ["a", value];
        commands.push(["XADD", key, ids[at] as string, ...fields]);
      }
      for (const group of times(below(3) + Number(words.length > 100), (n) => word() + n)) {
        commands.push(["XGROUP", "CREATE", key, group, "0"]);
        commands.push(["XGROUP", "CREATECONSUMER", key, group, "idle"]);
        for (const consumer of times(below(4), word)) {
          const count = 1 + below(Math.ceil(words.length / 2));
          commands.push([
            "XREADGROUP",
            "GROUP",
            group,
            consumer,
            "COUNT",
            count,
            "STREAMS",
            key,
            ">",
          ]);
        }
        commands.push(["XACK", key, group, pick(ids)]);
        commands.push(["XCLAIM", key, group, "idle", 0, pick(ids), "RETRYCOUNT", 70, "JUSTID"]);
      }
      // A rewritten append-only file loses the pending entries that were deleted.
      commands.push(["XADD", key, `${ms + 1}-0`, "a", "deleted"], ["XDEL", key, `${ms + 1}-0`]);
      if (below(2) === 0) commands.push(["XADD", key, `${ms + 2}-0`, "a", "last"]);
    },
  };

  for (const [type, fill] of Object.entries(fillers)) {
    const samples = [
      ...times(keysPerType, () => times(1 + below(pick([1, 8, 40])), word)),
      ...[3, 6, 8].map((widths) => INTEGERS.slice(0, 4 * widths - 3)),
      // Real servers can't read each other's streams if a value has this size.
      LENGTHS.filter((length) => type !== "stream" || length !== 16378).map((length) =>
        below(2) === 0 ? bytes(length) : "z".repeat(length),
      ),
      times(largeSize, (n) => word() + n),
    ];
    for (const [n, words] of samples.entries()) {
      const key = `${type}:${n}:${word()}`;
      commands.push(["SELECT", pick(databases)]);
      fill(key, words);
      if (below(3) === 0) commands.push(["PEXPIREAT", key, expiry()]);
    }
  }
  commands.push(["SELECT", databases[0] ?? 0], ["SET", "", "the empty key"], ...SPECIAL_STREAMS);
  for (const text of [...INTEGERS, ...ALMOST_INTEGERS]) commands.push(["SET", `n${text}`, text]);
  if (options.hasLibraries ?? true) {
    for (const name of ["first", "second"]) {
      const body = `redis.register_function('${name}', function() return ${below(100)} end)`;
      commands.push(["FUNCTION", "LOAD", `#!lua name=${name}\n${body}`]);
    }
  }
  return commands;
}

const SPECIAL_STREAMS: readonly Command[] = [
  ["XGROUP", "CREATE", "stream:new", "group", "$", "MKSTREAM"],
  ["XADD", "stream:emptied", "MAXLEN", 0, "5-5", "a", "b"],
  ...times(5, (n) => ["XADD", "stream:trimmed", "MAXLEN", 2, `${n + 1}-1`, "a", n]),
  ["XADD", "stream:wide", "1-18446744073709551615", "a", "b", "a", "c"],
  ["XADD", "stream:wide", "9223372036854775809-0", "a", "b"],
  ["XADD", "stream:wide", "18446744073709551615-18446744073709551614", "a", "b"],
  ["XGROUP", "CREATE", "stream:wide", "group", "0"],
  ["XREADGROUP", "GROUP", "group", "consumer", "STREAMS", "stream:wide", ">"],
];

export async function fillServer(server: ServerAddress, options?: DatasetOptions): Promise<void> {
  await runCommands(server, datasetCommands(options));
}

/** Sends the commands on a new connection, and returns the replies. Throws for an error reply. */
export async function runCommands(server: ServerAddress, commands: readonly Command[]) {
  using connection = connect(server);
  return await connection.all(commands);
}

export interface DumpedKey {
  readonly type: string;
  /** -1 if it has no TTL. */
  readonly expiresAtMs: number;
  readonly value: unknown;
}

export interface Dump {
  /** By database and key, as in `0:name`. */
  readonly keys: Record<string, DumpedKey>;
  /** The sources, sorted. */
  readonly libraries: string[];
}

/**
 * For Redis from 7.0, Valkey and kvnode. It leaves out when a consumer was last seen, which an
 * append-only file does not keep. `keysIn` replaces KEYS, which a partitioned cluster refuses.
 */
export async function dumpServer(
  server: ServerAddress,
  unordered: Unordered = {},
  keysIn?: (database: number) => Promise<string[]> | undefined,
): Promise<Dump> {
  using connection = connect(server);
  const keys: Dump["keys"] = {};
  const hasFieldTtls = await connection.one(["HPEXPIRETIME", "?", "FIELDS", 1, "?"]).then(
    () => true,
    (error: Error) => !/unknown command/.test(error.message),
  );
  for (let db = 0; db < 16; db++) {
    await connection.one(["SELECT", db]);
    const dumpKey = async (key: string) => {
      const type = await connection.one<string>(["TYPE", key]);
      const expiresAtMs = await connection.one<number>(["PEXPIRETIME", key]);
      const value = await dumpValue(connection, { key, type, hasFieldTtls }, unordered);
      return [`${db}:${key}`, { type, expiresAtMs, value }] as const;
    };
    const names = (await (keysIn?.(db) ?? connection.one<string[]>(["KEYS", "*"]))).sort();
    Object.assign(keys, Object.fromEntries(await Promise.all(names.map(dumpKey))));
  }
  const libraries = await connection.one<unknown[][]>(["FUNCTION", "LIST", "WITHCODE"]);
  return { keys, libraries: libraries.map((it) => String(fieldsOf(it).library_code)).sort() };
}

async function dumpValue(
  { one }: ReturnType<typeof connect>,
  { key, type, hasFieldTtls }: { key: string; type: string; hasFieldTtls: boolean },
  unordered: Unordered,
): Promise<unknown> {
  if (type === "string") return await one(["GET", key]);
  if (type === "list") return await one(["LRANGE", key, 0, -1]);
  if (type === "set") return comparable(await one<string[]>(["SMEMBERS", key]), unordered);
  if (type === "zset") {
    const scored = pairsOf(await one<string[]>(["ZRANGE", key, 0, -1, "WITHSCORES"]));
    return scored.map(([name, score]) => [name, Number(score.replace("inf", "Infinity"))]);
  }
  if (type === "hash") {
    const fields = pairsOf(await one<string[]>(["HGETALL", key]));
    const names = fields.map(([name]) => name);
    const ask = ["HPEXPIRETIME", key, "FIELDS", names.length, ...names];
    const expiries = hasFieldTtls ? await one<number[]>(ask) : [];
    const timed = fields.map((field, at) => [...field, expiries[at] ?? -1] as const);
    return comparable(timed, unordered);
  }
  const stream = fieldsOf(await one(["XINFO", "STREAM", key, "FULL", "COUNT", 0]));
  return {
    entries: stream.entries,
    history: ["last-generated-id", "max-deleted-entry-id", "entries-added"].map((it) => stream[it]),
    groups: (stream.groups as unknown[][]).map(fieldsOf).map((group) => ({
      name: group.name,
      lastId: group["last-delivered-id"],
      entriesRead: group["entries-read"],
      pending: group.pending,
      consumers: (group.consumers as unknown[][]).map((consumer) => fieldsOf(consumer).name),
    })),
  };
}

function connect(server: ServerAddress) {
  const address = typeof server === "number" ? { port: server } : server;
  const redis = new Redis({ host: HOST, ...address, protocol: 2, retryStrategy: () => null });
  // The commands fail too.
  redis.on("error", () => {});
  const one = async <T>([name, ...words]: Command) => {
    const args = words.map((word) => Buffer.from(String(word), "latin1"));
    // In uppercase, ioredis leaves the arguments and replies of hashes as they are.
    return textOf(await redis.callBuffer(String(name), args)) as T;
  };
  const all = (commands: readonly Command[]) => Promise.all(commands.map(one));
  return { one, all, [Symbol.dispose]: () => redis.disconnect() };
}

function textOf(reply: unknown): unknown {
  if (Array.isArray(reply)) return reply.map(textOf);
  return Buffer.isBuffer(reply) ? reply.toString("latin1") : reply;
}

function pairsOf<T>(items: readonly T[]): [T, T][] {
  return times(items.length / 2, (n) => [items[2 * n] as T, items[2 * n + 1] as T]);
}

function fieldsOf(reply: unknown[]): Record<string, unknown> {
  return Object.fromEntries(pairsOf(reply));
}

function times<T>(length: number, make: (index: number) => T): T[] {
  return Array.from({ length }, (_, index) => make(index));
}
