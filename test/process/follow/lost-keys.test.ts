/** A follow notices at its end what another client has done to the target. */
import { describe, expect, test } from "bun:test";
import type { Redis } from "ioredis";
import { hasReference } from "../../support/processes/references.ts";
import { waitUntil } from "../../support/runner/wait-until.ts";
import { contentsOf } from "./contents.ts";
import { followServers, repeat } from "./servers.ts";

const { connect, redis, redisCluster, kvnode, relay, start, follow, repeating } = followServers();
/** More than a page of names, and more than a batch. */
const KEYS = 2_500;
const COMPARING = "Comparing names";
const LIBRARY = "#!lua name=shop\nredis.register_function('one', function() return 1 end)";

/** Writes every type, and names and values that are not text. */
async function addOddKeys(client: Redis): Promise<void> {
  const bytes = Buffer.from([0xff, 0, 0xc3]);
  await client.mset(bytes, bytes, "", "empty name", "empty", "", "é", "12", "é/", '"quoted"');
  await client.set("n".repeat(16_384), "x".repeat(5_000), "EX", 7_200);
  await client.multi().setbit("bitmap", 4_000_000, 1).pfadd("visitors", 1, 2).exec();
  await client.multi().hset("hash", "a", 1).sadd("set", 1).zadd("zset", 1, "a").exec();
  await client.multi().rpush("list", 1, 2).xadd("stream", "1-0", "a", 1).exec();
}

async function following(...target: Parameters<typeof kvnode>) {
  const [from, to] = await Promise.all([redis(), kvnode(...target)]);
  await from.client.call("debug", "populate", KEYS);
  return { from, to, running: await follow(from, to, "--json") };
}

async function expectCurrent(running: ReturnType<typeof start>, copiedAgain: number) {
  const { code, stdout, stderr } = await running.stop();
  expect([code, stderr]).toEqual([
    copiedAgain > 0 ? 1 : 0,
    expect.stringContaining("the copy is current"),
  ]);
  expect(stderr.includes("has undone the deletes")).toBe(copiedAgain > 0);
  expect(JSON.parse(stdout)).toMatchObject({ stillWritten: 0, copiedAgain });
  expect(stderr.includes("another client had removed")).toBe(copiedAgain > 0);
  return stderr;
}

async function expectFailure(running: ReturnType<typeof start>, reason: string) {
  const { code, stdout, stderr } = await running.stop();
  expect([code, stdout, stderr]).toEqual([1, "", expect.stringContaining(reason)]);
  expect(stderr).toContain("The copy is incomplete");
}

const isFullScan = (request: string) => /\r\nscan\r\n.*\r\n1000\r\n/s.test(request);

