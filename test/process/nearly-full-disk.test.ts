/** Nodes on small real volumes refuse new data in time, so that deleting keys restores writes. */
import { afterEach, describe, expect, test } from "bun:test";
import { Redis } from "ioredis";
import type { StatusAnswer } from "#core/contracts/api/status.ts";
import { hasPrivateVolumes, PrivateVolume } from "../support/faults/private-volume.ts";
import { freePorts } from "../support/processes/free-port.ts";
import {
  AS_REDIS_SERVER,
  type GroupNode,
  KVNODE_COMMAND,
  runKvnode,
} from "../support/processes/kvnode-process.ts";
import { Nodes } from "../support/processes/nodes.ts";
import { LONG_SUITE } from "../support/runner/tier.ts";

const KIB = 1024;
const MIB = 1024 * KIB;
const REFUSAL = /^OOM The disk of the node \S+ is nearly full, and lacks .* delete keys/;

const started = new Nodes();
const volumes: PrivateVolume[] = [];
const clients: Redis[] = [];
afterEach(async () => {
  for (const client of clients.splice(0)) client.disconnect();
  await started[Symbol.asyncDispose]();
  for (const volume of volumes.splice(0)) volume[Symbol.dispose]();
});

function startOn(volume: PrivateVolume, env: GroupNode["env"]): GroupNode {
  return started.start(env, volume.enter(KVNODE_COMMAND));
}

/** Starts a node on a volume of each size. The first one leads, and needs one follower, if any. */
async function start(sizes: readonly number[], env: GroupNode["env"] = {}) {
  const ports = freePorts(2 * sizes.length);
  const followers = ports.slice(1, sizes.length).map((port) => `127.0.0.1:${port}`);
  const leader = {
    ROLE: "leader",
    WRITE_QUORUM: `${Math.min(1, followers.length)}`,
    ...(followers.length > 0 && { FOLLOWERS: followers.join() }),
  };
  for (const bytes of sizes) volumes.push(await PrivateVolume.mount({ bytes }));
  const nodes = volumes.map((volume, at) =>
    startOn(volume, {
      ...env,
      ...(at === 0 ? leader : { ROLE: "follower" }),
      NODE_ID: `node${at}`,
      PORT: `${ports[at]}`,
      REDIS_PORT: `${ports[sizes.length + at]}`,
      REPLICATION_TIMEOUT: "20s",
      DATA_DIR: volume.path,
    }),
  );
  await started.ready(...nodes);
  return nodes as [GroupNode, ...GroupNode[]];
}

function connect({ env }: GroupNode): Redis {
  const client = new Redis(Number(env.REDIS_PORT), "127.0.0.1");
  // The client reconnects after a restart.
  client.on("error", () => {});
  clients.push(client);
  return client;
}

async function statusOf({ url }: GroupNode): Promise<StatusAnswer> {
  return (await (await fetch(`${url}/status`)).json()) as StatusAnswer;
}

/** Sets keys in rounds of `atOnce`, until a whole round is refused. Returns the stored keys. */
async function fill(writers: readonly Redis[], valueBytes: number, atOnce: number) {
  const value = "x".repeat(valueBytes);
  const stored: string[] = [];
  for (let round = 0, before = -1; stored.length > before; round++) {
    before = stored.length;
    const writes = Array.from({ length: atOnce }, (_, at) => {
      const key = `key:${at}:${round}`;
      return (writers[at % writers.length] as Redis).set(key, value).then(
        () => stored.push(key),
        ({ message }: Error) => expect(message).toMatch(REFUSAL),
      );
    });
    await Promise.all(writes);
  }
  return stored;
}

async function remove(redis: Redis, keys: readonly string[]): Promise<void> {
  for (let at = 0; at < keys.length; at += 1_000) await redis.del(keys.slice(at, at + 1_000));
}

function expectNoFailure(nodes: readonly GroupNode[]): void {
  for (const node of nodes) expect(node.stdout() + node.stderr()).not.toContain("storage.failed");
}

