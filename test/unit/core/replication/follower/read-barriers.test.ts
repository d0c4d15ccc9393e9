/** Read barriers in whole groups, on a virtual clock. */
import { expect, test } from "bun:test";
import type { Freshness } from "#core/contracts/interfaces/service.ts";
import { BARRIER_WAIT_MS, SILENT_WAIT_MS } from "#core/replication/follower/read-barriers.ts";
import { LEASE_MS, LEASE_WAIT_MS } from "#core/replication/leader/lease.ts";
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

/** Freezes all nodes, so that each finds its timers overdue. */
const pause = (group: MemoryCluster, ms: number) => group.clock.skip(ms);

const delayed = (ms: number) => ({ minDelayMs: ms, maxDelayMs: ms });

test("a read does not wait at a leader that no other can replace unnoticed", async () => {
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

test("a follower with a silent leader never serves a read as fresh", async () => {
  const group = await startGroup();
  group.stall(0);
  const seen = read(group.follower(0), "a");
  await group.untilHolds(() => seen.freshness !== undefined, SILENT_WAIT_MS + 50);
  expect(seen.freshness).toBe("behind");
  await group.clock.advance(60_000);
  expect(read(group.follower(0), "a").freshness).toBe("behind");
});

test("a read whose barrier is lost with the link is not served from the old state", async () => {
  const group = await startGroup(delayed(80));
  await group.outcome(group.write("a", "1"));
  const seen = read(group.follower(0), "a");
  await group.clock.advance(10);
  group.cut(0);
  await group.untilHolds(() => seen.freshness !== undefined);
  expect(seen.freshness === "behind" || seen.value === "1").toBe(true);
});

test("a follower that restarts without a leader never serves a read as fresh", async () => {
  const group = await startGroup();
  group.leader.stop();
  group.follower(0).stop();
  group.follower(0).start();
  await group.clock.advance(60_000);
  expect(read(group.follower(0), "a").freshness).toBe("behind");
});

test("steady reads renew the leader's lease, so that only the first one waits", async () => {
  const group = await startGroup({ writeQuorum: 1 });
  await group.clock.advance(2_000);
  const first = read(group.leader, "a");
  expect(first).toEqual({});
  for (let turn = 0; turn < 50; turn++) {
    await group.clock.advance(LEASE_MS / 4);
    expect(read(group.leader, "a").freshness).toBe("fresh");
  }
  expect(first.freshness).toBe("fresh");
});

test.each<[string, (group: MemoryCluster) => unknown]>([
  ["it is cut off", (group) => group.clock.advance(LEASE_MS)],
  ["it was paused", (group) => pause(group, LEASE_MS)],
])("a leader's lease ends if %s, and a linearizable read never uses it", async (_, pass) => {
  const group = await startGroup({ writeQuorum: 1 });
  read(group.leader, "a");
  await group.clock.advance(MOMENT_MS);
  group.stall(0, 1);
  expect(read(group.leader, "a").freshness).toBe("fresh");
  const confirmed = group.leader.service.readLinearizable("a").then(
    () => true,
    () => false,
  );
  await pass(group);
  const seen = read(group.leader, "a");
  await group.clock.advance(SILENT_WAIT_MS + 1);
  expect(seen.freshness).toBe("behind");
  expect(await group.outcome(confirmed)).toBe(false);
});

test("a leader that is cut off with one follower gives it no barrier", async () => {
  const group = await startGroup({ followers: 4, writeQuorum: 2 });
  group.stall(1, 2, 3);
  await group.clock.advance(LEASE_MS);
  const seen = read(group.follower(0), "a");
  await group.untilHolds(() => seen.freshness !== undefined);
  expect(seen.freshness).toBe("behind");
});

test.each<[string, boolean, (group: MemoryCluster) => unknown]>([
  ["has crashed", true, (group) => group.leader.stop()],
  ["votes", false, () => {}],
  [
    "has resigned",
    false,
    async (group) => {
      group.leader.node.group.roles.retire();
      await group.clock.advance(1);
      group.leader.stop();
    },
  ],
])("if the last leader %s, whether its successor waits is %p", async (_, waits, end) => {
  const group = await startGroup({ writeQuorum: 1 });
  await end(group);
  const { node, service } = group.follower(0);
  const promoted = service.promote({ force: false });
  await group.untilHolds(() => node.group.voting || node.group.leader !== undefined);
  await group.clock.advance(LEASE_WAIT_MS - 20);
  expect(node.group.leader === undefined).toBe(waits);
  await group.outcome(promoted);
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
