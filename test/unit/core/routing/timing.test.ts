/** What a request's timing records, on a virtual clock where every wait has an exact length. */
import { expect, test } from "bun:test";
import { SLOW_KEYS_KEPT, SLOW_REQUESTS_KEPT, SlowLog } from "#core/contracts/requests/slow-log.ts";
import { Timing } from "#core/contracts/requests/timing.ts";
import { transactionOf } from "#core/contracts/requests/transaction.ts";
import { createMemoryStorage } from "#core/storage/memory.ts";
import { MemoryCluster } from "../../../support/in-process/memory-cluster.ts";
import { startPartitioned } from "../../../support/in-process/memory-partitioned.ts";
import type { VirtualWorld } from "../../../support/in-process/virtual-world.ts";

const PUT = transactionOf({ do: "put", key: "k", value: "1" });
const ADD = { ...transactionOf({ do: "add", key: "k", by: 1 }), unversioned: true };
const NONE = { queueMs: 0, diskMs: 0, followersMs: 0, leaderMs: 0 };

async function startGroup({ delayMs = 0, commitMs = 0, writeQuorum = 1 }) {
  const cluster: MemoryCluster = new MemoryCluster({
    followers: 1,
    writeQuorum,
    minDelayMs: delayMs,
    maxDelayMs: delayMs,
    createStorage(nodeId) {
      if (nodeId !== "leader" || commitMs === 0) return createMemoryStorage();
      return {
        ...createMemoryStorage(),
        durable: true,
        commit: () => cluster.clock.skip(commitMs),
      };
    },
  });
  await cluster.start();
  return cluster;
}

/** Runs requests that arrive together, and returns their waits and total times. */
async function timed(world: VirtualWorld, ...requests: ((timing: Timing) => Promise<unknown>)[]) {
  const startedAtMs = world.clock.nowMs();
  const ended = requests.map(async (request) => {
    const timing = new Timing();
    await request(timing).catch(() => {});
    const { queueMs, diskMs, followersMs, leaderMs } = timing;
    const totalMs = world.clock.nowMs() - startedAtMs;
    const times = Object.entries({ queueMs, diskMs, followersMs, leaderMs, totalMs });
    return Object.fromEntries(times.map(([name, ms]) => [name, Math.round(ms)]));
  });
  return world.outcome(Promise.all(ended));
}

test.each([
  ["a slow follower", { delayMs: 50 }, { followersMs: 50, totalMs: 50 }],
  ["a slow disk", { commitMs: 30 }, { diskMs: 30, totalMs: 30 }],
  ["both at once", { delayMs: 50, commitMs: 30 }, { diskMs: 30, followersMs: 20, totalMs: 50 }],
  ["a disk slower than the follower", { delayMs: 10, commitMs: 30 }, { diskMs: 30, totalMs: 30 }],
  ["no follower if it needs none", { delayMs: 50, writeQuorum: 0 }, { totalMs: 0 }],
])("a write records its wait for %s", async (_, options, expected) => {
  const cluster = await startGroup(options);
  const { service } = cluster.leader;
  const times = await timed(cluster, (timing) => service.execute(PUT, timing));
  expect(times).toEqual([{ ...NONE, ...expected }]);
});

test("requests for a hot key queue for one round, and then share the next", async () => {
  const cluster = await startGroup({ delayMs: 50, commitMs: 5 });
  const add = (timing: Timing) => cluster.leader.service.execute(ADD, timing);
  const round = { ...NONE, diskMs: 5, followersMs: 45 };
  const queued = { ...round, queueMs: 50, totalMs: 100 };
  expect(await timed(cluster, add, add, add)).toEqual([{ ...round, totalMs: 50 }, queued, queued]);
});

test("requests that time out record what they were waiting for", async () => {
  const cluster = await startGroup({});
  cluster.stall(0);
  const { service } = cluster.leader;
  const add = (timing: Timing) => service.execute(ADD, timing);
  const read = (timing: Timing) => service.readLinearizable("k", timing);
  const forFollowers = { ...NONE, followersMs: 2_000, totalMs: 2_000 };
  const queued = { ...NONE, queueMs: 2_000, totalMs: 2_000 };
  expect(await timed(cluster, add, add, read)).toEqual([forFollowers, queued, forFollowers]);
});

test("a worker records a forwarded request as one wait, and a pause as queueing", async () => {
  const cluster = await startPartitioned({ workers: 3, partitions: 3, replicas: 3 });
  const primary = cluster.primaryOf("k");
  const other = cluster.otherThan(primary);
  await cluster.outcome(primary.service.partitioned.hold({ id: "backup", does: "hold" }));
  cluster.clock.after(40, () =>
    primary.service.partitioned.hold({ id: "backup", does: "release" }),
  );
  const times = await timed(
    cluster,
    (timing) => primary.service.execute(PUT, timing),
    (timing) => other.service.execute(PUT, timing),
  );
  expect(times).toEqual([
    { ...NONE, queueMs: 40, totalMs: 40 },
    { ...NONE, leaderMs: 40, totalMs: 40 },
  ]);
});

test("the slow log keeps the newest requests and a few keys of each", () => {
  const log = new SlowLog(10, { timeOfDayMs: () => 0 });
  const keys = Array.from({ length: 40 }, (_, index) => `k${index % 20}`);
  const about = { operation: "MSET", client: "", clientName: "", outcome: "ok" };
  const add = () => log.add({ ...about, protocol: "redis", keys }, 12, timing);
  const timing = log.borrow();
  timing.diskMs = 5;
  for (let count = 0; count < 200; count++) add();
  const ids = log.requests().map(({ id }) => id);
  expect(ids).toEqual(Array.from({ length: SLOW_REQUESTS_KEPT }, (_, index) => 199 - index));
  log.reset();
  add();
  expect(log.requests()).toMatchObject([
    { id: 200, keys: keys.slice(0, SLOW_KEYS_KEPT), keyCount: 20, diskMs: 5, otherMs: 7 },
  ]);
  log.giveBack(timing);
  expect(log.borrow()).toMatchObject(NONE);
});
