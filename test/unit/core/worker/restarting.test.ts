/** What a worker keeps across a restart, and how it shuts down. */
import { describe, expect, test } from "bun:test";
import type { GroupChange } from "#core/contracts/interfaces/storage.ts";
import type { Assignment, ClusterIdentity } from "#core/contracts/protocol/assignment.ts";
import type { Entry } from "#core/entries/formats/entry.ts";
import { generationOf } from "#core/entries/formats/epoch.ts";
import { MAP_GROUP, WorkerMap } from "#core/worker/worker-map.ts";
import { keptStorages } from "../../../support/in-process/kept-storages.ts";
import {
  type MemoryPartitioned,
  startPartitioned,
  type WorkerPlace,
} from "../../../support/in-process/memory-partitioned.ts";
import { putAt } from "../../../support/in-process/writes.ts";
import { byTier } from "../../../support/runner/tier.ts";

const CLUSTER: ClusterIdentity = {
  id: "c",
  name: "test",
  partitions: 4,
  replicas: 3,
  writeQuorum: 2,
};

function assignment(partition: number, generation: number, revision: number): Assignment {
  const members = [{ worker: "w1", address: "http://w1", slot: 0, copy: 1 }];
  const rest = { primary: "w1", members, earlier: [], begun: true, learners: [], retained: [] };
  return { partition, generation, revision, ...rest };
}

describe("a worker's map", () => {
  const unscheduled = { schedule() {} };

  test("keeps the newest assignments, in whatever order they arrive", () => {
    const map = new WorkerMap(undefined, unscheduled);
    const take = (...assignments: Assignment[]) =>
      map.take({ cluster: CLUSTER, mapVersion: 1, assignments, wantsAll: false });
    expect(take(assignment(0, 2, 5))).toHaveLength(1);
    expect(take(assignment(0, 1, 4))).toEqual([]);
    expect(take(assignment(0, 2, 5))).toEqual([]);
    expect(take(assignment(0, 2, 6), assignment(1, 1, 1))).toHaveLength(2);
    expect(map.get(0)?.revision).toBe(6);
  });

  test("stores each change once, and is the same after a reload", () => {
    const map = new WorkerMap(undefined, unscheduled);
    const assignments = [assignment(0, 1, 1), assignment(3, 1, 2)];
    map.take({ cluster: CLUSTER, mapVersion: 7, assignments, wantsAll: false });
    const entries = new Map<string, Entry>();
    const keep = (changes: readonly GroupChange[]) => {
      for (const entry of changes.flatMap((change) => change.entries ?? [])) {
        entries.set(entry.key, entry);
      }
      return changes;
    };
    const [first] = keep(map.takeChanges());
    expect(first?.record).toBeDefined();
    expect(map.takeChanges()).toEqual([]);

    const newer = assignment(3, 2, 3);
    map.take({ cluster: CLUSTER, mapVersion: 8, assignments: [newer], wantsAll: false });
    const [second] = keep(map.takeChanges());
    expect(second?.entries?.map(({ key }) => key).toSorted()).toEqual(["3", "cluster"]);

    const record = first?.record;
    const stored = { group: MAP_GROUP, record: record!, entries: entries.values() };
    const again = new WorkerMap(stored, unscheduled);
    expect(again.cluster).toEqual(CLUSTER);
    expect(again.version).toBe(8);
    expect([...again.assignments.values()]).toEqual([assignments[0]!, newer]);
  });
});

