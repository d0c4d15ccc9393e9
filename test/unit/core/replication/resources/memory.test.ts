/** Groups and clusters whose nodes reach MAX_MEMORY, with limits that hold about a megabyte. */
import { describe, expect, test } from "bun:test";
import { KvError } from "#base/errors.ts";
import type { Logger } from "#base/logging/log.ts";
import type { Writes } from "#core/contracts/interfaces/service.ts";
import { transactionOf } from "#core/contracts/requests/transaction.ts";
import type { MemorySettings } from "#core/replication/resources/memory.ts";
import { toProcessBytes } from "#core/replication/resources/memory-units.ts";
import { kvErrorOf } from "../../../../support/checks/kv-error.ts";
import { type KeptStorages, keptStorages } from "../../../../support/in-process/kept-storages.ts";
import { MemoryCluster } from "../../../../support/in-process/memory-cluster.ts";
import { MemoryPartitioned } from "../../../../support/in-process/memory-partitioned.ts";
import type { VirtualWorld } from "../../../../support/in-process/virtual-world.ts";
import { deleteAt, putAt } from "../../../../support/in-process/writes.ts";
import { FULL_SUITE } from "../../../../support/runner/tier.ts";

const VALUE = JSON.stringify("v".repeat(9_900));
const HOUR_MS = 3_600_000;
const newStorages = keptStorages();

/** The settings of a node with room for about this many keys. */
function roomFor(keys: number, eviction: "none" | "expiring" = "none"): MemorySettings {
  return { maxMemoryBytes: toProcessBytes(keys * 10_000), eviction, evictionDatabases: undefined };
}

/** Writes `k{from}` to `k{to - 1}`, and returns the refusals. */
async function write(
  [world, service]: readonly [VirtualWorld, Writes],
  [from, to]: readonly [number, number],
  ttlMs?: number,
): Promise<KvError[]> {
  const errors: KvError[] = [];
  for (let at = from; at < to; at++) {
    const put = async () =>
      service.execute(transactionOf({ do: "put", key: `k${at}`, value: VALUE, ttlMs }));
    await world.outcome(put()).catch((error: unknown) => {
      if (!(error instanceof KvError)) throw error;
      errors.push(error);
    });
  }
  return errors;
}

async function remove([world, service]: readonly [VirtualWorld, Writes], count: number) {
  for (let at = 0; at < count; at++) await world.outcome(deleteAt(service, `k${at}`));
}

/** A leader and two followers at quorum 1, with these settings in that order. */
async function groupOf(settings: readonly MemorySettings[], storages?: KeptStorages) {
  const lines: string[] = [];
  const log = (event: string, fields = {}) => void lines.push(`${event} ${JSON.stringify(fields)}`);
  const logger: Logger = { debug() {}, info: log, warn: log, error: log };
  const stored = storages && { createStorage: storages.create };
  const cluster = new MemoryCluster({ followers: 2, writeQuorum: 1, logger, ...stored });
  const members = [cluster.leader, ...cluster.followers];
  for (const [at, member] of members.entries()) Object.assign(member.settings, settings[at]);
  await cluster.start();
  const logged = (event: string) => lines.filter((line) => line.startsWith(`${event} `));
  return { cluster, members, logged, at: [cluster, cluster.leader.service] as const };
}

