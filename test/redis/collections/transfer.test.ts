/** Collections through backup, restore, export and import, compared on the Redis port. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { join } from "node:path";
import { Redis } from "ioredis";
import { SortedBackup } from "#tools/cli/transfer/sorted-backup.ts";
import {
  type GroupNode,
  KVNODE_COMMAND,
  runKvnode,
} from "../../support/processes/kvnode-process.ts";
import { startRedisServer } from "../../support/processes/redis-server.ts";
import { hasReference, REFERENCES } from "../../support/processes/references.ts";
import { byTier } from "../../support/runner/tier.ts";
import { waitUntil } from "../../support/runner/wait-until.ts";
import { portOf, redisNodes } from "../nodes.ts";
import { run } from "../transfers.ts";
import { times } from "../wire.ts";
import { addPending, expectCopy, fill, LONG, MANY, SOME, streamOf } from "./all-types.ts";

const { nodes, directory } = redisNodes();
const PATIENT = { REPLICATION_TIMEOUT: "20s", MAX_VALUE_BYTES: "100000" };
const LEVELS = byTier({ all: ["linearizable"], long: ["linearizable", "local"] });
const clients: Redis[] = [];
let leader: GroupNode;
let follower: GroupNode;
let worker: GroupNode;
let target: GroupNode;

function connect(port: number): Redis {
  const client = new Redis(port, "127.0.0.1", { retryStrategy: () => 20 });
  clients.push(client.on("error", () => {}));
  return client;
}

async function emptied(node: GroupNode): Promise<Redis> {
  const client = connect(portOf(node));
  await client.flushall();
  return client;
}

const BALLAST = times(300, String);

/**
 * A backup can't end before its reader has taken these keys. A test deletes them once it has made
 * its changes, so that most are neither downloaded nor restored.
 */
async function addBallast(redis: Redis): Promise<void> {
  const value = "x".repeat(100_000);
  for (let at = 0; at < BALLAST.length; at += 10) {
    await redis.mset(BALLAST.slice(at, at + 10).flatMap((key) => [key, value]));
  }
}

/** The stored values of a key's members, in the order of an export as RESP. */
function sortedValues(backup: string, key: string): string[] {
  using sorted = new SortedBackup();
  for (const line of backup.split("\n")) sorted.add(line, key);
  const [entry] = sorted.entries();
  const members = [...sorted.members(entry!.collection!.id)];
  return members.map(({ value }) => Buffer.from(value, "latin1").toString());
}

beforeAll(async () => {
  const [pair, cluster, alone] = await Promise.all([
    nodes.pair(PATIENT),
    nodes.cluster(directory(), PATIENT),
    nodes.alone(PATIENT),
  ]);
  [{ leader, follower }, [worker], target] = [pair, cluster.workers, alone];
  await nodes.upgraded(leader, ...cluster.workers, target);
});

afterAll(() => {
  for (const client of clients) client.disconnect();
});

test("all types survive a restore into a cluster and back, also with level=local", async () => {
  const [original, cluster] = [await emptied(leader), await emptied(worker)];
  await fill(original);
  await original.multi().select(3).rpush("list", "other").select(0).exec();
  await original.sadd("deleted", "orphan");
  await original.del("deleted");
  const saved = await run(follower, ["backup", "-"]);
  expect(saved.stdout).not.toContain("orphan");
  const restored = await run(worker, ["restore", "-"], saved.stdout);
  expect(restored.stderr).toMatch(/Restored \d+ entries/);
  const { stdout: whole } = await run(worker, ["backup", "-"]);
  await run(worker, ["check", "--wait", "1m"]);
  const local = await (await nodes.open(worker, "GET /backup?level=local")).text();
  await expectCopy(cluster, original);
  for (const backup of [whole, local]) {
    const copy = await emptied(target);
    await run(target, ["restore", "-"], backup);
    await expectCopy(copy, original);
    await copy.select(3);
    expect(await copy.lrange("list", 0, -1)).toEqual(["other"]);
  }
});

