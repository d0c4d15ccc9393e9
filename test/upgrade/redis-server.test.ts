/** This release starts on a directory that `kvnode redis-server` of an earlier release has used. */
import { describe, expect, test } from "bun:test";
import { rmSync } from "node:fs";
import { join } from "node:path";
import { dumpServer, fillServer } from "../support/data/redis-dataset.ts";
import { foldersIn, start, visit } from "../support/processes/beside-files.ts";
import { hasReference, REFERENCES } from "../support/processes/references.ts";
import { SEED } from "../support/runner/seed.ts";
import { FAST_ROOT, temporaryDirectories } from "../support/runner/temporary-directory.ts";
import { byTier } from "../support/runner/tier.ts";
import { commandOf, useReleases } from "./releases.ts";

/** The first release that has the command. */
const VERSION = "0.8";
const REDIS = { program: REFERENCES["Redis 7.4"].program };
const SIZES = byTier({ all: { keysPerType: 1, largeSize: 150 }, long: {} });
/** The old release sorts its replies. */
const UNORDERED = { all: true };
const FORMATS: [string, string[]][] = [
  ["an RDB file", []],
  ["append-only files", ["--appendonly", "yes"]],
];

const newDirectory = temporaryDirectories(FAST_ROOT);
const isAvailable = hasReference() && useReleases([VERSION]);

/** The old release takes over from Redis, and writes both before and after a save. */
async function usedDirectory(flags: string[], signal: NodeJS.Signals) {
  const directory = newDirectory();
  await using redis = await start(directory, flags, REDIS);
  await fillServer(redis.port, { seed: SEED, hasFieldTtls: true, ...SIZES });
  await redis.stop();
  await using old = await start(directory, flags, { command: commandOf(VERSION) });
  const commands = ["MSET saved 1 deleted 1", "SAVE", "DEL deleted", "RPUSH unsaved a b"];
  for (const command of commands) await old.ask(command);
  const dump = await dumpServer(old.port, UNORDERED);
  await old.stop(signal);
  return { directory, dump };
}

describe.if(isAvailable).each(FORMATS)("a directory of redis-server 0.8 with %s", (_, flags) => {
  test.each(["SIGTERM", "SIGKILL"] as const)(
    "opens whole after %s, and then in Redis",
    async (signal) => {
      const { directory, dump } = await usedDirectory(flags, signal);
      await using node = await start(directory, flags);
      expect(await dumpServer(node.port, UNORDERED)).toEqual(dump);
      // No client writes here, so only the old release's flag files tell whether a save is due.
      expect(await node.stop()).toMatchObject({ code: 0 });
      // Files that counted as another program's would have replaced the data, or been preserved.
      expect(foldersIn(directory, "kvnode-data-")).toEqual([]);
      expect(foldersIn(directory, "kvnode-originals-")).toHaveLength(1);
      await using redis = await start(directory, flags, REDIS);
      expect(await dumpServer(redis.port, UNORDERED)).toEqual(dump);
    },
  );
});

test.if(isAvailable)("files that were removed under 0.8 do not empty the node", async () => {
  const directory = newDirectory();
  await visit(directory, ["SET a 1"], { command: commandOf(VERSION) });
  rmSync(join(directory, "dump.rdb"));
  expect(await visit(directory, ["GET a"], { signal: "SIGKILL" })).toEqual(["1"]);
  expect(await visit(directory, ["GET a"])).toEqual(["1"]);
  expect(await visit(directory, ["GET a"], REDIS)).toEqual(["1"]);
});

test.if(isAvailable)(
  "a directory of 0.8 syncs each write until the operator opts out",
  async () => {
    const directory = newDirectory();
    const flags = ["--appendfsync", "everysec"];
    await visit(directory, ["SET a 1"], { flags, command: commandOf(VERSION) });
    await using upgraded = await start(directory, flags);
    expect(await upgraded.info("kvnode_appendfsync")).toBe("always");
    expect(upgraded.stdout()).toContain("set KVNODE_APPENDFSYNC=everysec");
    await upgraded.ask("CONFIG SET appendfsync everysec");
    expect(await upgraded.info("kvnode_appendfsync")).toBe("everysec");
    await upgraded.ask("SET b 1");
    // The next start replaces the data directory.
    await upgraded.shutDown("NOSAVE");
    await using reloaded = await start(directory, flags);
    expect(await reloaded.info("kvnode_appendfsync")).toBe("always");
    await reloaded.stop();
    await using opted = await start(directory, flags, { env: { KVNODE_APPENDFSYNC: "everysec" } });
    expect(await opted.info("kvnode_appendfsync")).toBe("everysec");
  },
);
