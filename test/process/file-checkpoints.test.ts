/** A real node under sustained writes keeps its data in a block file, and loses none of it. */
import { beforeAll, expect, test } from "bun:test";
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Redis } from "ioredis";
import type { StatusAnswer } from "#core/contracts/api/status.ts";
import { blockFilesIn } from "#core/storage/database/data-directory.ts";
import { dial, portOf, redisNodes } from "../redis/nodes.ts";
import { OK, times } from "../redis/wire.ts";
import { copyDirectory } from "../support/data/directories.ts";
import type { GroupNode } from "../support/processes/kvnode-process.ts";
import { logged } from "../support/processes/nodes.ts";
import { LONG_SUITE } from "../support/runner/tier.ts";
import { waitUntil } from "../support/runner/wait-until.ts";
import { hasLog } from "../unit/core/storage/node-files.ts";

const { nodes, directory } = redisNodes();
nodes.endWith("each test");

/** The low limit shortens the spans of the log. The data is still too large for a stop to merge. */
const CACHE = { MAX_MEMORY: "160MiB", EVICTION: "lru" };
const filesOf = ({ env }: GroupNode) => blockFilesIn(env.DATA_DIR as string);
/** More keys than the cache holds. */
const KEYS = 40_000;

/** Returns a checksum of each value that exists, by key. */
async function keysOf(node: GroupNode): Promise<Map<string, number>> {
  const client = new Redis(portOf(node), "127.0.0.1");
  using _ = { [Symbol.dispose]: () => client.disconnect() };
  const found = new Map<string, number>();
  for (let first = 0; first < KEYS; first += 500) {
    const values = await client.mget(times(500, (at) => `k${first + at}`));
    for (const [at, value] of values.entries()) {
      if (value !== null) found.set(`k${first + at}`, Bun.hash.crc32(value));
    }
  }
  return found;
}

/** Sets each key, deletes some, and goes on until a file grows beside an adopted one. */
async function load(node: GroupNode, keys = KEYS): Promise<void> {
  using wire = dial(node);
  for (let written = 0; written < keys || filesOf(node).length < 2;) {
    expect(written).toBeLessThan(10 * KEYS);
    const pairs = times(100, () => [`k${++written % keys}`, `<${written}>`.padEnd(1_000, "v")]);
    const lines = [["MSET", ...pairs.flat()], `DEL k${(written * 7 + 3) % keys}`];
    expect((await wire.pipelined(lines))[0]).toBe(OK);
  }
}

/** The directory of a cache that was stopped under load, and its data. */
const stopped = directory();
let stoppedKeys: Map<string, number>;

const copyOfStopped = () => ({ ...CACHE, DATA_DIR: copyDirectory(stopped, directory()) });

beforeAll(async () => {
  if (!hasLog()) return;
  const node = await nodes.alone({ ...CACHE, DATA_DIR: stopped });
  await load(node);
  stoppedKeys = await keysOf(node);
  await node.stop();
  expect(filesOf(node)).toHaveLength(1);
});

test.if(hasLog())("a cache has exactly its keys after a kill, and no evicted one", async () => {
  const before = await nodes.alone({ ...CACHE, DATA_DIR: directory() });
  await load(before);
  const keys = await keysOf(before);
  expect(keys.size).toBeLessThan(0.9 * KEYS);
  before.kill("SIGKILL");
  await before.finished;
  expect(filesOf(before)).not.toEqual([]);
  expect(await keysOf(await nodes.alone(before.env))).toEqual(keys);
});

test.if(hasLog())("after a clean stop, the image and the files have the same data", async () => {
  const [withImage, without] = [copyOfStopped(), copyOfStopped()];
  rmSync(join(without.DATA_DIR, "kvnode.image"));
  const [node, other] = await Promise.all([nodes.alone(withImage), nodes.alone(without)]);
  expect(logged(node, "image.loaded")).toHaveLength(1);
  expect(await keysOf(node)).toEqual(stoppedKeys);
  expect(await keysOf(other)).toEqual(stoppedKeys);
  await waitUntil(() => logged(node, "storage.verified").length > 0, { what: "the verification" });
  await waitUntil(() => filesOf(node).length === 0, { what: "the file to be merged" });
  node.kill("SIGKILL");
  await node.finished;
  expect(await keysOf(await nodes.alone(withImage))).toEqual(stoppedKeys);
});

test.if(hasLog())("an image does not hide that a block file was damaged", async () => {
  const env = copyOfStopped();
  const [file = ""] = blockFilesIn(env.DATA_DIR);
  writeFileSync(file, readFileSync(file, "latin1").replace(">vv", ">vw"), "latin1");
  const { code, stderr } = await nodes.start({ ...env, WRITE_QUORUM: "0" }).finished;
  expect([code, stderr]).toEqual([2, expect.stringContaining("holds data and is damaged")]);
});

test.if(hasLog())("the status counts the file, and a stop merges a small one", async () => {
  const node = await nodes.alone({ ...CACHE, DATA_DIR: directory() });
  await load(node, 3_000);
  const keys = await keysOf(node);
  // The status has the reading of the last tick.
  const countsFile = async () => {
    const { diskRoom } = (await (await fetch(`${node.url}/status`)).json()) as StatusAnswer;
    return (diskRoom?.usedBytes ?? 0) > 1_000 * keys.size;
  };
  await waitUntil(countsFile, { what: "the status to count the file" });
  await node.stop();
  expect(filesOf(node)).toEqual([]);
  rmSync(join(node.env.DATA_DIR as string, "kvnode.image"));
  expect(await keysOf(await nodes.alone(node.env))).toEqual(keys);
});

test.if(hasLog() && LONG_SUITE)(
  "a calm node moves all its data into rows",
  async () => {
    const DATA_DIR = directory();
    const node = await nodes.alone({ ...CACHE, DATA_DIR });
    await load(node);
    const keys = await keysOf(node);
    const what = "the file to be merged";
    await waitUntil(() => filesOf(node).length === 0, { what, timeoutMs: 60_000 });
    node.kill("SIGKILL");
    await node.finished;
    expect(await keysOf(await nodes.alone(node.env))).toEqual(keys);
  },
  120_000,
);
