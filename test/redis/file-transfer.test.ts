/** RDB and append-only files of real servers, through `kvnode import` and `kvnode export`. */
import { beforeAll, beforeEach, describe, expect, test } from "bun:test";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { gzipSync } from "node:zlib";
import { unorderedIn } from "../support/data/member-order.ts";
import { dumpServer, fillServer, runCommands } from "../support/data/redis-dataset.ts";
import { call } from "../support/http/call.ts";
import { type GroupNode, runKvnode, stopAll } from "../support/processes/kvnode-process.ts";
import { startRedisServer } from "../support/processes/redis-server.ts";
import { hasReference, REFERENCES } from "../support/processes/references.ts";
import { has } from "../support/runner/needs.ts";
import { byTier } from "../support/runner/tier.ts";
import { waitUntil } from "../support/runner/wait-until.ts";
import { portOf, redisNodes } from "./nodes.ts";

const { nodes, directory } = redisNodes();
const SIZES = byTier({ all: { keysPerType: 4, largeSize: 50 }, long: { keysPerType: 200 } });
const FAR_MS = 4_102_444_800_123;
const EMPTY = { keys: {}, libraries: [] };
let node: GroupNode;

async function upgraded(at: GroupNode): Promise<GroupNode> {
  await waitUntil(async () => (await call("GET", `${at.url}/status`)).body.upgraded === true);
  return at;
}

beforeAll(async () => {
  node = await upgraded(await nodes.alone({ MAX_VALUE_BYTES: "1MiB" }));
});

const run = (words: string[], at = node) => runKvnode([...words, "--node", at.url]);
const empty = () => runCommands(portOf(node), [["FLUSHALL"], ["FUNCTION", "FLUSH"]]);

async function succeed(words: string[], at = node) {
  const finished = await run(words, at);
  expect(finished).toMatchObject({ code: 0 });
  return finished;
}

function fileWith(name: string, content: string | Buffer): string {
  const path = join(directory(), name);
  writeFileSync(path, content);
  return path;
}

async function exportedTo(program: string, flags: string[], at = node) {
  const path = directory();
  await succeed(["export", join(path, "dump.rdb"), ...flags], at);
  await using server = await startRedisServer({ program, directory: path });
  const header = readFileSync(join(path, "dump.rdb")).toString("latin1", 0, 9);
  return { header, ...(await dumpServer(server.port, unorderedIn(program))) };
}

const SERVERS = [
  { name: "Redis 7.0", program: "redis-server", header: "REDIS0010", runs: has("redis-server") },
  ...(["Redis 7.4", "Redis 8", "Valkey"] as const).map((name) => ({
    name,
    program: REFERENCES[name].program,
    header: name === "Valkey" ? "VALKEY080" : "REDIS0012",
    runs: hasReference(name),
  })),
];

for (const [seed, { name, program, header, runs }] of SERVERS.entries()) {
  test.if(runs)(`the files of ${name} go to kvnode and back, with exact times`, async () => {
    const path = directory();
    const flags = ["--appendonly", "yes", "--appendfsync", "no"];
    await using server = await startRedisServer({ program, directory: path, flags });
    await fillServer(server.port, { ...SIZES, seed, hasFieldTtls: header !== "REDIS0010" });
    await runCommands(server.port, [["SAVE"]]);
    const dumpOf = (port: number) => dumpServer(port, unorderedIn(program));
    const expected = await dumpOf(server.port);
    await empty();
    await succeed(["import", join(path, "dump.rdb")]);
    expect(await dumpOf(portOf(node))).toEqual(expected);
    const dialect = name === "Valkey" ? ["--dialect", "valkey"] : [];
    expect(await exportedTo(program, dialect)).toEqual({ header, ...expected });

    // A replay need not give what the server had, such as each group's count of read entries.
    await server.stop();
    await using restarted = await startRedisServer({ program, directory: path, flags });
    await empty();
    expect((await succeed(["import", path])).stderr).toContain("appendonly.aof.manifest");
    expect(await dumpOf(portOf(node))).toEqual(await dumpOf(restarted.port));
  });
}

test.if(hasReference())("a partitioned cluster keeps large keys and exact times", async () => {
  const [path, { program }] = [directory(), REFERENCES["Redis 7.4"]];
  await using server = await startRedisServer({ program, directory: path });
  await fillServer(server.port, { keysPerType: 4, hasFieldTtls: true });
  await runCommands(server.port, [["SAVE"]]);
  const { controller, workers } = await nodes.cluster(directory(), {});
  const [worker] = workers;
  await succeed(["import", path], await upgraded(worker));
  const expected = await dumpServer(server.port);
  expect(await exportedTo(program, [], worker)).toEqual({ header: "REDIS0012", ...expected });
  await stopAll([controller, ...workers], "SIGKILL");
});

