/** Loads and saves of a node in this process, so that a test can act between any two steps. */
import { afterEach, expect, mock, spyOn, test } from "bun:test";
import { once } from "node:events";
import { cpSync, readdirSync } from "node:fs";
import { basename, join, relative } from "node:path";
import { randomBelow } from "#base/random.ts";
import { systemClock } from "#base/scheduling/system-clock.ts";
import type { TimeSlice } from "#base/scheduling/time-slice.ts";
import { Journal } from "#core/replication/resources/journal.ts";
import { createSeededRandom } from "#playground/simulation/seeded-random.ts";
import { findAppendOnly } from "#server/redis-aof/find.ts";
import { SavedMoment } from "#server/redis-files/saved-moment.ts";
import { disk } from "#server/redis-server/files/disk.ts";
import { LoadBatch } from "#server/redis-server/files/load-batch.ts";
import { numberInInfo } from "../../support/checks/figures.ts";
import { copyDirectory } from "../../support/data/directories.ts";
import { readRdbFile } from "../../support/data/rdb-files.ts";
import { dumpServer, runCommands } from "../../support/data/redis-dataset.ts";
import {
  foldersIn,
  redisFilesIn,
  start as startProcess,
} from "../../support/processes/beside-files.ts";
import { HOST } from "../../support/processes/free-port.ts";
import { SEED } from "../../support/runner/seed.ts";
import { FAST_ROOT, temporaryDirectories } from "../../support/runner/temporary-directory.ts";
import { waitUntil } from "../../support/runner/wait-until.ts";
import { Wire } from "../wire.ts";
import { launch, putRdb, start } from "./in-process.ts";

const newDirectory = temporaryDirectories(FAST_ROOT);
const APPEND_ONLY = ["--appendonly", "yes"];

afterEach(() => void mock.restore());

/** Records the steps from now on, and what a crash before each change would leave. */
function observe(directory: string) {
  const [steps, crashes] = [[] as string[], [] as string[]];
  for (const name of Object.keys(disk) as (keyof typeof disk)[]) {
    const run = disk[name] as (...args: unknown[]) => never;
    spyOn(disk, name).mockImplementation((...args: unknown[]) => {
      const path = String(name === "rename" ? args[1] : args[0]);
      steps.push(`${name} ${relative(directory, path).replace("temp-kvnode-draft-", "~") || "."}`);
      if (name !== "sync") crashes.push(copyOf(directory));
      return run(...args);
    });
  }
  return { steps, crashes };
}

const copyOf = (directory: string) => copyDirectory(directory, newDirectory());

const keysIn = (path: string) => readRdbFile(path).records.length;

test("a killed load begins again, and keeps the data that it replaces", async () => {
  const directory = newDirectory();
  await using earlier = await start(directory);
  await earlier.ask("SET earlier 1");
  await earlier.stop();
  putRdb(directory, ["a", "b"]);
  const originals = redisFilesIn(directory);
  const { crashes } = observe(directory);
  await (await start(directory)).stop();
  mock.restore();
  expect(crashes.length).toBeGreaterThan(10);
  for (const crash of crashes) {
    await using node = await start(crash);
    expect(await node.ask("KEYS *")).toEqual(["a", "b"]);
    expect(redisFilesIn(crash)).toEqual(originals);
    expect(foldersIn(crash, "kvnode-originals").map(redisFilesIn)).toContainEqual(originals);
    expect(foldersIn(crash, "kvnode-data-").map((it) => readdirSync(it))).toEqual([
      expect.arrayContaining(["kvnode.db", "kvnode.in-rdb"]),
    ]);
  }
});

