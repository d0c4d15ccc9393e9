/** A database with awkward values of every type, and its comparison with a copy. */
import { expect } from "bun:test";
import type { Redis } from "ioredis";
import { comparable } from "../../support/data/member-order.ts";
import { times } from "../wire.ts";

const BINARY = Buffer.from([0, 255, 10, 34]);
export const LONG = "ü".repeat(300);
/** More than one chunk, and more than one page of a scan in Redis. */
export const MANY = times(2_100, (at) => `m${at}`);
export const SOME = MANY.slice(0, 200);

/** Leaves 10 keys in database 0. */
export async function fill(redis: Redis): Promise<void> {
  await redis.set("string", BINARY);
  await redis.setrange("string", 40_000, BINARY);
  await redis.hset("hash", BINARY, BINARY, LONG, LONG, "", "", "gone", "1");
  await redis.hdel("hash", "gone");
  await redis.sadd("set", BINARY, LONG, `${LONG}2`, ...SOME);
  await redis.zadd("zset", "-inf", BINARY, 0.1, LONG, "+inf", "top", 1e300, "");
  await redis.zadd("zset", ...SOME.flatMap((name, at) => [at % 7, name]));
  await redis.rpush("list", BINARY, LONG, "", "twice", "twice");
  await redis.lpush("list", ...MANY);
  await redis.linsert("list", "BEFORE", LONG, "inserted");
  await redis.lset("list", 0, "replaced");
  await redis.expire("list", 7_000);
  await Promise.all(
    times(100, (at) => redis.xadd("stream", `${2 * at + 1}-1`, BINARY, LONG, "a", "")),
  );
  for (const name of [BINARY, LONG, "", "1:a,b"]) {
    await redis.xgroup("CREATE", "stream", name, "150");
    await redis.xgroup("CREATECONSUMER", "stream", name, "idle");
    await redis.xreadgroup("GROUP", name, name, "STREAMS", "stream", ">");
    await redis.xclaim("stream", name, "late", 0, "153-1", "IDLE", 7_200_000, "RETRYCOUNT", 9);
    await redis.xack("stream", name, "155-1");
  }
  await redis.xdel("stream", "199-1");
  await redis.xadd("empty", "MAXLEN", 0, "199-7", "a", "1");
  await redis.call("XGROUP", "CREATE", "empty", "g", "$", "ENTRIESREAD", 1);
  await redis.expire("empty", 7_000);
  // In a cluster, these may have the same ID in different partitions.
  for (const key of ["h1", "h2"]) await redis.hset(key, key, "1", "z", "2", "a", "3");
  await redis.sadd("small", 10, 9, "z", "a", 1);
}

/** TTLs are rounded up to hours. */
async function contentsOf(redis: Redis) {
  const textOf = (reply: unknown): unknown =>
    Array.isArray(reply) ? reply.map(textOf) : (reply as Buffer).toString("latin1");
  const contents: Record<string, unknown> = {};
  for (const key of await redis.keys("*")) {
    const type = await redis.type(key);
    const [name = "", ...args] = (READS[type] ?? "").split(" ");
    const items = [textOf(await redis.callBuffer(name, key, ...args))].flat() as string[];
    const fieldAt = (at: number) => items.slice(2 * at, 2 * at + 2) as [string, string];
    let members: unknown[] = items;
    if (type === "hash") members = comparable(times(items.length / 2, fieldAt));
    if (type === "set") members = comparable(items);
    contents[key] = { type, hours: Math.ceil((await redis.ttl(key)) / 3_600), members };
  }
  return contents;
}

/** In uppercase, so that ioredis does not turn the reply into an object. */
const READS: Record<string, string> = {
  string: "GET",
  hash: "HGETALL",
  set: "SMEMBERS",
  zset: "ZRANGE 0 -1 WITHSCORES",
  list: "LRANGE 0 -1",
  stream: "XRANGE - +",
};

/** XINFO STREAM FULL without the radix tree. With `nowMs`, times are hours before then. */
export async function streamOf(redis: Redis, key: string, nowMs?: number) {
  const reply = (await redis.callBuffer("XINFO", "STREAM", key, "FULL", "COUNT", 0)) as unknown[];
  const items = reply.toSpliced(2, 4).flat(9);
  // A copy keeps one time for each consumer: that of its last delivery, or else of its creation.
  for (const [at, item] of items.entries()) {
    if (String(item) !== "active-time") continue;
    items.fill(items[at + 1] === -1 ? items[at - 1] : items[at + 1], at - 1, at + 2);
  }
  return items.map((item) => {
    if (Buffer.isBuffer(item)) return item.toString("latin1");
    return nowMs && Number(item) > 1e12
      ? Math.floor((nowMs - Number(item)) / 3_600_000 + 0.5)
      : item;
  });
}

export async function addPending(redis: Redis, key: string, group: string): Promise<void> {
  await redis.pipeline(MANY.map((name) => ["xadd", key, "*", name, LONG])).exec();
  await redis.xgroup("CREATE", key, group, "0");
  await redis.xreadgroup("GROUP", group, "c0", "STREAMS", key, ">");
}

export async function expectCopy(copy: Redis, original: Redis, nowMs?: number): Promise<void> {
  for (const key of ["stream", "empty"]) {
    expect(await streamOf(copy, key, nowMs)).toEqual(await streamOf(original, key, nowMs));
  }
  const contents = await contentsOf(copy);
  expect(contents).toEqual(await contentsOf(original));
  expect(Object.keys(contents)).toHaveLength(10);
  expect(await copy.xadd("stream", "199-*", "a", "1")).toBe("199-2");
  expect(await copy.xadd("empty", "199-*", "a", "1")).toBe("199-8");
}
