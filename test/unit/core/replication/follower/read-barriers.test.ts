/** Read barriers in whole groups, on a virtual clock. */
import { expect, test } from "bun:test";
import type { Freshness } from "#core/contracts/interfaces/service.ts";
import { BARRIER_WAIT_MS } from "#core/replication/follower/read-barriers.ts";
import { THRIFT_AFTER_TURNS } from "#core/replication/leader/thrift.ts";
import {
  type Member,
  type MemoryCluster,
  type MemoryClusterOptions,
  startMemoryCluster,
} from "../../../../support/in-process/memory-cluster.ts";

const MOMENT_MS = 0.01;

async function startGroup(options: Partial<MemoryClusterOptions> = {}) {
  const group = await startMemoryCluster({ followers: 2, writeQuorum: 0, ...options });
  await group.clock.advance(100);
  return group;
}

/** Starts a read behind a barrier. The returned object is filled in when the read is served. */
function read({ node }: Member, key: string) {
  const seen: { freshness?: Freshness; value?: string | undefined } = {};
  const reader = (freshness: Freshness) => {
    Object.assign(seen, { freshness, value: node.group.reads.read(key)?.value });
  };
  const known = node.group.barriers.request(reader);
  if (known !== undefined) reader(known);
  return seen;
}

function putWithTtl(group: MemoryCluster, key: string, ttlMs: number) {
  const operations = [{ do: "put", key, value: "1", ttlMs }] as const;
  return group.outcome(group.leader.service.execute({ conditions: [], operations }));
}

const delayed = (ms: number) => ({ minDelayMs: ms, maxDelayMs: ms });

test("a read at the leader does not wait", async () => {
  const group = await startGroup();
  expect(read(group.leader, "a").freshness).toBe("fresh");
});

test("a follower that is catching up sends reads to the leader", async () => {
  const group = await startGroup();
  group.follower(0).stop();
  await group.outcome(group.write("a", "1"));
  group.follower(0).start();
  const restarted = group.follower(0).node.group.follower;
  await group.untilHolds(() => restarted.leadership !== undefined);
  expect(read(group.follower(0), "a").freshness).toBe("behind");
});

test("a read waits for a write that is still on its way", async () => {
  const group = await startGroup(delayed(40));
  await group.outcome(group.write("a", "1"));
  const seen = read(group.follower(0), "a");
  await group.clock.advance(30);
  expect(seen).toEqual({});
  await group.clock.advance(11);
  expect(seen).toEqual({ freshness: "fresh", value: "1" });
});

test("the reads of one turn share a barrier", async () => {
  const group = await startGroup();
  const link = group.follower(0).node.group.follower.leadership?.link;
  async function bytesFor(length: number) {
    const before = link?.receivedBytes ?? 0;
    const reads = Array.from({ length }, () => read(group.follower(0), "a"));
    await group.clock.advance(MOMENT_MS);
    expect(reads.filter(({ freshness }) => freshness === "fresh")).toHaveLength(length);
    return (link?.receivedBytes ?? 0) - before;
  }
  expect(await bytesFor(50)).toBe(await bytesFor(1));
});

test("a read does not wait for entries that thrifty sending holds back", async () => {
  const group = await startGroup({ writeQuorum: 1 });
  const spared = (key: string) => group.followers.find(({ node }) => !node.group.reads.read(key));
  let turn = 0;
  do {
    void group.write(`key ${++turn}`, "1");
    await group.clock.advance(MOMENT_MS);
  } while (spared(`key ${turn}`) === undefined && turn < 2 * THRIFT_AFTER_TURNS);
  const seen = read(spared(`key ${turn}`) as Member, `key ${turn}`);
  // This write is still in the leader's turn when the request arrives.
  group.clock.endOfTurn(() => void group.write("last", "1"));
  await group.clock.advance(MOMENT_MS);
  expect(seen).toEqual({ freshness: "fresh", value: "1" });
});

test("a lagging follower gives up, and then sends reads to the leader at once", async () => {
  const group = await startGroup(delayed(1_000));
  await group.outcome(group.write("a", "1"));
  const seen = read(group.follower(0), "a");
  await group.clock.advance(1.5 * BARRIER_WAIT_MS);
  expect(seen.freshness).toBe("behind");
  expect(read(group.follower(0), "a").freshness).toBe("behind");
  await group.clock.advance(1_000);
  const later = read(group.follower(0), "a");
  await group.clock.advance(MOMENT_MS);
  expect(later).toEqual({ freshness: "fresh", value: "1" });
});

test("reads that wait for a silent leader are served locally once it counts as lost", async () => {
  const group = await startGroup();
  group.stall(0);
  const seen = read(group.follower(0), "a");
  await group.untilHolds(() => seen.freshness !== undefined, 3_600);
  expect(seen.freshness).toBe("unknown");
  expect(read(group.follower(0), "a").freshness).toBe("unknown");
});

/** Freezes all nodes, so that each finds its timers overdue. */
const pause = (group: MemoryCluster, ms: number) => group.clock.skip(ms);

