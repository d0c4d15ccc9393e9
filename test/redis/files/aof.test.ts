/** A replay of the files of real servers ends in the state that those servers load from them. */
import { describe, expect, test } from "bun:test";
import { join } from "node:path";
import { Queue, Worker } from "bullmq";
import * as fc from "fast-check";
import { Registers } from "#server/redis/values/hyperloglog.ts";
import { readRdbFile } from "../../support/data/rdb-files.ts";
import { fillServer, runCommands } from "../../support/data/redis-dataset.ts";
import { HOST } from "../../support/processes/free-port.ts";
import { startRedisServer } from "../../support/processes/redis-server.ts";
import { hasReference, REFERENCES, type Reference } from "../../support/processes/references.ts";
import { has } from "../../support/runner/needs.ts";
import { SEED } from "../../support/runner/seed.ts";
import { temporaryDirectories } from "../../support/runner/temporary-directory.ts";
import { byTier } from "../../support/runner/tier.ts";
import { waitUntil } from "../../support/runner/wait-until.ts";
import { contentsOf, replayed } from "../../unit/server/redis-aof/replayed.ts";
import { BITMAPS, HYPERLOGLOGS, LARGE_STRINGS } from "../collections/bits.ts";
import { CONDITIONS } from "../collections/conditions.ts";
import { GEO } from "../collections/geo.ts";
import { FIELD_TTLS, HASHES, NEWER_FIELDS } from "../collections/hashes.ts";
import { LISTS, LONG_LISTS } from "../collections/lists.ts";
import { key, LONG, line, of, often } from "../collections/random-lines.ts";
import { SETS } from "../collections/sets.ts";
import { SORTS } from "../collections/sort.ts";
import { SORTED_SETS } from "../collections/sorted-sets.ts";
import { STREAM_GROUPS } from "../collections/stream-groups.ts";
import { LONG_STREAMS, STREAMS } from "../collections/streams.ts";
import { type Line, times, Wire } from "../wire.ts";

const newDirectory = temporaryDirectories();
const FLAGS = ["--appendonly", "yes", "--enable-debug-command", "yes", "--appendfsync", "no"];
const ROUNDS = Number(process.env.TEST_SCALE ?? byTier({ all: 1, long: 20 }));

const SERVERS = [
  { name: "the system's Redis", program: "redis-server", isPresent: has("redis-server") },
  ...(Object.keys(REFERENCES) as Reference[]).map((name) => {
    return { name, program: REFERENCES[name].program, isPresent: hasReference(name) };
  }),
];

const CORPORA = [
  ...[BITMAPS, HYPERLOGLOGS, LARGE_STRINGS, CONDITIONS, HASHES, FIELD_TTLS, NEWER_FIELDS, SETS],
  ...[LISTS, LONG_LISTS, SORTED_SETS, GEO, SORTS, STREAMS, LONG_STREAMS, STREAM_GROUPS],
];

const GENERIC = fc.oneof(
  line(of("RENAME|RENAMENX|COPY"), key, key),
  line(of("EXPIRE|PEXPIRE|GETSET|INCRBYFLOAT"), key, of("5000000")),
  line(of("PERSIST|UNLINK|GETDEL"), key),
  line(of("MOVE"), key, of("2")),
  line(of("COPY"), key, key, of("DB 2 REPLACE")),
);

/** Two conditions, a field's time after the year 4199, and a typo. Redis refuses them too. */
const ONLY_IN_VALKEY =
  /HEXPIREAT.* (NX|XX|GT|LT) (NX|XX|GT|LT) |(EXAT|HEXPIREAT \S+) 9{11} | FIELD /i;

/** Each corpus has keys of its own, which the next phase uses again. */
async function randomLines(seed: number): Promise<string[]> {
  const lines: string[] = [];
  for (let round = 0; round < ROUNDS; round++) {
    for (const [at, { command }] of CORPORA.entries()) {
      const any = fc.oneof(often(command, 20), often(GENERIC, 1));
      const block = fc.oneof(
        { arbitrary: fc.array(any), weight: 4 },
        fc.array(any).map((all) => ["MULTI", ...all, "EXEC"]),
        fc.array(line(of("EVAL return(redis.pcall(unpack(ARGV))) 0"), command), { maxLength: 3 }),
      );
      const blocks = await fc.sample(block, { seed: 100 * seed + round, numRuns: 15 });
      const kept = blocks.flat().filter((one) => !ONLY_IN_VALKEY.test(one));
      lines.push(...kept.map((one) => one.replaceAll(" @", ` ${round}:${at}:`)));
    }
  }
  return lines;
}

