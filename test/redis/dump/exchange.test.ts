/** DUMP and RESTORE between kvnode and real servers. kvnode is reached through a follower. */
import { beforeAll, describe, expect, test } from "bun:test";
import { payloadIn, sealed } from "../../support/data/dump-payloads.ts";
import { type Unordered, unorderedIn } from "../../support/data/member-order.ts";
import { dumpServer, fillServer, runCommands } from "../../support/data/redis-dataset.ts";
import { freePort, HOST } from "../../support/processes/free-port.ts";
import { startRedisServer } from "../../support/processes/redis-server.ts";
import { hasReference, REFERENCES } from "../../support/processes/references.ts";
import { has } from "../../support/runner/needs.ts";
import { SEED } from "../../support/runner/seed.ts";
import { byTier, LONG_SUITE } from "../../support/runner/tier.ts";
import { waitUntil } from "../../support/runner/wait-until.ts";
import { portOf, redisNodes } from "../nodes.ts";
import { bulk, type Line, OK, times, Wire } from "../wire.ts";

const { nodes, directory } = redisNodes();
/** With these, a server examines every element of a payload. */
const STRICT = ["--sanitize-dump-payload", "yes"];
const SIZES = byTier({
  all: { keysPerType: 5, largeSize: 150 },
  long: { keysPerType: 100, largeSize: 5_000 },
});
const FAR_MS = 4_102_444_800_000;

let kvnode: number;

beforeAll(async () => {
  kvnode = portOf((await nodes.pair()).follower);
});

function start(program = REFERENCES["Redis 7.4"].program, flags = STRICT) {
  return startRedisServer({ directory: directory(), program, flags });
}

async function fill(port: number, hasFieldTtls: boolean, unordered?: Unordered) {
  await runCommands(port, [
    ["FLUSHALL"],
    ["PFADD", "sparse", "a", "b"],
    ["PFADD", "dense", ...times(3_000, String)],
    ["SETRANGE", "chunks", 100_000, "end"],
  ]);
  const options = { ...SIZES, seed: SEED, hasFieldTtls, hasLibraries: false, databases: [0] };
  await fillServer(port, options);
  return await dumpServer(port, unordered);
}

/** Replaces all keys of the target, and returns its data. */
async function copy(from: number, to: number, unordered?: Unordered) {
  const [keys] = (await runCommands(from, [["KEYS", "*"]])) as [string[]];
  const read = async (name: string) => {
    const commands = keys.map((key) => [name, key]);
    return await runCommands(from, commands);
  };
  const payloads = await read("DUMP");
  const expiries = (await read("PEXPIRETIME")).map((ms) => Math.max(0, Number(ms)));
  await runCommands(to, [
    ["FLUSHALL"],
    ...keys.map((key, at) => ["RESTORE", key, `${expiries[at]}`, `${payloads[at]}`, "ABSTTL"]),
  ]);
  return await dumpServer(to, unordered);
}