describe.if(hasPrivateVolumes())("on small volumes", () => {
  const shapes = [
    [16, 30 * KIB, 100],
    ...(LONG_SUITE
      ? [
          [4, 100, 1_000],
          [24, 2_100, 1_000],
          [48, 900 * KIB, 100],
        ]
      : []),
  ] as [number, number, number][];

  test.each(shapes)(
    "a group on %d MiB each fills up with values of %d bytes, is emptied, and accepts writes again",
    async (mebibytes, valueBytes, atOnce) => {
      const nodes = await start(Array(3).fill(mebibytes * MIB));
      const [leader] = nodes;
      const writers = [...nodes, ...nodes, ...nodes, ...nodes].map(connect);
      const redis = connect(nodes[1] as GroupNode);
      const stored = await fill(writers, valueBytes, atOnce);
      expect(await redis.dbsize()).toBe(stored.length);
      const { diskRoom } = await statusOf(leader);
      expect(diskRoom?.usedBytes).toBeGreaterThan((mebibytes * MIB) / 2 - MIB / 2);
      expect(diskRoom?.roomBytes).toBeLessThan(3 * valueBytes + 100 * KIB);
      expect(diskRoom?.refusedWrites).toBeGreaterThan(0);
      await started.ready(...nodes);

      await remove(redis, stored);
      const again = await fill(writers, valueBytes, atOnce);
      expect(again.length).toBeGreaterThan(0.8 * stored.length);
      await redis.flushall();
      expect(await redis.set("last", "x".repeat(valueBytes))).toBe("OK");
      const check = await runKvnode(["check", "--wait", "20s", "--node", leader.url]);
      expect(check).toMatchObject({ code: 0 });
      expectNoFailure(nodes);
    },
  );

  test("a full node drains a queue, changes keys, and restarts after a kill", async () => {
    const [node] = await start([12 * MIB]);
    const redis = connect(node);
    await redis.rpush("jobs", ...Array.from({ length: 50 }, (_, at) => `job ${at}`));
    const stored = await fill([redis], 20 * KIB, 50);
    const [first = "", second = "", third = ""] = stored;
    const large = "y".repeat(20 * KIB);
    await expect(redis.multi().del("none").set("a", large).exec()).rejects.toThrow(REFUSAL);
    await expect(redis.eval("redis.call('SET', 'a', ARGV[1])", 0, large)).rejects.toThrow(REFUSAL);
    const mixed = await redis.pipeline().set("a", large.repeat(5)).del(third).exec();
    expect(mixed?.map(([error, reply]) => error?.message ?? reply)).toEqual([
      expect.stringMatching(REFUSAL),
      1,
    ]);
    const work = "redis.call('SET', redis.call('LPOP', 'jobs'), ARGV[1])";
    for (let job = 0; job < 10; job++) await redis.eval(work, 0, large);
    expect(await redis.blmove("jobs", "active", "LEFT", "LEFT", 1)).toBe("job 10");
    expect(await redis.expire(first, 1_000)).toBe(1);
    expect(await redis.set(second, large)).toBe("OK");
    const status = await runKvnode(["status", "--node", node.url]);
    expect(status.stdout).toMatch(/DISK ROOM.*\n.* [\d.]+ (Ki)?B /);
    expect(status.stderr).toContain("give the disk more space");

    await node.stop("SIGKILL");
    const restarted = startOn(volumes[0] as PrivateVolume, node.env);
    await started.ready(restarted);
    expect(await redis.get(second)).toBe(large);
    await redis.flushall();
    expect(await redis.set("a", large)).toBe("OK");
    expectNoFailure([node, restarted]);
  });

  test.if(LONG_SUITE).each([
    ["syncs each write", {}],
    ["defers its syncs", AS_REDIS_SERVER],
  ])("a burst of many times the volume fails no commit of a node that %s", async (_, env) => {
    const [node] = await start([32 * MIB], env);
    const writers = Array.from({ length: 100 }, () => connect(node));
    const stored = await fill(writers, 500 * KIB, 200);
    expect(stored.length * 500 * KIB).toBeGreaterThan(18 * MIB);
    const value = "z".repeat(500 * KIB);
    await Promise.all(stored.map((key, at) => writers[at]?.set(key, value)));
    expectNoFailure([node]);
  });

  test.if(LONG_SUITE)("growing all small rows of a full node leaves room to flush", async () => {
    const [node] = await start([6 * MIB]);
    const redis = connect(node);
    const stored = await fill([redis], 30, 1_000);
    for (let at = 0; at < 40; at++) {
      const scattered = stored.filter((_, index) => index % 100 === at);
      await Promise.allSettled(scattered.map((key) => redis.expire(key, 100_000)));
    }
    await redis.flushall();
    expect(await redis.set("a", "1")).toBe("OK");
    expectNoFailure([node]);
  });

  test.if(LONG_SUITE)("a smaller follower says what it needs, and then catches up", async () => {
    const [leader, , small] = await start([32 * MIB, 32 * MIB, 8 * MIB]);
    const redis = connect(leader);
    const value = "x".repeat(30 * KIB);
    for (let at = 0; at < 300; at++) await redis.set(`key:${at}`, value);
    const follower = small as GroupNode;
    const needed = async () =>
      /needs up to ([\d.]+) MiB more/.exec(await (await fetch(`${follower.url}/ready`)).text());
    const [, mebibytes] = await follower.until(needed);
    volumes[2]?.resize({ bytes: (8 + Number(mebibytes)) * MIB });
    await follower.untilPrinted("storage.recovered");
    volumes[2]?.resize({ bytes: 32 * MIB });
    const check = await runKvnode(["check", "--wait", "20s", "--node", leader.url]);
    expect(check).toMatchObject({ code: 0 });
    expect((await statusOf(follower)).keys).toBe(300);
  });
});
