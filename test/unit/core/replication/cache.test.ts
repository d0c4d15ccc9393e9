/** Eviction by use in groups and clusters whose nodes hold a few hundred keys. */
import { describe, expect, test } from "bun:test";
import type { Writes } from "#core/contracts/interfaces/service.ts";
import { storedKey } from "#core/entries/keys/databases.ts";
import type { NodeSettings } from "#core/replication/options.ts";
import { toProcessBytes } from "#core/replication/resources/memory-units.ts";
import { type Member, MemoryCluster } from "../../../support/in-process/memory-cluster.ts";
import { MemoryPartitioned } from "../../../support/in-process/memory-partitioned.ts";
import type { VirtualWorld } from "../../../support/in-process/virtual-world.ts";
import { putAt } from "../../../support/in-process/writes.ts";
import { FULL_SUITE } from "../../../support/runner/tier.ts";

const VALUE = JSON.stringify("v".repeat(9_900));
const ROOM = 200;
const CACHE = { maxMemoryBytes: toProcessBytes(ROOM * 10_000), eviction: "lru" } as const;
const CONFINED = { ...CACHE, evictionDatabases: [1] };

function names(prefix: string, count: number, database = 1): string[] {
  return Array.from({ length: count }, (_, at) => storedKey(database, `${prefix}${at}`));
}

const pause = ({ clock }: VirtualWorld, ms: number) => clock.runUntil(() => false, ms);

/** A refused write fails the test. */
async function write(world: VirtualWorld, service: Writes, keys: readonly string[]) {
  for (const [at, key] of keys.entries()) {
    await world.outcome(putAt(service, key, VALUE));
    if (at % 5 === 0) await pause(world, 20);
  }
}

describe("a group", () => {
  const hot = names("hot", 40);

  async function groupOf(...settings: Partial<NodeSettings>[]) {
    const group = new MemoryCluster({ followers: 2, writeQuorum: 1 });
    for (const [at, member] of group.members.entries()) {
      Object.assign(member.settings, settings[at] ?? settings[0]);
    }
    await group.start();
    await pause(group, 1_000);
    return group;
  }

  /** Fills the cache, and reads its oldest keys at this member. */
  async function warm(group: MemoryCluster, reader: Member) {
    await write(group, group.leader.service, [...hot, ...names("cold", 150)]);
    for (const key of [...hot, ...hot, ...hot, ...hot]) reader.node.group.reads.read(key);
    await pause(group, 100);
  }

  /** Writes twice as many new keys as fit, and returns how many of these keys are left. */
  async function leftAfterScan(group: MemoryCluster, leader: Member, keys = hot) {
    await write(group, leader.service, names("scan", 2 * ROOM));
    return keys.filter((key) => leader.node.group.replica.get(key)?.value !== undefined).length;
  }

  async function failOver(group: MemoryCluster, to: Member) {
    group.leader.stop();
    await group.outcome(to.service.promote({ force: false }));
    await pause(group, 100);
  }

  test("keeps the keys that a follower reads through a scan, and no others", async () => {
    const group = await groupOf(CACHE);
    await warm(group, group.follower(0));
    expect(await leftAfterScan(group, group.leader, [...hot, ...names("cold", 150)])).toBe(40);
  });

  test.each([
    ["the old leader", 0],
    ["another follower", 2],
  ])("has a new leader keep the keys that were read at %s", async (_, slot) => {
    const group = await groupOf(CACHE);
    await warm(group, group.members[slot] as Member);
    await failOver(group, group.follower(0));
    expect(await leftAfterScan(group, group.follower(0))).toBe(40);
  });

  test.each([
    ["TYPE, TTL or EXISTS", "type", true, 0],
    ["MEMORY USAGE", "size", true, 0],
    ["STRLEN or TOUCH", "length", true, 40],
    ["a conditional read over HTTP", "type", false, 40],
  ] as const)("after %s, keeps what Redis would", async (_, fact, unversioned, left) => {
    const group = await groupOf(CACHE);
    await write(group, group.leader.service, [...hot, ...names("cold", 150)]);
    const operations = hot.map((key) => ({ do: "inspect", key, fact }) as const);
    for (let round = 0; round < 4; round++) {
      const asked = { conditions: [], operations, unversioned };
      await group.outcome(group.leader.service.execute(asked));
    }
    expect(await leftAfterScan(group, group.leader)).toBe(left);
  });

  test("tells a follower that has restarted about earlier reads", async () => {
    const group = await groupOf(CACHE);
    await warm(group, group.leader);
    group.follower(0).restart();
    await pause(group, 5_000);
    await failOver(group, group.follower(0));
    expect(await leftAfterScan(group, group.follower(0))).toBe(40);
  });

  test("keeps few tombstones and all hot keys, however fast small keys arrive", async () => {
    const group = await groupOf({ ...CACHE, maxMemoryBytes: toProcessBytes(200_000) });
    const { service, node } = group.leader;
    const keys = [...hot, ...names("page", 6_000)];
    const puts = keys.map((key) => ({ do: "put", key, value: "1" }) as const);
    let mostTombstones = 0;
    for (let at = 0; at < puts.length; at += 200) {
      const operations = puts.slice(at, at + 200);
      await group.outcome(service.execute({ conditions: [], operations }));
      for (const key of hot) node.group.reads.read(key);
      mostTombstones = Math.max(mostTombstones, node.group.replica.tombstones);
    }
    expect(mostTombstones).toBeLessThan(2_500);
    await pause(group, 1_000);
    const keysAt = ({ node }: Member) =>
      Array.from(
        node.group.replica.walk({ prefix: storedKey(1, ""), after: null }),
        (it) => it.key,
      );
    expect(keysAt(group.leader)).toContainValues(hot);
    expect(keysAt(group.follower(1))).toEqual(keysAt(group.leader));
  });

  test("loses no job to a new leader that lacks EVICTION_DATABASES", async () => {
    const group = await groupOf(CONFINED, CACHE, CONFINED);
    const jobs = names("job", 50, 0);
    await write(group, group.leader.service, jobs);
    await failOver(group, group.follower(0));
    expect(await leftAfterScan(group, group.follower(0), jobs)).toBe(50);
  });
});