test.each(["group", "cluster"])("a backup of a %s is exact while elements move", async (kind) => {
  const node = kind === "group" ? leader : worker;
  const redis = await emptied(node);
  const elements = times(3_000, (at) => `${at}`.padEnd(100, "."));
  await redis.rpush("{q}a", ...elements);
  await redis.sadd("{q}s", ...times(50, (at) => LONG + at));
  let moves = 0;
  let isMoving = true;
  const move = async () => {
    while (isMoving) {
      const [from, to] = ++moves % 3 === 0 ? ["b", "a"] : ["a", "b"];
      await redis.lmove(`{q}${from}`, `{q}${to}`, "LEFT", "RIGHT");
      await redis.smove(
        from === "a" ? "{q}s" : "{q}t",
        to === "a" ? "{q}s" : "{q}t",
        LONG + (moves % 50),
      );
    }
  };
  const movers = times(8, move);
  const before = moves;
  const { stdout } = await run(node, ["backup", "-"]).finally(() => {
    isMoving = false;
  });
  await Promise.all(movers);
  expect(moves).toBeGreaterThan(before);
  const copy = await emptied(target);
  await run(target, ["restore", "-"], stdout);
  const found = [...(await copy.lrange("{q}a", 0, -1)), ...(await copy.lrange("{q}b", 0, -1))];
  expect(found.sort()).toEqual(elements.sort());
  expect((await copy.scard("{q}s")) + (await copy.scard("{q}t"))).toBe(50);
});

test.each(LEVELS)("a %s backup follows changes of chunks", async (level) => {
  const redis = await emptied(leader);
  await redis.lpush("list", ...MANY, LONG);
  await Promise.all(SOME.map((name) => redis.xadd("stream", "1-*", name, "")));
  await addBallast(redis);
  let [backup, isChanged] = ["", false];
  const { body } = await nodes.open(leader, `GET /backup?level=${level}`);
  for await (const text of body!.pipeThrough(new TextDecoderStream())) {
    backup += text;
    // Only the leader's backup is in write order. A local one repeats all that changes during it.
    if (isChanged || !backup.includes(level === "local" ? '"key":' : '"key":"stream"')) continue;
    isChanged = true;
    await redis.multi().lpop("list").lpush("list", "short").rpop("list", 70).exec();
    await redis.multi().lrem("list", 0, "m900").linsert("list", "AFTER", "m500", LONG).exec();
    await redis.multi().xdel("stream", "1-99", "1-199").xtrim("stream", "MAXLEN", 130).exec();
    await redis.del(BALLAST);
  }
  expect(backup).toContain('"replaces"');
  expect(sortedValues(backup, "list")).toEqual(await redis.lrange("list", 0, -1));
  const copy = await emptied(target);
  await run(target, ["restore", "-"], backup);
  expect(await copy.lrange("list", 0, -1)).toEqual(await redis.lrange("list", 0, -1));
  expect(await streamOf(copy, "stream")).toEqual(await streamOf(redis, "stream"));
});

test.each(LEVELS)("a %s backup is exact while consumers change", async (level) => {
  const redis = await emptied(leader);
  await addPending(redis, "jobs", LONG);
  // Each step hands ten entries to a new consumer, and deletes the previous one.
  const ids = (await redis.xrange("jobs", "-", "+", "COUNT", 10)).map(([id]) => id);
  const step = (at: number) =>
    redis
      .multi()
      .xclaim("jobs", LONG, `w${at}`, 0, ...ids)
      .xgroup("DELCONSUMER", "jobs", LONG, `w${at - 1}`)
      .exec();
  await step(0);
  await addBallast(redis);
  let backup = "";
  let steps = 0;
  const { body } = await nodes.open(leader, `GET /backup?level=${level}`);
  for await (const text of body!.pipeThrough(new TextDecoderStream())) {
    backup += text;
    if (steps > 0) continue;
    // Only the leader's backup is in write order.
    if (level === "local" || backup.includes('"consumer":"w0","deliveredAtMs"')) {
      while (steps < 3) await step(++steps);
      await redis.del(BALLAST);
    }
  }
  expect(backup.includes('"removed"')).toBe(true);
  // The entries, each of them pending, a group and two consumers.
  expect(sortedValues(backup, "jobs")).toHaveLength(2 * MANY.length + 3);
  const copy = await emptied(target);
  await run(target, ["restore", "-"], backup);
  expect(await streamOf(copy, "jobs")).toEqual(await streamOf(redis, "jobs"));
});

test("a pending entry always has its group and consumer, and bad records fail", async () => {
  const redis = await emptied(leader);
  const pending = { group: "g", id: "5-0", consumer: "c", deliveredAtMs: 7, deliveries: 2 };
  const load = (fields: object) =>
    nodes.ask(worker, "POST /batch", { body: { do: [{ load: "s", type: "stream", ...fields }] } });
  const changes = [
    { group: 1 },
    { group: "g".repeat(1_025) },
    { consumer: null },
    { id: "x" },
    { deliveries: -1 },
    { deliveredAtMs: 0.5 },
    { seenAtMs: 1 },
    { fields: ["a", "b"] },
  ];
  for (const fields of [
    ...changes.map((change) => ({ members: [{ ...pending, ...change }] })),
    { entriesAdded: 1 },
    { lastId: "5-0", entriesAdded: "1" },
    { lastId: "5-0", maxDeletedId: "x" },
  ]) {
    expect((await load(fields)).body.error).toBe("invalid_request");
  }
  await load({ members: [pending, { ...pending, consumer: "d" }] });
  expect(await connect(portOf(worker)).xpending("s", "g")).toEqual([1, "5-0", "5-0", [["d", "1"]]]);
  const stdin = JSON.stringify([{ key: "s", type: "stream", members: [pending] }]);
  const { stderr } = await runKvnode(["import", "-", "--node", leader.url], { stdin });
  expect(stderr).toContain("member 1 names a group or consumer that is not a member");
  expect(await redis.dbsize()).toBe(0);
});