describe("workers with disks", () => {
  const newStorages = keptStorages();
  const onDisks = () => startPartitioned({ workers: 3, createStorage: newStorages().create });

  test("continue after all lose power, even if the controller does not come back", async () => {
    const group = await onDisks();
    const keys = Array.from({ length: 20 }, (_, index) => `key${index}`);
    const [first] = group.workers;
    await group.outcome(Promise.all(keys.map((key) => putAt(first!.service, key, "1"))));
    group.stopController();
    for (const place of group.workers) {
      place.stop();
    }
    for (const place of group.workers) {
      place.start();
    }
    await group.untilReady();
    for (const key of keys) {
      const read = await group.outcome(first!.service.readLinearizable(key));
      expect(read).toMatchObject({ value: "1" });
      await group.outcome(putAt(first!.service, key, "2"));
    }
  });

  test("refuse a directory that conflicts with CLUSTER or an explicit PARTITIONS", async () => {
    const group = await onDisks();
    const [place] = group.workers;
    place!.stop();
    expect(() => place!.start({ cluster: "prod" })).toThrow(/CLUSTER="prod" .* cluster "test"/);
    expect(() => place!.start({ partitions: 8, partitionsGiven: true })).toThrow(
      /PARTITIONS="8" .* 4 partitions/,
    );
    place!.start({ partitions: 8 });
    await group.untilReady();
    expect(place!.worker.map.cluster?.partitions).toBe(4);
  });

  test.each([1, 3])("continue after %p of them have moved to other addresses", async (moved) => {
    const group = await onDisks();
    const keys = Array.from({ length: 20 }, (_, index) => `key${index}`);
    const [first] = group.workers;
    await group.outcome(Promise.all(keys.map((key) => putAt(first!.service, key, "1"))));
    const movers = group.workers.slice(0, moved);
    for (const place of movers) place.stop();
    if (moved === 3) {
      group.stopController();
      group.startController();
    }
    for (const place of movers) place.start({ address: `${place.settings.address}-moved` });
    const isHome = () =>
      group.controller.state?.partitions.every(({ assignment, lead }) => {
        return (
          lead?.open &&
          assignment?.members.every((one) => one.address === group.place(one.worker).address)
        );
      });
    await group.untilHolds(() => isHome() === true);
    await group.untilReady();
    for (const place of group.workers) {
      const read = await group.outcome(place.service.readLinearizable("key7"));
      expect(read).toMatchObject({ value: "1" });
    }
    await group.outcome(Promise.all(keys.map((key) => putAt(first!.service, key, "2"))));
    expect(group.controller.events.map(({ type }) => type)).not.toContain("possible_loss");
  });

  test("discard their data if they were replaced while down", async () => {
    const group = await onDisks();
    const [place] = group.workers;
    expect(place!.worker.node.groups.size).toBe(4);
    place!.stop();
    await group.clock.advance(30_000);
    place!.start();
    await group.untilReady();
    expect(place!.worker.node.groups.size).toBe(4);
  });
});

describe("a worker that is shutting down", () => {
  test("hands over its primaries first, and no write fails in the meantime", async () => {
    const group = await startPartitioned({ workers: 4, partitions: 16 });
    const [leaving, other] = group.workers;
    const keys = Array.from({ length: 40 }, (_, index) => `key${index}`);
    const pauseMs = byTier({ quick: 20, all: 3 });
    let stopped = false;
    let failed = 0;
    let written = 0;
    const writeOn = async (key: string) => {
      while (!stopped) {
        await putAt(other!.service, key, "1").catch(() => {
          failed += 1;
        });
        written += 1;
        await new Promise<void>((resolve) => group.clock.after(pauseMs, resolve));
      }
    };
    const clients = Promise.all(keys.map(writeOn));
    await group.clock.advance(200);
    const leads = () =>
      [...leaving!.worker.node.groups.values()].filter(({ leader }) => leader !== undefined).length;
    expect(leads()).toBeGreaterThan(0);
    await group.outcome(leaving!.worker.leave(5_000));
    expect(leads()).toBe(0);
    await group.outcome(leaving!.worker.drain(1_500));
    leaving!.stop();
    await group.clock.advance(1_000);
    stopped = true;
    await group.outcome(clients);
    expect(failed).toBe(0);
    expect(written).toBeGreaterThan(1_000);
  });

  test("does not wait if all other workers are stopping too", async () => {
    const group = await startPartitioned({ workers: 4, partitions: 16 });
    const before = group.clock.nowMs();
    const leaving = group.workers.map(({ worker }) => worker.leave(5_000));
    await group.outcome(Promise.all(leaving));
    expect(group.clock.nowMs() - before).toBeLessThan(500);
  });

  test("does not wait if the controller is down", async () => {
    const group = await startPartitioned({ workers: 3 });
    group.stopController();
    await group.clock.advance(2_000);
    const before = group.clock.nowMs();
    await group.outcome(group.workers[0]!.worker.leave(5_000));
    expect(group.clock.nowMs() - before).toBeLessThan(100);
  });
});

