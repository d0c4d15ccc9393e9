/** However a hash with field TTLs comes about, it has the order and about the memory of Redis's. */
import { beforeAll, describe, expect, test } from "bun:test";
import { join } from "node:path";
import { runCommands } from "../../support/data/redis-dataset.ts";
import {
  addTimedHashes,
  memoryOfTimedHashes,
  TIMED_HASHES,
  timedHashesAt,
} from "../../support/data/timed-hashes.ts";
import { start } from "../../support/processes/beside-files.ts";
import { type GroupNode, runKvnode } from "../../support/processes/kvnode-process.ts";
import { hasReference, REFERENCES } from "../../support/processes/references.ts";
import { portOf, redisNodes } from "../nodes.ts";

const { nodes, directory } = redisNodes();
const REDIS = REFERENCES["Redis 7.4"];

describe.if(hasReference())("hashes with field TTLs stay packed", () => {
  let redisPort: number;
  let node: GroupNode;
  let expected: string[][];
  let redisBytes: number[];

  beforeAll(async () => {
    const { leader, follower } = await nodes.pair();
    await nodes.upgraded(leader, follower);
    [node, redisPort] = [leader, await nodes.reference()];
    await addTimedHashes(redisPort);
    [expected, redisBytes] = [await timedHashesAt(redisPort), await memoryOfTimedHashes(redisPort)];
  });

  async function expectAsInRedis(port: number): Promise<void> {
    expect(await timedHashesAt(port)).toEqual(expected);
    for (const [at, bytes] of (await memoryOfTimedHashes(port)).entries()) {
      expect(bytes / redisBytes[at]!, TIMED_HASHES[at]).toBeLessThan(1.2);
    }
  }

  async function run(...words: string[]): Promise<void> {
    expect(await runKvnode([...words, "--node", node.url])).toMatchObject({ code: 0 });
  }

  const flush = () => runCommands(portOf(node), [["FLUSHALL"]]);

  async function refill(): Promise<void> {
    await flush();
    await addTimedHashes(portOf(node));
  }

  test("after commands, COPY and RENAME", async () => {
    await refill();
    await expectAsInRedis(portOf(node));
    for (const key of TIMED_HASHES) {
      await runCommands(portOf(node), [
        ["COPY", key, "copy"],
        ["RENAME", "copy", key],
      ]);
    }
    await expectAsInRedis(portOf(node));
  });

  test("after DUMP and RESTORE, in both directions", async () => {
    await flush();
    await using other = await start(directory(), [], REDIS);
    for (const [from, to] of [
      [redisPort, portOf(node)],
      [portOf(node), other.port],
    ] as const) {
      for (const key of TIMED_HASHES) {
        const [payload] = await runCommands(from, [["DUMP", key]]);
        await runCommands(to, [["RESTORE", key, 0, `${payload}`]]);
      }
    }
    await expectAsInRedis(portOf(node));
    expect(await timedHashesAt(other.port)).toEqual(expected);
  });

  test("after an import from Redis", async () => {
    await flush();
    await run("import", "--from", `redis://127.0.0.1:${redisPort}`);
    await expectAsInRedis(portOf(node));
  });

  test.each([
    ["backup", "restore", "all.kvbackup"],
    ["export", "import", "all.json"],
    ["export", "import", "all.rdb"],
  ])("after %s and %s of %s", async (save, load, name) => {
    await refill();
    const file = join(directory(), name);
    await run(save, file);
    await flush();
    await run(load, file);
    await expectAsInRedis(portOf(node));
  });

  test.each([
    ["an RDB file", []],
    ["append-only files", ["--appendonly", "yes"]],
  ])("after a start on %s, and back in Redis", async (_, flags) => {
    const data = directory();
    await using source = await start(data, flags, REDIS);
    await addTimedHashes(source.port);
    await source.stop();
    await using server = await start(data, flags);
    await expectAsInRedis(server.port);
    await server.ask("SET changed 1");
    await server.stop();
    await using back = await start(data, flags, REDIS);
    expect(await back.ask("GET changed")).toBe("1");
    expect(await timedHashesAt(back.port)).toEqual(expected);
  });
});
