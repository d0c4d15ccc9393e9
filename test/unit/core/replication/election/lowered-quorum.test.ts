/** What the next leader waits for when a leader fails right after its write quorum was lowered. */
import { describe, expect, test } from "bun:test";
import { MemoryCluster } from "../../../../support/in-process/memory-cluster.ts";
import { putAt } from "../../../../support/in-process/writes.ts";

/** Starts a group of six in which every follower must acknowledge a write. */
async function startGroup() {
  const cluster = new MemoryCluster({ followers: 5, writeQuorum: 5, minDelayMs: 1, maxDelayMs: 3 });
  await cluster.start();
  const { service } = cluster.follower(0);
  return {
    cluster,
    successor: service,
    lower: () => cluster.leader.service.configure({ writeQuorum: 1 }),
    /**
     * Stops the leader, promotes the first follower, and waits until the running members have
     * joined it.
     */
    async replaceLeader() {
      cluster.leader.stop();
      await cluster.outcome(service.promote({ force: false }));
      await cluster.untilHolds(
        () => service.status().followers.filter(({ synced }) => synced).length === 4,
      );
    },
  };
}

describe("a quorum lowered from 5 to 1 just before the leader fails", () => {
  test("applies at the next leader if the change was acknowledged", async () => {
    const { cluster, successor, lower, replaceLeader } = await startGroup();
    expect((await cluster.outcome(lower())).writeQuorum).toBe(1);
    await replaceLeader();
    expect(successor.readiness()).toEqual({ ready: true });
    expect((await cluster.outcome(putAt(successor, "key", "1"))).required).toBe(1);
  });

  test("otherwise makes the next leader wait for the old one, and report it", async () => {
    const { cluster, successor, lower, replaceLeader } = await startGroup();
    const lowered = lower().catch(({ code }) => code);
    // The followers have received the change, but their acknowledgments have not reached the
    // leader.
    await cluster.untilHolds(() => successor.status().watermark === 1);
    await replaceLeader();
    expect(await lowered).toBe("leader_changed");
    await cluster.clock.advance(60_000);
    expect(successor.readiness()).toEqual({
      ready: false,
      reason:
        "4 of 5 required followers are connected and synced; start http://leader, or PATCH " +
        '/config with "force": true and risk losing writes if this node fails ' +
        "(a quorum of 1 takes effect once 5 followers have confirmed it).",
      error: "not_enough_replicas",
    });
    cluster.leader.start();
    await cluster.untilHolds(() => successor.readiness().ready);
    await cluster.untilHolds(() => successor.config().writeQuorum === 1);
  });
});