describe("workers without disks", () => {
  /** Starts workers that all hold one partition, with one acknowledged write. */
  async function written() {
    const group = await startPartitioned({ workers: 3, partitions: 1 });
    await group.outcome(putAt(group.workers[0]!.service, "key", "1"));
    await group.clock.advance(1_000);
    const primary = group.primaryOf("key");
    return { group, primary, last: group.workers.findLast((place) => place !== primary)! };
  }

  /** Returns the value afterward, and the losses that workers and controller report. */
  async function restartAllBut(group: MemoryPartitioned, spared: readonly WorkerPlace[]) {
    const restarted = group.workers.filter((place) => !spared.includes(place));
    for (const place of restarted) place.stop();
    for (const place of restarted) place.start();
    await group.untilReady();
    const read = await group.outcome(group.workers[0]!.service.readLinearizable("key"));
    const warnings = group.workers.flatMap(({ service }) => service.status().possibleLoss).length;
    await group.clock.advance(2_000);
    const types = group.controller.events.map(({ type }) => type);
    const events = types.filter((type) => type === "began_anew" || type === "possible_loss");
    return { value: read?.value, warnings, events };
  }

  test("continue from one replica after more losses than guaranteed, and report it", async () => {
    const { group, last } = await written();
    const found = await restartAllBut(group, [last]);
    expect(found).toEqual({ value: "1", warnings: 1, events: ["possible_loss"] });
  });

  test("report no loss if the primary kept running", async () => {
    const { group, primary } = await written();
    expect(await restartAllBut(group, [primary])).toEqual({ value: "1", warnings: 0, events: [] });
  });

  test("start empty after all stop at once, which only the controller reports", async () => {
    const found = await restartAllBut((await written()).group, []);
    expect(found).toEqual({ value: undefined, warnings: 0, events: ["began_anew"] });
  });

  test("that start empty can take over right after their snapshot", async () => {
    const { group, primary } = await written();
    for (const place of group.workers) place.stop();
    for (const place of group.workers) place.start();
    const others = group.workers.filter((place) => place !== primary);
    const replicas = () => others.map(({ worker }) => worker.node.groups.get(0));
    await group.untilHolds(() => replicas().every((replica) => replica?.empty === false));
    primary.stop();
    const leader = () => replicas().find((replica) => replica?.leader !== undefined)?.leader;
    await group.untilHolds(() => leader() !== undefined);
    // With a real clock, one for each skipped sequence number would exhaust the memory.
    expect(leader()?.pendingCount).toBe(0);
    const { entry } = await group.outcome(putAt(others[0]!.service, "key", "2"));
    expect(leader()?.commitWatermark).toBe(entry.sequence);
  });

  test("that start empty do not reuse earlier versions", async () => {
    const { group, primary } = await written();
    const before = (await group.outcome(primary.service.readLinearizable("key")))!;
    await restartAllBut(group, []);
    const { entry } = await group.outcome(putAt(group.workers[0]!.service, "key", "2"));
    await group.clock.advance(10);
    await restartAllBut(group, []);
    const { entry: last } = await group.outcome(putAt(group.workers[0]!.service, "key", "3"));
    const [first, ...later] = [before, entry, last].map(({ epoch, sequence }) => {
      return { generation: generationOf(epoch), sequence };
    });
    // No replica was left for a new leader to recover from, so the generation does not change.
    expect(later.map(({ generation }) => generation)).toEqual([1, 1].fill(first!.generation));
    expect(entry.sequence).toBeGreaterThan(before.sequence);
    expect(last.sequence).toBeGreaterThan(entry.sequence);
  });
});