test("an export is imported in place of existing keys, and CSV is refused", async () => {
  const original = await emptied(leader);
  await fill(original);
  for (const [format, node] of [
    ["json", worker],
    ["jsonl", target],
  ] as const) {
    const copy = await emptied(node);
    await copy.rpush("list", "old");
    await copy.set("set", "old", "EX", 9_000);
    const { stdout } = await run(leader, ["export", "--format", format]);
    expect((await run(node, ["import", "-"], stdout)).stderr).toContain("Imported 10 entries");
    await expectCopy(copy, original);
  }
  const file = join(directory(), "all.csv");
  const refused = await runKvnode(["export", file, "--node", leader.url]);
  expect(refused).toMatchObject({ code: 2, stderr: expect.stringContaining("can't hold") });
  expect(await Bun.file(file).exists()).toBe(false);
});

test("a token with a prefix exports and imports only its own collections", async () => {
  const { access, tokens } = nodes.credentials;
  const node = await nodes.alone({ ...PATIENT, ...access });
  const members = MANY.map((value) => ({ value }));
  const records = ["", { base64: "+/8=" }].flatMap((group) => [
    { group, lastId: "2000-0", entriesRead: 5 },
    ...times(1_100, (at) => ({
      group,
      id: `${at}-1`,
      consumer: "c",
      deliveredAtMs: at,
      deliveries: 2,
    })),
    { group, consumer: "c", seenAtMs: 9 },
  ]);
  const history = { lastId: "3000-0", entriesAdded: 3_000, maxDeletedId: "5-1" };
  const entries = [
    { key: "app/jobs", type: "stream", ...history, members: records },
    { key: "app/list", type: "list", members },
    { key: "app/stream", type: "stream", lastId: "7-0", members: [] },
  ];
  const as = (words: string[], stdin = "") =>
    runKvnode([...words, "--node", node.url], { stdin, env: { KVNODE_TOKEN: tokens.app } });
  const isImported = async () => (await as(["import", "-"], JSON.stringify(entries))).code === 0;
  await waitUntil(isImported, { what: "the feature level" });
  const { stdout } = await as(["export", "--format", "json", "--prefix", "app/"]);
  expect(JSON.parse(stdout)).toEqual(entries);
  const foreign = await as(["import", "-"], JSON.stringify([{ ...entries[0], key: "other" }]));
  expect(foreign.stderr).toContain("app/");
  expect((await as(["export", "--format", "resp"])).stderr).toContain("use a token without one");
});

test("a member that is too large stops an import before anything is written", async () => {
  const copy = await emptied(target);
  const members = [...MANY, "x".repeat(100_001)].map((value) => ({ value }));
  const stdin = JSON.stringify([
    { key: "a", value: 1 },
    { key: "list", type: "list", members },
  ]);
  const { stderr } = await runKvnode(["import", "-", "--node", target.url], { stdin });
  expect(stderr).toMatch(/a member of "list" .* at least 100001/);
  expect(await copy.dbsize()).toBe(0);
});

test("a chunk with an idempotency key is appended once, and a bad one is refused", async () => {
  const redis = await emptied(leader);
  const body = { do: [{ load: "list", type: "list", members: [{ value: "a" }] }] };
  for (const id of ["one", "one", "two"]) {
    const asking = { body, headers: { "idempotency-key": id } };
    expect((await nodes.ask(leader, "POST /batch", asking)).status).toBe(200);
  }
  expect(await redis.lrange("list", 0, -1)).toEqual(["a", "a"]);
  const refusals = [
    [{ type: "set", members: [{ member: "a" }] }, "wrong_type"],
    [{ type: "list", members: [{ field: "a", value: "b" }] }, "invalid_request"],
    [{ type: "list", members: [{ value: "a", position: 1e300 }] }, "invalid_request"],
    [{ type: "list", lastId: "1-0" }, "invalid_request"],
  ] as const;
  for (const [fields, error] of refusals) {
    const asking = { body: { do: [{ load: "list", ...fields }] } };
    expect((await nodes.ask(leader, "POST /batch", asking)).body.error).toBe(error);
  }
});