test("a save that is killed at any step leaves whole files, and loses no write", async () => {
  const directory = newDirectory();
  await using node = await start(directory, APPEND_ONLY);
  for (const command of ["SET a 1", "SAVE", "SET b 2"]) await node.ask(command);
  const { steps, crashes } = observe(directory);
  await node.stop();
  mock.restore();
  const ledger = ["sync kvnode.ledger.new", "rename kvnode.ledger", "sync kvnode-data"];
  const ordered = steps.filter((step) => /^(sync|rename|remove|createEmpty)/.test(step));
  expect(
    ordered.map((step) =>
      step.replace(/ .*\/|\bappendonly\.aof\./g, (it) => (it[0] === " " ? " " : "")),
    ),
  ).toEqual([
    ...["sync ~dump.rdb", "sync ~3.base.rdb", "sync ~3.incr.aof", "sync ~manifest"],
    ...ledger,
    ...["rename dump.rdb", "rename 3.base.rdb", "rename 3.incr.aof", "sync appendonlydir"],
    ...[
      "rename manifest",
      "sync appendonlydir",
      "sync .",
      "remove 2.base.rdb",
      "remove 2.incr.aof",
    ],
    ...ledger,
    ...["createEmpty kvnode.in-rdb", "createEmpty kvnode.in-aof", "sync kvnode-data"],
  ]);
  for (const crash of crashes) {
    const [base = ""] = findAppendOnly(join(crash, "appendonlydir")).paths;
    for (const path of [base, join(crash, "dump.rdb")]) expect(keysIn(path)).toBeOneOf([1, 2]);
    await using again = await start(crash, APPEND_ONLY);
    expect(await again.ask("DBSIZE")).toBe(2);
    await again.stop();
    const { paths, manifest } = findAppendOnly(join(crash, "appendonlydir"));
    const names = [...paths, manifest?.path ?? "", "dump.rdb"].map((path) => basename(path));
    expect(Object.keys(redisFilesIn(crash)).map((it) => basename(it))).toContainAllValues(names);
    expect([keysIn(paths[0] ?? ""), keysIn(join(crash, "dump.rdb"))]).toEqual([2, 2]);
    expect(foldersIn(crash, "kvnode-originals")).toEqual([]);
  }
});

test("a stop during the load leaves Redis's files as they were", async () => {
  const directory = newDirectory();
  putRdb(directory, ["a"]);
  const originals = redisFilesIn(directory);
  const { write } = LoadBatch.prototype;
  spyOn(LoadBatch.prototype, "write").mockImplementation(async function (this: LoadBatch, service) {
    await expect(
      Bun.connect({ hostname: HOST, port: node.port, socket: { data() {} } }),
    ).rejects.toThrow();
    void node.stop();
    return write.call(this, service);
  });
  const node = launch(directory);
  expect(await node.ready).toBeUndefined();
  expect([redisFilesIn(directory), readdirSync(join(directory, "kvnode-data"))]).toEqual([
    originals,
    [],
  ]);
});

test("a stop before a crashed node has started says that the files lack writes", async () => {
  const directory = newDirectory();
  await using node = await start(directory);
  await node.ask("SET a 1");
  const crash = copyOf(directory);
  await node.stop();
  const again = launch(crash);
  void again.stop().catch(() => {});
  await expect(again.ready).rejects.toThrow("start and stop it again");
});

/** Makes a background save call `pause` after each of its records. */
function betweenRecords(pause: (signal: AbortSignal) => Promise<unknown>): void {
  spyOn(systemClock.scheduler.pacer, "slice").mockImplementation((signal) => {
    const next = () => pause(signal as AbortSignal).then(() => signal.throwIfAborted());
    return { over: true, next } as TimeSlice;
  });
}

test("BGSAVE has the keys that the next command of its pipeline flushes", async () => {
  const directory = newDirectory();
  await using node = await start(directory, ["--save", ""]);
  using wire = new Wire(node.port);
  // Cold code is too slow to run both commands in one turn.
  for (let round = 1; round <= 5; round++) {
    await wire.ask("MSET a 1 b 2");
    await wire.pipelined(["BGSAVE", "FLUSHDB"]);
    await waitUntil(async () => (await wire.ask("INFO persistence")).includes(`saves:${round}`));
    expect(keysIn(join(directory, "dump.rdb"))).toBe(2);
  }
});

test("a stop during BGSAVE cancels it, and saves the later writes too", async () => {
  const directory = newDirectory();
  await using node = await start(directory);
  await node.ask("MSET a 1 b 2");
  const paused = Promise.withResolvers<void>();
  betweenRecords((signal) => {
    paused.resolve();
    return once(signal, "abort");
  });
  await node.ask("BGSAVE");
  await paused.promise;
  await expect(node.ask("BGSAVE")).rejects.toThrow("already in progress");
  await expect(node.ask("SAVE")).rejects.toThrow("already in progress");
  expect(await node.ask("BGREWRITEAOF")).toContain("scheduled");
  await node.ask("SET c 3");
  await node.stop();
  expect(Object.keys(redisFilesIn(directory))).toEqual(["dump.rdb"]);
  expect(keysIn(join(directory, "dump.rdb"))).toBe(3);
});

