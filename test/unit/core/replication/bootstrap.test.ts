/** How an empty leader finds out whether to bootstrap a new group. */
import { describe, expect, test } from "bun:test";
import { kvErrorOf } from "../../../support/checks/kv-error.ts";
import { MemoryCluster, startWithKey } from "../../../support/in-process/memory-cluster.ts";

describe("a new group", () => {
  function startWithOnly(followers: number): MemoryCluster {
    const group = new MemoryCluster({ followers: 5, writeQuorum: 3 });
    for (const member of [...group.followers.slice(0, followers), group.leader]) member.start();
    return group;
  }

  test("starts at once when every follower answers", async () => {
    const group = new MemoryCluster({ followers: 5, writeQuorum: 3 });
    await group.start();
    expect(group.clock.nowMs()).toBeLessThan(10);
  });

  test("starts after a second with only the required followers", async () => {
    const group = startWithOnly(3);
    await group.clock.advance(990);
    expect((await kvErrorOf(() => group.write("key", "1"))).outcome).toBe("refused");
    await group.clock.advance(50);
    await group.outcome(group.write("key", "1"));
  });

  test("waits indefinitely for a quorum of followers", async () => {
    const group = startWithOnly(2);
    await group.clock.advance(60_000);
    const error = await kvErrorOf(() => group.write("key", "1"));
    expect(error).toMatchObject({ code: "not_enough_replicas", outcome: "refused" });
    const missing = [2, 3, 4].map((index) => group.follower(index).settings.address);
    expect(error.details).toEqual({ connected: 2, required: 3, missing });
    group.follower(2).start();
    await group.untilHolds(() => group.synced === 3, 5_000);
    await group.outcome(group.write("key", "1"));
  });

  test("includes a follower whose answer was in flight as quickly as the others", async () => {
    const group = new MemoryCluster({ followers: 2, writeQuorum: 1 });
    group.follower(0).start();
    group.leader.start();
    await group.clock.advance(300);
    // Its answer is still on its way when the group forms without this node.
    group.follower(1).start();
    await group.untilHolds(() => group.leader.node.group.links?.peers[1]?.peer !== undefined);
    group.stall(1);
    await group.untilHolds(() => group.synced === 1);
    group.resume(1);
    await group.untilHolds(() => group.synced === 2, 600);
  });
});

describe("an empty leader whose followers have data", () => {
  async function withData(): Promise<MemoryCluster> {
    const group = await startWithKey({ followers: 5, writeQuorum: 3 });
    group.leader.stop();
    return group;
  }

  test("recovers from their replicas, in a new epoch", async () => {
    const group = await withData();
    group.leader.start();
    await group.untilHolds(() => group.synced === 5, 5_000);
    expect(group.leader.service.readLocal("key")).toMatchObject({ value: "1" });
    expect(group.leader.service.status().epoch).toBeGreaterThan(1);
    const { entry } = await group.outcome(group.write("key", "2"));
    expect(entry.epoch).toBeGreaterThan(1);
    await group.untilEqual();
    expect(group.leader.service.status().possibleLoss).toEqual([]);
  });

  test("waits while too few of them answer, and reports which are missing", async () => {
    const group = await withData();
    group.stopFollowers(0, 1, 2);
    group.leader.start();
    for (let second = 0; second < 60; second++) {
      await group.clock.advance(1_000);
      const error = await kvErrorOf(() => group.write("key", "2"));
      expect(error.outcome).toBe("refused");
      if (second > 2) {
        expect(error.details.missing).toContain("http://follower1");
      }
    }
    expect(group.follower(3).service.readLocal("key")?.value).toBe("1");
  });

  test("uses the remaining data once all have answered, and reports possible loss", async () => {
    const group = await withData();
    for (const index of [0, 1, 2]) group.follower(index).restart();
    group.leader.start();
    await group.untilHolds(() => group.synced === 5, 10_000);
    expect(group.leader.service.readLocal("key")?.value).toBe("1");
    expect(group.leader.service.status().possibleLoss[0]).toContain("too few votes");
  });

  test("bootstraps a new group once they have restarted too", async () => {
    const group = await withData();
    const before = group.follower(0).service.readLocal("key");
    await group.clock.advance(1_000);
    for (const follower of group.followers) follower.restart();
    group.leader.start();
    await group.untilHolds(() => group.synced === 5, 5_000);
    const { entry } = await group.outcome(group.write("key", "2"));
    expect(entry.sequence).toBe(1);
    // A precondition on the first write's version must not match any other write.
    expect(entry.epoch).toBeGreaterThan(before?.epoch ?? Number.POSITIVE_INFINITY);
  });

  test("does not campaign when one of them is leader", async () => {
    const group = await withData();
    await group.outcome(group.follower(0).service.promote({ force: false }));
    group.leader.start();
    await group.untilHolds(() => group.leader.service.readiness().ready, 10_000);
    expect(group.leader.service.status()).toMatchObject({
      role: "follower",
      leader: "http://follower1",
      synced: true,
    });
    expect(group.leader.service.readLocal("key")?.value).toBe("1");
  });
});
