/** The controller and the partitions of a worker, beside values that outlast every timeout. */
import { expect, test } from "bun:test";
import { MBIT } from "../../../support/faults/slow-line.ts";
import { VirtualLine } from "../../../support/faults/virtual-line.ts";
import {
  MemoryPartitioned,
  startPartitioned,
  type WorkerPlace,
} from "../../../support/in-process/memory-partitioned.ts";
import { putAt } from "../../../support/in-process/writes.ts";
import { rewriteMessages } from "../replication/tampering-network.ts";

/** It takes 32 s at 1 Mbit/s. */
const BYTES = 4_000_000;
const LARGE = JSON.stringify("v".repeat(BYTES));
const LONG_MS = 300_000;

function slowDown(cluster: MemoryPartitioned, { address }: WorkerPlace, mbits = 1): VirtualLine {
  const line = new VirtualLine(cluster.clock, mbits * MBIT);
  cluster.network.lines.set(address, line);
  cluster.network.cut(address);
  return line;
}

function generationOf(cluster: MemoryPartitioned, partition: number): number {
  return cluster.controller.state?.partitions[partition]?.assignment?.generation ?? 0;
}

test("the controller keeps a primary that is fetching a large value", async () => {
  let fetches = 0;
  // The controller does not know which of the two followers has the value.
  for (const at of [0, 1]) {
    const cluster = await startPartitioned({ workers: 3, partitions: 1 });
    await cluster.clock.advance(3_000);
    const primary = cluster.primaryOf("large");
    const others = cluster.workers.filter((place) => place !== primary);
    const [holder, lacking] = [others[at], others[1 - at]] as [WorkerPlace, WorkerPlace];
    primary.cutFromController = true;
    cluster.network.stall(lacking.address);
    await cluster.outcome(putAt(primary.service, "large", LARGE));
    primary.stop();
    cluster.network.dropHeld(lacking.address);
    const [line] = [slowDown(cluster, holder), slowDown(cluster, lacking)];
    const generation = generationOf(cluster, 0);
    await cluster.untilHolds(
      () => others.some(({ worker }) => worker.node.groups.get(0)?.leader?.open),
      LONG_MS,
    );
    expect(generationOf(cluster, 0)).toBe(generation + 1);
    fetches += Math.round(line.outward.bytes / BYTES);
  }
  expect(fetches).toBe(1);
});

/** The primary begins to leave while a value crosses to both followers, at these speeds. */
async function leaveDuringWrite(mbits: readonly number[]) {
  const cluster = await startPartitioned({ workers: 3, partitions: 1 });
  await cluster.clock.advance(3_000);
  const primary = cluster.primaryOf("large");
  const others = cluster.workers.filter((place) => place !== primary);
  const lines = others.map((place, at) => slowDown(cluster, place, mbits[at]));
  const back = slowDown(cluster, primary);
  await cluster.clock.advance(5_000);
  const generation = generationOf(cluster, 0);
  putAt(primary.service, "large", LARGE).catch(() => {});
  await cluster.clock.advance(10_000);
  void primary.worker.leave(LONG_MS);
  await cluster.untilHolds(() => generationOf(cluster, 0) > generation);
  const successor = cluster.place(cluster.controllerSays("large") ?? "");
  const line = lines[others.indexOf(successor)] as VirtualLine;
  return { cluster, primary, successor, line, back, generation };
}

// In one case the value is committed, and the primary replies, before the successor has all of it.
test.each([
  [1, 1.3],
  [1.3, 1],
])("a successor waits for a value that is crossing at %d and %d Mbit/s", async (one, other) => {
  const { cluster, successor, line, back, generation } = await leaveDuringWrite([one, other]);
  const opens = () => successor.worker.node.groups.get(0)?.leader?.open === true;
  await cluster.untilHolds(opens, LONG_MS);
  expect((await successor.service.readLocal("large"))?.value?.length).toBe(LARGE.length);
  expect(generationOf(cluster, 0)).toBe(generation + 1);
  const bytes = line.inward.bytes + back.inward.bytes + back.outward.bytes;
  expect(bytes / BYTES).toBeWithin(1, 1.1);
});

test("a successor stops waiting when the value stops advancing", async () => {
  const { cluster, primary, successor } = await leaveDuringWrite([1, 1]);
  const group = successor.worker.node.groups.get(0);
  await cluster.clock.advance(8_000);
  expect([group?.role, group?.voting]).toEqual(["candidate", false]);
  primary.stop();
  await cluster.untilHolds(() => group?.leader?.open === true, 2_000);
});

test("a successor does not wait for a primary that it can't dial", async () => {
  const { cluster, primary, successor } = await leaveDuringWrite([1, 1]);
  primary.refuseLinks();
  await cluster.untilHolds(() => successor.worker.node.groups.get(0)?.leader?.open === true, 6_000);
});

test("a partition joins its follower once, behind the large value of another", async () => {
  const cluster = new MemoryPartitioned({ workers: 2, partitions: 8, replicas: 2 });
  let leads = 0;
  rewriteMessages(cluster.network, (message) => {
    if (message.type === "lead") leads += 1;
    return [message];
  });
  await cluster.start();
  await cluster.clock.advance(10_000);
  const [primary, follower] = cluster.workers as [WorkerPlace, WorkerPlace];
  const line = slowDown(cluster, follower);
  await cluster.clock.advance(2_000);
  const generations = () => Array.from({ length: 8 }, (_, at) => generationOf(cluster, at));
  const before = generations();
  putAt(primary.service, cluster.keyOf(primary), LARGE).catch(() => {});
  await cluster.clock.advance(10);
  const led = [...primary.worker.node.groups.values()].filter(({ leader }) => leader);
  const idle = led.find(({ leader }) => leader?.pendingCount === 0);
  leads = 0;
  idle?.links?.peers[0]?.reject("the test restarts this link");
  await cluster.clock.advance(10);
  expect(idle?.leader?.reachesQuorum).toBe(false);
  await cluster.untilHolds(() => idle?.leader?.reachesQuorum === true, LONG_MS);
  await cluster.clock.advance(2_000);
  expect(generations()).toEqual(before);
  expect(line.inward.bytes).toBeLessThan(1.1 * BYTES);
  expect(leads).toBeWithin(1, 3);
});

test("a primary does not repeat a `lead` whose answer takes longer than a tick", async () => {
  const cluster = new MemoryPartitioned({ workers: 2, partitions: 1, replicas: 2 });
  const types: string[] = [];
  rewriteMessages(cluster.network, (message) => {
    types.push(message.type);
    return [message];
  });
  await cluster.start();
  await cluster.clock.advance(3_000);
  types.length = 0;
  const { address } = cluster.otherThan(cluster.primaryOf("key"));
  cluster.network.lines.set(address, new VirtualLine(cluster.clock, MBIT, 700));
  cluster.network.cut(address);
  await cluster.untilHolds(() => types.includes("acknowledge"));
  expect(types.filter((type) => type === "lead")).toEqual(["lead"]);
});
