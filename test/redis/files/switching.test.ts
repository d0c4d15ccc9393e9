/** Each order in which Redis and `kvnode redis-server` can use one directory. */
import { describe, expect, test } from "bun:test";
import { appendFileSync, copyFileSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { HeapSample } from "../../rehearsal/heap-probe.ts";
import { unorderedIn } from "../../support/data/member-order.ts";
import { toRdb } from "../../support/data/rdb-files.ts";
import { dumpServer, fillServer } from "../../support/data/redis-dataset.ts";
import { canMount, mountReadOnly, type SmallDisk } from "../../support/faults/small-disk.ts";
import { call } from "../../support/http/call.ts";
import {
  choicesIn,
  foldersIn,
  redisFilesIn,
  refusalOf,
  runShell,
  start,
  visit,
} from "../../support/processes/beside-files.ts";
import { freePorts, HOST } from "../../support/processes/free-port.ts";
import { runKvnode, startNode, waitUntilReady } from "../../support/processes/kvnode-process.ts";
import { hasReference, REFERENCES } from "../../support/processes/references.ts";
import { has } from "../../support/runner/needs.ts";
import { SEED } from "../../support/runner/seed.ts";
import { FAST_ROOT, temporaryDirectories } from "../../support/runner/temporary-directory.ts";
import { byTier } from "../../support/runner/tier.ts";

const newDirectory = temporaryDirectories(FAST_ROOT);
const REDIS = { program: "redis-server" };
const CRASH = { signal: "SIGKILL" } as const;
const APPEND_ONLY = ["--appendonly", "yes"];
const IN_MEMORY = ["--save", ""];
const SIZES = byTier({ all: { keysPerType: 1, largeSize: 150 }, long: {} });
const MGET = "MGET a b c";

function withStrings(count: number, value: string): string {
  const directory = newDirectory();
  const common = { kind: "string", db: 0, expiresAtMs: undefined, value } as const;
  const records = Array.from({ length: count }, (_, at) => ({ ...common, key: `key${at}` }));
  writeFileSync(join(directory, "dump.rdb"), toRdb(records));
  return directory;
}

const SERVERS = [
  { name: "the system's Redis", ...REDIS, isPresent: has("redis-server"), hasFieldTtls: false },
  ...(["Redis 7.4", "Redis 8", "Valkey"] as const).map((name) => {
    return { name, ...REFERENCES[name], isPresent: hasReference(name), hasFieldTtls: true };
  }),
];

const ROUND_TRIPS = SERVERS.flatMap((server) => [
  { ...server, format: "an RDB file", flags: [] },
  { ...server, format: "append-only files", flags: APPEND_ONLY },
]);
/** Redis 7.4 with append-only files, and Valkey with an RDB file. */
const SOME_TRIPS = ROUND_TRIPS.filter((_, at) => at === 3 || at === 6);

for (const trip of byTier({ all: SOME_TRIPS, long: ROUND_TRIPS })) {
  const { name, program, isPresent, hasFieldTtls, format, flags } = trip;
  test.if(isPresent)(`all data goes from ${name} to kvnode and back as ${format}`, async () => {
    const directory = newDirectory();
    await using source = await start(directory, flags, { program });
    await fillServer(source.port, { seed: SEED, hasFieldTtls, ...SIZES });
    await source.stop();
    // Redis itself does not restore every counter of a stream.
    await using before = await start(directory, flags, { program });
    const unordered = unorderedIn(program);
    const dump = await dumpServer(before.port, unordered);
    await before.stop();
    const originals = redisFilesIn(directory);
    await using node = await start(directory, flags);
    expect(await dumpServer(node.port, unordered)).toEqual(dump);
    await node.stop("SIGKILL");
    await using again = await start(directory, flags);
    await again.ask("SET changed 1");
    await again.ask("DEL changed");
    expect((await again.stop()).code).toBe(0);
    expect(redisFilesIn(directory)).not.toEqual(originals);
    expect(foldersIn(directory, "kvnode-originals").map(redisFilesIn)).toEqual([originals]);
    await using after = await start(directory, flags, { program });
    expect(await dumpServer(after.port, unordered)).toEqual(dump);
  });
}

describe.if(has("redis-server"))("one directory", () => {
  test("neither side's writes are dropped in silence", async () => {
    const directory = newDirectory();
    await visit(directory, ["SET a 1"]);
    expect(await visit(directory, ["GET a", "SET b 2"], REDIS)).toEqual(["1", "OK"]);
    await visit(directory, ["SET c 3"], CRASH);
    expect(foldersIn(directory, "kvnode-data-")).toHaveLength(1);
    expect(await visit(directory, [MGET, "DEL a"], REDIS)).toEqual([["1", "2", null], 1]);
    runShell(choicesIn(await refusalOf(directory)).keep);
    // That choice was made before Redis wrote again.
    await visit(directory, ["DEL b"], REDIS);
    runShell(choicesIn(await refusalOf(directory)).keep);
    expect(await visit(directory, [MGET])).toEqual([["1", "2", "3"]]);
    expect(await visit(directory, [MGET], REDIS)).toEqual([["1", "2", "3"]]);
    expect(foldersIn(join(directory, "kvnode-data"), "kvnode.keep")).toEqual([]);
  });

  test("expiry is no change, so a crash after a save lets Redis go on", async () => {
    const directory = newDirectory();
    await using node = await start(directory);
    const commands = ["SET a 1", "HSET h f 1 g 2", "HPEXPIRE h 300 FIELDS 1 f", "SET b 2 PX 300"];
    for (const command of [...commands, "SAVE"]) await node.ask(command);
    await node.until(async () => (await node.ask("DBSIZE")) === 2);
    await node.until(async () => (await node.ask("HLEN h")) === 1);
    expect(await node.info("rdb_changes_since_last_save")).toBe("0");
    await node.stop("SIGKILL");
    await visit(directory, ["SET c 3"], { ...REDIS, program: REFERENCES["Redis 7.4"].program });
    expect(await visit(directory, [MGET])).toEqual([["1", null, "3"]]);
  });

  test("a restored save is loaded, and a damaged one changes nothing", async () => {
    const directory = newDirectory();
    const [path, backup] = [join(directory, "dump.rdb"), join(newDirectory(), "backup")];
    await using node = await start(directory);
    for (const command of ["SET a 1", "SAVE", "SET b 2"]) await node.ask(command);
    copyFileSync(path, backup);
    await node.stop();
    writeFileSync(path, readFileSync(backup).subarray(0, -3));
    const refusal = await refusalOf(directory);
    expect(refusal).toContain(path);
    runShell(choicesIn(refusal).keep);
    expect(await visit(directory, [MGET])).toEqual([["1", "2", null]]);
    copyFileSync(backup, path);
    expect(await visit(directory, [MGET])).toEqual([["1", null, null]]);
  });

  test("a first start with appendonly loads a lone RDB file, and preserves it once", async () => {
    const directory = withStrings(1, "old");
    const originals = redisFilesIn(directory);
    await using node = await start(directory, APPEND_ONLY);
    expect(await node.ask("DBSIZE")).toBe(1);
    const { stdout } = await node.stop("SIGKILL");
    expect(await visit(directory, ["DBSIZE"], { ...REDIS, flags: APPEND_ONLY })).toEqual([1]);
    expect(stdout).not.toContain("redis.files_ignored");
    expect(foldersIn(directory, "kvnode-originals").map(redisFilesIn)).toEqual([originals]);
  });

  test("the single file of Redis 6 keeps its layout, and may be torn", async () => {
    const directory = newDirectory();
    const path = join(directory, "appendonly.aof");
    writeFileSync(path, "*3\r\n$3\r\nSET\r\n$1\r\na\r\n$1\r\n1\r\n");
    appendFileSync(path, "*3\r\n$3\r\nSET\r\n$1\r\nb");
    const strict = [...APPEND_ONLY, "--aof-load-truncated", "no"];
    expect(await refusalOf(directory, strict)).toContain("ends within the command");
    await visit(directory, ["SET c 3", "XADD s * f v"], { flags: APPEND_ONLY });
    expect(Object.keys(redisFilesIn(directory)).sort()).toEqual(["appendonly.aof", "dump.rdb"]);
    expect(readFileSync(path, "latin1")).toStartWith("REDIS0009");
    const replies = await visit(directory, [MGET], { ...REDIS, flags: APPEND_ONLY });
    expect(replies).toEqual([["1", null, "3"]]);
  });
});

test("without persistence, each start loads the file, unless that lacks writes", async () => {
  const directory = withStrings(2, "value");
  const replies = await visit(directory, ["DEL key0", "SAVE", "DEL key1"], { flags: IN_MEMORY });
  expect([replies, foldersIn(directory, "kvnode-data")]).toEqual([[1, "OK", 1], []]);
  expect(await visit(directory, ["DBSIZE", "SAVE"], { flags: IN_MEMORY })).toEqual([1, "OK"]);
  expect(foldersIn(directory, "kvnode-originals")).toHaveLength(1);
  await visit(directory, ["SET a 1"], CRASH);
  expect(await refusalOf(directory, IN_MEMORY)).toContain("has writes that");
});

test("persistence can be turned off if nothing was ever written", async () => {
  const directory = newDirectory();
  await visit(directory, []);
  expect(await visit(directory, ["DBSIZE"], { flags: ["--save", ""] })).toEqual([0]);
});

test("a second process leaves the directory of a running one alone", async () => {
  const directory = withStrings(1, "value");
  await using node = await start(directory);
  for (const flags of [[], IN_MEMORY])
    expect(await refusalOf(directory, flags)).toContain("in use");
  expect([await node.ask("SAVE"), await node.ask("DBSIZE")]).toEqual(["OK", 1]);
});

test("the writes of an ordinary node in the same data directory count as unsaved", async () => {
  const directory = withStrings(1, "value");
  await visit(directory, []);
  const node = startNode({ DATA_DIR: join(directory, "kvnode-data"), PORT: `${freePorts(1)[0]}` });
  await waitUntilReady(node);
  await node.stop();
  expect(await refusalOf(directory, IN_MEMORY)).toContain("has writes that");
});

test("a cache that is a little above its limit loads whole, and evicts only then", async () => {
  const flags = ["--maxmemory", "4mb", "--maxmemory-policy", "allkeys-lru"];
  await using node = await start(withStrings(1_500, "x".repeat(4_000)), flags);
  expect(await node.ask("DBSIZE")).toBe(1_500);
  for (let key = 0; key < 20; key++) await node.ask(`SET new:${key} ${"y".repeat(4_000)}`);
  expect(await node.ask("DBSIZE")).toBeLessThan(1_500);
});

test.if(canMount())("a read-only directory is refused in one sentence", async () => {
  const disk = mountReadOnly() as SmallDisk;
  try {
    expect(await refusalOf(disk.path)).toMatch(/^kvnode: .*mounted read-only.*\n$/);
  } finally {
    disk.unmount();
  }
});

test("a member neither loads nor writes the files", async () => {
  const directory = newDirectory();
  const [port] = freePorts(1);
  const env = { KVNODE_PORT: `${port}`, KVNODE_MEMBERS: `${HOST}:${port}` };
  // An empty member would create no group beside the file.
  await visit(directory, ["SET a 0"], { env });
  copyFileSync(join(withStrings(1, "value"), "dump.rdb"), join(directory, "dump.rdb"));
  const before = redisFilesIn(directory);
  await using node = await start(directory, [], { env });
  expect([await node.ask("SET a 1"), await node.ask("DBSIZE")]).toEqual(["OK", 1]);
  await expect(node.ask("SAVE")).rejects.toThrow("unknown command");
  expect((await node.stop()).stdout).toContain("kvnode import");
  expect(redisFilesIn(directory)).toEqual(before);
  expect(await refusalOf(directory)).toContain("another program");
});

test("a single node grows into a group that survives it", async () => {
  const directory = withStrings(1, "value");
  await visit(directory, ["SET a 1"]);
  const ports = freePorts(3);
  const members = ports.map((port) => `${HOST}:${port}`);
  const startMember = (at: number) => {
    const own = { KVNODE_PORT: `${ports[at]}`, KVNODE_ADDRESS: `${members[at]}` };
    const env = { ...own, KVNODE_MEMBERS: members.join(), KVNODE_FAILOVER_TIMEOUT: "2s" };
    return start(at === 0 ? directory : newDirectory(), [], { env });
  };
  await using first = await startMember(0);
  await using second = await startMember(1);
  await using third = await startMember(2);
  for (const member of members.slice(1)) {
    expect((await runKvnode(["member", "add", member, "--node", `${members[0]}`])).code).toBe(0);
  }
  expect((await first.stop()).stdout).toContain("Remove the file: this node has its data");
  expect([await second.ask("SET b 2"), await third.ask("DBSIZE")]).toEqual(["OK", 3]);
  expect(await refusalOf(directory)).toContain("set KVNODE_MEMBERS");
});

describe("a single node that hands its data over to another", () => {
  const member = async (...args: string[]) =>
    expect(await runKvnode(["member", ...args])).toMatchObject({ code: 0 });

  /** Leaves the first node removed, and the second with a write that the first lacks. */
  async function handOver(
    directory: string,
    stack: AsyncDisposableStack,
    { saves = false, firstEnv = {}, args = [] as string[] } = {},
  ) {
    const [own = "", other = ""] = freePorts(2).map((port) => `${HOST}:${port}`);
    const envOf = (address: string) => ({
      KVNODE_PORT: `${address.split(":")[1]}`,
      KVNODE_ADDRESS: address,
      KVNODE_FAILOVER_TIMEOUT: "10s",
    });
    const env = { ...envOf(own), ...firstEnv };
    const joining = { ...envOf(other), KVNODE_MEMBERS: `${own},${other}` };
    const first = stack.use(await start(directory, args, { env }));
    const second = stack.use(await start(newDirectory(), [], { env: joining }));
    await first.ask("MSET a old b old");
    if (saves) await first.ask("SAVE");
    await member("add", other, "--node", own);
    await member("remove", own, "--node", other);
    await first.until(() => first.stdout().includes("member.removed"));
    await second.ask("SET a new EX 1000");
    return { first, second, own, other, env };
  }

  test("saves no outdated data, and does not start alone", async () => {
    const directory = newDirectory();
    await using stack = new AsyncDisposableStack();
    const { first, own, other, env } = await handOver(directory, stack);
    await expect(first.ask("SAVE")).rejects.toThrow("A member writes no files");
    expect((await first.stop()).code).toBe(0);
    expect(redisFilesIn(directory)).toEqual({});
    // A node that has learned of its removal from a reply has not stored the removal.
    expect(await refusalOf(directory, [], env)).toBeOneOf([
      "kvnode: This node was removed from its group; set KVNODE_MEMBERS to " +
        `http://${other},http://${own}, and add it again with kvnode member add.\n`,
      "kvnode: This node is a member of a group; set KVNODE_MEMBERS to " +
        `http://${own},http://${other}.\n`,
    ]);
  });

  test("saves no empty file if its return is canceled", async () => {
    await using stack = new AsyncDisposableStack();
    const args = ["--maxmemory", "1mb"];
    const { first, second, own, other } = await handOver(newDirectory(), stack, { args });
    // The first node can't catch up, because it has no room for this value.
    await second.ask("SETRANGE large 8000000 x");
    await call("POST", `http://${other}/members`, { address: `http://${own}` });
    await first.until(async () => (await call("GET", `http://${own}/status`)).body.rebuilding);
    await member("remove", own, "--node", other);
    await first.until(() => first.stdout().includes("is not a member of the group"));
    await expect(first.ask("SAVE")).rejects.toThrow("A member writes no files");
  });

  test("counts the other node's writes as unsaved once it is alone again", async () => {
    await using stack = new AsyncDisposableStack();
    const { first, own, other } = await handOver(newDirectory(), stack, { saves: true });
    await member("add", own, "--node", other);
    await member("remove", other, "--node", own);
    expect(await first.ask("INFO persistence")).toContain("rdb_changes_since_last_save:1\r\n");
    await first.ask("SAVE");
    expect(await first.ask("INFO persistence")).toContain("rdb_changes_since_last_save:0\r\n");
  });

  test("frees the memory of its old data when it returns", async () => {
    const [count, valueBytes] = [10_000, 2_000];
    const directory = withStrings(count, "x".repeat(valueBytes));
    const probe = join(import.meta.dir, "../../rehearsal/heap-probe.ts");
    await using stack = new AsyncDisposableStack();
    const firstEnv = { BUN_OPTIONS: `--preload ${probe}` };
    const { first, own, other } = await handOver(directory, stack, { firstEnv });
    async function heapBytes(): Promise<number> {
      const from = first.stderr().length;
      first.kill("SIGUSR2");
      const sample = await first.until((): HeapSample => JSON.parse(first.stderr().slice(from)));
      return sample.heapBytes;
    }
    const before = await heapBytes();
    await member("add", own, "--node", other);
    await first.until(async () => (await heapBytes()) < before + (count * valueBytes) / 2);
  });

  test("saves the group's data once it has returned and is alone again", async () => {
    const [directory, copy] = [newDirectory(), newDirectory()];
    await using stack = new AsyncDisposableStack();
    const { first, second, own, other } = await handOver(directory, stack);
    await second.ask("DEL b");
    const expiresAt = Number(await second.ask("PEXPIRETIME a"));
    await member("add", own, "--node", other);
    await member("remove", other, "--node", own);
    await first.ask("SET c last");
    expect((await first.stop()).code).toBe(0);
    copyFileSync(join(directory, "dump.rdb"), join(copy, "dump.rdb"));
    const [values, savedExpiry] = await visit(copy, [MGET, "PEXPIRETIME a"]);
    expect(values).toEqual(["new", null, "last"]);
    expect(Math.abs(Number(savedExpiry) - expiresAt)).toBeLessThan(1_000);
  });
});
