/** CONFIG under `kvnode redis-server`, and `maxmemory` as a limit on a single node's data alone. */
import { expect, test } from "bun:test";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { ALIASES, HARMLESS, HONORED, UNSAFE } from "#server/redis-server/config/directives.ts";
import { WARNED } from "#server/redis-server/config/ignored.ts";
import { numberInInfo } from "../../support/checks/figures.ts";
import { memberEnv } from "../../support/processes/beside-files.ts";
import { freePort, HOST } from "../../support/processes/free-port.ts";
import { runKvnode } from "../../support/processes/kvnode-process.ts";
import { startRedisServer } from "../../support/processes/redis-server.ts";
import { hasReference, REFERENCES, type Reference } from "../../support/processes/references.ts";
import { waitUntil } from "../../support/runner/wait-until.ts";
import { hasRedis, redisNodes } from "../nodes.ts";
import { OK, times, Wire } from "../wire.ts";
import { launch } from "./in-process.ts";

const { nodes, directory } = redisNodes();
const REDIS = REFERENCES["Redis 7.4"].program;
const MIB = 1024 ** 2;
const PAGE = "x".repeat(8_192);
const IN_MEMORY = ["--save", ""];

async function start(flags = IN_MEMORY, dir = directory(), env = {}) {
  const node = launch(dir, flags, { KVNODE_MAX_MEMORY: "1GiB", ...env });
  await node.ready;
  const wire = new Wire(node.port);
  const info = async (name: string) => numberInInfo(await wire.ask("INFO"), name);
  return {
    ...node,
    dir,
    wire,
    info,
    set: async (pairs: string) => expect(await wire.ask(`CONFIG SET ${pairs}`)).toBe(OK),
    get: async (name: string) => (await wire.ask(`CONFIG GET ${name}`)).split("\r\n")[4],
    async fill(prefix: string, count: number, options = "") {
      const writes = times(count, (at) => `SET ${prefix}${at} ${PAGE}${options}`);
      expect(new Set(await wire.pipelined(writes))).toEqual(new Set([OK]));
    },
    left: (prefix: string, count: number) =>
      node.ask(`EXISTS ${times(count, (at) => prefix + at).join(" ")}`),
    shrinksTo: (bytes: number) => waitUntil(async () => (await info("used_memory")) <= bytes),
  };
}

test("maxmemory limits the data, and not the size of a request", async () => {
  await using node = await start([...IN_MEMORY, "--maxmemory", "1mb"]);
  expect(await node.wire.ask(["EXISTS", ...times(100_001, () => "a")])).toBe(":0\r\n");
  for (const policy of ["noeviction", "allkeys-lru"]) {
    await node.set(`maxmemory-policy ${policy}`);
    await node.fill("page", 10);
    expect(await node.wire.ask(`SET large ${"x".repeat(2 * MIB)}`)).toStartWith("-OOM");
    expect(await node.ask("DBSIZE")).toBe(10);
  }
});

test("a node above a lowered maxmemory keeps its keys, and can be operated", async () => {
  await using node = await start();
  await node.set("maxmemory 1");
  expect(await node.wire.ask("SET a 1")).toStartWith("-OOM");
  await node.set("maxmemory 0");
  expect(await node.get("maxmemory")).toBe("0");
  await node.fill("page", 300, " EX 1000");
  await node.set("maxmemory 1mb");
  expect(await node.info("maxmemory")).toBe(MIB);
  expect(await node.wire.ask("SET a 1")).toStartWith("-OOM");
  expect(await node.ask("GET page0")).toBe(PAGE);
  expect(await node.ask("DEL page0")).toBe(1);
  await node.set("maxmemory-policy allkeys-lru notify-keyspace-events Ee maxmemory 4mb");
  expect(await node.wire.ask("SET a 1")).toBe(OK);
  expect(await node.ask("DBSIZE")).toBe(300);
});