describe("a group", () => {
  test("refuses growth at its limit, survives a restart, and recovers after deletes", async () => {
    const { cluster, at } = await groupOf([roomFor(100), roomFor(100), roomFor(100)]);
    const errors = await write(at, [0, 110]);
    expect(errors).toHaveLength(9);
    expect(errors[0]?.message).toMatch(
      /^The node leader has reached its MAX_MEMORY of \d+MiB; del/,
    );
    expect(cluster.leader.service.status()).toMatchObject({
      memory: { full: true, refusedWrites: 9 },
      followers: [{ full: true }, { full: true }],
    });
    expect(cluster.leader.service.readiness().ready).toBe(true);
    cluster.follower(0).restart();
    await cluster.untilEqual();
    await remove(at, 10);
    expect(await write(at, [200, 205])).toEqual([]);
  });

  test("refuses growth for a full follower only while the quorum needs it", async () => {
    const { cluster, logged, at } = await groupOf([roomFor(9_000), roomFor(100), roomFor(9_000)]);
    expect(logged("memory.differs")).toHaveLength(1);
    expect(await write(at, [0, 103])).toEqual([]);
    cluster.follower(1).stop();
    await cluster.untilHolds(() => cluster.synced === 1);
    const [error] = await write(at, [103, 104]);
    expect(error).toMatchObject({ code: "out_of_memory", details: { node: "follower1" } });
    await remove(at, 10);
    expect(await write(at, [103, 104])).toEqual([]);
  });

  test("pauses a follower that the data has outgrown, until it fits again", async () => {
    const { cluster, logged, at } = await groupOf([roomFor(9_000), roomFor(100), roomFor(9_000)]);
    const small = cluster.follower(0);
    // A follower that the quorum needs may use the overdraft, which holds about 850 more keys.
    expect(await write(at, [0, 1_000])).toEqual([]);
    await cluster.clock.runUntil(() => false, 10_000);
    expect(small.service.status().keys).toBeWithin(100, 110);
    expect(small.service.readiness()).toMatchObject({
      ready: false,
      reason: expect.stringMatching(/^This node needs \d+MiB .* raise MAX_MEMORY or delete/),
    });
    expect(logged("follower.paused")).toHaveLength(1);

    cluster.follower(1).stop();
    await cluster.untilHolds(() => cluster.synced === 1);
    expect((await write(at, [1_000, 1_001]))[0]?.code).toBe("out_of_memory");
    const error = await kvErrorOf(() => deleteAt(cluster.leader.service, "k0"));
    expect(error.message).toStartWith("The write quorum needs follower1, which cannot catch up");

    cluster.follower(1).start();
    await cluster.untilHolds(() => cluster.leader.service.readiness().ready);
    await remove(at, 950);
    await cluster.untilEqual();
    await cluster.untilHolds(() => small.service.readiness().ready);
    expect(small.service.status().keys).toBe(50);
  });

  test("does not fill an empty follower that is too small, until its limit is raised", async () => {
    const { cluster, at } = await groupOf([roomFor(900), roomFor(900), roomFor(900)]);
    await write(at, [0, 200]);
    const small = cluster.follower(0);
    small.restart(roomFor(100));
    await cluster.clock.runUntil(() => false, 10_000);
    expect(small.node.group.pauseReason).toBeDefined();
    expect(small.node.memory.full).toBe(false);
    small.restart();
    await cluster.untilEqual();
  });

  test("starts with more data than its limit, says so, and loses none", async () => {
    const { cluster, members, logged, at } = await groupOf([], newStorages());
    await write(at, [0, 60]);
    await cluster.untilEqual();
    for (const member of members) member.stop();
    for (const member of members) Object.assign(member.settings, roomFor(20));
    await cluster.start();
    await cluster.untilHolds(() => logged("memory.full").length === 3);
    expect(logged("memory.full")[0]).toContain("so writes that add data are refused");
    expect(members.map(({ service }) => service.status().keys)).toEqual([60, 60, 60]);
    const again = [cluster, cluster.leader.service] as const;
    expect(await write(again, [60, 61])).toHaveLength(1);
    await remove(again, 50);
    expect(await write(again, [60, 61])).toEqual([]);
    await cluster.untilEqual();
  });

  test("with eviction takes a stream of expiring keys and keeps the others", async () => {
    const settings = roomFor(100, "expiring");
    const { cluster, members, at } = await groupOf([settings, settings, settings]);
    await write(at, [0, 20]);
    cluster.follower(0).stop();
    expect(await write(at, [20, 400], HOUR_MS)).toEqual([]);
    cluster.follower(0).start();
    await cluster.untilEqual();
    const { keys, memory } = cluster.leader.service.status();
    expect(keys).toBeWithin(95, 103);
    expect(memory?.evictedKeys).toBe(400 - keys);
    const kept = (key: string) => members.every(({ node }) => node.group.reads.read(key)?.value);
    expect(["k0", "k19", "k20", "k399"].map(kept)).toEqual([true, true, false, true]);
  });
});

describe("a partitioned cluster", () => {
  async function clusterOf(settings: readonly MemorySettings[], partitions = 8) {
    const cluster = new MemoryPartitioned({ workers: settings.length, partitions });
    for (const [at, place] of cluster.workers.entries())
      Object.assign(place.settings, settings[at]);
    await cluster.start();
    const held = () => cluster.workers.map(({ service }) => service.partitioned.status().keys);
    return { cluster, held, at: [cluster, cluster.place("w1").service] as const };
  }

  test("limits each worker across its replicas, and recovers after deletes", async () => {
    const { cluster, held, at } = await clusterOf([roomFor(100), roomFor(100), roomFor(100)]);
    const errors = await write(at, [0, 130]);
    expect(new Set(errors.map(({ code, outcome }) => `${code} ${outcome}`))).toEqual(
      new Set(["out_of_memory refused"]),
    );
    for (const keys of held()) expect(keys).toBeWithin(100, 103);
    expect(cluster.place("w2").service.partitioned.status().memory?.full).toBe(true);
    await remove(at, 30);
    expect(await write(at, [200, 220])).toEqual([]);
  });

  test("gives a worker that restarts empty all its replicas again, however full", async () => {
    const { cluster, held, at } = await clusterOf([roomFor(400), roomFor(400), roomFor(400)]);
    await write(at, [0, 390]);
    // Writes that arrive together take the workers well above their limits.
    const burst = Array.from({ length: 100 }, (_, n) => putAt(at[1], `burst${n}`, VALUE));
    await cluster.outcome(Promise.allSettled(burst));
    const before = held();
    expect(before[0]).toBeGreaterThan(430);
    cluster.place("w3").stop();
    await cluster.clock.runUntil(() => false, 20_000);
    cluster.place("w3").start();
    await cluster.untilReady();
    await cluster.untilHolds(() => held().join() === before.join());
  });

  test("evicts across partitions and workers without refusing a write", async () => {
    const settings = roomFor(60, "expiring");
    const { cluster, held, at } = await clusterOf([settings, settings, settings, settings], 32);
    expect(await write(at, [0, 400], HOUR_MS)).toEqual([]);
    await cluster.untilReady();
    for (const keys of held()) expect(keys).toBeWithin(35, 68);
  });

  test.if(FULL_SUITE)("moves no more replicas onto a worker than fit", async () => {
    const large = roomFor(2_000);
    const { cluster, at } = await clusterOf([large, large, large, roomFor(60)]);
    const small = cluster.place("w4");
    small.stop();
    await cluster.clock.runUntil(() => false, 20_000);
    expect(await write(at, [0, 1_000])).toEqual([]);
    small.start();
    await cluster.clock.runUntil(() => false, 60_000);
    // Its share would be 750 keys. Each of its six replicas gets a page or two.
    expect(small.worker.node.memory.dataBytes).toBeLessThan(300 * 10_000);
    expect(small.service.readiness()).toMatchObject({ reason: expect.stringContaining("MAX_MEM") });
    small.stop();
    small.start(large);
    await cluster.untilReady();
    const listed = await cluster.outcome(
      small.service.list({ prefix: "", after: null, limit: 1_000 }),
    );
    expect(listed.items).toHaveLength(1_000);
  });
});
