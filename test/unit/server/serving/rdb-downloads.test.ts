import { expect, test } from "bun:test";
import { delay } from "#base/clock.ts";
import { type RdbAnswer, UNREAD_MS_MAX } from "#server/redis/session/rdb-source.ts";
import { Downloads } from "#server/serving/rdb/downloads.ts";
import { MemoryCluster } from "../../../support/in-process/memory-cluster.ts";

const MIB = 1024 * 1024;

/** A group of three with this many mebibytes of data. */
async function setUp(mebibytes: number) {
  const group = new MemoryCluster({ followers: 2, writeQuorum: 1 });
  Object.assign(group.leader.settings, { maxMemoryBytes: 256 * MIB });
  await group.start();
  const parts = { node: group.leader.node, garbage: undefined, origin: undefined };
  const downloads = new Downloads({ serve() {} }, parts);
  const pass = (ms: number) => group.outcome(delay(group.clock, ms), 2 * ms);
  async function writeAll(): Promise<void> {
    const value = JSON.stringify("v".repeat(MIB / 16));
    for (let at = 0; at < 16 * mebibytes; at++) await group.outcome(group.write(`${at}`, value));
  }
  /** Returns the ID, or an empty one if the download must wait. */
  const open = () => downloads.answer(["open", "everything"])?.[1] ?? "";
  const read = (id: string) => downloads.answer(["read", id]);
  async function outcomeOf(id: string): Promise<RdbAnswer | undefined> {
    for (;;) {
      const answer = read(id);
      if (answer?.[0] !== "wait" && answer?.[0] !== "piece") return answer;
      await pass(5);
    }
  }
  await writeAll();
  return { group, downloads, pass, writeAll, open, read, outcomeOf };
}

const failure = (words: string): RdbAnswer => ["failed", expect.stringContaining(words)];

test("two downloads run at once, and unread ones make room until there are sixteen", async () => {
  const { downloads, pass, open, read } = await setUp(0);
  const ids: string[] = [];
  for (let round = 0; round < 8; round++) {
    ids.push(open(), open());
    expect(open()).toBe("");
    await pass(1_100);
  }
  expect(ids).not.toContain("");
  expect(open()).toBe("");
  downloads.answer(["close", ids[0] as string]);
  expect(open()).not.toBe("");
  await pass(UNREAD_MS_MAX);
  expect(ids.filter(read)).toEqual([]);
});

test("the replaced entries of all downloads share a quarter of the memory", async () => {
  const { pass, writeAll, open, outcomeOf } = await setUp(12);
  const ids: string[] = [];
  while (ids.length < 8) {
    ids.push(open(), open());
    await pass(1_100);
  }
  await writeAll();
  await pass(200);
  expect(open()).toBe("");
  expect(await outcomeOf(ids[0] as string)).toEqual(["end"]);
  expect(await outcomeOf(ids[7] as string)).toEqual(failure("do not fit in memory"));
});

test("nothing is sent before the writes in the file are committed", async () => {
  const { group, pass, open, read, outcomeOf } = await setUp(0);
  await group.outcome(group.leader.service.configure({ minDelayMs: 1_000, maxDelayMs: 1_000 }));
  const written = group.write("pending", "1");
  await pass(10);
  const id = open();
  await pass(500);
  expect(read(id)).toEqual(["wait"]);
  await group.outcome(written);
  expect(await outcomeOf(id)).toEqual(["end"]);
});

test("a leader that can't confirm its role sends nothing", async () => {
  const { group, open, outcomeOf } = await setUp(0);
  group.stall(0, 1);
  expect(await outcomeOf(open())).toEqual(failure("Too few followers"));
});

test("a download fails when its node stops leading", async () => {
  const { group, pass, open, outcomeOf } = await setUp(3);
  const id = open();
  await pass(100);
  await group.outcome(group.follower(0).service.promote({ force: false }));
  await pass(200);
  expect(await outcomeOf(id)).toEqual(failure("The leader has changed"));
});
