/** The operator's habits that the random sequences in operations/ can't express. */
import { expect, test } from "bun:test";
import { appendFileSync, readdirSync, statfsSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { copyDirectory } from "../../support/data/directories.ts";
import { canMount, mountSmallDisk, type SmallDisk } from "../../support/faults/small-disk.ts";
import {
  choicesIn,
  foldersIn,
  launch,
  memberEnv,
  refusalOf,
  runShell,
  start,
  visit,
} from "../../support/processes/beside-files.ts";
import { runKvnode } from "../../support/processes/kvnode-process.ts";
import { hasReference, REFERENCES } from "../../support/processes/references.ts";
import { has } from "../../support/runner/needs.ts";
import { FAST_ROOT, temporaryDirectories } from "../../support/runner/temporary-directory.ts";
import { byTier } from "../../support/runner/tier.ts";

const newDirectory = temporaryDirectories(FAST_ROOT);
const APPEND_ONLY = ["--appendonly", "yes"];
const REDIS = { program: "redis-server", flags: APPEND_ONLY };
const CRASH = { signal: "SIGKILL" } as const;
const MGET = "MGET a b c";
const INCREMENTAL = "appendonlydir/appendonly.aof.1.incr.aof";
const TORN = "*3\r\n$3\r\nSET\r\n$1\r\nb\r\n$999\r\n";
const hasRedis = has("redis-server");

const copyOf = (directory: string) => copyDirectory(directory, newDirectory());

async function expectMarker(directory: string, program = REDIS.program): Promise<void> {
  await using redis = launch(directory, APPEND_ONLY, { program });
  const stdout = expect.stringMatching(/kvnode has later writes.* truncate -s \d+ on this file/);
  expect(await redis.finished).toMatchObject({ code: 1, stdout });
}

test.if(hasRedis)("no server starts from stale append-only files in silence", async () => {
  const directory = newDirectory();
  await visit(directory, ["SET a 1"], REDIS);
  await visit(directory, ["SET b 2"], { flags: APPEND_ONLY, ...CRASH });
  await expectMarker(directory);
  for (const name of ["Redis 7.4", "Redis 8", "Valkey"] as const) {
    if (hasReference(name)) await expectMarker(directory, REFERENCES[name].program);
  }
  const imported = await runKvnode(["import", directory, "--dry-run"]);
  expect(imported).toMatchObject({ code: 0, stderr: expect.stringContaining("files lack") });
  runShell("rm -r kvnode-data", directory);
  runShell(choicesIn(await refusalOf(directory, APPEND_ONLY)).load);
  expect(await visit(directory, [MGET], REDIS)).toEqual([["1", null, null]]);
});

test.if(hasRedis)("a torn single file gets the marker, and Redis 7 may move it", async () => {
  const directory = newDirectory();
  writeFileSync(join(directory, "appendonly.aof"), TORN);
  await visit(directory, ["SET a 1"], { flags: APPEND_ONLY, ...CRASH });
  await expectMarker(directory);
  await visit(directory, [], { flags: APPEND_ONLY });
  expect(await visit(directory, [MGET], REDIS)).toEqual([["1", null, null]]);
});

test.if(hasRedis)("a member marks the files, and may remove them", async () => {
  const directory = newDirectory();
  await visit(directory, ["SET a 1"], { flags: APPEND_ONLY });
  await visit(directory, [], { flags: APPEND_ONLY, env: memberEnv() });
  await expectMarker(directory);
  runShell("rm -r appendonlydir dump.rdb", directory);
  expect(await visit(directory, ["GET a"], { flags: APPEND_ONLY })).toEqual(["1"]);
});

test("a torn marker does not make the files foreign", async () => {
  const directory = newDirectory();
  await visit(directory, ["SET a 1"], { flags: APPEND_ONLY, ...CRASH });
  runShell(`truncate -s 20 ${INCREMENTAL}`, directory);
  appendFileSync(join(directory, INCREMENTAL), Buffer.alloc(30));
  expect(await visit(directory, ["GET a"], { flags: APPEND_ONLY })).toEqual(["1"]);
});

test.if(hasRedis && canMount())("the marker has room on a full disk", async () => {
  const disk = mountSmallDisk(64 * 1024) as SmallDisk;
  try {
    await using node = await start(disk.path, APPEND_ONLY);
    for (const command of ["SET a 1", "SAVE"]) await node.ask(command);
    const { bavail, bsize } = statfsSync(disk.path);
    writeFileSync(join(disk.path, "filler"), Buffer.alloc(bavail * bsize));
    expect(await node.ask("DEL a")).toBe(1);
    await node.stop("SIGKILL");
    await expectMarker(disk.path);
  } finally {
    disk.unmount();
  }
});

test("crashes keep one copy of the last save, and the log says how to return to it", async () => {
  const [directory, flags] = [newDirectory(), APPEND_ONLY];
  const restarts = byTier({ all: 2, long: 100 });
  for (let left = restarts; left > 0; left--) {
    await visit(directory, ["INCR a", "SAVE", "SET b 2", "INCR c"], { flags, ...CRASH });
  }
  await using node = await start(directory, flags);
  expect(await node.ask("GET c")).toBe(`${restarts}`);
  const { stdout } = await node.stop();
  const folders = foldersIn(directory, "kvnode-").map((path) => basename(path));
  expect(folders.sort()).toEqual(["kvnode-data", "kvnode-last-save"]);
  runShell(choicesIn(stdout).load);
  expect(await visit(directory, ["GET c"], { flags })).toEqual([`${restarts - 1}`]);
});

test("restarts that discard the data keep one copy of it", async () => {
  const [directory, flags] = [newDirectory(), ["--shutdown-on-sigterm", "nosave"]];
  await visit(directory, ["SET a 1", "SAVE", "SET b 2"], { flags });
  expect(await refusalOf(directory, [], memberEnv())).toContain("SHUTDOWN NOSAVE");
  for (let left = byTier({ all: 2, long: 100 }); left > 0; left--) {
    expect(await visit(directory, [MGET, "SET b 2"], { flags })).toEqual([["1", null, null], "OK"]);
  }
  const names = ["dump.rdb", "kvnode-data", "kvnode-data-previous", "kvnode.lock"];
  expect(readdirSync(directory).sort()).toEqual(names);
});

test("a signal saves without persistence if its directive says so", async () => {
  const [directory, flags] = [newDirectory(), ["--save", "", "--shutdown-on-sigint", "save"]];
  await visit(directory, ["SET a 1"], { flags, signal: "SIGINT" });
  expect(await visit(directory, ["GET a"], { flags })).toEqual(["1"]);
});

test("a copy of a running node whose parts are older than its save loads that save", async () => {
  const [directory, flags] = [newDirectory(), APPEND_ONLY];
  await using node = await start(directory, flags);
  await node.ask("SET a 1");
  const early = copyOf(directory);
  for (const command of ["SET b 2", "SAVE", "SET c 3"]) await node.ask(command);
  for (const older of ["*", "kvnode.db* kvnode.log-*"]) {
    const copy = copyOf(directory);
    runShell(`cp ${older} ${copy}/kvnode-data`, join(early, "kvnode-data"));
    expect(await visit(copy, [MGET], { flags })).toEqual([["1", "2", null]]);
    expect(foldersIn(copy, "kvnode-data-")).toHaveLength(1);
  }
});

test("corrupt data is refused, with an offer of the last save", async () => {
  const directory = newDirectory();
  await visit(directory, ["SET a 1"]);
  writeFileSync(join(directory, "kvnode-data", "kvnode.db"), "x".repeat(8_192));
  const refusal = await refusalOf(directory);
  expect(refusal).toMatch(/To load \S+dump.rdb \(saved .+ ago\) instead/);
  runShell(choicesIn(refusal).load);
  expect(await visit(directory, ["GET a"])).toEqual(["1"]);
});

test("a hard-link copy brings back its save, even after a kill", async () => {
  const [directory, snapshot] = [newDirectory(), newDirectory()];
  await using server = await start(directory);
  for (const command of ["SET a good", "SAVE"]) await server.ask(command);
  runShell(`cp -al . ${snapshot}`, directory);
  await server.ask("SET a damaged");
  await server.stop("SIGKILL");
  expect(await visit(copyOf(snapshot), ["GET a"])).toEqual(["good"]);
  expect(await visit(directory, ["GET a"])).toEqual(["damaged"]);
});

test("a link to a missing data directory or database is not taken for a first start", async () => {
  for (const name of ["kvnode-data", "kvnode-data/kvnode.db"]) {
    const directory = newDirectory();
    runShell(`mkdir -p $(dirname ${name}) && ln -s unmounted ${name}`, directory);
    expect(await refusalOf(directory)).toContain(`${name} is a symbolic link to `);
  }
});
