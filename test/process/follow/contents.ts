/** Everything that a client can read from a database, without the import's own code. */
import type { Redis } from "ioredis";
import { comparable } from "../../support/data/member-order.ts";

type Argument = string | number | Buffer;
type Read = (command: string, ...args: Argument[]) => Promise<string[]>;

const asText = (reply: unknown): unknown =>
  Array.isArray(reply)
    ? reply.map(asText)
    : Buffer.isBuffer(reply)
      ? reply.toString("latin1")
      : reply;
const pairsOf = (items: ArrayLike<string>) =>
  Array.from({ length: items.length / 2 }, (_, at) => [items[2 * at], items[2 * at + 1]]);
const asObject = (items: ArrayLike<string>) => Object.fromEntries(pairsOf(items));

export async function contentsOf(...servers: Redis[]): Promise<Record<string, unknown>> {
  const all: Record<string, unknown> = {};
  for (const server of servers) {
    const read = (async (command, ...args) =>
      asText(await server.callBuffer(command, ...args))) as Read;
    const add = async (key: Buffer) => {
      const ttl = await server.ttl(key);
      const value = await readValue(read, key, await server.type(key));
      all[key.toString("latin1")] = { value, ttlHours: ttl < 0 ? ttl : Math.round(ttl / 3_600) };
    };
    await Promise.all((await server.keysBuffer("*")).map(add));
  }
  return all;
}

async function readValue(read: Read, key: Buffer, type: string): Promise<unknown> {
  if (type === "string") return read("GET", key);
  if (type === "list") return read("LRANGE", key, 0, -1);
  if (type === "set") return comparable(await read("SMEMBERS", key));
  if (type === "zset") return read("ZRANGE", key, 0, -1, "WITHSCORES");
  if (type === "hash") return comparable(pairsOf(await read("HGETALL", key)) as [string, string][]);
  const groups = (await read("XINFO", "GROUPS", key)).map(asObject).map(async (group) => ({
    position: [group.name, group["last-delivered-id"]],
    consumers: (await read("XINFO", "CONSUMERS", key, group.name)).map((it) => asObject(it).name),
    pending: (await read("XPENDING", key, group.name, "-", "+", 100_000)).map((it) => [
      it[0],
      it[1],
      it[3],
    ]),
  }));
  return {
    entries: await read("XRANGE", key, "-", "+"),
    lastId: asObject(await read("XINFO", "STREAM", key))["last-generated-id"],
    groups: await Promise.all(groups),
  };
}
