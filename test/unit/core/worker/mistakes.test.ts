/** An operator gives a worker the wrong directory, or the controller an outdated WORKERS. */
import { expect, test } from "bun:test";
import { cpSync } from "node:fs";
import { join } from "node:path";
import { keptStorages } from "../../../support/in-process/kept-storages.ts";
import {
  MemoryPartitioned,
  startPartitioned,
  WorkerPlace,
} from "../../../support/in-process/memory-partitioned.ts";
import { putAt } from "../../../support/in-process/writes.ts";
import { Changing } from "../replication/changing-cluster.ts";

const newStorages = keptStorages();
const KEYS = Array.from({ length: 16 }, (_, index) => `key${index}`);

async function writeAll(cluster: MemoryPartitioned, value: string): Promise<void> {
  for (const key of KEYS) await cluster.outcome(putAt(cluster.otherThan().service, key, value));
}

async function expectEverywhere(cluster: MemoryPartitioned, value: string): Promise<void> {
  await cluster.untilReady();
  for (const { service } of cluster.workers) {
    const found = await cluster.outcome(
      Promise.all(KEYS.map((key) => service.readLinearizable(key))),
    );
    expect(found.map((entry) => entry?.value)).toEqual(KEYS.map(() => value));
  }
}

/** `mounts` names the directory of each worker that does not get its own. */
async function startWithData() {
  const storages = newStorages();
  const mounts = new Map<string, string>();
  const createStorage = (id: string) => storages.create(mounts.get(id) ?? id);
  const cluster = await startPartitioned({ workers: 4, createStorage });
  await writeAll(cluster, "1");
  return { cluster, mounts, storages, root: storages.root };
}

test("a worker and the node of a group refuse each other's directories", async () => {
  const { cluster, mounts, storages } = await startWithData();
  const startSingle = (id: string) =>
    Changing.start(1, {}, { createStorage: () => storages.create(id) });
  const single = await startSingle("single");
  await single.outcome(single.write("key", "1"));
  single.leader.stop();
  cluster.place("w1").stop();
  await expect(startSingle("w1")).rejects.toThrow("start this node with CONTROLLER");
  mounts.set("w1", "single");
  expect(() => cluster.place("w1").start()).toThrow("start this node without CONTROLLER");
  mounts.clear();
  cluster.place("w1").start();
  await expectEverywhere(cluster, "1");
});

test("workers refuse swapped directories, and have all data once those are back", async () => {
  const { cluster, mounts } = await startWithData();
  for (const place of cluster.workers) place.stop();
  mounts.set("w1", "w2").set("w2", "w1");
  expect(() => cluster.place("w1").start()).toThrow('belongs to the worker "w2"');
  expect(() => cluster.place("w2").start()).toThrow('belongs to the worker "w1"');
  mounts.clear();
  for (const place of cluster.workers) place.start();
  await expectEverywhere(cluster, "1");
});

test("workers that swap their addresses keep all data", async () => {
  const { cluster } = await startWithData();
  for (const id of ["w1", "w2"]) cluster.place(id).stop();
  cluster.place("w1").start({ address: "http://w2" });
  cluster.place("w2").start({ address: "http://w1" });
  await expectEverywhere(cluster, "1");
});

test("a copy of a running worker leads nothing, and the original keeps its epoch", async () => {
  const { cluster, mounts, root } = await startWithData();
  const original = cluster.primaryOf("key0");
  const epochsAt = ({ worker }: WorkerPlace) =>
    [...worker.node.groups.values()].flatMap(({ leader }) => leader?.epoch ?? []);
  const epochs = epochsAt(original);
  cpSync(join(root, original.id), join(root, "copy"), { recursive: true });
  mounts.set(original.id, "copy");
  const copy = new WorkerPlace(cluster, { ...original.settings, address: "http://copy" });
  copy.start();
  const hasLed = await cluster.clock.runUntil(() => epochsAt(copy).length > 0, 10_000);
  expect({ hasLed, epochs: epochsAt(original) }).toEqual({ hasLed: false, epochs });
  expect(copy.service.readiness()).toMatchObject({
    reason: expect.stringContaining(`belongs to the worker at ${original.address}`),
  });
  await writeAll(cluster, "2");
  await expectEverywhere(cluster, "2");
});

test.each([
  ["too few", ["w1"]],
  ["too many", ["w1", "w2", "w3", "w4", "w5"]],
  ["only former", ["old1", "old2"]],
])("a cluster forms and restarts if WORKERS lists %s workers", async (_what, ids) => {
  const workers = ids.map((id) => `http://${id}`);
  const cluster = new MemoryPartitioned({ workers: 4 });
  const isServed = () =>
    cluster.controller.state?.unserved.size === 0 && !!cluster.controllerSays("key0");
  cluster.startController({ workers });
  for (const place of cluster.workers) place.start();
  await cluster.untilHolds(isServed);
  await writeAll(cluster, "1");
  cluster.stopController();
  cluster.startController({ workers });
  await cluster.untilHolds(isServed);
  await expectEverywhere(cluster, "1");
});