describe.if(hasReference())("another client", () => {
  test.each(["node", "group", "cluster"] as const)("flushes a %s", async (kind) => {
    const [from, to] = await Promise.all([redis(), kvnode(kind)]);
    await from.client.call("debug", "populate", KEYS);
    await addOddKeys(from.client);
    const running = await follow(from, to, "--json");
    await to.client.flushall();
    const stderr = await expectCurrent(running, await from.client.dbsize());
    expect(stderr.split(COMPARING)).toHaveLength(2);
    expect(await contentsOf(to.client)).toEqual(await contentsOf(from.client));
  });

  test.each(["node", "cluster"] as const)("deletes a key in one database of a %s", async (kind) => {
    const [from, to] = await Promise.all([redis(), kvnode(kind)]);
    await from.client.call("debug", "populate", KEYS);
    const [damaged, intact] = await Promise.all([
      follow(from, to, "--json", "--db", "3"),
      follow(from, to, "--json"),
    ]);
    const third = connect(to.port, 3);
    await third.del("key:7");
    expect(await expectCurrent(intact, 0)).not.toContain(COMPARING);
    await expectCurrent(damaged, 1);
    expect(await third.get("key:7")).toBe("value:7");
  });

  test("deletes keys that come from both primaries of a Redis Cluster", async () => {
    const [from, to] = await Promise.all([redisCluster(), kvnode()]);
    await Promise.all([from.client.set("a", 1), from.client.set("b", 1)]);
    const running = await follow(from, to, "--json");
    await to.client.del("a", "b");
    await expectCurrent(running, 2);
    expect(await to.client.mget("a", "b")).toEqual(["1", "1"]);
  });

  test("deletes a key and adds two", async () => {
    const { to, running } = await following();
    await to.client.multi().del("key:7").mset("a", 1, "b", 1).exec();
    expect(await expectCurrent(running, 1)).toContain('has added keys to kvnode, such as "a"');
    expect(await to.client.mget("key:7", "a")).toEqual(["value:7", "1"]);
  });

  test.each([
    ["node", "set key:7 trial"],
    ["node", "expire key:7 3600"],
    ["cluster", "append key:7 trial"],
  ] as const)("changes one key of a %s: %s", async (kind, command) => {
    const { to, running } = await following(kind);
    const [name = "", ...args] = command.split(" ");
    await to.client.call(name, ...args);
    const written = await to.client.get("key:7");
    await expectFailure(running, 'Another client has changed "key:7" in kvnode');
    expect(await to.client.get("key:7")).toBe(written);
  });

  test("renews a TTL, beside one that is beyond kvnode's limit", async () => {
    const [from, to] = await Promise.all([redis(), kvnode()]);
    await from.client
      .multi()
      .setex("session", 600, 1)
      .setex("forever", 10 ** 12, 1)
      .exec();
    const running = await follow(from, to, "--json");
    await to.client.expire("session", 3_600);
    await expectFailure(running, 'Another client has changed "session" in kvnode');
    expect(await to.client.ttl("session")).toBeGreaterThan(600);
  });

  test("writes a key just before the import does", async () => {
    const [from, to] = await Promise.all([redis(), kvnode()]);
    await from.client.set("stock", 10);
    const via = await relay(from, async (request) => {
      if (request.includes("\r\nget\r\n")) await to.client.set("stock", 9);
    });
    const { code, stderr } = await start(via, to).finished;
    expect([code, stderr]).toEqual([1, expect.stringContaining('has changed "stock"')]);
    expect(await to.client.get("stock")).toBe("9");
  });

  test("flushes, and adds as many other keys", async () => {
    const { to, running } = await following();
    await to.client.flushdb();
    await repeat(to.client, KEYS, "'SET', 'trial:' .. i, i");
    await expectCurrent(running, KEYS);
    expect(await to.client.dbsize()).toBe(2 * KEYS);
  });

  test("flushes, and gives the same names other values", async () => {
    const { to, running } = await following();
    await to.client.flushdb();
    await repeat(to.client, KEYS, "'SET', 'key:' .. (i - 1), 'trial'");
    await expectFailure(running, 'Another client has changed "key:');
    expect(await to.client.get("key:7")).toBe("trial");
  });

  test.each([
    [300, 0],
    [0, 0],
    [0, 30_000],
  ])("flushes during a large key, with %d other keys and %d field TTLs", async (others, ttls) => {
    const [from, to] = await Promise.all([redis(), kvnode()]);
    await from.client.call("debug", "populate", others);
    await repeat(from.client, 30_000, "'HSET', 'large', i, i");
    await repeat(from.client, ttls, "'HEXPIRE', 'large', 7200, 'FIELDS', 1, i");
    let isFlushed = false;
    const via = await relay(from, async (request) => {
      if (isFlushed || !request.includes("\r\nhscan\r\n")) return;
      isFlushed = (await to.client.hlen("large")) > 0;
      if (isFlushed) await to.client.flushall();
    });
    const running = await follow(via, to);
    await to.client.del("key:7");
    expect(await to.client.hlen("large")).toBeWithin(1, 30_000);
    await expectFailure(running, 'Another client has changed "large"');
  });

  test("deletes a key whenever the import compares names", async () => {
    const [from, to] = await Promise.all([redis(), kvnode()]);
    await from.client.mset("a", 1, "b", 1);
    const victims: string[] = [];
    const via = await relay(from, async (request) => {
      if (isFullScan(request) && victims.length > 0) await to.client.del(...victims.splice(0));
    });
    const running = await follow(via, to, "--json");
    await to.client.del("a");
    victims.push("b");
    await expectFailure(running, "keeps removing keys");
  });

  test("flushes while Redis is still written to", async () => {
    const [from, to] = await Promise.all([redis(), kvnode()]);
    await from.client.call("debug", "populate", KEYS);
    const script = "redis.call('SET', 'new:' .. redis.call('INCR', 'counter'), 1)";
    const { via, stopWriting } = await repeating(from, "eval", script, "0");
    const running = await follow(via, to);
    await to.client.flushall();
    const { code, stderr } = await running.stop();
    await stopWriting();
    expect([code, stderr]).toEqual([1, expect.stringContaining("still being written")]);
    expect(await to.client.keys("key:*")).toHaveLength(KEYS);
  });

  test("flushes, and Redis dies during the comparison", async () => {
    const [from, to] = await Promise.all([redis(), kvnode()]);
    await from.client.set("a", 1);
    let isDue = false;
    const via = await relay(from, async (request) => {
      if (!isDue || !isFullScan(request)) return;
      isDue = false;
      from.child.kill("SIGKILL");
      await from.child.finished;
      // A new server ends the attempts to reconnect.
      await redis("", "Redis 7.4", from.port);
    });
    const running = await follow(via, to);
    await to.client.flushall();
    isDue = true;
    await expectFailure(running, "has restarted");
  });

  test("flushes, and the operator aborts the comparison", async () => {
    const [from, to] = await Promise.all([redis(), kvnode()]);
    await from.client.set("a", 1);
    let isDue = false;
    const via = await relay(from, (request) => isDue && isFullScan(request) && running.finished);
    const running: ReturnType<typeof start> = await follow(via, to);
    await to.client.flushall();
    isDue = true;
    running.kill("SIGINT");
    await running.untilPrinted(COMPARING);
    await expectFailure(running, "The copy is incomplete");
  });

  test.each(["deletes", "replaces", "loads"])("%s a function library", async (action) => {
    const [from, to] = await Promise.all([redis(), kvnode()]);
    if (action !== "loads") await from.client.function("LOAD", LIBRARY);
    const running = await follow(from, to, "--json");
    if (action === "deletes") await to.client.function("FLUSH");
    else await to.client.function("LOAD", "REPLACE", LIBRARY.replace("1", "2"));
    await from.client.function("LOAD", "REPLACE", LIBRARY);
    const written = await to.client.function("LIST", "WITHCODE");
    await expectFailure(running, "Another client has changed 1 function library (shop)");
    expect(await to.client.function("LIST", "WITHCODE")).toEqual(written);
  });
});

