/** Files of real servers go through the reader and the writer, and into real servers again. */
import { describe, expect, test } from "bun:test";
import { realpathSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import type { Dialect, RedisRecord } from "#server/redis-files/records.ts";
import { unorderedIn } from "../../support/data/member-order.ts";
import { readRdbFile, toRdb } from "../../support/data/rdb-files.ts";
import { dumpServer, fillServer, runCommands } from "../../support/data/redis-dataset.ts";
import { startRedisServer } from "../../support/processes/redis-server.ts";
import { hasReference, REFERENCES, type Reference } from "../../support/processes/references.ts";
import { has } from "../../support/runner/needs.ts";
import { SEED } from "../../support/runner/seed.ts";
import { temporaryDirectories } from "../../support/runner/temporary-directory.ts";
import { waitUntil } from "../../support/runner/wait-until.ts";

const newDirectory = temporaryDirectories();
const DEBUG = ["--enable-debug-command", "yes"];

function reference(name: Reference, dialect: Dialect, version: number) {
  return {
    name,
    program: REFERENCES[name].program,
    isPresent: hasReference(name),
    dialect,
    version,
  };
}

const OLDEST = {
  name: "the system's Redis",
  program: "redis-server",
  isPresent: has("redis-server"),
  dialect: "redis" as Dialect,
  version: 10,
};
const REDIS_8 = reference("Redis 8", "redis", 12);
const SERVERS = [
  OLDEST,
  reference("Redis 7.4", "redis", 12),
  REDIS_8,
  reference("Valkey", "valkey", 80),
];

/** Returns what the server saves after `fill`. */
async function saved(program: string, fill: (port: number) => Promise<unknown>) {
  const directory = newDirectory();
  await using server = await startRedisServer({ directory, program, flags: DEBUG });
  await fill(server.port);
  await runCommands(server.port, [["SAVE"]]);
  const dump = await dumpServer(server.port, unorderedIn(program));
  return { ...readRdbFile(join(directory, "dump.rdb")), dump };
}

/** The server's own checker, and then the server, examine every element of the file. */
async function startWith(program: string, file: Buffer) {
  const directory = newDirectory();
  const path = join(directory, "dump.rdb");
  writeFileSync(path, file);
  const checker = `${program.includes("valkey") ? "valkey" : "redis"}-check-rdb`;
  const folder = dirname(realpathSync(Bun.which(program) as string));
  expect(`${Bun.spawnSync([join(folder, checker), path]).stdout}`).toContain("RDB looks OK");
  return await startRedisServer({ directory, program, flags: ["--sanitize-dump-payload", "yes"] });
}

/** As a save from a replica has them: consumers, then groups, then pending entries. */
function sortedByName(record: RedisRecord): RedisRecord {
  if (record.kind !== "members" || record.type !== "stream") return record;
  return { ...record, members: record.members.toSorted((a, b) => (a.name < b.name ? -1 : 1)) };
}

for (const { name, program, isPresent, dialect, version } of SERVERS) {
  describe.if(isPresent)(name, () => {
    const hasFieldTtls = version > 10;

    test("has the same data after its file was read and written", async () => {
      const source = await saved(program, async (port) => {
        // Larger elements of a list get a node of their own. The policy adds a field to each key.
        await runCommands(port, [
          ["DEBUG", "QUICKLIST-PACKED-THRESHOLD", "20000"],
          ["CONFIG", "SET", "maxmemory-policy", version === 12 ? "allkeys-lfu" : "allkeys-lru"],
        ]);
        await fillServer(port, { seed: SEED, hasFieldTtls });
      });
      expect(source.dialect).toBe(dialect);
      for (const compresses of [false, true]) {
        const file = toRdb(source.records.map(sortedByName), { dialect, compresses });
        expect(Number(file.toString("latin1", 6, 9))).toBe(version);
        await using target = await startWith(program, file);
        expect(await dumpServer(target.port, unorderedIn(program))).toEqual(source.dump);
      }
    });

    test("gets back a stream's values of the sizes that servers encode differently", async () => {
      const values = [16_378, 2_097_146].map((size) => "z".repeat(size));
      const fill = (port: number) => runCommands(port, [["XADD", "s", "1-1", ...values]]);
      const { records, version: loadedVersion, dump } = await saved(program, fill);
      await using target = await startWith(program, toRdb(records, { dialect, loadedVersion }));
      expect(await dumpServer(target.port)).toEqual(dump);
    });

    test.if(hasFieldTtls)("expires a written field by itself", async () => {
      const members = [
        { name: "stays", value: "1" },
        { name: "passed", value: "2", expiresAtMs: 5 },
        { name: "soon", value: "3", expiresAtMs: Date.now() + 300 },
      ];
      const key = { db: 0, key: "h", expiresAtMs: undefined, isFirst: true, isLast: true };
      const file = toRdb([{ ...key, kind: "members", type: "hash", members }], { dialect });
      await using target = await startWith(program, file);
      await waitUntil(async () => (await runCommands(target.port, [["HLEN", "h"]]))[0] === 1);
    });
  });
}

test.if(SERVERS.every(({ isPresent }) => isPresent))(
  "without TTLs of fields, every server loads what came from the newest",
  async () => {
    const directory = newDirectory();
    const flags = ["--rdbchecksum", "no", "--rdbcompression", "no"];
    await using source = await startRedisServer({ directory, program: REDIS_8.program, flags });
    await fillServer(source.port, { seed: SEED + 1, largeSize: 200 });
    await runCommands(source.port, [["SAVE"]]);
    const { records } = readRdbFile(join(directory, "dump.rdb"));
    for (const { program } of SERVERS) {
      await using target = await startWith(program, toRdb(records, { dialect: "valkey" }));
      const dumpOf = (port: number) => dumpServer(port, unorderedIn(program));
      expect(await dumpOf(target.port)).toEqual(await dumpOf(source.port));
    }
  },
);

test.if(REDIS_8.isPresent)("Redis 8.8's arrays are refused, and its streams are kept", async () => {
  const directory = newDirectory();
  await using server = await startRedisServer({ directory, program: REDIS_8.program });
  await runCommands(server.port, [
    ["ARSET", "array", 5, "short", 12, 1.5, "a longer string than that"],
    ["ARINSERT", "ring", "x"],
    ["XADD", "s", "1-1", "a", "b"],
    ["XADD", "s", "IDMP", "producer", "message", "*", "a", "b"],
    ["XGROUP", "CREATE", "s", "g", "0"],
    ["XREADGROUP", "GROUP", "g", "c", "STREAMS", "s", ">"],
    ["XNACK", "s", "g", "FAIL", "IDS", 1, "1-1"],
    ["SAVE"],
  ]);
  const { records } = readRdbFile(join(directory, "dump.rdb"));
  const refused = records.filter((record) => record.kind === "unsupported");
  expect(refused.map(({ key }) => key).sort()).toEqual(["array", "ring"]);
  const kept = records.filter((record) => record.kind !== "unsupported");
  await using target = await startWith(REDIS_8.program, toRdb(kept));
  const claim = ["XAUTOCLAIM", "s", "g", "other", 3_600_000, "0", "JUSTID"];
  expect(await runCommands(target.port, [claim])).toEqual([["0-0", ["1-1"], []]]);
});