test.each(["volatile-lru", "volatile-ttl"])(
  "%s evicts only the excess, and only keys that it allows",
  async (policy) => {
    await using node = await start([...IN_MEMORY, "--maxmemory-policy", "allkeys-lru"]);
    await node.fill("kept", 50);
    await node.fill("cached", 300, " EX 1000");
    await node.set(`maxmemory 1mb maxmemory-policy ${policy}`);
    await node.shrinksTo(MIB);
    expect(await node.left("cached", 300)).toBeWithin(70, 78);
    await node.set("maxmemory 1");
    await waitUntil(async () => (await node.left("cached", 300)) === 0);
    expect(await node.left("kept", 50)).toBe(50);
  },
);

test("LRU that is turned on later spares the keys that were read since then", async () => {
  await using node = await start();
  await node.fill("page", 300);
  await node.set("maxmemory-policy allkeys-lru");
  await node.wire.oneByOne(times(40, (at) => `GET page${at}`));
  await node.set("maxmemory 1mb");
  await node.shrinksTo(MIB);
  expect(await node.left("page", 40)).toBe(40);
  await node.set("maxmemory 500kb maxmemory-policy noeviction");
  expect(await node.wire.ask("SET a 1")).toStartWith("-OOM");
  expect(await node.ask("DBSIZE")).toBeWithin(120, 128);
});

test("the hints of the key index count as memory while any policy evicts", async () => {
  await using node = await start();
  await node.fill("page", 100);
  const plainBytes = await node.info("used_memory");
  const addedBy = async (policy: string) => {
    await node.set(`maxmemory-policy ${policy}`);
    await node.fill("page", 1);
    return (await node.info("used_memory")) - plainBytes;
  };
  for (const policy of ["allkeys-lfu", "volatile-random", "volatile-ttl"]) {
    expect(await addedBy(policy)).toBeWithin(200, 220);
    expect(await addedBy("noeviction")).toBe(0);
  }
});

test("collections, whose memory is freed later, are not evicted beyond the excess", async () => {
  await using node = await start();
  const members = times(100, (at) => `${at}`.padEnd(100, "x"));
  await node.wire.pipelined(times(200, (at) => ["SADD", `set${at}`, ...members]));
  const half = Math.floor((await node.info("used_memory")) / 2);
  await node.set(`maxmemory ${half} maxmemory-policy allkeys-lru`);
  await node.set(`maxmemory ${half - 1}`);
  await node.shrinksTo(half);
  expect(await node.ask("DBSIZE")).toBeWithin(90, 101);
});

test.each([
  ["its own data", ["--maxmemory", "1mb"]],
  ["the RDB file", ["--maxmemory", "1mb", ...IN_MEMORY]],
])("a start from %s has the configured maxmemory again", async (_, flags) => {
  await using first = await start(flags);
  await first.set("maxmemory 20mb");
  await first.fill("page", 1_400);
  await first.ask("SAVE");
  await first.stop();
  await using full = await start(flags, first.dir);
  expect(await full.ask("DBSIZE")).toBe(1_400);
  expect(await full.wire.ask("SET a 1")).toStartWith("-OOM");
  await full.stop();
  await using cache = await start([...flags, "--maxmemory-policy", "allkeys-lru"], first.dir);
  await cache.shrinksTo(MIB);
  expect(await cache.ask("DBSIZE")).toBeWithin(120, 128);
});

test("save can be turned on for a node in memory, and off for one on disk", async () => {
  await using first = await start();
  await first.wire.oneByOne(["SET a 1", ["CONFIG", "SET", "save", "1 1"]]);
  await waitUntil(() => existsSync(join(first.dir, "dump.rdb")));
  await first.wire.oneByOne([["CONFIG", "SET", "save", "900 1"], "SET a 2"]);
  await first.stop();
  await using second = await start([], first.dir);
  await second.wire.oneByOne([["CONFIG", "SET", "save", ""], "SET a 3"]);
  await second.stop();
  await using third = await start(IN_MEMORY, first.dir);
  expect(await third.ask("GET a")).toBe("2");
});

