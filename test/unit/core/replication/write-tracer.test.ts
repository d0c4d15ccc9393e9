/** A leader's trace of one write. The virtual clock makes every time exact. */
import { expect, test } from "bun:test";
import type { ReplicaTrace, WriteTrace } from "#core/contracts/api/write-trace.ts";
import type { Entry } from "#core/entries/formats/entry.ts";
import { WriteTracer } from "#core/replication/leader/write-tracer.ts";
import {
  type MemoryCluster,
  startMemoryCluster,
} from "../../../support/in-process/memory-cluster.ts";
import { deleteAt } from "../../../support/in-process/writes.ts";

async function cluster(options: { writeQuorum: number; minDelayMs?: number; maxDelayMs?: number }) {
  const group = await startMemoryCluster({ followers: 5, ...options });
  expect(group.leader.service.traceWrite()).toBeUndefined();
  return group;
}

function look(group: MemoryCluster): WriteTrace {
  const trace = group.leader.service.traceWrite();
  if (trace === undefined) throw new Error("no write was traced");
  return trace;
}

const byConfirmation = (one: ReplicaTrace, other: ReplicaTrace) =>
  (one.confirmedMs ?? Number.POSITIVE_INFINITY) - (other.confirmedMs ?? Number.POSITIVE_INFINITY);

test("the k-th acknowledgment releases the answer, and each delay is recorded", async () => {
  const group = await cluster({ writeQuorum: 3, minDelayMs: 10, maxDelayMs: 100 });
  // By then the links' round-trip times have been measured.
  await group.clock.advance(2_000);
  const { entry } = await group.outcome(group.write("key", "1"));
  const answered = look(group);
  expect(answered).toMatchObject({ entry, required: 3, minDelayMs: 10, maxDelayMs: 100 });
  expect(answered.copies.filter(({ confirmedMs }) => confirmedMs !== undefined)).toHaveLength(3);

  await group.clock.advance(100);
  const { copies, answeredMs, releasedBy, storedMs } = look(group);
  const sorted = copies.toSorted(byConfirmation);
  expect(releasedBy).toBe(sorted[2]!.node);
  expect(answeredMs).toBe(sorted[2]!.confirmedMs);
  expect(storedMs).toBe(0);
  for (const { delayMs, leftMs, arrivedMs, heldMs, confirmedMs } of copies) {
    expect(delayMs).toBeWithin(10, 100);
    // In this test, the simulated delay is the only network latency.
    expect(leftMs).toBeCloseTo(delayMs!, 6);
    expect(confirmedMs).toBeCloseTo(delayMs!, 6);
    expect([arrivedMs, heldMs]).toEqual([leftMs, confirmedMs]);
  }
  expect(new Set(copies.map(({ delayMs }) => delayMs)).size).toBe(5);
});

test("only the first write after each request for a trace is traced", async () => {
  const group = await cluster({ writeQuorum: 5 });
  await group.outcome(group.write("first", "1"));
  await group.outcome(group.write("second", "1"));
  expect(look(group).entry.key).toBe("first");
  await group.outcome(deleteAt(group.leader.service, "second"));
  expect(look(group).entry).toMatchObject({ key: "second", value: undefined });
});

test("a quorum change is not traced as a client write", async () => {
  const group = await cluster({ writeQuorum: 1 });
  await group.outcome(group.leader.service.configure({ writeQuorum: 2 }));
  expect(group.leader.service.traceWrite()).toBeUndefined();
});

test("with a quorum of 0 the leader's own storage releases the answer", async () => {
  const group = await cluster({ writeQuorum: 0, minDelayMs: 10, maxDelayMs: 10 });
  await group.outcome(group.write("key", "1"));
  expect(look(group)).toMatchObject({ releasedBy: "leader", answeredMs: 0 });
});

test("a disconnected follower is sent nothing, and its catch-up is recorded", async () => {
  const group = await cluster({ writeQuorum: 2 });
  group.cut(4);
  await group.untilHolds(() => group.synced === 4);
  await group.outcome(group.write("key", "1"));
  expect(look(group).copies[4]).toMatchObject({ leftMs: undefined, confirmedMs: undefined });
  await group.untilEqual();
  const { leftMs, confirmedMs } = look(group).copies[4]!;
  expect(leftMs).toBeUndefined();
  expect(confirmedMs).toBeGreaterThan(0);
});

test("a write that times out has no answer, whatever arrives later", async () => {
  const group = await cluster({ writeQuorum: 5 });
  group.stall(0);
  await expect(group.outcome(group.write("key", "1"))).rejects.toMatchObject({
    code: "quorum_timeout",
  });
  group.resume(0);
  await group.untilEqual();
  const { answeredMs, releasedBy, copies } = look(group);
  expect([answeredMs, releasedBy]).toEqual([undefined, undefined]);
  expect(copies[0]!.confirmedMs).toBeGreaterThan(1_000);
});

test("an entry arrives half a round trip after it is sent, and so does its acknowledgment", () => {
  const entry: Entry = { key: "key", value: "1", epoch: 1, sequence: 7 };
  const tracer = new WriteTracer();
  tracer.armed = true;
  const delays = { minDelayMs: 0, maxDelayMs: 0 };
  tracer.begin({ entry, required: 1, takenAtMs: 1_000, ...delays }, 3);
  const ack = { synced: true, watermark: 7, pagedTo: 0, above: [], round: 0 };
  for (const follower of [0, 1, 2]) {
    tracer.observe(follower, { leftAtMs: 1_001 });
    tracer.confirmed(follower, ack, [], 1_010);
  }
  const trace = tracer.look("leader", [
    { node: "near", roundTripMs: 4 },
    // This round trip was faster than any earlier one.
    { node: "lucky", roundTripMs: 20 },
    { node: "unmeasured", roundTripMs: undefined },
  ]);
  expect(trace?.copies).toMatchObject([
    { node: "near", leftMs: 1, arrivedMs: 3, heldMs: 8, confirmedMs: 10 },
    { node: "lucky", leftMs: 1, arrivedMs: 5.5, heldMs: 5.5, confirmedMs: 10 },
    { node: "unmeasured", arrivedMs: undefined, heldMs: undefined, confirmedMs: 10 },
  ]);
});
