/** Real nodes at the lowest MAX_MEMORY, which holds about 11 MiB of data. */
import { describe, expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { connect } from "#tools/client/connect.ts";
import { dial, redisNodes } from "../redis/nodes.ts";
import { bulk, OK, times } from "../redis/wire.ts";
import { type GroupNode, runKvnode } from "../support/processes/kvnode-process.ts";
import { byTier, FULL_SUITE } from "../support/runner/tier.ts";
import { waitUntil } from "../support/runner/wait-until.ts";

const { nodes, directory } = redisNodes();
nodes.endWith("each test");
const MIB = 1024 ** 2;
const SMALL = { MAX_MEMORY: "128MiB" };
const VALUE = "v".repeat(64 * 1024);
const OOM =
  /^-OOM .*\. The node \w+(, which the write quorum needs,)? has reached its MAX_MEMORY of/;

/** Writes `k0`, `k1` and so on until one is refused. Returns how many were accepted in a row. */
async function fill(node: GroupNode): Promise<number> {
  using wire = dial(node);
  for (let count = 0; ; count += 8) {
    const replies = await wire.pipelined(times(8, (at) => ["SET", `k${count + at}`, VALUE]));
    const refused = replies.findIndex((reply) => reply !== OK);
    if (refused >= 0) {
      expect(replies[refused]).toMatch(OOM);
      return count + refused;
    }
  }
}

async function statusOf(node: GroupNode) {
  return (await nodes.ask(node, "GET /status?data=false")).body;
}

async function expectRoomAfterDeletes(node: GroupNode): Promise<void> {
  using wire = dial(node);
  for (const reply of await wire.pipelined(times(50, (at) => `DEL k${at}`))) {
    expect(reply).toBe(":1\r\n");
  }
  await waitUntil(async () => (await wire.ask(["SET", "new", VALUE])) === OK, { what: "room" });
}

test("a full node refuses growth in every API, and nothing else", async () => {
  const node = await nodes.alone(SMALL);
  using wire = dial(node);
  await wire.oneByOne(["SET lock me", "SET other me"]);
  await fill(node);
  const mixed = ["SET a 1", "GET a", "STRLEN k0", "EXPIRE k0 100", ["SET", "k1", VALUE]];
  expect(await wire.pipelined(mixed)).toEqual([
    ...[expect.stringMatching(OOM), "$-1\r\n", `:${VALUE.length}\r\n`, ":1\r\n", OK],
  ]);
  const both = await wire.pipelined(["MULTI", "SET a 1", "EXEC", "MULTI", "EXISTS a", "EXEC"]);
  expect([both[2], both[5]]).toEqual([expect.stringMatching(OOM), "*1\r\n:0\r\n"]);
  expect(await wire.ask("CONFIG GET maxmemory")).toEndWith(bulk(String(128 * MIB)));

  const body = { key: "a", value: 1 };
  const put = await nodes.ask(node, "PUT /kv/a", { body: { value: 1 } });
  expect(put).toMatchObject({ status: 507, body: { error: "out_of_memory", outcome: "refused" } });
  for (const call of ["POST /set", "PUT /put/a", "POST /write"]) {
    expect((await nodes.ask(node, call, { body })).status).toBe(507);
  }
  const refusal = { code: "out_of_memory", outcome: "refused" };
  await expect(connect(node.url).put("a", 1)).rejects.toMatchObject(refusal);
  for (const command of ["put a 1", "import -"]) {
    const args = [...command.split(" "), "--node", node.url];
    const { code, stderr } = await runKvnode(args, { stdin: JSON.stringify(body) });
    expect([code, stderr]).toEqual([1, expect.stringContaining("delete keys or raise MAX_MEMORY")]);
  }
  await node.untilPrinted("memory.full");
  const held = ["SET lock me IFEQ me EX 9", "DELEX lock IFEQ me", "DELIFEQ other me"];
  expect(await wire.oneByOne(held)).toEqual([OK, ":1\r\n", ":1\r\n"]);
  await expectRoomAfterDeletes(node);
});

test("new TTLs for many large strings exceed a MULTI, and divide a pipeline", async () => {
  const node = await nodes.alone({ MAX_MEMORY: "256MiB" });
  using wire = dial(node);
  const keys = times(64, (at) => `k${at}`);
  for (const key of keys) expect(await wire.ask(["SET", key, "v".repeat(MIB)])).toBe(OK);
  const expires = keys.map((key) => `EXPIRE ${key} 1000`);
  expect((await wire.pipelined(["MULTI", ...expires, "EXEC"])).at(-1)).toContain("split it");
  expect(await wire.ask("TTL k0")).toBe(":-1\r\n");
  expect(await wire.pipelined(expires)).toEqual(keys.map(() => ":1\r\n"));
});

test("workers at a follower drain the queue that has filled the group", async () => {
  const { leader, follower } = await nodes.pair(SMALL);
  using wire = dial(follower);
  const fillQueue = async () => {
    for (let count = 0; ; count++) {
      if (OOM.test(await wire.ask(["RPUSH", "jobs", VALUE]))) return count;
    }
  };
  const run = (...calls: string[]) => {
    const script = calls.map((call) => `redis.call(${call})`).join(" ");
    return wire.ask(["EVAL", script, "2", "jobs", "reserved", VALUE]);
  };
  const [pop, add] = ["'LPOP', KEYS[1]", "'RPUSH', KEYS[2], ARGV[1], ARGV[1]"];
  const count = await fillQueue();
  expect(await run(add, pop)).toMatch(/^-OOM/);
  expect(await run(pop, add)).toBe("$-1\r\n");
  expect(await wire.pipelined(["LLEN jobs", "DEL reserved"])).toEqual([
    `:${count - 1}\r\n`,
    ":1\r\n",
  ]);

  // The leader's record of this pop is as large as the queue, until the follower confirms it.
  const full = (await statusOf(leader)).memory.usedBytes;
  await wire.ask("BLMPOP 1 1 jobs LEFT COUNT 1000");
  const isReleased = async () => (await statusOf(leader)).memory.usedBytes < full - 10 * MIB;
  await waitUntil(isReleased, { what: "the release of the reply" });
  expect(await fillQueue()).toBeGreaterThan(count / 2);

  // The queue fits in a reply only if its members are counted once.
  await wire.ask("LMPOP 1 jobs LEFT COUNT 1000");
  expect(await wire.ask("LLEN jobs")).toBe(":0\r\n");
});

test("a full group with eviction accepts every SET EX", async () => {
  const { leader, follower } = await nodes.pair({ ...SMALL, EVICTION: "expiring" });
  using wire = dial(follower);
  await wire.ask("SET kept 1");
  const replies = await wire.pipelined(times(500, (at) => ["SETEX", `k${at}`, "9000", VALUE]));
  expect(new Set(replies)).toEqual(new Set([OK]));
  expect(await wire.pipelined(["EXISTS kept k499", "EXISTS k0"])).toEqual([":2\r\n", ":0\r\n"]);
  const { keys, memory } = await statusOf(leader);
  expect(keys).toBeWithin(170, 210);
  expect(memory).toMatchObject({ evictedKeys: 501 - keys, refusedWrites: 0 });
});

test("a single node that is killed right after evictions has the same keys again", async () => {
  const node = await nodes.alone({ ...SMALL, EVICTION: "lru", DATA_DIR: directory() });
  using wire = dial(node);
  const value = "v".repeat(1_000);
  for (let round = 0; round < 800; round++) {
    await wire.pipelined(times(16, (at) => ["SET", `k${round}.${at}`, value]));
  }
  const keys = await wire.ask("KEYS *");
  await node.stop("SIGKILL");
  expect(Number.parseInt(keys.slice(1), 10)).toBeWithin(10_000, 12_000);
  const again = nodes.start(node.env);
  await nodes.ready(again);
  using next = dial(again);
  expect(await next.ask("KEYS *")).toBe(keys);
});

test("every kind of read at a follower keeps a key in the cache", async () => {
  const { leader, follower } = await nodes.pair({
    ...SMALL,
    EVICTION: "lru",
    EVICTION_DATABASES: "1",
  });
  await nodes.upgraded(leader, follower);
  using wire = dial(follower);
  const policy = async () => {
    const replies = await wire.pipelined(["INFO memory", "CONFIG GET maxmemory-policy"]);
    return replies.map((reply) => /noeviction|allkeys-lru/.exec(reply)?.[0]);
  };
  expect(await policy()).toEqual(["noeviction", "noeviction"]);
  await wire.pipelined(["SET job 1", "SELECT 1", "HSET hash f 1"]);
  await wire.ask("MSET unread 1 get 1 mget 1 script 1 local 1 linearizable 1");
  expect(await policy()).toEqual(["allkeys-lru", "allkeys-lru"]);
  const script = ["EVAL", "return redis.call('GET', 'script')", "0"];
  for (let round = 0; round < 20; round++) {
    await wire.pipelined(["GET get", "MGET mget absent", "HGET hash f", script]);
    await nodes.ask(follower, "GET /kv/local?db=1&level=local");
    await nodes.ask(follower, "GET /kv/linearizable?db=1&level=linearizable");
    const replies = await wire.pipelined(times(20, (at) => ["SET", `k${round}.${at}`, VALUE]));
    expect(new Set(replies)).toEqual(new Set([OK]));
  }
  const kept = ["EXISTS unread", "EXISTS get mget hash script local linearizable"];
  expect(await wire.pipelined(kept)).toEqual([":0\r\n", ":6\r\n"]);
  expect(await wire.pipelined(["SELECT 0", "EXISTS job"])).toEqual([OK, ":1\r\n"]);
});

describe.each(byTier({ all: ["on disk"], long: ["in memory", "on disk"] }))("%s", (mode) => {
  const stored = () => (mode === "on disk" ? { DATA_DIR: directory() } : {});

  test.if(FULL_SUITE)("a full group survives a follower's restart and a failover", async () => {
    const env = { MAX_MEMORY: "256MiB", FAILOVER_TIMEOUT: "2s" };
    const [first, second, third] = await nodes.group(() => ({ ...env, ...stored() }));
    expect((await fill(first)) * VALUE.length).toBeGreaterThan((256 * MIB) / 5);
    const { keys } = await statusOf(first);
    const expectWithinLimit = ({ pid }: GroupNode) => {
      if (process.platform !== "linux") return;
      const peak = /VmHWM:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, "utf8"))?.[1];
      expect(Number(peak) / 1024).toBeLessThan(1.25 * 256);
    };
    const restart = async (node: GroupNode) => {
      expectWithinLimit(node);
      await node.stop("SIGKILL");
      const again = nodes.start(node.env);
      await nodes.ready(again);
      return again;
    };
    const restarted = await restart(third);
    const all = [await restart(first), second, restarted];
    await nodes.ready(...all);
    for (const node of all) expect((await statusOf(node)).keys).toBe(keys);
    expect((await nodes.ask(second, "PUT /kv/a", { body: { value: 1 } })).status).toBe(507);
    await expectRoomAfterDeletes(second);
    for (const node of all) expectWithinLimit(node);
  });

  test.if(FULL_SUITE)("a full cluster keeps its keys, and takes writes after deletes", async () => {
    const ofWorker = () => ({ ...SMALL, ...stored() });
    const { workers } = await nodes.cluster(directory(), {}, ofWorker);
    const count = await fill(workers[0]);
    using wire = dial(workers[1]);
    expect(await wire.ask(["EXISTS", ...times(count, (at) => `k${at}`)])).toBe(`:${count}\r\n`);
    await expectRoomAfterDeletes(workers[1]);
  });
});
