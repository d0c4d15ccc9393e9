/** Hashes with field TTLs, which feature level 8 packs beyond the limits of release 1.0.0-rc.2. */
import { describe, expect, test } from "bun:test";
import { join } from "node:path";
import { runCommands } from "../support/data/redis-dataset.ts";
import {
  addTimedHashes,
  memoryOfTimedHashes,
  timedHashesAt,
} from "../support/data/timed-hashes.ts";
import { KVNODE_COMMAND, runKvnode } from "../support/processes/kvnode-process.ts";
import { groupOf, newDirectory, singleOf, useFleets } from "./deployments.ts";
import { commandOf, useReleases } from "./releases.ts";

const OLD = "1.0.0-rc.2";

useFleets();

async function sortedAt(port: number): Promise<string[][]> {
  return (await timedHashesAt(port)).map((fields) => fields.sort());
}

describe.if(useReleases([OLD]))("hashes with field TTLs", () => {
  test("are unpacked beside the old release, which restores them whole once packed", async () => {
    const [group, single] = [groupOf("on disk"), singleOf()];
    const last = group.place("follower2");
    await group.startAll((place) => (place === last ? commandOf(OLD) : KVNODE_COMMAND));
    await single.startAll(commandOf(OLD));
    const [leader, old] = [await group.leader(), await single.leader()];
    await addTimedHashes(leader.redisPort);
    await addTimedHashes(old.redisPort);
    const expected = await sortedAt(old.redisPort);
    const unpackedBytes = await memoryOfTimedHashes(old.redisPort);
    expect(await memoryOfTimedHashes(leader.redisPort)).toEqual(unpackedBytes);

    await group.restart(last, KVNODE_COMMAND);
    await group.untilLevel(8);
    expect(await sortedAt(leader.redisPort)).toEqual(expected);
    await runCommands(leader.redisPort, [["FLUSHALL"]]);
    await addTimedHashes(leader.redisPort);
    for (const [at, bytes] of (await memoryOfTimedHashes(leader.redisPort)).entries()) {
      expect(bytes).toBeLessThan(unpackedBytes[at]! / 2);
    }

    const file = join(newDirectory(), "packed.kvbackup");
    expect(await runKvnode(["backup", file, "--node", leader.url])).toMatchObject({ code: 0 });
    await runCommands(old.redisPort, [["FLUSHALL"]]);
    const restore = ["restore", file, "--node", old.url];
    expect(await runKvnode(restore, { command: commandOf(OLD) })).toMatchObject({ code: 0 });
    expect(await sortedAt(old.redisPort)).toEqual(expected);
  });
});