const library = (name: string) =>
  `#!lua name=${name}\nredis.register_function('${name}', function() return 1 end)`;

/** What the corpora lack, because it depends on time or chance, or concerns the whole server. */
const OTHERS: readonly Line[] = [
  ...["SELECT 5", "SET flushed 1", "FLUSHDB", "SWAPDB 1 15", "SWAPDB 5 15", "SELECT 0"],
  ...["SETEX t1 5000 v", "PSETEX t2 5000000 v", "SET t3 v EX 5000 GET", "GETEX t3 PERSIST"],
  ...["GETEX t1 PX 7000000", "INCREX n BYINT 2 EX 5000", "SET t4 v", "DELIFEQ t4 v"],
  ...["SADD s a b c d e f", "SPOP s", "SPOP s 2", "PFADD p a b", "PFCOUNT p", "PFMERGE q p"],
  ...["RPUSH l a b c d e f", "BLPOP l 1", "BLMOVE l m LEFT RIGHT 1", "BLMPOP 1 1 l RIGHT COUNT 2"],
  ...["ZADD z 1 a 2 b 3 c", "BZPOPMIN z 1", "BZMPOP 1 1 z MAX", "HSET h a 1 b 2 c 3"],
  ...["HEXPIRE h 5000 FIELDS 2 a b", "HINCRBYFLOAT h a 0.5", "HGETEX h EX 6000 FIELDS 1 c"],
  ...["HSETEX h FXX EX 7000 FIELDS 1 b 5", "HSETEX h XX PX 7000000 FIELDS 1 d 5"],
  ...["HSETEX h2 NX FNX FIELDS 1 d 5", "HPEXPIRE h 0 FIELDS 1 c"],
  ...times(250, (at) => `XADD x MAXLEN ~ 20 ${at % 2 ? "LIMIT 500 " : ""}* f ${at}`),
  ...["XADD x KEEPREF * f v", "XTRIM x MAXLEN ~ 1 LIMIT 200", "XGROUP CREATE x g 0"],
  ...["XREADGROUP GROUP g a COUNT 3 STREAMS x >", "XREADGROUP GROUP g b NOACK STREAMS x >"],
  ...times(250, (at) => `XADD y MINID ~ 9999999999999 * f ${at}`),
  ...["one", "two"].map((name) => ["FUNCTION", "LOAD", "REPLACE", library(name)]),
  "FUNCTION DELETE one",
];

/** The payloads come from the server itself. */
async function restoreAll(port: number, phase: string): Promise<void> {
  const [names] = await runCommands(port, [["KEYS", "[a-z]*"]]);
  const keys = (names as string[]).sort().filter((_, at) => at % 3 === 0);
  const [functions, ...payloads] = (await runCommands(port, [
    ["FUNCTION", "DUMP"],
    ...keys.map((name) => ["DUMP", name]),
  ])) as string[];
  await runCommands(port, [
    ["FUNCTION", "FLUSH"],
    ["FUNCTION", "RESTORE", functions ?? "", "REPLACE"],
    ["SELECT", 7],
    ...payloads.map((payload, at) => ["RESTORE", phase + at, (at % 2) * 5e6, payload, "REPLACE"]),
  ]);
}

/** Leaves jobs that have completed, have failed, are delayed, and are waiting. */
async function runJobs(port: number): Promise<void> {
  await using open = new AsyncDisposableStack();
  const options = { connection: { host: HOST, port } };
  const streams = { events: { maxLen: 10 } };
  const queue = open.adopt(new Queue("jobs", { ...options, streams }), (it) => it.close());
  const optionsOf = (at: number) => ({ priority: at % 3, attempts: 2, removeOnComplete: 10 });
  await queue.addBulk(times(40, (at) => ({ name: "job", data: at, opts: optionsOf(at) })));
  const perform = async ({ data }: { data: number }) => data % 4 || Promise.reject(new Error("no"));
  const worker = open.adopt(new Worker("jobs", perform, options), (it) => it.close());
  await waitUntil(async () => (await queue.getFailedCount()) === 10, { what: "the jobs" });
  await worker.close();
  await queue.add("later", 1, { delay: 3_600_000 });
  await queue.add("waiting", 1);
}