test("maxclients applies to new connections, and timeout also to open ones", async () => {
  await using node = await start();
  using other = new Wire(node.port);
  await other.ask("PING");
  await node.set("maxclients 1");
  using refused = new Wire(node.port);
  expect(await refused.rest()).toContain("max number of clients");
  expect(await other.ask("INFO clients")).toContain("maxclients:1\r\n");
  await node.set("timeout 1");
  expect(await other.rest()).toBe("");
});

const COMPARED = `SET MAXmemory 10MB timeout 900 maxclients 50 appendfsync NO|GET appendfsync
SET timeout 800 maxmemory 1.5gb|SET timeout 800 Nosuch 1|SET timeout x constructor 1
SET timeout 800 TIMEOUT 700|SET timeout 800 hz|SET timeout 800 maxmemory-policy lru|GET timeout
SET timeout -1|SET timeout x|SET maxclients 0|SET save 1|SET appendfsync x|GET maxmemory
SET hz 20 lazyfree-lazy-expire YES|GET hz|GET lazyfree-lazy-expire|GET maxclients
SET hash-max-ziplist-entries 7|GET hash-max-listpack-entries|SET min-slaves-to-write 0
SET repl-backlog-size 2mb|GET repl-backlog-size|SET stop-writes-on-bgsave-error no
SET lua-time-limit 10000|GET busy-reply-threshold|GET lua-time-limit
SET lua-time-limit 100|GET busy-reply-threshold|SET maxmemory-policy ALLKEYS-lfu|GET *-policy
SET maxmemory 0|GET maxmemory|GET HZ|GET Maxmemory-S*|GET h? HZ
SET repl-diskless-load SWAPDB|GET repl-diskless-load|SET slave-priority 7|GET replica-priority
SET masteruser 007|GET masteruser|SET masteruser ann|SET masteruser Ann|GET masteruser
SET client-query-buffer-limit 1GB|GET client-query-buffer-limit|GET slaveof|GET min-slaves-to-write
SET latency-tracking-info-percentiles 99.90|GET latency-tracking-info-percentiles`;

test.if(hasRedis())("CONFIG SET replies as Redis does", async () => {
  await using node = await start();
  await using server = await startRedisServer({ program: REDIS, directory: directory() });
  using redis = new Wire(server.port);
  const lines = COMPARED.split(/[|\n]/).map((line) => `CONFIG ${line}`);
  const queued = ["MULTI", "CONFIG SET timeout 600", "CONFIG SET save 1", "CONFIG GET timeout"];
  for (const line of [...lines, ...queued, "DISCARD", "CONFIG GET timeout", ...queued, "EXEC"]) {
    expect(await node.wire.ask(line), line).toBe(await redis.ask(line));
  }
});

const DIRECTIVES = [...Object.keys({ ...HONORED, ...UNSAFE, ...WARNED }), ...ALIASES.keys()].concat(
  [...HARMLESS],
);
const PASSWORDS = /^(requirepass|masterauth|primaryauth|tls-.*-pass)$/;

async function parametersAt(wire: Wire, names = ["*"]): Promise<Record<string, string>> {
  const pairs = (await wire.ask(["CONFIG", "GET", ...names])).matchAll(
    /\$\d+\r\n(.*)\r\n.*\r\n(.*)/g,
  );
  return Object.fromEntries(pairs.map(([, name, value]) => [name, value]));
}

const REFERENCE_NAMES = Object.keys(REFERENCES) as Reference[];

test.if(REFERENCE_NAMES.every(hasReference))("CONFIG GET has the defaults of Redis", async () => {
  await using node = await start();
  const expected: Record<string, string> = {};
  // Redis 7.4 wins, and the others decide only about the directives that it lacks.
  for (const reference of REFERENCE_NAMES.toReversed()) {
    using wire = new Wire(await nodes.reference(reference));
    // Globs miss Redis's hidden directives.
    Object.assign(expected, await parametersAt(wire, DIRECTIVES));
  }
  const shown = await parametersAt(node.wire);
  const differing = Object.keys(expected).filter((name) => shown[name] !== expected[name]);
  expect(differing.filter((name) => !PASSWORDS.test(name)).sort()).toEqual([
    "client-output-buffer-limit",
    "dir",
    "maxmemory",
    "port",
    "proto-max-bulk-len",
    "tcp-keepalive",
  ]);
});