describe.if(has("redis-server"))("with a small file", () => {
  let rdb: Buffer;
  const keys = async () => Object.keys((await dumpServer(portOf(node))).keys);
  const commands = (...lines: string[]) =>
    lines
      .map((line) => line.split(" ").map((word) => `$${word.length}\r\n${word}\r\n`))
      .map((words) => `*${words.length}\r\n${words.join("")}`)
      .join("");
  /** An RDB file without a checksum. */
  const rdbOf = (body: string) => Buffer.from(`REDIS0009${body}\xff${"\0".repeat(8)}`, "latin1");

  beforeAll(async () => {
    const path = directory();
    await using server = await startRedisServer({ directory: path });
    const writes = [["SET", "a", 1], ["SELECT", 3], ["SET", "b", 2, "PXAT", FAR_MS], ["SAVE"]];
    await runCommands(server.port, writes);
    rdb = readFileSync(join(path, "dump.rdb"));
  });
  beforeEach(empty);

  test("it is recognized by its content, also compressed and in a pipe", async () => {
    const { stdout } = await succeed(["import", fileWith("x.csv", rdb), "--dry-run", "--json"]);
    expect([JSON.parse(stdout).entries, await keys()]).toEqual([2, []]);
    const stdin = gzipSync(Buffer.concat([rdb, Buffer.from("a".repeat(40))]));
    expect((await runKvnode(["import", "-", "--node", node.url], { stdin })).code).toBe(0);
    expect(await keys()).toEqual(["0:a", "3:b"]);
  });

  test("a dry run says where the keys go only if it has a node", async () => {
    const words = ["import", fileWith("dump.rdb", rdb), "--dry-run"];
    expect((await runKvnode(words)).stderr).toStartWith("The keys are in databases 0 and 3.");
    expect((await succeed(words)).stderr).toStartWith("The keys go to databases 0 and 3");
  });

  test("an export selects by --db and --prefix, and needs only an old version", async () => {
    await succeed(["import", fileWith("dump.rdb", rdb)]);
    const b = { "3:b": { type: "string", value: "2", expiresAtMs: FAR_MS } };
    for (const flags of [
      ["--db", "3"],
      ["--prefix", "b", "--stale"],
    ]) {
      const found = await exportedTo("redis-server", flags);
      expect(found).toEqual({ header: "REDIS0009", keys: b, libraries: [] });
    }
  });

  test("commands may follow it, and a torn one is reported", async () => {
    const more = commands("SELECT 0", "DEL a", "SELECT 3", "SET c 1", "SET d 1").slice(0, -3);
    const stdin = Buffer.concat([rdb, Buffer.from(more)]);
    const words = ["import", "-", "--db", "5", "--node", node.url];
    const { code, stderr } = await runKvnode(words, { stdin });
    expect([code, stderr]).toEqual([0, expect.stringContaining("last 24 bytes are left out")]);
    expect(await keys()).toEqual(["5:b", "5:c"]);
  });

  test("expired keys are counted, and those that are too large are listed", async () => {
    const large = "x".repeat(2 ** 20 + 1);
    const list = [`RPUSH list ${"a ".repeat(2_001)}${large}`, `SET large ${large}`];
    const path = fileWith("a.aof", commands("SET old 1 PXAT 5", "SET new 1", ...list));
    const { code, stderr } = await run(["import", path]);
    expect(stderr).toContain("1 key had already expired");
    expect([code, stderr]).toEqual([1, expect.stringContaining("2 keys cannot be imported")]);
    expect(await keys()).toEqual(["0:new"]);
  });

  test("module data is refused by name before anything is written", async () => {
    const id = Buffer.from("ReJSON+RLAAA", "base64").toString("latin1", 0, 8);
    const path = fileWith("dump.rdb", rdbOf(`\0\x01a\x011\x07\x03doc\x81${id}\0`));
    const { code, stderr } = await run(["import", path]);
    expect([code, stderr, await keys()]).toEqual([1, expect.stringMatching(/ReJSON.*"doc"/), []]);
    await succeed(["import", path, "--skip-unsupported"]);
    expect(await keys()).toEqual(["0:a"]);
  });

  test("bad files and flags write nothing", async () => {
    const flipped = Buffer.from(rdb.toString("latin1").replace("\x01b", "\x01c"), "latin1");
    const cases: [name: string, content: string | Buffer, message: string, ...flags: string[]][] = [
      ["dump", flipped, "checksum"],
      ["dump", rdb.subarray(0, -12), "cut off"],
      ["dump.rdb", "", "cut off"],
      ["dump.rdb", rdb.subarray(1), "does not start like an RDB file"],
      ["dump.gz", gzipSync(rdb).subarray(0, -4), "truncated"],
      ["dump", "REDIS0079c", "upgrade kvnode"],
      ["log", commands("SET a 1", "JSON.SET b . 1"), "JSON.SET"],
      ["dump", rdb, "--db would merge", "--db", "3"],
      ["dump", rdb, "--key-column does not apply", "--key-column", "id"],
    ];
    for (const [name, content, message, ...flags] of cases) {
      const { code, stderr } = await run(["import", fileWith(name, content), ...flags]);
      expect([code, stderr]).toEqual([2, expect.stringContaining(message)]);
    }
    expect((await run(["import", directory()])).stderr).toContain("without a manifest");
    expect(await dumpServer(portOf(node))).toEqual(EMPTY);
  });
});

test("a batch takes Unix times, for keys and fields", async () => {
  const post = async (operation: object) =>
    (await call("POST", `${node.url}/batch`, { do: [operation] })).status;
  await empty();
  expect(await post({ put: "past", value: 1, expiresAtMs: 5 })).toBe(200);
  for (const wrong of [{ expiresAtMs: "5" }, { expiresAtMs: -1 }, { expiresAtMs: 5, ttl: "1s" }]) {
    const members = [{ field: "f", value: "v", ...wrong }];
    expect(await post({ put: "a", value: 1, ...wrong })).toBe(400);
    expect(await post({ load: "a", type: "hash", members })).toBe(400);
  }
  expect(await dumpServer(portOf(node))).toEqual(EMPTY);
});
