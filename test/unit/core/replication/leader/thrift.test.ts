/** Thrifty sending in whole groups, on a virtual clock. */
import { expect, spyOn, test } from "bun:test";
import { ReceivedBytes } from "#base/encoding/received-bytes.ts";
import { createTextBytes } from "#base/encoding/utf8.ts";
import { transactionOf } from "#core/contracts/requests/transaction.ts";
import { THRIFT_AFTER_TURNS, THRIFT_WINDOW_MS } from "#core/replication/leader/thrift.ts";
import {
  type MemoryClusterOptions,
  startMemoryCluster,
} from "../../../../support/in-process/memory-cluster.ts";

const MOMENT_MS = 0.01;

async function startGroup(options: Partial<MemoryClusterOptions> = {}) {
  const group = await startMemoryCluster({ followers: 5, writeQuorum: 3, ...options });
  await group.clock.advance(100);
  const acknowledged: string[] = [];
  const holders = (key: string) =>
    group.followers.flatMap(({ service }, index) => (service.readLocal(key) ? index : []));
  /** Writes a key, and returns the followers that have it a moment later. */
  async function write(key: string, value = "1") {
    void group.write(key, value).then(() => acknowledged.push(key));
    await group.clock.advance(MOMENT_MS);
    return holders(key);
  }
  for (let turn = 1; turn < THRIFT_AFTER_TURNS; turn++) {
    expect(await write(`early ${turn}`)).toHaveLength(5);
  }
  await group.clock.advance(THRIFT_WINDOW_MS);
  expect(await write("begins a window")).toHaveLength(5);
  return { group, acknowledged, holders, write };
}

test("under load, a write goes to a quorum at once and to the rest within a window", async () => {
  const { group, acknowledged, holders, write } = await startGroup();
  expect(await write("next")).toHaveLength(3);
  expect(acknowledged).toContain("next");
  await group.clock.advance(THRIFT_WINDOW_MS);
  expect(holders("next")).toHaveLength(5);
});

test("a stalled follower delays writes for one window only", async () => {
  const { group, acknowledged, write } = await startGroup();
  const [quick = 0] = await write("next");
  group.stall(quick);
  await write("held up");
  expect(acknowledged).not.toContain("held up");
  await group.clock.advance(THRIFT_WINDOW_MS);
  expect(acknowledged).toContain("held up");
  await write("to all");
  expect(await write("without it")).toHaveLength(3);
  expect(acknowledged).toContain("without it");
});

test("deferred followers immediately replace a follower that is lost", async () => {
  const { group, acknowledged, write } = await startGroup();
  const [quick = 0] = await write("next");
  group.cut(quick);
  await write("held up");
  expect(acknowledged).toContain("held up");
});

test("after a pause, writes go to all followers again", async () => {
  const { group, write } = await startGroup();
  await group.clock.advance(100);
  await write("first");
  expect(await write("second")).toHaveLength(5);
});

test.each([
  ["at a quorum of 0", { writeQuorum: 0 }, "1"],
  ["with a simulated delay", { maxDelayMs: MOMENT_MS / 2 }, "1"],
  ["for a large value", {}, JSON.stringify("x".repeat(200_000))],
])("no follower is deferred %s", async (_, options, value) => {
  const { write } = await startGroup(options);
  expect(await write("next", value)).toHaveLength(5);
});

test("a large value that is held back outlives its request", async () => {
  const { group, holders } = await startGroup();
  const value = ReceivedBytes.within(createTextBytes(20_000).fill("x"), 0, 20_000);
  const put = { do: "put", key: "large", value, type: "string" } as const;
  void group.leader.service.execute(transactionOf(put)).then(() => value.release());
  await group.clock.advance(MOMENT_MS);
  expect(holders("large")).toHaveLength(3);
  await group.clock.advance(THRIFT_WINDOW_MS);
  expect(holders("large")).toHaveLength(5);
});

test("a large value that is not held back is released without ever being decoded", async () => {
  const group = await startMemoryCluster({ followers: 2, writeQuorum: 2 });
  await group.clock.advance(100);
  const value = ReceivedBytes.within(createTextBytes(20_000).fill("x"), 0, 20_000);
  const decode = spyOn(value, "head");
  const put = { do: "put", key: "large", value, type: "string" } as const;
  void group.leader.service.execute(transactionOf(put)).then(() => value.release());
  await group.clock.advance(MOMENT_MS);
  expect(decode).not.toHaveBeenCalled();
  expect(() => value.toString()).toThrow("after their last reader");
});

test("a turn is held back only if the next one is likely to take it along", async () => {
  const { group, holders, write } = await startGroup();
  async function writeAfter(gapMs: number, key: string) {
    await group.clock.advance(gapMs);
    return (await write(key)).length;
  }
  const gapMs = 0.6 * THRIFT_WINDOW_MS;
  for (const key of ["a", "b", "c"]) {
    expect(await writeAfter(gapMs, key)).toBe(3);
    expect(await writeAfter(gapMs, `after ${key}`)).toBe(5);
    expect(holders(key)).toHaveLength(5);
  }
  expect(await writeAfter(THRIFT_WINDOW_MS, "late")).toBe(5);
});
