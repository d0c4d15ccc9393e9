/**
 * Commands on one large collection, or on many small keys. They are encoded as they are sent,
 * because a repeated request would change nothing, and a server need not replicate such a write.
 */
import { type RedisOptions, redis, toCommand, waitCommand } from "./redis.ts";

interface Item {
  /** The position of an existing member; during a fill, that of the next one. */
  readonly index: number;
  readonly member: string;
  /** A number that no earlier request has used. */
  readonly unique: string;
  /** Differs from every earlier value. */
  readonly value: string;
}

/** The fields of a WorkloadSpec that shape these requests. */
interface Shape {
  readonly prefix?: string;
  readonly keys: number;
  readonly valueBytes: number;
  readonly pipeline?: number;
  readonly firstKey?: number;
  readonly fill?: boolean;
}

type Commands = (key: string, items: readonly Item[], size: number) => string[][];

const RANGE_LENGTH = 10;
const BITMAP_BITS = 8_000_000;

/** With `data` and `timestamp`, a job has ten fields. */
const JOB_FIELDS = Object.entries({
  name: "email",
  opts: '{"attempts":3}',
  delay: "0",
  priority: "0",
  attempts: "1",
  processedOn: "1700000000000",
  finishedOn: "1700000000250",
  result: "null",
}).flat();
export const JOBS_PER_QUEUE = 100;

const JOB_SCRIPT = `
local id = redis.call('INCR', KEYS[1] .. ':id')
redis.call('HSET', KEYS[1] .. ':' .. id, 'id', id, 'data', ARGV[1], 'timestamp', ARGV[2],
  '${JOB_FIELDS.join("', '")}')
if redis.call('LPUSH', KEYS[1], id) > ${JOBS_PER_QUEUE} then
  redis.call('DEL', KEYS[1] .. ':' .. redis.call('RPOP', KEYS[1]))
end
return id`;
const COUNTER_SCRIPT = "redis.call('INCR', KEYS[1]) return redis.call('EXPIRE', KEYS[1], 3600)";
const SCRIPTS: Partial<Record<CommandName, string[]>> = {
  "job script": [JOB_SCRIPT],
  "counter script": [COUNTER_SCRIPT],
};

/** Gives each item a key of its own, instead of a member of one collection. */
function perKey(commands: (key: string, item: Item) => string[][]): Commands {
  return (prefix, items) => items.flatMap((item) => commands(`${prefix}:${item.index}`, item));
}

function callOf(script: string): Commands {
  const digest = Bun.SHA1.hash(script, "hex");
  return perKey((key, { value, unique }) => [["EVALSHA", digest, "1", key, value, unique]]);
}

const READS = {
  "HGET small": perKey((key) => [["HGET", key, "name"]]),
  HGET: (key, items) => items.map(({ member }) => ["HGET", key, member]),
  SISMEMBER: (key, items) => items.map(({ member }) => ["SISMEMBER", key, member]),
  ZRANK: (key, items) => items.map(({ member }) => ["ZRANK", key, member]),
  ZRANGE: (key, items) =>
    items.map(({ index }) => ["ZRANGE", key, `${index}`, `${index + RANGE_LENGTH - 1}`]),
  LINDEX: (key, items) => items.map(({ index }) => ["LINDEX", key, `${index}`]),
} satisfies Record<string, Commands>;

const push = (key: string, items: readonly Item[]) => [
  ["LPUSH", key, ...items.map(({ value }) => value)],
];

const WRITES = {
  HSET: (key, items) => [["HSET", key, ...items.flatMap(({ member, value }) => [member, value])]],
  SADD: (key, items) => [["SADD", key, ...items.map(({ member }) => member)]],
  ZADD: (key, items) => [["ZADD", key, ...items.flatMap(({ unique, member }) => [unique, member])]],
  LPUSH: push,
  "LPUSH + RPOP": (key, items) => [
    ...push(key, items),
    items.length === 1 ? ["RPOP", key] : ["RPOP", key, `${items.length}`],
  ],
  XADD: (key, items) => items.map(({ value }) => ["XADD", key, "*", "field", value]),
  "XADD MAXLEN": (key, items, size) =>
    items.map(({ value }) => ["XADD", key, "MAXLEN", `${size}`, "*", "field", value]),
  "XADD MAXLEN ~": (key, items, size) =>
    items.map(({ value }) => ["XADD", key, "MAXLEN", "~", `${size}`, "*", "field", value]),
  RPUSH: perKey((key, { value }) => [["RPUSH", key, value]]),
  ZINCRBY: (key, items) => items.map(({ member }) => ["ZINCRBY", key, "1", member]),
  "HSET small": perKey((key, { value, unique }) => [
    ["HSET", key, "name", value, "token", value, "seen", unique],
  ]),
  "HSET job": perKey((key, { value, unique }) => [
    ["HSET", key, "data", value, "timestamp", unique, ...JOB_FIELDS],
  ]),
  SETBIT: perKey((key) => [["SETBIT", key, `${Math.floor(Math.random() * BITMAP_BITS)}`, "1"]]),
  HINCRBY: perKey((key) => [["HINCRBY", key, "visits", "1"]]),
  MULTI: perKey((key) => [["MULTI"], ["INCR", key], ["EXPIRE", key, "3600"], ["EXEC"]]),
  "SET + PUBLISH": perKey((key, { value }) => [
    ["SET", key, value],
    ["PUBLISH", key, value],
  ]),
  "job script": callOf(JOB_SCRIPT),
  "counter script": callOf(COUNTER_SCRIPT),
} satisfies Record<string, Commands>;

export type CommandName = keyof typeof READS | keyof typeof WRITES;

let lastUnique = 0;

/** The requests of a load. Each covers `pipeline` members, in one command if that is possible. */
export function collectionRequests(wanted: CommandName, spec: Shape, options: RedisOptions) {
  const { prefix = "collection", keys, valueBytes, pipeline = 1, firstKey = 0, fill } = spec;
  const name = fill && wanted === "HGET small" ? "HSET small" : wanted;
  const indexOf = (position: number) => {
    if (fill) return firstKey + position;
    return name === "SADD" ? keys + lastUnique : Math.floor(Math.random() * keys);
  };
  const commandsOf = (request: number) => {
    const items = Array.from({ length: pipeline }, (_, at): Item => {
      const unique = `${++lastUnique}`;
      const index = indexOf(request * pipeline + at);
      const member = `member:${`${index}`.padStart(9, "0")}`;
      return { index, member, unique, value: unique.padEnd(valueBytes, "x") };
    });
    return commands(prefix, items, keys);
  };
  const commands: Commands = { ...READS, ...WRITES }[name];
  const replicas = name in READS ? 0 : options.replicas;
  const wait = waitCommand({ ...options, replicas });
  const encode = (words: string[]) => toCommand(...words);
  return {
    setup: SCRIPTS[name]?.map((script) => ["SCRIPT", "LOAD", script]) ?? [],
    codec: redis({ replicas, pipeline: commandsOf(0).length }).codec,
    request: (index: number) => Buffer.from(commandsOf(index).map(encode).join("") + wait),
  };
}
