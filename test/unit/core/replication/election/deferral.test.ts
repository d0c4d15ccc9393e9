/** A candidate that lags lets a better member go first, but never depends on it. */
import { describe, expect, test } from "bun:test";
import { LAG_MAX } from "#core/replication/election/preference.ts";
import {
  type Member,
  MemoryCluster,
  startMemoryCluster,
} from "../../../../support/in-process/memory-cluster.ts";

const FAILOVER_MS = 2_000;
/** So long that the node campaigns only if it is asked to. */
const NEVER_MS = 600_000;

/**
 * Returns a group of three whose leader has just stopped. The laggard missed this many writes, and
 * the other follower has this FAILOVER_TIMEOUT.
 */
async function leaderless(missed: number, failoverMs: number | undefined) {
  const group = new MemoryCluster({ followers: 2, writeQuorum: 1, failoverMs: FAILOVER_MS });
  const [current, laggard] = group.followers as [Member, Member];
  current.start({ failoverMs });
  laggard.start();
  group.leader.start();
  await group.untilHolds(() => group.synced === 2);
  await group.untilEqual();
  group.stall(1);
  // Once the link has timed out, the writes are not even queued for the laggard.
  await group.untilHolds(() => group.synced === 1);
  for (let key = 0; key < missed; key++) await group.outcome(group.write(`key${key}`, "value"));
  group.leader.stop();
  group.resume(1);
  return { group, current, laggard };
}

/** Returns the ID of the next leader, and how long its election took. */
async function election(group: MemoryCluster): Promise<{ winner: string; tookMs: number }> {
  const startedMs = group.clock.nowMs();
  const leader = () =>
    group.members.find((member) => member.running && member.node.group.role === "leader");
  await group.untilHolds(() => leader() !== undefined);
  return { winner: leader()?.settings.nodeId ?? "", tookMs: group.clock.nowMs() - startedMs };
}

describe("a candidate that lags", () => {
  test("lets an up-to-date member win, which takes no longer than winning itself", async () => {
    const far = await election((await leaderless(10 * LAG_MAX, NEVER_MS)).group);
    const near = await election((await leaderless(LAG_MAX / 2, NEVER_MS)).group);
    expect([far.winner, near.winner]).toEqual(["follower1", "follower2"]);
    expect(far.tookMs).toBeLessThan(near.tookMs + 50);
  });

  test("wins a little later if the better member does not campaign", async () => {
    const { group, laggard } = await leaderless(10 * LAG_MAX, undefined);
    const { winner, tookMs } = await election(group);
    expect(winner).toBe("follower2");
    expect(tookMs).toBeLessThan(2 * FAILOVER_MS);
    expect(laggard.service.status().keys).toBe(10 * LAG_MAX);
  });

  test("does not defer if an operator promotes it", async () => {
    const { group, laggard } = await leaderless(10 * LAG_MAX, NEVER_MS);
    await group.outcome(laggard.service.promote({ force: false }));
    expect(laggard.node.group.role).toBe("leader");
  });
});

test("a leader that restarts empty lets a member with data take over", async () => {
  const group = await startMemoryCluster({ followers: 2, writeQuorum: 1, failoverMs: NEVER_MS });
  await group.outcome(group.write("key", "value"));
  group.leader.restart();
  const { winner, tookMs } = await election(group);
  expect(winner).toStartWith("follower");
  expect(tookMs).toBeLessThan(500);
});
