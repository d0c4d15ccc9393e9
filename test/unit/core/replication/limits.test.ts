/**
 * A leader limits its pending writes. Beyond the limit, a write is refused at once and changes
 * nothing.
 */
import { expect, test } from "bun:test";
import { kvErrorOf } from "../../../support/checks/kv-error.ts";
import {
  type Member,
  MemoryCluster,
  startMemoryCluster,
} from "../../../support/in-process/memory-cluster.ts";

const PENDING_BYTES = 10_000;
const VALUE = JSON.stringify("x".repeat(1_000));

/** Starts a group whose writes need every follower, and whose leader has these limits. */
async function startLimited(followers: number, limits: Partial<Member["settings"]>) {
  const group = new MemoryCluster({ followers, writeQuorum: followers });
  Object.assign(group.leader.settings, limits);
  await group.start();
  return group;
}

test("a write beyond PENDING_BYTES is refused at once and changes nothing", async () => {
  const group = await startLimited(2, { pendingBytes: PENDING_BYTES });
  group.stall(1);
  const waiting: Promise<unknown>[] = [];
  const { service } = group.leader;
  while ((service.counters().pendingBytes ?? 0) < PENDING_BYTES) {
    waiting.push(group.write(`key${waiting.length}`, VALUE));
  }
  expect(waiting.length).toBeGreaterThan(4);
  const error = await kvErrorOf(() => group.write("key", "1"));
  expect(error).toMatchObject({ code: "overloaded", outcome: "refused", status: 503 });
  expect(service.readiness()).toMatchObject({ ready: false, error: "overloaded" });
  expect(service.status().watermark).toBe(waiting.length);
  expect(service.readLocal("key")).toBeUndefined();
  group.resume(1);
  await group.outcome(Promise.all(waiting));
  await group.outcome(group.write("key", "1"));
});

test("a write is refused as overloaded while too much is in flight to the followers", async () => {
  const group = await startLimited(2, { linkQueueBytes: PENDING_BYTES });
  group.stall(0, 1);
  const waiting: Promise<unknown>[] = [];
  for (let count = 0; count < 12; count++) waiting.push(group.write(`key${count}`, VALUE));
  await group.untilHolds(() => group.leader.service.readiness().ready === false);
  expect(group.leader.service.readiness()).toMatchObject({ ready: false, error: "overloaded" });
  const error = await kvErrorOf(() => group.write("key", "1"));
  expect(error).toMatchObject({ code: "overloaded", outcome: "refused", status: 503 });
  expect(error.message).toContain("LINK_QUEUE_BYTES");
  expect(group.leader.service.readLocal("key")).toBeUndefined();
  group.resume(0, 1);
  await group.outcome(Promise.all(waiting));
  await group.untilHolds(() => group.leader.service.readiness().ready);
  await group.outcome(group.write("key", "1"));
});

test.each([
  ["PENDING_BYTES", { pendingBytes: PENDING_BYTES }],
  ["LINK_QUEUE_BYTES", { linkQueueBytes: PENDING_BYTES }],
  ["LINK_QUEUE_BYTES", { linkQueueBytes: PENDING_BYTES, minDelayMs: 7, maxDelayMs: 7 }],
])("one write above %s does not make the next ones fail, but two do: %j", async (name, limit) => {
  const group = await startLimited(1, limit);
  // The second round shows that the exemption ends with its write.
  for (const bytes of [200_000, 50_000]) {
    const large = JSON.stringify("x".repeat(bytes));
    const waiting: Promise<unknown>[] = [];
    group.stall(0);
    for (const value of [large, VALUE, large]) {
      waiting.push(group.write(`key${waiting.length}`, value));
      await group.clock.advance(5);
    }
    expect((await kvErrorOf(() => group.write("key", "1"))).message).toContain(name);
    group.resume(0);
    await group.outcome(Promise.all(waiting));
    await group.untilHolds(() => group.leader.service.readiness().ready);
  }
});

/** Starts a group of three whose first follower is connected and synced, but lagging. */
async function withOneBehind(writeQuorum: number): Promise<MemoryCluster> {
  const group = await startMemoryCluster({
    followers: 3,
    writeQuorum,
    linkQueueBytes: PENDING_BYTES,
  });
  group.stall(0);
  for (let count = 0; count < 12; count++) {
    await group.outcome(group.write(`key${count}`, VALUE));
  }
  return group;
}

test("a lagging follower is not reported as missing", async () => {
  const group = await withOneBehind(2);
  group.stopFollowers(1, 2);
  await group.untilHolds(() => group.synced === 1);
  const error = await kvErrorOf(() => group.write("key", "1"));
  expect(error).toMatchObject({ code: "not_enough_replicas", details: { connected: 1 } });
});

test("the quorum is not lowered while the change depends on lagging followers", async () => {
  const group = await withOneBehind(2);
  group.follower(1).stop();
  await group.untilHolds(() => group.synced === 2);
  const { service } = group.leader;
  const overloaded = await kvErrorOf(() => service.configure({ writeQuorum: 1 }));
  expect(overloaded).toMatchObject({ code: "overloaded", outcome: "refused" });
  group.follower(2).stop();
  await group.untilHolds(() => group.synced === 1);
  const missing = await kvErrorOf(() => service.configure({ writeQuorum: 1 }));
  expect(missing).toMatchObject({
    code: "not_enough_replicas",
    details: { connected: 1, missing: ["http://follower2", "http://follower3"] },
  });
});

test("a single node makes the writes beyond PENDING_BYTES wait", async () => {
  const group = await startLimited(0, { pendingBytes: PENDING_BYTES });
  const { service } = group.leader;
  const writes = Array.from({ length: 100 }, (_, at) => group.write(`key${at % 50}`, VALUE));
  const last = group.write("key0", "1");
  expect(service.counters().pendingBytes).toBeLessThan(2 * PENDING_BYTES);
  expect(service.readiness().ready).toBe(true);
  await group.outcome(Promise.all([...writes, last]));
  expect(service.readLocal("key0")?.value).toBe("1");
});
