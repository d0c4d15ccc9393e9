/** After a clean stop, a node starts from its image, and has the same data as from its rows. */
import { beforeAll, expect, test } from "bun:test";
import { existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { dial, redisNodes } from "../redis/nodes.ts";
import { OK, times } from "../redis/wire.ts";
import { copyDirectory } from "../support/data/directories.ts";
import type { GroupNode } from "../support/processes/kvnode-process.ts";
import { logged } from "../support/processes/nodes.ts";
import { waitUntil } from "../support/runner/wait-until.ts";

const { nodes, directory } = redisNodes();
nodes.endWith("each test");
const stopped = directory();
const imageIn = (path: string) => join(path, "kvnode.image");

/** Each type has a small key, which is packed, and a large one. */
const forSizes = (lines: (size: number) => string[]) => [2, 600].flatMap(lines);
const writes = (round: number) =>
  forSizes((size) => {
    const pairs = times(size, (at) => `${at % 7}${at} m${round}-${at}`).join(" ");
    return [
      ...["HSET h", "ZADD z", "SADD s", "RPUSH l"].map((start) => `${start}${size} ${pairs}`),
      ...times(size / 2, (at) => `XADD x${size} ${round}-${at} a b`),
      `XGROUP CREATE x${size} g${round} 0`,
      `HEXPIRE h${size} 9000 FIELDS 1 11`,
      `SETRANGE t${size} ${size * 500} r${round}`,
      `EXPIRE z${size} 9000`,
      `ZPOPMIN z${size}`,
      `LPOP l${size}`,
      `DEL ballast${round}`,
    ];
  });
const READS = forSizes((size) => [
  ...["HGETALL h", "SMEMBERS s", "GET t", "XINFO GROUPS x"].map((start) => `${start}${size}`),
  `ZRANGE z${size} 0 -1 WITHSCORES`,
  `LRANGE l${size} 0 -1`,
  `XRANGE x${size} - +`,
  "DBSIZE",
]);

async function run(node: GroupNode, lines: string[]): Promise<string[]> {
  using wire = dial(node);
  const replies = [];
  for (const line of lines) replies.push(await wire.ask(line.split(" ")));
  expect(replies.filter((reply) => reply.startsWith("-"))).toEqual([]);
  return replies;
}

async function fill(node: GroupNode): Promise<void> {
  await run(
    node,
    times(100, (at) => `SET ballast${at} ${`<${at}>`.padEnd(50_000, "v")}`),
  );
  await run(node, writes(1));
}

const copy = () => copyDirectory(stopped, directory());

beforeAll(async () => {
  const node = await nodes.alone({ DATA_DIR: stopped });
  await fill(node);
  await node.stop();
  expect(logged(node, "image.saved")).toHaveLength(1);
});

test("the image equals the rows, also with other settings and after more writes", async () => {
  const [withImage, without] = [copy(), copy()];
  rmSync(imageIn(without));
  const start = (DATA_DIR: string) => nodes.alone({ DATA_DIR, EVICTION: "expiring" });
  const [node, other] = await Promise.all([start(withImage), start(without)]);
  const lines = [...READS, "HPERSIST h600 FIELDS 2 11 22", "PERSIST z2", ...writes(2), ...READS];
  expect(await run(node, lines)).toEqual(await run(other, lines));
  expect(logged(node, "image.loaded")).toHaveLength(1);
  expect(logged(other, "image.unused")).toHaveLength(1);
  expect(existsSync(imageIn(withImage))).toBe(false);
  await waitUntil(() => logged(node, "storage.verified").length > 0, { what: "the verification" });
});

test.each([
  ["large", 1_600],
  ["small", 200],
])("a %s cache remembers which keys are in use", async (_, count) => {
  const env = { DATA_DIR: directory(), MAX_MEMORY: "128MiB", EVICTION: "lru" };
  const set = async (node: GroupNode, prefix: string, keys: number) => {
    for (let first = 0; first < keys; first += 100) {
      await run(node, [
        `MSET ${times(100, (at) => `${prefix}${first + at} ${"v".repeat(5_600)}`).join(" ")}`,
      ]);
    }
  };
  const hot = times(count / 10, (at) => `page${10 * at}`).join(" ");
  const before = await nodes.alone(env);
  await set(before, "page", count);
  await run(before, [`MGET ${hot}`, `MGET ${hot}`]);
  await before.stop();
  const node = await nodes.alone(env);
  // Add keys until half of the unread pages are evicted.
  const pages = `EXISTS ${times(count, (at) => `page${at}`).join(" ")}`;
  const existing = async (line: string) => Number((await run(node, [line]))[0]?.slice(1));
  for (let round = 0; (await existing(pages)) > count / 2; round++)
    await set(node, `${round}-`, 100);
  expect(await existing(`EXISTS ${hot}`)).toBeGreaterThanOrEqual(0.09 * count);
});

test("a leader that is stopped as soon as it starts leaves an image", async () => {
  const env = { DATA_DIR: copy(), WRITE_QUORUM: "0" };
  for (let starts = 0; starts < 4; starts++) {
    const node = nodes.start(env);
    await node.untilPrinted("node.started");
    await node.stop();
    expect(logged(node, "image.saved")).toHaveLength(1);
  }
});

test("earlier damage is found in the background, and then refused", async () => {
  const DATA_DIR = copy();
  rmSync(imageIn(DATA_DIR));
  const first = await nodes.alone({ DATA_DIR });
  const path = join(DATA_DIR, "kvnode.db");
  writeFileSync(path, readFileSync(path, "latin1").replaceAll("<50>v", "<50>w"), {
    encoding: "latin1",
    flag: "r+",
  });
  await first.stop();

  const node = nodes.start({ DATA_DIR, WRITE_QUORUM: "0" });
  const isRefused = async () => (await nodes.ask(node, "GET /ready")).text.includes("is damaged");
  await waitUntil(isRefused, { what: "the damage to be found" });
  await node.stop();
  expect(logged(node, "storage.unverified")).toHaveLength(1);
  const { code, stderr } = await nodes.start(node.env).finished;
  expect([code, stderr]).toEqual([2, expect.stringContaining("kvnode.db is damaged")]);
});

test("a worker starts from the image of its partitions", async () => {
  const { worker: first } = await nodes.loneWorker(4, { DATA_DIR: directory() });
  await fill(first);
  const before = await run(first, READS);
  await first.stop();

  const again = nodes.start(first.env);
  await nodes.ready(again);
  expect(await run(again, [...READS, "SET a b"])).toEqual([...before, OK]);
  expect(logged(again, "image.loaded")).toHaveLength(1);
});
