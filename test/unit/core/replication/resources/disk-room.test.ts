/** Writes to a node whose volume reports little room, in virtual time. */
import { expect, test } from "bun:test";
import { poll } from "#base/clock.ts";
import { silentLogger } from "#base/logging/log.ts";
import { costOf, type DiskUse, reserveFor } from "#core/contracts/interfaces/disk-space.ts";
import { RecordedRefusal } from "#core/contracts/requests/retry-id.ts";
import { Timing } from "#core/contracts/requests/timing.ts";
import { DiskRoom } from "#core/replication/resources/disk-room.ts";
import { createMemoryStorage } from "#core/storage/memory.ts";
import { kvErrorOf } from "../../../../support/checks/kv-error.ts";
import { MemoryCluster } from "../../../../support/in-process/memory-cluster.ts";

const MIB = 1024 ** 2;
const DATA_BYTES = 64 * MIB;
const RESERVE_BYTES = reserveFor(DATA_BYTES);
const VALUE = JSON.stringify("v".repeat(10_000));

async function startWith(reading: Partial<DiskUse>) {
  const empty = { freeBytes: 0, logFileBytes: 0, freePageBytes: 0, uncheckpointedBytes: 0 };
  const disk = { use: { ...empty, dataBytes: DATA_BYTES, ...reading }, readings: 0, passes: 0 };
  const space = {
    measure() {
      disk.readings += 1;
      return disk.use;
    },
    *settling() {
      yield undefined;
      disk.passes += 1;
      disk.use = { ...disk.use, uncheckpointedBytes: 0 };
    },
  };
  const createStorage = () => Object.assign(createMemoryStorage(), { space });
  const group = new MemoryCluster({ followers: 0, writeQuorum: 0, createStorage });
  await group.start();
  const write = (key: string) => group.outcome(group.write(key, VALUE));
  const refusal = (key: string) => group.outcome(kvErrorOf(() => group.write(key, VALUE)));
  return { group, disk, write, refusal, status: () => group.leader.service.status().diskRoom };
}

test("writes do not ask the system while there is room", async () => {
  const { disk, write } = await startWith({ freeBytes: 1_024 * MIB });
  const before = disk.readings;
  for (let at = 0; at < 100; at++) await write(`key${at}`);
  expect(disk.readings - before).toBeLessThan(3);
});

test("a full node settles its disk once, and then refuses at once", async () => {
  const { group, disk, refusal, status } = await startWith({ freeBytes: RESERVE_BYTES });
  for (const key of ["a", "b", "c"]) {
    expect(await refusal(key)).toMatchObject({
      code: "out_of_memory",
      outcome: "refused",
      details: { neededDiskBytes: expect.any(Number) },
    });
  }
  expect(disk.passes).toBe(1);
  expect(status()).toMatchObject({ roomBytes: 0, refusedWrites: 3 });
  expect(group.leader.service.readiness()).toEqual({ ready: true });
});

test("a write waits for a checkpoint that shows that it fits", async () => {
  const { disk, write } = await startWith({
    freeBytes: RESERVE_BYTES + MIB,
    uncheckpointedBytes: 2 * MIB,
  });
  await write("key");
  expect(disk.passes).toBe(1);
});

test("a repeated write that is refused waits for room to record that", async () => {
  const { group, disk, refusal } = await startWith({ freeBytes: RESERVE_BYTES });
  await refusal("a");
  // Since the disk was settled, other writes have used the room that a record may take.
  disk.use = { ...disk.use, uncheckpointedBytes: RESERVE_BYTES / 2 };
  const { node } = group.leader;
  node.disk.room?.tick();
  const attempt = { retryId: "node", serial: 1, doubtMs: 0 };
  const operations = [{ do: "put", key: "b", value: VALUE }] as const;
  const repeat = async () =>
    node.group.leader?.engine.execute({ conditions: [], operations, attempt });
  expect(await group.outcome(kvErrorOf(repeat))).toBeInstanceOf(RecordedRefusal);
});

test("a transaction that several clients share is not counted as a refused write", async () => {
  const { group, refusal, status } = await startWith({ freeBytes: RESERVE_BYTES });
  await refusal("a");
  const operations = ["b", "c"].map((key) => ({ do: "put", key, value: VALUE }) as const);
  const engine = group.leader.node.group.leader?.engine;
  expect(engine?.executeAtOnce({ conditions: [], operations }, new Timing())).toBeUndefined();
  expect(status()?.refusedWrites).toBe(1);
});

test("data that is deleted right after the commit before a pass is worth another", async () => {
  const { group, disk } = await startWith({ freeBytes: RESERVE_BYTES });
  const { clock, settings } = group.leader.node;
  const memory = { dataBytes: DATA_BYTES, reclaimableDataBytes: 0 };
  const space = { measure: () => disk.use, *settling() {} };
  const host = { clock, settings, memory, journal: { schedule() {} } };
  const room = new DiskRoom(space, host, silentLogger);
  const isOver = room.settle();
  room.takeChanges();
  // The cleanup deletes its next portion as soon as the previous one is committed.
  memory.dataBytes = 0;
  room.persisted();
  await group.outcome(poll(clock, isOver, { everyMs: 1 }));
  expect(room.mayFitLater(costOf(1, MIB), 1)).toBeTrue();
});

test("free pages are room for rows, but not for logs", async () => {
  const freePageBytes = 100 * MIB;
  const roomy = await startWith({ freeBytes: 0.6 * RESERVE_BYTES, freePageBytes });
  await roomy.write("key");
  expect(roomy.status()?.roomBytes).toBeGreaterThan(2 * RESERVE_BYTES);
  const short = await startWith({ freeBytes: 0.4 * RESERVE_BYTES, freePageBytes });
  expect(await short.refusal("key")).toMatchObject({ code: "out_of_memory" });
});

test.each([
  ["no free space", 0, 0],
  ["no size", Number.POSITIVE_INFINITY, undefined],
])("on a volume that reports %s, the commit decides", async (_, freeBytes, roomBytes) => {
  const { write, status } = await startWith({ freeBytes });
  await write("key");
  expect(status()?.roomBytes).toBe(roomBytes as number);
});