/** Unlike a cut, this reaches a follower whose traffic is stalled. */
const reset = (group: MemoryCluster) =>
  group.follower(0).node.group.follower.leadership?.link.close("reset");

test.each<[string, (group: MemoryCluster) => unknown]>([
  ["its link was reset", reset],
  ...[1_200, 60_000].map((ms): [string, (group: MemoryCluster) => void] => [
    `its link was closed during a pause of ${ms} ms`,
    (group) => {
      pause(group, ms);
      reset(group);
    },
  ]),
  [
    "it was paused long after it had given up on its leader",
    async (group) => {
      await group.clock.advance(10_000);
      pause(group, 2_000);
    },
  ],
  [
    "it has restarted",
    (group) => {
      group.follower(0).stop();
      group.follower(0).start();
    },
  ],
])("a follower waits for its leader if %s", async (_, disturb) => {
  const group = await startGroup();
  group.stall(0);
  await disturb(group);
  const first = read(group.follower(0), "a");
  await group.clock.advance(1_000);
  const second = read(group.follower(0), "a");
  await group.clock.advance(1_000);
  expect([first, second]).toEqual([{}, {}]);
  group.resume(0);
  await group.untilHolds(() => second.freshness !== undefined);
  for (const { freshness } of [first, second]) expect(freshness).toMatch(/fresh|behind/);
});

test("a read whose barrier is lost with the link waits for the next link", async () => {
  const group = await startGroup(delayed(80));
  await group.outcome(group.write("a", "1"));
  const seen = read(group.follower(0), "a");
  await group.clock.advance(10);
  group.cut(0);
  await group.untilHolds(() => seen.freshness !== undefined);
  expect(seen.freshness === "behind" || seen.value === "1").toBe(true);
});

test("reads wait only once for a leader that has crashed", async () => {
  const group = await startGroup();
  group.leader.stop();
  await group.clock.advance(MOMENT_MS);
  const seen = read(group.follower(0), "a");
  await group.clock.advance(2_900);
  expect(seen).toEqual({});
  await group.clock.advance(700);
  expect(seen.freshness).toBe("unknown");
  await group.clock.advance(60_000);
  expect(read(group.follower(0), "a").freshness).toBe("unknown");
});

test.each([
  ["until its followers confirm it", [], 50],
  ["only briefly for followers that are gone", [0, 1], 3_600],
])("a leader that was paused waits %s", async (_, silent, withinMs) => {
  const group = await startGroup({ writeQuorum: 1 });
  group.stall(...silent);
  pause(group, 5_000);
  const seen = read(group.leader, "a");
  expect(seen).toEqual({});
  await group.untilHolds(() => seen.freshness === "fresh", withinMs);
  expect(read(group.leader, "a").freshness).toBe("fresh");
});

test("answering barriers neither fills nor restarts an idle link", async () => {
  const group = await startGroup({ linkQueueBytes: 16_000 });
  const { follower } = group.follower(0).node.group;
  const { leadership } = follower;
  for (let turn = 0; turn < 1_000; turn++) {
    const seen = read(group.follower(0), "a");
    await group.clock.advance(MOMENT_MS);
    expect(seen.freshness).toBe("fresh");
  }
  await group.clock.advance(10_000);
  expect(follower.leadership).toBe(leadership);
});

test("a key that has expired at the leader is gone, and stays gone for local reads", async () => {
  const group = await startGroup();
  const { node } = group.follower(0);
  await putWithTtl(group, "a", 20);
  await group.clock.advance(25);
  expect(node.group.reads.read("a")?.value).toBe("1");
  const seen = read(group.follower(0), "a");
  await group.clock.advance(MOMENT_MS);
  expect(seen).toEqual({ freshness: "fresh", value: undefined });
  expect(node.group.reads.read("a")).toBeUndefined();
});

test("a key that the leader renews while a read waits does not look expired", async () => {
  const group = await startGroup();
  await putWithTtl(group, "lock", 1_000);
  await group.clock.advance(MOMENT_MS);
  // This read starts the follower's own clock, with almost no lag.
  expect(group.follower(0).node.group.reads.read("lock")?.value).toBe("1");
  await group.clock.advance(990);
  await group.leader.service.configure(delayed(80));
  await group.outcome(group.write("other", "1"));
  const seen = read(group.follower(0), "lock");
  await group.clock.advance(5);
  await putWithTtl(group, "lock", 1_000);
  // The follower's own clock passes the old expiry time.
  await group.clock.advance(76);
  expect(seen).toEqual({ freshness: "fresh", value: "1" });
});

test("a new leader does not judge expiry by the previous leader's barrier", async () => {
  const group = await startGroup({ writeQuorum: 2 });
  await putWithTtl(group, "a", 20);
  await group.clock.advance(25);
  const reads = group.followers.map((follower) => read(follower, "a"));
  await group.clock.advance(MOMENT_MS);
  expect(reads.map(({ value }) => value)).toEqual([undefined, undefined]);
  await group.outcome(group.follower(0).service.promote({ force: false }));
  await group.clock.advance(MOMENT_MS);
  const values = group.followers.map(({ node }) => node.group.reads.read("a")?.value);
  expect(values).toEqual(["1", "1"]);
});
