/** What `kvnode redis-server` keeps of Redis's files, what it drops, and what it refuses. */
import { expect, test } from "bun:test";
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { MembersRecord, RedisRecord } from "#server/redis-files/records.ts";
import { readRdbFile, toRdb } from "../../support/data/rdb-files.ts";
import {
  choicesIn,
  foldersIn,
  launch,
  refusalOf,
  runShell,
  start,
  visit,
} from "../../support/processes/beside-files.ts";
import { FAST_ROOT, temporaryDirectories } from "../../support/runner/temporary-directory.ts";
import { encode, times } from "../wire.ts";

const newDirectory = temporaryDirectories(FAST_ROOT);
const APPEND_ONLY = ["--appendonly", "yes"];
const IN_MEMORY = ["--save", ""];
const LATER_MS = 4_102_444_800_000;
const VALUE = "x".repeat(4_000);

function string(key: string, value: string, expiresAtMs?: number): RedisRecord {
  return { kind: "string", db: 0, key, value, expiresAtMs };
}

function hash(key: string, fields: number, expiresAtMs?: number): MembersRecord {
  const members = times(fields, (at) => ({ name: `${at}`, value: VALUE }));
  const whole = { isFirst: true, isLast: true };
  return { kind: "members", type: "hash", db: 0, key, expiresAtMs, members, ...whole };
}

/** With commands, the file is the base of an append-only directory. */
function directoryWith(rdb: Buffer, commands?: readonly string[]): string {
  const directory = newDirectory();
  if (commands === undefined) {
    writeFileSync(join(directory, "dump.rdb"), rdb);
    return directory;
  }
  const folder = join(directory, "appendonlydir");
  const manifest = "file base.rdb seq 1 type b\nfile more.aof seq 1 type i\n";
  mkdirSync(folder);
  writeFileSync(join(folder, "appendonly.aof.manifest"), manifest);
  writeFileSync(join(folder, "base.rdb"), rdb);
  writeFileSync(join(folder, "more.aof"), commands.map(encode).join(""));
  return directory;
}

test("a cache drops only whole keys that its policy allows, and logs their number", async () => {
  const cached = times(30, (at) => hash(`cached:${at}`, 150, LATER_MS));
  const directory = directoryWith(toRdb([...cached, hash("kept", 300)]), ["PERSIST cached:29"]);
  const flags = [...APPEND_ONLY, "--maxmemory", "4mb", "--maxmemory-policy", "volatile-lru"];
  runShell(choicesIn(await refusalOf(directory, flags)).keep);
  await using node = await start(directory, flags);
  const keys = (await node.ask("KEYS cached:*")) as string[];
  expect(keys).toContain("cached:29");
  expect(keys).toHaveLength(4);
  for (const key of keys) expect(await node.ask(`HLEN ${key}`)).toBe(150);
  expect(await node.ask("HLEN kept")).toBe(300);
  expect(node.stdout()).toMatch(/"keys":26,.*redis.keys_dropped/);
});

test("data that does not fit stops the start, until the policy allows dropping it", async () => {
  const directory = directoryWith(toRdb(times(6_000, (at) => string(`${at}`, VALUE))));
  const flags = ["--maxmemory", "4mb", "--maxmemory-policy"];
  const small = { env: { KVNODE_MAX_MEMORY: "128MiB" } };
  const { stderr } = await launch(directory, [...flags, "volatile-lru"], small).finished;
  expect(stderr).toMatch(/raise KVNODE_MAX_MEMORY, or .* maxmemory-policy allkeys-lru/);
  expect(foldersIn(directory, "kvnode-originals")).toEqual([]);
  await using node = await start(directory, [...flags, "allkeys-lru", ...IN_MEMORY]);
  expect(await node.ask("DBSIZE")).toBeWithin(1_000, 1_050);
  expect(await node.ask(`SET new ${VALUE}`)).toBe("OK");
});

test("hundreds of members are loaded packed and in order, also if a field has a TTL", async () => {
  const names = times(300, (at) => `m${300 - at}`);
  const members = names.map((name) => ({ name, value: "1" }));
  const rdb = toRdb(["saved", "timed"].map((key) => ({ ...hash(key, 0), members })));
  const commands = [
    ...names.map((name) => `HSET logged ${name} 1`),
    `HPEXPIREAT timed ${LATER_MS} FIELDS 1 m1`,
  ];
  await using node = await start(directoryWith(rdb, commands), APPEND_ONLY);
  // As in Redis, a field with a TTL comes first.
  const orders = { saved: names, logged: names, timed: ["m1", ...names.slice(0, -1)] };
  for (const [key, order] of Object.entries(orders)) {
    expect(await node.ask(`HKEYS ${key}`)).toEqual(order);
    expect(await node.ask(`MEMORY USAGE ${key}`)).toBeLessThan(3_000);
  }
});

test("only a value that remains meets the limit, and the advice loads it", async () => {
  const expired = [string("old", VALUE, 5), hash("older", 150, 5)];
  const commands = [`RPUSH jobs ${VALUE} small`, "LPOP jobs", `SET report ${VALUE}`];
  const huge = ["SETBIT seen 600000000 1", "PEXPIREAT seen 5"];
  const directory = directoryWith(toRdb(expired), [...huge, ...commands]);
  const { stderr } = await launch(directory, APPEND_ONLY, {
    env: { KVNODE_MAX_VALUE_BYTES: "2048" },
  }).finished;
  const [, limit = ""] = /"report".*raise KVNODE_MAX_VALUE_BYTES to (\d+)/.exec(stderr) ?? [];
  expect(limit).toBe(String(64 * 1024 ** 2));
  const options = { flags: APPEND_ONLY, env: { KVNODE_MAX_VALUE_BYTES: limit } };
  expect(await visit(directory, ["KEYS *"], options)).toEqual([["jobs", "report"]]);
});

test("no setting is advised for a value above the highest limit", async () => {
  const directory = directoryWith(toRdb([]), ["SETBIT seen 600000000 1"]);
  const { stderr } = await launch(directory, APPEND_ONLY).finished;
  expect(stderr).toMatch(/"seen".*no setting allows it/);
});

test("saves keep the origin of a base file, also after one of them was loaded", async () => {
  const auxiliary = { "valkey-ver": "8.1.0" };
  const directory = directoryWith(toRdb([], { dialect: "redis", version: 11, auxiliary }), []);
  await visit(directory, ["SET a 1"], { flags: APPEND_ONLY });
  rmSync(join(directory, "kvnode-data"), { recursive: true });
  await visit(directory, ["SET b 2", "SAVE"], { flags: IN_MEMORY });
  const saved = readRdbFile(join(directory, "dump.rdb"));
  expect(saved).toMatchObject({ dialect: "valkey", loadedVersion: 11 });
});