async function rewrite(wire: Wire, usesRdb: "yes" | "no"): Promise<void> {
  await wire.pipelined([`CONFIG SET aof-use-rdb-preamble ${usesRdb}`, "BGREWRITEAOF"]);
  const isDone = async () => /aof_rewrite_in_progress:0/.test(await wire.ask("INFO persistence"));
  await waitUntil(isDone, { what: "the rewrite" });
}

/** A HyperLogLog has several encodings, and a cached count. */
function comparable(keys: Record<string, string[]>, rdbVersion: number) {
  for (const [name, lines] of Object.entries(keys)) {
    // Before Redis 7.2, an XCLAIM that claims nothing creates no consumer.
    if (rdbVersion < 11) keys[name] = lines.filter((one) => !one.startsWith("~c"));
    const [, value, ttl = ""] = /^(HYLL.*?)( until \d+)?$/s.exec(lines[0] ?? "") ?? [];
    if (value === undefined) continue;
    const registers = new Registers();
    try {
      registers.merge(value);
      keys[name] = [registers.encode() + ttl];
    } catch {
      // The commands have damaged it on purpose.
    }
  }
  return keys;
}

async function expectSameAsServer(wire: Wire, directory: string, memoryBytes: number) {
  expect(await wire.pipelined(["DEBUG LOADAOF", "SAVE"])).toEqual(["+OK\r\n", "+OK\r\n"]);
  const saved = readRdbFile(join(directory, "dump.rdb"));
  const options = { temporaryDirectory: directory, memoryBytes };
  const { keys, dialect } = await replayed(join(directory, "appendonlydir"), options);
  const expected = comparable(contentsOf(saved.records), saved.version);
  expect(comparable(keys, saved.version)).toEqual(expected);
  expect([undefined, saved.dialect]).toContain(dialect);
  return Object.keys(keys).length;
}

test.if(hasReference())("a replay keeps the order of small hashes and sets", async () => {
  const [directory, { program }] = [newDirectory(), REFERENCES["Redis 7.4"]];
  await using server = await startRedisServer({ directory, program, flags: FLAGS });
  using wire = new Wire(server.port);
  for (const [index, { command, after }] of [HASHES, FIELD_TTLS, SETS].entries()) {
    const any = fc.oneof(often(command, 20), often(GENERIC, 1));
    const lines = (await fc.sample(any, { seed: SEED, numRuns: 600 * ROUNDS })).map((one, at) =>
      one.replaceAll(LONG, "x").replaceAll(" @", ` ${index}:${at % 10}:`),
    );
    await wire.pipelined(lines.flatMap((one) => [one, ...(after?.(one) ?? [])]));
  }
  await wire.pipelined(["DEBUG LOADAOF", "SAVE"]);
  const options = { temporaryDirectory: directory, memoryBytes: 2 ** 13 };
  const { keys } = await replayed(join(directory, "appendonlydir"), options, true);
  expect(keys).toEqual(contentsOf(readRdbFile(join(directory, "dump.rdb")).records, true));
  expect(Object.keys(keys).length).toBeGreaterThan(30);
});

describe.each(SERVERS)("the append-only files of $name", ({ program, isPresent }) => {
  test.if(isPresent)("replay, without a rewrite and after one in either format", async () => {
    const directory = newDirectory();
    const flags = [...FLAGS, "--aof-timestamp-enabled", "yes"];
    await using server = await startRedisServer({ directory, program, flags });
    using wire = new Wire(server.port);
    const hasFieldTtls = !(await wire.ask("HTTL h FIELDS 1 f")).startsWith("-");
    const largeSize = byTier({ all: 300, long: 2_100 });
    await fillServer(server.port, { seed: SEED, keysPerType: 4, largeSize, hasFieldTtls });
    for (const [phase, usesRdb] of ([undefined, "yes", "no"] as const).entries()) {
      if (usesRdb !== undefined) await rewrite(wire, usesRdb);
      await wire.pipelined([...(await randomLines(3 * SEED + phase)), ...OTHERS]);
      await restoreAll(server.port, `${phase}:`);
      // With little memory, keys move to the spill and back all the time.
      const memoryBytes = phase === 0 ? 2 ** 25 : 2 ** 18;
      expect(await expectSameAsServer(wire, directory, memoryBytes)).toBeGreaterThan(100);
    }
  });

  test.if(isPresent)("replay the work of BullMQ", async () => {
    const directory = newDirectory();
    await using server = await startRedisServer({ directory, program, flags: FLAGS });
    await runJobs(server.port);
    using wire = new Wire(server.port);
    expect(await expectSameAsServer(wire, directory, 2 ** 25)).toBeGreaterThan(20);
  });
});