describe.if(hasReference())("a target that has lost nothing", () => {
  test.each(["node", "cluster"] as const)("is a %s whose names are not compared", async (kind) => {
    const [from, to] = await Promise.all([redis(), kvnode(kind, { MAX_VALUE_BYTES: "1MiB" })]);
    await addOddKeys(from.client);
    await from.client.set("skipped", "x".repeat(2_000_000));
    await from.client.function("LOAD", LIBRARY);
    await to.client.set("earlier", 1);
    const running = await follow(from, to, "--json", "--skip-unsupported", "--replace");
    const stderr = await expectCurrent(running, 0);
    expect(stderr).not.toContain(COMPARING);
    expect(stderr.split("Loaded 1 function library")).toHaveLength(2);
  });

  test.each([0, 100])("lacks a field that has expired in Redis, beside %d TTLs", async (ttls) => {
    const [from, to] = await Promise.all([redis(), kvnode()]);
    await from.client.call("debug", "set-active-expire", 0);
    await repeat(from.client, 30_000, "'HSET', 'large', i, i");
    await repeat(from.client, ttls, "'HEXPIRE', 'large', 7200, 'FIELDS', 1, i");
    await from.client.call("hpexpire", "large", 1, "FIELDS", 1, "7");
    const running = await follow(from, to, "--json");
    await waitUntil(async () => (await to.client.hlen("large")) === 29_999);
    expect(await from.client.hlen("large")).toBe(30_000);
    await expectCurrent(running, 0);
  });

  test("lacks the expired keys that Redis still counts", async () => {
    const [from, to] = await Promise.all([redis(), kvnode()]);
    await from.client.call("debug", "set-active-expire", 0);
    await from.client.set("lasting", 1);
    const running = await follow(from, to, "--json");
    // The import reads none of them again after their expiry, so Redis does not remove them.
    const script = `for i = 1, 500 do
      redis.call('SET', 'session:' .. i, 1, 'PX', 2000)
      redis.call('HSET', 'cart:' .. i, 'field', 1)
      redis.call('HPEXPIRE', 'cart:' .. i, 2000, 'FIELDS', 1, 'field')
    end
    redis.call('SET', 'last', 1)`;
    await from.client.eval(script, 0);
    await waitUntil(() => to.client.get("last"));
    await waitUntil(async () => (await to.client.dbsize()) === 2);
    await expectCurrent(running, 0);
    expect((await to.client.keys("*")).sort()).toEqual(["last", "lasting"]);
  });
});