test("a save is one point in time, whatever clients write during it", async () => {
  const random = createSeededRandom(SEED);
  const below = (limit: number) => randomBelow(random, limit);
  const long = (at = below(400)) => `${at}`.padEnd(3_000, "\xe9");
  let id = 0;
  const adding = (name: string) => [
    ["LPUSH", `list${name}`, long(), "short"],
    ["RPUSH", `list${name}`, long()],
    ["ZADD", `zset${name}`, below(50), long()],
    ["HSET", `hash${name}`, below(400), long()],
    ["SADD", `set${name}`, long()],
    ["XADD", `stream${name}`, `${++id}-0`, "field", long()],
    ["SETRANGE", `string${name}`, below(50_000), "changed"],
    ["SET", `key${below(30)}`, id],
  ];
  const removing = (name: string) => [
    ["RPOP", `list${name}`, 20],
    ["ZPOPMAX", `zset${name}`, 5],
    ["SPOP", `set${name}`, 5],
    ["HDEL", `hash${name}`, below(400), below(400)],
    ["XTRIM", `stream${name}`, "MINID", (id / 2) >> 0],
    ["DEL", `key${below(30)}`],
  ];
  const directory = newDirectory();
  await using node = await start(directory);
  const filling = Array.from({ length: 400 }, (_, at) => adding(at % 2 ? "a" : "b")).flat();
  const library = "#!lua name=lib\nredis.register_function('f', function() end)";
  await runCommands(node.port, [...filling, ["FUNCTION", "LOAD", library]]);
  const dump = await dumpServer(node.port);
  let pauses = 0;
  betweenRecords(async () => {
    // Most records are members, which the walk only passes.
    if (++pauses > 60 && pauses % 200 > 0) return;
    const name = below(2) ? "a" : "b";
    const type = ["list", "zset", "hash", "set", "stream", "string"][below(6)];
    const move = ["EVAL", "redis.pcall('RENAME', KEYS[1], KEYS[2])", 2, `${type}a`, `${type}b`];
    const rare = [move, ["DEL", `${type}b`], ["FUNCTION", "FLUSH"]].slice(below(20)).slice(0, 1);
    await runCommands(node.port, [...adding(name), ...removing(name), ...rare]);
  });
  await node.ask("BGSAVE");
  await waitUntil(async () => `${await node.ask("INFO persistence")}`.includes("rdb_saves:1"));
  const copy = newDirectory();
  cpSync(join(directory, "dump.rdb"), join(copy, "dump.rdb"));
  await node.stop();
  await using loaded = await start(copy, ["--save", ""]);
  expect(Bun.deepEquals(await dumpServer(loaded.port), dump)).toBeTrue();
});

/** Writes values of 8 KiB one at a time, because a pipeline would be one large write. */
async function writePages(port: number, prefix: string, count: number): Promise<void> {
  for (let at = 0; at < count; at++) {
    await runCommands(port, [["SET", `${prefix}${at}`, `${at}`.padEnd(8_192, "x")]]);
  }
}

test("a full cache saves the keys that it evicts during the save, and loads them", async () => {
  const flags = ["--maxmemory", "4mb", "--maxmemory-policy", "allkeys-lru"];
  const directory = newDirectory();
  await using node = await start(directory, flags);
  await writePages(node.port, "old", 600);
  const dump = await dumpServer(node.port);
  const saved = Object.keys(dump.keys).map((place) => place.replace("0:", ""));
  expect(saved.length).toBeWithin(300, 600);
  let pauses = 0;
  betweenRecords(() => writePages(node.port, `new${pauses}/`, ++pauses > 30 ? 0 : 10));
  await node.ask("BGSAVE");
  await waitUntil(async () => `${await node.ask("INFO persistence")}`.includes("rdb_saves:1"));
  expect(await node.ask(`EXISTS ${saved.join(" ")}`)).toBeLessThan(saved.length - 100);
  const copy = newDirectory();
  cpSync(join(directory, "dump.rdb"), join(copy, "dump.rdb"));
  await node.stop();
  await using loaded = await start(copy, flags);
  expect(Bun.deepEquals(await dumpServer(loaded.port), dump)).toBeTrue();
});

