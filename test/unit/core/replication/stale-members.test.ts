/** The limits on tombstones, and what a long absence costs the member that returns. */
import { describe, expect, test } from "bun:test";
import type { Logger } from "#base/logging/log.ts";
import type { NodeSettings } from "#core/replication/options.ts";
import { toProcessBytes } from "#core/replication/resources/memory-units.ts";
import { keptStorages } from "../../../support/in-process/kept-storages.ts";
import { type Member, MemoryCluster } from "../../../support/in-process/memory-cluster.ts";
import { deleteAt, putAt } from "../../../support/in-process/writes.ts";

const MINUTE_MS = 60_000;
const VALUE = JSON.stringify("v".repeat(99_900));
const newStorages = keptStorages();

/** Starts a group of three on disk, whose second follower is the one that goes away. */
async function startGroup(settings: Partial<NodeSettings>) {
  const events: string[] = [];
  const log = (event: string) => void events.push(event);
  const logger: Logger = { debug: log, info: log, warn: log, error: log };
  const createStorage = newStorages().create;
  const cluster = new MemoryCluster({ followers: 2, writeQuorum: 1, createStorage, logger });
  for (const member of cluster.members) Object.assign(member.settings, settings);
  await cluster.start();
  const forKeys = (change: (key: string) => Promise<unknown>) => {
    return async (prefix: string, count: number) => {
      for (let at = 0; at < count; at++) await cluster.outcome(change(`${prefix}${at}`));
      await cluster.clock.advance(2_000);
    };
  };
  return {
    cluster,
    events,
    away: cluster.follower(1),
    put: forKeys((key) => putAt(cluster.leader.service, key, VALUE)),
    remove: forKeys((key) => deleteAt(cluster.leader.service, key)),
  };
}

const tombstonesOf = (member: Member) => member.node.group.replica.tombstones;

/** Calls `look` after each page that the member applies. */
function afterEachPage({ node }: Member, look: () => void): void {
  const { core } = node.group.follower;
  const takePage = core.takePage.bind(core);
  core.takePage = (epoch, page) => {
    takePage(epoch, page);
    look();
  };
}

/** Returns a function that reports the most data that the member has held after any page. */
function trackPeak(member: Member): () => number {
  const { group } = member.node;
  let peak = 0;
  afterEachPage(member, () => {
    peak = Math.max(peak, group.replica.bytes + group.follower.core.stagedBytes);
  });
  return () => peak;
}

describe("tombstones for an absent member", () => {
  test("are purged at their maximum age, also across an election", async () => {
    const { cluster, away, put, remove } = await startGroup({ tombstoneMaxAgeMs: 10 * MINUTE_MS });
    await put("k", 3);
    away.stop();
    await remove("k", 3);
    await cluster.clock.advance(6 * MINUTE_MS);
    await cluster.outcome(cluster.follower(0).service.promote({ force: false }));
    await cluster.clock.advance(3 * MINUTE_MS);
    expect([cluster.leader, cluster.follower(0)].map(tombstonesOf)).toEqual([3, 3]);
    await cluster.clock.advance(2 * MINUTE_MS);
    expect([cluster.leader, cluster.follower(0)].map(tombstonesOf)).toEqual([0, 0]);
  });

  test("are kept while no write quorum has stored everything up to them", async () => {
    const { cluster, away, put } = await startGroup({ tombstoneMaxBytes: 0 });
    await put("k", 1);
    away.stop();
    await cluster.outcome(deleteAt(cluster.leader.service, "k0"));
    cluster.follower(0).stop();
    await cluster.clock.advance(MINUTE_MS);
    expect(tombstonesOf(cluster.leader)).toBe(1);
  });

  test("within the limits spare it a snapshot, even after a crash", async () => {
    const { cluster, events, away, put, remove } = await startGroup({});
    await put("k", 20);
    for (let at = 0; at < 10; at++) {
      await cluster.outcome(deleteAt(cluster.leader.service, `k${at}`));
      await cluster.clock.advance(150 * at);
      away.restart();
      await cluster.untilEqual();
    }
    away.stop();
    await remove("k", 20);
    away.start();
    await cluster.untilEqual();
    expect(events).not.toContain("follower.stale");
  });
});