describe.if(FULL_SUITE)("a cluster that is full of cache", () => {
  async function clusterOf(workers: number) {
    const cluster = new MemoryPartitioned({ workers, partitions: 16 });
    for (const { settings } of cluster.workers) Object.assign(settings, CONFINED);
    await cluster.start();
    await pause(cluster, 2_000);
    const { service } = cluster.place("w1");
    await write(cluster, service, names("page", 2 * ROOM));
    return { cluster, service };
  }

  test("makes room for the replicas of a worker that is lost", async () => {
    const { cluster, service } = await clusterOf(4);
    await write(cluster, service, names("job", 100, 0));
    cluster.place("w4").stop();
    const held = (name: string) =>
      [...cluster.place(name).worker.node.groups.values()].reduce(
        (sum, { replica }) => sum + replica.databaseStats(0, () => 0).keys,
        0,
      );
    await cluster.untilHolds(() => ["w1", "w2", "w3"].every((name) => held(name) === 100), 120_000);
    expect(cluster.place("w1").worker.node.memory.status.cacheBytes).toBeGreaterThan(500_000);
  });

  test.each([3, 5])(
    "gives a queue in one partition the room of all, with %d workers",
    async (n) => {
      const { cluster, service } = await clusterOf(n);
      const jobs = names("{queue}", 0.9 * ROOM, 0);
      await write(cluster, service, jobs);
      await cluster.untilReady();
      const listed = await cluster.outcome(service.list({ prefix: "", after: null, limit: 1_000 }));
      expect(listed.items).toHaveLength(jobs.length);
      for (const { worker } of cluster.workers) {
        expect(worker.node.memory.dataBytes).toBeLessThan(1.1 * ROOM * 10_000);
      }
    },
  );
});
