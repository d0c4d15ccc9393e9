/** Real followers are filled in bulk, with data of every type. */
import { expect, test } from "bun:test";
import { statfsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { blockFilesIn } from "#core/storage/database/data-directory.ts";
import { createSeededRandom } from "#playground/simulation/seeded-random.ts";
import { copyOf, KEYS, Workload } from "../redis/collections/after-loss.ts";
import { dial, redisNodes } from "../redis/nodes.ts";
import { OK, times } from "../redis/wire.ts";
import { canMount, mountSmallDisk, type SmallDisk } from "../support/faults/small-disk.ts";
import type { GroupNode } from "../support/processes/kvnode-process.ts";
import { logged } from "../support/processes/nodes.ts";
import { SEED } from "../support/runner/seed.ts";
import { waitUntil } from "../support/runner/wait-until.ts";

const { nodes, directory } = redisNodes();
nodes.endWith("each test");
const [BATCHES, BATCH] = [15, 1_000];
/** Writing the rows takes over a hundred steps, which leaves time to interrupt it. */
const LONG_VALUE = "v".repeat(3_000);

const filesOf = ({ env }: GroupNode) => blockFilesIn(env.DATA_DIR as string);

function randomWrites(workload: Workload): string[] {
  const key = () => `key${workload.below(BATCHES * BATCH)}`;
  return [
    ...workload.take(1),
    `DEL ${key()}`,
    `PEXPIRE ${key()} ${1 + workload.below(100)}`,
    `SET ${key()} changed EX 9000`,
    `HSET fields ${key()} 1 expiring 1`,
    "HEXPIRE fields 9000 FIELDS 1 expiring",
  ];
}

async function fill(leader: GroupNode, workload: Workload, value: string): Promise<void> {
  using wire = dial(leader);
  for (let batch = 0; batch < BATCHES; batch++) {
    const pairs = times(BATCH, (at) => [`key${batch * BATCH + at}`, value]);
    expect(await wire.ask(["MSET", ...pairs.flat()])).toBe(OK);
  }
  await wire.pipelined(times(100, () => randomWrites(workload)).flat());
}

/** Reads through the node's own indexes, which a digest does not use. */
async function contentsOf(node: GroupNode) {
  using wire = dial(node);
  await wire.ask("READONLY");
  const contents: unknown[] = [await wire.ask("HLEN fields")];
  for (const key of KEYS) contents.push(await copyOf((line) => wire.ask(line), key));
  return contents;
}

async function expectEqual(follower: GroupNode, leader: GroupNode): Promise<void> {
  await nodes.ready(follower);
  const digestOf = async (node: GroupNode) => (await nodes.ask(node, "GET /digest")).body.digest;
  expect(await digestOf(leader)).toBeString();
  await waitUntil(async () => (await digestOf(follower)) === (await digestOf(leader)));
  expect(await contentsOf(follower)).toEqual(await contentsOf(leader));
}

test("a follower that is filled under writes equals its leader, also after restarts", async () => {
  const workload = new Workload(createSeededRandom(SEED));
  let follower = nodes.start({ ROLE: "follower", DATA_DIR: directory() });
  const leader = await nodes.alone({ FOLLOWERS: follower.url });
  await nodes.ready(follower);
  await nodes.upgraded(leader, follower);
  await follower.stop();
  await fill(leader, workload, LONG_VALUE);
  using wire = dial(leader);
  const writeUntil = (what: string, holds: () => boolean | Promise<boolean>) =>
    waitUntil(() => wire.pipelined(randomWrites(workload)).then(holds), { what, intervalMs: 20 });

  follower = nodes.start(follower.env);
  await writeUntil("the file", () => filesOf(follower).length > 0);
  const isReady = async () => (await nodes.ask(follower, "GET /ready")).status === 200;
  await writeUntil("the transfer", isReady);
  await follower.stop("SIGKILL");
  expect(logged(follower, "follower.snapshot")).toHaveLength(1);
  const files = filesOf(follower);
  expect(files).toHaveLength(1);

  follower = nodes.start(follower.env);
  await follower.untilPrinted("node.started");
  expect((await follower.stop()).code).toBe(0);
  expect(filesOf(follower)).toEqual(files);
  expect(logged(follower, "image.unsaved")).toEqual([]);
  expect(logged(follower, "image.saved")).toHaveLength(1);

  for (const signal of ["SIGKILL", "SIGTERM", "SIGKILL"] as const) {
    follower = nodes.start(follower.env);
    await expectEqual(follower, leader);
    await writeUntil("the rows", () => filesOf(follower).length === 0);
    await follower.stop(signal);
    // Another snapshot would hide what the disk has lost.
    expect(follower.stdout()).not.toMatch(/follower\.(snapshot|stale)/);
  }
  expect(logged(follower, "image.loaded")).toHaveLength(1);
});

test("after a failover, the lagging follower that writes wait for gets an image", async () => {
  const [leader, current, away] = await nodes.group(() => ({ DATA_DIR: directory() }));
  await nodes.upgraded(leader, current, away);
  await away.stop();
  // With short values, the first two pages would leave too little for an image to pay off.
  await fill(leader, new Workload(createSeededRandom(SEED)), "v".repeat(300));
  const contents = await contentsOf(leader);
  await leader.stop("SIGKILL");
  const lagging = nodes.start(away.env);
  await nodes.ready(current, lagging);
  using wire = dial(current);
  expect(await wire.ask("SET after failover")).toBe(OK);
  await expectEqual(lagging, current);
  expect(await contentsOf(lagging)).toEqual(contents);
  expect(logged(current, "follower.image")).toHaveLength(1);
  expect(logged(lagging, "follower.snapshot")).toHaveLength(1);
});

test.if(canMount())(
  "a follower on a small disk catches up in place, and starts when full",
  async () => {
    const disk = mountSmallDisk(48 * 1_024) as SmallDisk;
    using _ = { [Symbol.dispose]: disk.unmount };
    const workload = new Workload(createSeededRandom(SEED));
    let follower = nodes.start({ ROLE: "follower", DATA_DIR: disk.path });
    const leader = await nodes.alone({ FOLLOWERS: follower.url });
    await fill(leader, workload, "a".repeat(400));
    await expectEqual(follower, leader);
    await follower.stop("SIGKILL");
    await fill(leader, workload, "b".repeat(400));
    // Release 0.7 leaves this if its transfer runs out of room.
    const { bavail, bsize } = statfsSync(disk.path);
    writeFileSync(join(disk.path, "kvnode.snapshot-1"), Buffer.alloc(bavail * bsize));

    follower = nodes.start(follower.env);
    await expectEqual(follower, leader);
    await follower.stop();
    const events = ["follower.snapshot", "storage.failed"].flatMap((it) => logged(follower, it));
    expect([events, filesOf(follower)]).toEqual([[], []]);
  },
);
