/**
 * A stopping node finishes its pending requests, accepts no new ones and leaves no timers running.
 */
import { describe, expect, test } from "bun:test";
import { kvErrorOf } from "../../../support/checks/kv-error.ts";
import { MemoryCluster, startMemoryCluster } from "../../../support/in-process/memory-cluster.ts";

const cluster = () => startMemoryCluster({ followers: 2, writeQuorum: 2 });

describe("a draining leader", () => {
  test("waits for pending writes and refuses new ones", async () => {
    const group = await cluster();
    group.stall(1);
    const write = group.write("key", "1");
    const drain = group.leader.node.drain(1_500);
    await group.clock.advance(100);
    expect(Bun.peek.status(drain)).toBe("pending");
    const error = await kvErrorOf(() => group.write("key", "2"));
    expect(error).toMatchObject({ code: "stopping", outcome: "refused" });
    group.resume(1);
    expect(await group.outcome(write)).toMatchObject({ acks: 2 });
    await group.outcome(drain, 10);
  });

  test("gives up after its timeout", async () => {
    const group = await cluster();
    group.stall(1);
    const write = kvErrorOf(() => group.write("key", "1"));
    const before = group.clock.nowMs();
    await group.outcome(group.leader.node.drain(300));
    expect(group.clock.nowMs() - before).toBeLessThan(320);
    expect((await group.outcome(write)).outcome).toBe("indeterminate");
  });

  test("finishes at once if nothing is pending", async () => {
    const group = await cluster();
    const before = group.clock.nowMs();
    await group.outcome(group.leader.node.drain(1_500));
    expect(group.clock.nowMs()).toBe(before);
  });
});

describe("a stopped leader", () => {
  test("leaves nothing waiting, even with a write that was never committed", async () => {
    const group = await cluster();
    group.stall(1);
    await group.outcome(kvErrorOf(() => group.write("key", "1")));
    for (const member of group.members) member.stop();
    await group.clock.runUntilIdle(0);
  });

  test("leaves nothing waiting, even with a write and a read in flight", async () => {
    const group = await cluster();
    group.stall(0, 1);
    const write = kvErrorOf(() => group.write("key", "1"));
    const read = kvErrorOf(() => group.leader.service.readLinearizable("key"));
    await group.clock.advance(10);
    for (const member of group.members) member.stop();
    expect((await write).outcome).toBe("indeterminate");
    expect((await read).code).toBe("stopping");
    await group.clock.runUntilIdle(0);
  });

  test("leaves nothing waiting when it had just started", async () => {
    const group = new MemoryCluster({ followers: 2, writeQuorum: 2 });
    group.leader.start();
    group.leader.stop();
    await group.clock.runUntilIdle(0);
  });

  test("leaves nothing waiting while entries are delayed", async () => {
    const group = await startMemoryCluster({
      followers: 1,
      writeQuorum: 0,
      minDelayMs: 50_000,
      maxDelayMs: 60_000,
    });
    await group.outcome(group.write("key", "1"));
    group.leader.stop();
    group.follower(0).stop();
    await group.clock.runUntilIdle(0);
  });
});