test.each(["single node", "member"])(
  "a %s shows every directive that it accepts, and accepts what it shows",
  async (role) => {
    const given = "--repl-backlog-size 2mb --maxmemory-policy volatile-lfu --masterauth plum";
    const flags = [...given.split(" "), "--syslog-ident", "app --requirepass plum"];
    await using node = await start(flags, directory(), role === "member" ? memberEnv() : {});
    const shown = await parametersAt(node.wire);
    expect(shown).toMatchObject({
      hz: "10",
      "repl-backlog-size": "2097152",
      "maxmemory-policy": "volatile-lfu",
      "syslog-ident": "app",
    });
    expect(JSON.stringify(shown)).not.toContain("plum");
    expect(Object.keys(shown).filter((name) => PASSWORDS.test(name))).toEqual([]);
    expect(await parametersAt(node.wire, DIRECTIVES)).toEqual(shown);
    expect(await node.wire.ask(["CONFIG", "SET", ...Object.entries(shown).flat()])).toBe(OK);
    await node.set("repl-backlog-size 2MB");
    for (const name of DIRECTIVES.filter((it) => !(it in shown) && !PASSWORDS.test(it))) {
      const sets = ["", "0", "no", "yes"].map((value) => ["CONFIG", "SET", name, value]);
      expect(await node.wire.pipelined(sets), name).not.toContain(OK);
    }
    await node.wire.ask("HELLO 3");
    expect(await parametersAt(node.wire)).toEqual(shown);
    await node.set("maxmemory-policy volatile-lru");
  },
);

test("a pair that can't be honored fails with advice, and no other pair is applied", async () => {
  await using node = await start([...IN_MEMORY, "--hz", "5", "--masterauth", "plum"]);
  await node.set("primaryauth plum");
  const shown = await node.wire.ask("CONFIG GET *");
  expect(shown).not.toContain("plum");
  for (const [pair, advice] of Object.entries({
    "maxmemory 2gb": "set at most",
    "maxclients 4000000000": "try with",
    "appendonly yes": "when the node starts",
    "min-replicas-to-write 1": "KVNODE_MEMBERS",
    "maxmemory-clients 1mb": "set timeout",
    "notify-keyspace-events Q": "Invalid event class",
  })) {
    expect(await node.wire.ask(`CONFIG SET hz 6 timeout 900 ${pair}`)).toContain(advice);
  }
  const pairs = shown.split("\r\n").filter((_, at) => at > 0 && at % 2 === 0);
  expect(await node.wire.ask("CONFIG GET *")).toBe(shown);
  expect(await node.wire.ask(["CONFIG", "SET", ...pairs])).toBe(OK);
});

test("HTTP shows the new values, which are fixed once the node has a peer", async () => {
  const [own, peer] = [freePort(), freePort()];
  const address = `${HOST}:${own}`;
  const env = { KVNODE_PORT: `${own}`, KVNODE_ADDRESS: address };
  await using node = await start(IN_MEMORY, directory(), env);
  await node.set("maxmemory 100mb maxmemory-policy allkeys-lru");
  expect(await (await fetch(`http://${address}/status`)).json()).toMatchObject({
    memory: { limitBytes: 252 * MIB, eviction: "lru" },
    redis: { settings: { EVICTION: "lru" } },
  });
  const metrics = await (await fetch(`http://${address}/metrics`)).text();
  expect(metrics).toContain(`kvnode_memory_limit_bytes ${252 * MIB}`);
  const follower = nodes.start({ ROLE: "follower", PORT: `${peer}` });
  await follower.until(() => follower.stdout().includes("node.started"));
  const added = await runKvnode(["member", "add", `${HOST}:${peer}`, "--node", address]);
  expect(added).toMatchObject({ code: 0 });
  expect(await node.wire.ask("CONFIG SET maxmemory 1mb")).toContain("has joined a group");
  await node.set("maxmemory 100mb");
});
