/** A group that heals itself: who leads after a loss, who deposes nobody, and who gives up. */
import { describe, expect, test } from "bun:test";
import { type Member, MemoryCluster } from "../../../support/memory-cluster.ts";

const FAILOVER_MS = 2_000;

async function cluster(followers: number, writeQuorum: number): Promise<MemoryCluster> {
  const group = new MemoryCluster({ followers, writeQuorum, failoverMs: FAILOVER_MS });
  await group.start();
  await group.outcome(group.write("key", "1"));
  await group.untilEqual();
  return group;
}

const membersOf = (group: MemoryCluster): Member[] => [group.leader, ...group.followers];

/** Those that run and take writes. */
function leadersOf(group: MemoryCluster): Member[] {
  return membersOf(group).filter((member) => {
    return member.running && member.node.group.leader?.refusal === undefined && leads(member);
  });
}

function leads(member: Member): boolean {
  return member.running && member.service.status().role === "leader";
}

describe("a leader that is gone", () => {
  test("is replaced at once where it has said that it leaves", async () => {
    const group = await cluster(2, 1);
    const lostAtMs = group.clock.nowMs();
    group.leader.stop();
    await group.untilHolds(() => leadersOf(group).length === 1);
    expect(group.clock.nowMs() - lostAtMs).toBeLessThan(FAILOVER_MS / 4);
  });
});

describe("a leader that is told to stop", () => {
  test("is not counted on by the next one, which it still hears", async () => {
    const group = await cluster(2, 1);
    const { node } = group.leader;
    const handedOver = node.handOver(10_000);
    await group.untilHolds(() => group.followers.some(leads));
    const [next] = group.followers.filter(leads);
    await group.clock.advance(1_000);
    await handedOver;
    expect(node.group.follower.leadership?.address).toBe(next!.settings.address);
    const followers = next!.service.status().followers.map(({ address, synced }) => ({
      isLast: address === group.leader.settings.address,
      synced,
    }));
    expect(followers.toSorted((one, other) => Number(one.isLast) - Number(other.isLast))).toEqual([
      { isLast: false, synced: true },
      { isLast: true, synced: false },
    ]);
  });
});

describe("a leader that reaches nobody", () => {
  test("gives up, and follows one that reaches it", async () => {
    const group = await cluster(2, 1);
    // Links that others open to the leader still stand: it is cut off in one direction.
    for (const index of [0, 1]) group.stall(index);
    await group.untilHolds(() => group.followers.some(leads));
    await group.untilHolds(() => leadersOf(group).length === 1);
    expect(leads(group.leader)).toBe(false);
    for (const index of [0, 1]) group.resume(index);
    await group.clock.advance(10 * FAILOVER_MS);
    expect(membersOf(group).filter(leads)).toHaveLength(1);
  });
});

describe("a leader that is healthy", () => {
  test("is not deposed by a follower that is cut off and comes back, again and again", async () => {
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

  test("is not deposed by a lone follower, though one promise would do (N=3, W=2)", async () => {
    const group = await cluster(2, 2);
    group.leader.stop();
    group.follower(0).stop();
    await group.clock.advance(10 * FAILOVER_MS);
    expect(leads(group.follower(1))).toBe(false);
  });
});

test("a lowered quorum holds for the next leader too, as soon as it is answered", async () => {
  const group = await cluster(2, 2);
  await group.outcome(group.leader.service.configure({ writeQuorum: 1 }));
  // With the old quorum it would take all three to find a leader.
  group.leader.stop();
  await group.untilHolds(() => leadersOf(group).length === 1);
  expect(leadersOf(group)[0]?.service.config().writeQuorum).toBe(1);
});