test.if(hasReference())("hundreds of members stay packed and in order in every copy", async () => {
  const { program } = REFERENCES["Redis 7.4"];
  await using server = await startRedisServer({ program, directory: directory() });
  const original = connect(server.port);
  const names = times(300, (at) => `m${300 - at}`);
  await original.hset("hash", ...names.flatMap((name) => [name, "v".repeat(16)]));
  const longNames = names.slice(0, 128).map((name) => name.padEnd(40, "x"));
  await original.sadd("strings", longNames);
  await original.zadd("sorted", ...longNames.flatMap((name, at) => [at % 7, name]));
  await original.sadd(
    "integers",
    times(512, (at) => 9_999_999 - at),
  );
  const contentsOf = async (redis: Redis) => ({
    hash: await redis.call("HKEYS", "hash"),
    strings: await redis.smembers("strings"),
    integers: await redis.smembers("integers"),
    sorted: await redis.call("ZRANGE", "sorted", 0, -1, "WITHSCORES"),
  });
  const expected = await contentsOf(original);
  const copy = async (words: string[]) => {
    const redis = await emptied(target);
    await run(target, words);
    expect(await contentsOf(redis)).toEqual(expected);
    for (const key of Object.keys(expected)) {
      expect(await redis.memory("USAGE", key)).toBeLessThan(7_000);
    }
  };
  await copy(["import", "--from", `redis://127.0.0.1:${server.port}`]);
  const backup = join(directory(), "packed.kvbackup");
  await run(target, ["backup", backup]);
  await copy(["restore", backup]);
  const rdb = join(directory(), "packed.rdb");
  await run(target, ["export", rdb]);
  await copy(["import", rdb]);
});

test.if(hasReference())("all types are copied to and from Redis", async () => {
  const { program } = REFERENCES["Redis 7.4"];
  await using server = await startRedisServer({ program, directory: directory() });
  const { port } = server;
  const [original, copy] = [connect(port), await emptied(worker)];
  await fill(original);
  await addPending(original, "jobs", "workers");
  await original.xgroup("CREATE", "named", "g".repeat(1_025), "0", "MKSTREAM");
  await original.rpush("large", ...MANY, "x".repeat(100_001));
  await copy.rpush("list", "old");
  const from = ["import", "--from", `redis://127.0.0.1:${port}`, "--node", worker.url];
  const { code, stderr } = await runKvnode(from);
  expect(stderr).toMatch(/longer than 1,024 bytes.*"named"/);
  expect(stderr).toMatch(/larger than MAX_VALUE_BYTES.*"large"/);
  expect(code).toBe(1);
  const nowMs = Date.now();
  expect(await streamOf(copy, "jobs", nowMs)).toEqual(await streamOf(original, "jobs", nowMs));
  await original.del("large", "named");

  const back = connect(port);
  await back.multi().select(1).rpush("list", "old").set("stream", "old", "EX", 9_000).exec();
  const leave = async (database: number, ...flags: string[]) => {
    const script = `"$@" | redis-cli -h 127.0.0.1 -p ${port} -n ${database} --pipe`;
    const command = ["bash", "-o", "pipefail", "-c", script, "-", ...KVNODE_COMMAND];
    const words = ["export", "--format", "resp", "--node", worker.url, ...flags];
    expect(await runKvnode(words, { command })).toMatchObject({ code: 0 });
  };
  for (const redis of [original, copy]) {
    // Both groups have pending entries that are gone.
    await redis.xgroup("CREATE", "jobs", "others", "0");
    await redis.xreadgroup("GROUP", "others", "c1", "COUNT", 9, "STREAMS", "jobs", ">");
    await redis.xtrim("jobs", "MAXLEN", 2_095);
  }
  await leave(1);
  expect(await streamOf(back, "jobs", nowMs)).toEqual(await streamOf(original, "jobs", nowMs));
  for (const redis of [original, copy, back]) await redis.del("jobs");
  await expectCopy(back, original, nowMs);
  await expectCopy(copy, original, nowMs);

  const key = Buffer.from("s\xff\0", "latin1");
  await copy.select(3);
  await copy.pipeline().set("other", "").set(key, LONG, "EX", 7_000).pfadd("seen", 1, 2).exec();
  await leave(2, "--db", "3", "--prefix", "s");
  await back.select(2);
  expect([await back.dbsize(), await back.get(key)]).toEqual([2, LONG]);
  expect(await back.ttl(key)).toBeWithin(3_600, 7_001);
  expect(await back.pfcount("seen")).toBe(await copy.pfcount("seen"));
});
