/**
 * Commands on one collection. They are encoded as they are sent, because a repeated request would
 * change nothing, and a server need not replicate such a write.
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

const READS = {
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
} satisfies Record<string, Commands>;

export type CommandName = keyof typeof READS | keyof typeof WRITES;

let lastUnique = 0;

/** The requests of a load. Each covers `pipeline` members, in one command if that is possible. */
export function collectionRequests(name: CommandName, spec: Shape, options: RedisOptions) {
  const { prefix = "collection", keys, valueBytes, pipeline = 1, firstKey = 0, fill } = spec;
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
    codec: redis({ replicas, pipeline: commandsOf(0).length }).codec,
    request: (index: number) => Buffer.from(commandsOf(index).map(encode).join("") + wait),
  };
}