describe("a member that returns", () => {
  /** The nodes have room for 45 keys. The 40 that the absent member has are replaced by others. */
  async function replaceAllKeys(settings: Partial<NodeSettings>) {
    const group = await startGroup({ maxMemoryBytes: toProcessBytes(4_500_000), ...settings });
    await group.put("old", 40);
    group.away.stop();
    await group.remove("old", 40);
    await group.put("new", 40);
    group.away.start();
    return group;
  }

  test("is not ready between the pages of its catch-up", async () => {
    const { cluster, away } = await replaceAllKeys({});
    const ready: boolean[] = [];
    afterEachPage(away, () => ready.push(away.service.readiness().ready));
    await cluster.untilEqual();
    expect(ready.length).toBeGreaterThan(5);
    expect(ready.indexOf(true)).toBe(ready.length - 1);
  });

  test("and is stale builds its snapshot on disk if both states do not fit in memory", async () => {
    const { cluster, events, away } = await replaceAllKeys({
      tombstoneMaxBytes: 0,
      catchUpBytes: 500_000,
    });
    const peak = trackPeak(away);
    await cluster.untilEqual();
    expect(events).toContain("follower.stale");
    expect(peak()).toBeLessThan(4_600_000);
    away.restart();
    expect(new Set(cluster.digests()).size).toBe(1);
  });

  test("and is stale keeps its data and its vote until its snapshot is complete", async () => {
    const { cluster, away } = await replaceAllKeys({ tombstoneMaxBytes: 0 });
    await cluster.untilHolds(() => away.node.group.follower.core.stagedBytes > 1_000_000);
    cluster.leader.stop();
    away.restart();
    expect(away.service.readLocal("old0")?.value).toBe(VALUE);
    const successor = cluster.follower(0);
    await cluster.outcome(successor.service.promote({ force: false }));
    await cluster.untilHolds(() => away.service.readiness().ready);
    expect(away.service.readLocal("old0")).toBeUndefined();
    expect(new Set(cluster.digests()).size).toBe(1);
    expect(successor.service.status().possibleLoss).toEqual([]);
  });

  test("and is stale finishes a rebuild that outlasts the tombstones' age", async () => {
    const { cluster, events, away, remove } = await replaceAllKeys({ tombstoneMaxAgeMs: 500 });
    const { core } = away.node.group.follower;
    // This delete falls between the start of the snapshot and the leader's learning of it.
    afterEachPage(away, () => {
      if (core.stagedBytes === 0) void deleteAt(cluster.leader.service, "new39");
    });
    await cluster.untilHolds(() => core.stagedBytes > 1_000_000);
    cluster.stall(1);
    await remove("new", 5);
    await cluster.clock.advance(4_000);
    cluster.resume(1);
    await cluster.untilEqual();
    expect(events.filter((event) => event === "follower.stale")).toHaveLength(1);
  });

  test("and is stale begins anew at once if its link closes before the first page", async () => {
    const { cluster, away, remove } = await replaceAllKeys({ tombstoneMaxAgeMs: 500 });
    const { core } = away.node.group.follower;
    let pages = 0;
    let restartedAfter = 0;
    afterEachPage(away, () => {
      pages += 1;
      if (pages === 1) cluster.stall(1);
      if (core.rebuilding && core.stagedBytes === 0) restartedAfter = pages;
    });
    await cluster.untilHolds(() => pages > 0);
    await cluster.clock.advance(20_000);
    await remove("new", 1);
    cluster.cut(1);
    cluster.resume(1);
    await cluster.untilEqual();
    expect(restartedAfter).toBeLessThan(4);
  });

  test("to a new leader does not hold the missed writes twice", async () => {
    const { cluster, events, away, put } = await startGroup({});
    away.stop();
    await put("k", 60);
    const successor = cluster.follower(0);
    await cluster.outcome(successor.service.promote({ force: false }));
    away.start();
    let staged = 0;
    afterEachPage(away, () => {
      staged = Math.max(staged, away.node.group.follower.core.stagedBytes);
      expect(away.service.readLocal("k59") === undefined).toBe(away.node.group.upkeep.catchingUp);
    });
    await cluster.untilHolds(() => away.service.readiness().ready);
    expect(staged).toBeLessThan(1_500_000);
    expect(new Set(cluster.digests()).size).toBe(1);
    expect(events).not.toContain("follower.stale");
  });
});
