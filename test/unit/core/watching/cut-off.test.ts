/** A node that no longer receives the group's writes ends its watches and refuses new ones. */
import { describe, expect, test } from "bun:test";
import { followWatch } from "../../../support/checks/follow-watch.ts";
import { heldAfter } from "../../../support/checks/held-after.ts";
import { type Member, startMemoryCluster } from "../../../support/in-process/memory-cluster.ts";
import { putAt } from "../../../support/in-process/writes.ts";

const watchAt = ({ service }: Member, requireLeader = true) =>
  followWatch(service.watch({ prefix: "", after: undefined, requireLeader }));

async function startGroup(options: { writeQuorum?: number; failoverMs?: number } = {}) {
  const group = await startMemoryCluster({ followers: 2, writeQuorum: 1, ...options });
  await group.outcome(group.write("key", "old"));
  return group;
}

describe("a watch ends, and is refused until contact is back,", () => {
  test.each([
    ["at a follower without a leader", "follower", [0]],
    ["at an isolated leader", "leader", [0, 1]],
  ])("%s", async (_, role, stalled) => {
    const group = await startGroup();
    const member = role === "leader" ? group.leader : group.follower(0);
    const [watcher, backup] = [watchAt(member), watchAt(member, false)];
    for (const index of stalled) group.stall(index);
    await group.untilHolds(() => watcher.ended, 10_000);
    expect(() => watchAt(member)).toThrow("cut off");
    expect(backup.ended).toBe(false);
    for (const index of stalled) group.resume(index);
    await group.clock.advance(5_000);
    const again = watchAt(member);
    await group.untilHolds(() => again.caughtUp);
  });

  test("at a leader that has stepped down", async () => {
    const group = await startGroup({ failoverMs: 1_000 });
    const watcher = watchAt(group.leader);
    group.stall(0, 1);
    group.network.stall(group.leader.settings.address);
    await group.untilHolds(() => watcher.ended, 10_000);
    expect(group.leader.service.status().role).not.toBe("leader");
    expect(() => watchAt(group.leader)).toThrow("cut off");
  });
});

describe("a watch stays open", () => {
  test.each([1_000, 10_000])("through a failover with a timeout of %d ms", async (failoverMs) => {
    const group = await startGroup({ failoverMs });
    const watchers = group.followers.map((member) => watchAt(member));
    await group.untilHolds(() => watchers.every(({ caughtUp }) => caughtUp));
    group.leader.stop();
    await group.clock.advance(5 * failoverMs + 10_000);
    const next = group.followers.find(({ service }) => service.status().role === "leader");
    await group.outcome(putAt(next!.service, "key", "new"));
    await group.untilHolds(() =>
      watchers.every(({ events }) => heldAfter(events).get("key") === "new"),
    );
    for (const { ended, caughtUp, events } of watchers) {
      expect({ ended, caughtUp }).toEqual({ ended: false, caughtUp: true });
      expect(events).toContainEqual({ type: "catching-up" });
    }
  });

  test("at a leader whose missing follower cannot commit writes without it", async () => {
    const group = await startGroup({ writeQuorum: 2 });
    const watcher = watchAt(group.leader);
    group.stall(0);
    await group.clock.advance(30_000);
    expect(watcher).toMatchObject({ ended: false, caughtUp: true });
  });
});
