/** Automatic failover: when a leader is replaced, when it is not, and when it steps down. */

import { describe, expect, test } from "bun:test";
import { HEALTHY_MS } from "#core/replication/election/succession.ts";
import {
  type Member,
  type MemoryCluster,
  startWithKey,
} from "../../../../support/in-process/memory-cluster.ts";

const FAILOVER_MS = 2_000;

const cluster = (followers: number, writeQuorum: number) =>
  startWithKey({ followers, writeQuorum, failoverMs: FAILOVER_MS });

/** The running members that accept writes. */
function leadersOf(group: MemoryCluster): Member[] {
  return group.members.filter((member) => {
    return member.running && member.node.group.leader?.refusal === undefined && leads(member);
  });
}

function leads(member: Member): boolean {
  return member.running && member.service.status().role === "leader";
}

describe("a leader that is gone", () => {
  test("is replaced at once if it announced that it was leaving", async () => {
    const group = await cluster(2, 1);
    const lostAtMs = group.clock.nowMs();
    group.leader.stop();
    await group.untilHolds(() => leadersOf(group).length === 1);
    expect(group.clock.nowMs() - lostAtMs).toBeLessThan(FAILOVER_MS / 4);
  });
});

describe("a leader that is shutting down", () => {
  test("has a successor before it exits, however long FAILOVER_TIMEOUT is", async () => {
    const group = await startWithKey({ followers: 2, writeQuorum: 1, failoverMs: 600_000 });
    const handedOver = group.leader.node.handOver(2_000);
    await group.clock.advance(2_000);
    expect(group.followers.filter(leads)).toHaveLength(1);
    await handedOver;
  });

  test("holds no client back once it has a successor", async () => {
    const group = await cluster(2, 1);
    const { node } = group.leader;
    await group.outcome(node.handOver(2_000));
    // It no longer replies to its leader, so it may never catch up.
    Object.defineProperty(node.group.follower.core, "synced", { value: false });
    expect(node.clock.scheduler.holds?.(100)).toBe(false);
  });

  test("waits for no successor if it is the only voter", async () => {
    const group = await cluster(0, 0);
    let hasEnded = false;
    void group.leader.node.handOver(2_000).then(() => (hasEnded = true));
    await group.clock.advance(100);
    expect(hasEnded).toBe(true);
  });

  test("is not counted on by its successor, even though it is still connected", async () => {
    const group = await cluster(2, 1);
    const { node } = group.leader;
    const handedOver = node.handOver(10_000);
    await group.untilHolds(() => group.followers.some(leads));
    const [next] = group.followers.filter(leads);
    await group.clock.advance(1_000);
    await handedOver;
    expect(node.group.follower.leadership?.address).toBe(next!.settings.address);
    const { followers } = next!.service.status();
    const isOld = ({ address }: { address: string }) => address === group.leader.settings.address;
    expect(followers.filter(isOld)).toMatchObject([{ synced: false }]);
    expect(followers.filter((each) => !isOld(each))).toMatchObject([{ synced: true }]);
  });
});

test("a node without FAILOVER_TIMEOUT is not made the leader for its priority", async () => {
  const group = await cluster(2, 1);
  group.follower(0).restart({ leaderPriority: 10, failoverMs: undefined });
  await group.clock.advance(2 * HEALTHY_MS);
  expect(group.members.map(leads)).toEqual([true, false, false]);
});

describe("a leader that reaches no follower", () => {
  test("steps down and follows a new leader that can reach it", async () => {
    const group = await cluster(2, 1);
    // Inbound links to the leader still work, so it is cut off in one direction only.
    for (const index of [0, 1]) group.stall(index);
    await group.untilHolds(() => group.followers.some(leads));
    await group.untilHolds(() => leadersOf(group).length === 1);
    expect(leads(group.leader)).toBe(false);
    for (const index of [0, 1]) group.resume(index);
    await group.clock.advance(10 * FAILOVER_MS);
    expect(group.members.filter(leads)).toHaveLength(1);
  });
});

describe("a healthy leader", () => {
  test("is not deposed by a follower that repeatedly disconnects and returns", async () => {
    const group = await cluster(2, 1);
    const { epoch } = group.leader.service.status();
    for (let round = 0; round < 5; round++) {
      group.stall(0);
      await group.clock.advance(5 * FAILOVER_MS);
      group.resume(0);
      await group.clock.advance(FAILOVER_MS);
      expect(group.leader.service.status()).toMatchObject({ role: "leader", epoch });
    }
    await group.untilHolds(() => group.synced === 2);
  });

  test("is not deposed by a lone follower, even if one vote is enough (N=3, W=2)", async () => {
    const group = await cluster(2, 2);
    group.leader.stop();
    group.follower(0).stop();
    await group.clock.advance(10 * FAILOVER_MS);
    expect(leads(group.follower(1))).toBe(false);
  });
});

test("a lowered quorum applies to the next leader once the change is acknowledged", async () => {
  const group = await cluster(2, 2);
  await group.outcome(group.leader.service.configure({ writeQuorum: 1 }));
  // With the old quorum, an election would need all three members.
  group.leader.stop();
  await group.untilHolds(() => leadersOf(group).length === 1);
  expect(leadersOf(group)[0]?.service.config().writeQuorum).toBe(1);
});