test.each([
  ["a flush", (at: number) => ["SET", `${at}`], "FLUSHDB"],
  ["a deleted hash", (at: number) => ["HSET", "hash", `${at}`], "DEL hash"],
])("the memory of %s is freed only as far as a save can keep it", async (_, wordsOf, deletion) => {
  const directory = newDirectory();
  await using node = launch(directory, ["--save", ""], { KVNODE_MAX_MEMORY: "160MiB" });
  await node.ready;
  const value = "x".repeat(64 * 1024);
  for (let from = 0; from < 224; from += 32) {
    const commands = Array.from({ length: 32 }, (_, at) => [...wordsOf(from + at), value]);
    await runCommands(node.port, commands);
  }
  const { create } = disk;
  const resumed = Promise.withResolvers<void>();
  spyOn(disk, "create").mockImplementation((path) => resumed.promise.then(() => create(path)));
  const moments = spyOn(SavedMoment.prototype, "holdReclaimingAbove").mock
    .contexts as SavedMoment[];
  const hasInfo = async (line: string) => `${await node.ask("INFO")}`.includes(line);
  const usedBytes = async () => numberInInfo(await node.ask("INFO"), "used_memory");
  await node.ask("BGSAVE");
  await node.ask(deletion);
  // By the time this key is deleted, the other background work has had its turns too.
  await node.ask("SET brief 1 PX 600");
  await waitUntil(() => hasInfo("expired_keys:1"));
  const keptBytes = moments[0]?.keptBytes;
  resumed.resolve();
  // Of the 14 MiB, reclaiming takes 1/32 of the limit and the rest of a portion.
  expect(keptBytes).toBeWithin(5 * 2 ** 20, 9 * 2 ** 20);
  await waitUntil(() => hasInfo("rdb_bgsave_in_progress:0"));
  expect(await node.ask("INFO persistence")).toContain("rdb_last_bgsave_status:ok");
  const { records } = readRdbFile(join(directory, "dump.rdb"));
  const sizes = records.map((record) => (record.kind === "members" ? record.members.length : 1));
  expect(sizes.reduce((sum, size) => sum + size)).toBe(224);
  await waitUntil(async () => (await usedBytes()) < 2 ** 20);
});

test("a full node names the limit as its configuration does", async () => {
  await using node = await startProcess(newDirectory(), ["--maxmemory", "4mb"]);
  const filled = writePages(node.port, "page", 600);
  await expect(filled).rejects.toThrow(/OOM .* its maxmemory of 4MiB; .* raise maxmemory\.$/);
});

test("the default save rules apply to append-only files without any save rule", async () => {
  const directory = newDirectory();
  await using node = await start(directory, [...APPEND_ONLY, "--save", ""]);
  await node.ask("SET a 1");
  spyOn(Date, "now").mockReturnValue(Date.now() + 3_600_000);
  await waitUntil(async () => `${await node.ask("INFO persistence")}`.includes("aof_rewrites:2"));
  expect(keysIn(findAppendOnly(join(directory, "appendonlydir")).paths[0] ?? "")).toBe(1);
  expect(readdirSync(directory)).not.toContain("dump.rdb");
});

test("a kill right after a save keeps the later writes, although the watermark lags", async () => {
  const directory = newDirectory();
  await using node = await start(directory);
  // While the clock stands still, only the 1st, 2nd, 4th, 8th … commit stores the watermark.
  const clock = spyOn(performance, "now").mockReturnValue(performance.now());
  for (let count = 0; count < 40; count++) await node.ask("INCR count");
  await node.ask("SAVE");
  await node.ask("INCR count");
  const killed = copyOf(directory);
  clock.mockRestore();
  await node.stop();
  await using restarted = await start(killed);
  expect(await restarted.ask("GET count")).toBe("41");
  expect(restarted.events()).not.toContain("redis.data_mismatched");
});

test("a stop keeps the data directory, although it drops an uncommitted expiry", async () => {
  const directory = newDirectory();
  await using node = await start(directory);
  const clock = spyOn(performance, "now").mockReturnValue(performance.now());
  for (const command of ["SET lasting 1", "SET brief 1 PX 1"]) await node.ask(command);
  // The node gets no further commit, as if it stopped in the turn in which the key expires.
  spyOn(Journal.prototype, "schedule").mockReturnValue();
  clock.mockRestore();
  await waitUntil(async () => `${await node.ask("INFO stats")}`.includes("expired_keys:1"));
  await node.stop();
  mock.restore();
  await using restarted = await start(directory);
  expect(await restarted.ask("KEYS *")).toEqual(["lasting"]);
  expect(foldersIn(directory, "kvnode-data-")).toEqual([]);
});
