/** The group clock while wall clocks are behind the readings that their nodes have stored. */
import { describe, expect, test } from "bun:test";
import { keptStorages } from "../../../../support/in-process/kept-storages.ts";
import { startPartitioned } from "../../../../support/in-process/memory-partitioned.ts";
import { HOUR_MS, MINUTE_MS, restartableGroups, shownAt, YEAR_MS } from "./restartable-group.ts";

const startGroup = restartableGroups();
const newStorages = keptStorages();
/** Longer than a leader waits for a second report. */
const WAITED_MS = 4_000;

describe.each([1, 3])("with the same wall clock on %d nodes", (nodes) => {
  async function start() {
    const group = await startGroup(nodes - 1, Math.floor(nodes / 2));
    const setClocks = (aheadMs: number) => {
      for (const member of group.members) member.wallAheadMs = aheadMs;
    };
    const restart = async (downMs: number, aheadMs: number) => {
      await group.switchOff(downMs);
      setClocks(aheadMs);
      await group.switchOn();
      await group.clock.advance(WAITED_MS);
    };
    const expectLeft = (key: string, minutes: number) =>
      expect(group.shown(key)).toEqual(group.members.map(() => minutes));
    return { group, setClocks, restart, expectLeft };
  }

  test("the start after a late boot does not count the correction as downtime", async () => {
    const { restart, expectLeft } = await start();
    await restart(0, -YEAR_MS);
    await restart(0, 0);
    expectLeft("long", 100);
    await restart(10 * MINUTE_MS, 0);
    expectLeft("long", 90);
  });

  test("nor does it end a lock from that boot by the downtime that went uncounted", async () => {
    const { group, restart, expectLeft } = await start();
    await restart(8 * HOUR_MS, -YEAR_MS);
    await group.put("lock", HOUR_MS);
    await restart(0, 0);
    expectLeft("lock", 60);
  });

  test("after a step back while running, only the real downtime counts", async () => {
    const { group, setClocks, restart, expectLeft } = await start();
    setClocks(-YEAR_MS);
    await group.clock.advance(WAITED_MS);
    await restart(10 * MINUTE_MS, 0);
    expectLeft("long", 90);
  });

  test("downtime counts again once a late clock is corrected while running", async () => {
    const { group, setClocks, restart, expectLeft } = await start();
    await restart(HOUR_MS, -YEAR_MS);
    setClocks(0);
    await group.clock.advance(WAITED_MS);
    expectLeft("long", 100);
    await restart(10 * MINUTE_MS, 0);
    expectLeft("long", 90);
  });
});

test.each([1, 3])("after a late boot, the leader of %d serves at once", async (nodes) => {
  const group = await startGroup(nodes - 1, Math.floor(nodes / 2));
  await group.switchOff(0);
  for (const member of group.members) member.wallAheadMs = -YEAR_MS;
  await group.switchOn();
  expect(shownAt(group.leader, "long")).toBe(100);
  expect(group.events).toContain("clock.unconfirmed");
});

test.each([1, 3])("a late boot of all workers expires nothing (%d replicas)", async (replicas) => {
  const createStorage = newStorages().create;
  const writeQuorum = Math.ceil(replicas / 2);
  const cluster = await startPartitioned({ workers: 3, replicas, writeQuorum, createStorage });
  const keys = Array.from({ length: 12 }, (_, index) => `key${index}`);
  await cluster.clock.advance(5_000);
  for (const key of keys) {
    const operations = [{ do: "put", key, value: "1", ttlMs: 100 * MINUTE_MS }] as const;
    await cluster.outcome(cluster.place("w1").service.execute({ conditions: [], operations }));
  }
  await cluster.clock.advance(100);
  for (const aheadMs of [-YEAR_MS, 0]) {
    cluster.stopController();
    for (const place of cluster.workers) {
      place.stop();
      place.wallAheadMs = aheadMs;
    }
    await cluster.start();
    await cluster.clock.advance(10_000);
  }
  for (const key of keys) {
    const read = Promise.resolve(cluster.place("w1").service.readLocal(key));
    expect(Math.round(((await cluster.outcome(read))?.ttlMs ?? 0) / MINUTE_MS)).toBe(100);
  }
});