describe.if(hasReference())("with Redis 7.4", () => {
  test("random values of every type go to Redis and back", async () => {
    await using redis = await start();
    const original = await fill(kvnode, true);
    expect(await copy(kvnode, redis.port)).toEqual(original);
    expect(await copy(redis.port, kvnode)).toEqual(original);
  });

  describe.if(LONG_SUITE)("and a partitioned cluster", () => {
    nodes.endWith("this block");

    test("random values are restored at one worker, and dumped at another", async () => {
      const { workers } = await nodes.cluster(directory(), {});
      await using redis = await start();
      const original = await fill(redis.port, true);
      expect(await copy(redis.port, portOf(workers[0]))).toEqual(original);
      expect(await copy(portOf(workers[1]), redis.port)).toEqual(original);
    });
  });

  test("small values keep their order, in the lowest version that holds them", async () => {
    await using server = await start();
    using redis = new Wire(server.port);
    using wire = new Wire(kvnode);
    const hash = "HSET k z 1 m 2 a 3 q 4";
    const cases: [version: number, read: string, ...writes: string[]][] = [
      [6, "GET k", "INCRBY k 12"],
      [6, "LRANGE k 0 -1", "RPUSH k z a z"],
      [6, "HGETALL k", hash],
      [6, "HGETALL k", hash, "HEXPIRE k 900 FIELDS 1 m", "HPERSIST k FIELDS 1 m"],
      [6, "SMEMBERS k", "SADD k z 7 a 1"],
      [6, "SMEMBERS k", "SADD k 100 2 10"],
      [6, "SMEMBERS k", "SADD k 100 2 z 1"],
      [8, "ZRANGE k 0 -1 WITHSCORES", "ZADD k 2 a -inf b"],
      [9, "XRANGE k - +", "XADD k 1-1 z 1 a 2"],
      [10, "XRANGE k - +", "XADD k 1-1 z 1", "XADD k MAXLEN 1 2-1 z 1"],
      [11, "SMEMBERS k", "SADD k x 100 2 z", "SREM k x"],
      [11, "SMISMEMBER k 2 3", "SADD k x 100 2 z", "SREM k x"],
      [12, "HGETALL k", hash, `HPEXPIREAT k ${FAR_MS} FIELDS 3 m q z`],
    ];
    for (const [version, read, ...writes] of cases) {
      const lines = ["DEL k", ...writes, read, "DUMP k"];
      const [expected, theirs = ""] = (await redis.pipelined(lines)).slice(-2);
      const ours = payloadIn((await wire.pipelined(lines)).at(-1) ?? "");
      expect(await redis.ask(["RESTORE", "k", "0", ours, "REPLACE"])).toBe(OK);
      expect(await wire.ask(["RESTORE", "k", "0", payloadIn(theirs), "REPLACE"])).toBe(OK);
      expect<unknown>({
        writes,
        version: ours.charCodeAt(ours.length - 10),
        inRedis: await redis.ask(read),
        inKvnode: await wire.ask(read),
      }).toEqual({ writes, version, inRedis: expected, inKvnode: expected });
    }
  });

  test("options, errors and keyspace events are the same", async () => {
    await using server = await start();
    const [, , stream] = await runCommands(server.port, [
      ["XGROUP", "CREATE", "s", "g", "0", "MKSTREAM"],
      ["XGROUP", "CREATECONSUMER", "s", "g", "c"],
      ["DUMP", "s"],
    ]);
    const string = sealed("\x00\x01v");
    const wrong = ["", string.slice(1), sealed("\x00\x01v", 99), sealed("\x02\x00")];
    const options = `0|0 replace|0 ABSTTL REPLACE|${FAR_MS} REPLACE ABSTTL|1 ABSTTL|1 ABSTTL REPLACE
      -1|x REPLACE|0 x|0 IDLETIME 5 IDLETIME 0|0 IDLETIME -1|0 IDLETIME x|0 IDLETIME|0 FREQ 255
      0 FREQ 256|0 FREQ -1|0 FREQ 1 IDLETIME 1|0 IDLETIME 1 FREQ 1`.split(/\||\n */);
    const lines: Line[] = [
      "DUMP absent",
      "DUMP",
      "RESTORE k 0",
      ["RESTORE", "t", "900000", string],
    ];
    for (const [ttl = "", ...words] of options.map((text) => text.split(" "))) {
      for (const payload of [string, `${stream}`, ...wrong]) {
        const steps = [["RESTORE", "k", ttl, payload, ...words], "TYPE k", "PEXPIRETIME k"];
        lines.push("DEL k", ...steps, "DEL k", "RPUSH k a", `PEXPIREAT k ${FAR_MS + 1}`, ...steps);
      }
    }
    lines.push("EXPIRE t 901 LT", "EXPIRE t 600 GT", "SET end 1");
    async function play(port: number) {
      using wire = new Wire(port);
      using listener = new Wire(port);
      await wire.oneByOne(["FLUSHALL", "CONFIG SET notify-keyspace-events KAn"]);
      await listener.ask("PSUBSCRIBE __keyspace*");
      const replies = await wire.pipelined(lines);
      const events: string[] = [];
      while (!events.at(-1)?.includes(":end")) events.push(await listener.reply());
      await wire.ask(["CONFIG", "SET", "notify-keyspace-events", ""]);
      return { replies, events };
    }
    expect(await play(kvnode)).toEqual(await play(server.port));
  });

  test.each(["no", "yes"])("MIGRATE moves keys to kvnode (cluster: %s)", async (cluster) => {
    const flags = ["--cluster-enabled", cluster, "--cluster-port", `${freePort()}`];
    await using server = await start(undefined, flags);
    using redis = new Wire(server.port);
    using wire = new Wire(kvnode);
    if (cluster === "yes") await redis.ask("CLUSTER ADDSLOTSRANGE 0 16383");
    await waitUntil(async () => (await redis.ask("SET {m}s v EX 900")) === OK);
    await redis.ask("HSET {m}h f v");
    await wire.oneByOne(["FLUSHALL", "SELECT 3", "SET {m}h taken"]);
    const migrate = (words: string) => redis.ask(`MIGRATE ${HOST} ${kvnode}  3 60000 ${words}`);
    expect(await migrate("KEYS {m}s {m}h")).toContain("BUSYKEY");
    expect(await migrate("REPLACE KEYS {m}s {m}h")).toBe(OK);
    expect(await redis.ask("DBSIZE")).toBe(":0\r\n");
    expect(await wire.ask("HGET {m}h f")).toBe(bulk("v"));
    expect(await wire.ask("TTL {m}s")).toMatch(/^:[7-9]\d\d\r/);
  });
});

const OTHERS = [
  { name: "the system's Redis", program: "redis-server", isPresent: has("redis-server") },
  { name: "Redis 8", ...REFERENCES["Redis 8"], isPresent: hasReference("Redis 8") },
  { name: "Valkey", ...REFERENCES.Valkey, isPresent: hasReference("Valkey") },
];

for (const { name, program, isPresent } of OTHERS) {
  test.if(LONG_SUITE && isPresent)(`random values of ${name} go to kvnode and back`, async () => {
    await using server = await start(program);
    const unordered = unorderedIn(program);
    const original = await fill(server.port, name !== "the system's Redis", unordered);
    expect(await copy(server.port, kvnode, unordered)).toEqual(original);
    // A value that needs a later version of Redis's format can't go back.
    const versionMax = { "the system's Redis": 10, Valkey: 11 }[name] ?? 12;
    const script = `local removed = {}
      for _, key in ipairs(redis.call('KEYS', '*')) do
        if redis.call('DUMP', key):byte(-10) > ${versionMax} then
          removed[#removed + redis.call('DEL', key)] = key
        end
      end
      return removed`;
    const [removed] = (await runCommands(kvnode, [["EVAL", script, 0]])) as [string[]];
    for (const key of removed) {
      expect(key).toStartWith(name === "Valkey" ? "hash:" : "set:");
      delete original.keys[`0:${key}`];
    }
    expect(await copy(kvnode, server.port, unordered)).toEqual(original);
  });
}
