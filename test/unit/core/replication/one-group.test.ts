/** Directories that are copied, swapped or lost, beside settings that no longer fit them. */
import { describe, expect, test } from "bun:test";
import { silentLogger } from "#base/logging/log.ts";
import { checkLoneData } from "#core/replication/node/lone-data.ts";
import { MembershipCheck } from "#core/replication/node/membership-check.ts";
import type { NodeSettings } from "#core/replication/options.ts";
import type { Member } from "../../../support/in-process/memory-cluster.ts";
import { VirtualDisks } from "../../../support/in-process/virtual-disks.ts";
import { Changing } from "./changing-cluster.ts";

const [FIRST, NEW] = ["http://leader", "http://new"];

/** A group that has `key`. Deleting a node's disk wipes that node. */
async function startGroup(voters: number, hasDisks = true) {
  const disks = new VirtualDisks();
  const { createStorage } = disks;
  const group = await Changing.start(voters, {}, hasDisks ? { createStorage } : {});
  await group.outcome(group.write("key", "1"));
  await group.clock.advance(1_000);

  /** Restarts the node without its data, and stops the leader as soon as the node follows it. */
  async function interruptRefill(member: Member): Promise<void> {
    member.stop();
    disks.delete(member.settings.nodeId);
    await group.untilLed();
    const node = member.create();
    const { leading } = group;
    let hasFollowed = false;
    node.events.on("followed", () => {
      if (!hasFollowed) group.clock.endOfTurn(() => leading.stop());
      hasFollowed = true;
    });
    await group.untilHolds(() => !leading.running);
    expect(node.group.empty).toBe(true);
  }
  return { group, disks, interruptRefill };
}

describe("a node that has only been alone", () => {
  async function restarted(change: Partial<NodeSettings>) {
    const { group } = await startGroup(1);
    group.leader.stop();
    return () => checkLoneData(group.leader.create(change));
  }

  test.each<[Partial<NodeSettings>, string]>([
    [{ address: NEW, members: [FIRST, NEW] }, `MEMBERS names ${FIRST} as the founder`],
    [{ address: NEW, members: [FIRST] }, `MEMBERS names ${FIRST} as the founder`],
    [{ members: [NEW, FIRST] }, `MEMBERS names ${NEW} as the founder`],
    [{ address: NEW, members: [NEW, FIRST] }, `was written by ${FIRST}`],
    [{ address: NEW, role: "follower" }, "ROLE is follower"],
  ])("refuses to start with %j", async (change, reason) => {
    expect(await restarted(change)).toThrow(reason);
  });

  test.each<Partial<NodeSettings>>([
    { members: [FIRST, NEW] },
    { address: NEW },
    { address: NEW, members: [NEW, "http://other"] },
  ])("starts with %j", async (change) => {
    expect(await restarted(change)).not.toThrow();
  });

  test("does not lead from an old copy of its directory once its group has grown", async () => {
    const { group, disks } = await startGroup(1);
    const copy = disks.of("leader").copy();
    for (const name of ["n2", "n3"]) await group.add(name);
    await group.clock.advance(1_000);
    group.leader.stop();
    await group.untilLed();
    await group.clock.advance(1_000);
    disks.set("leader", copy);
    // The real leader then does not reach the copy before the copy starts.
    const members = [FIRST, "http://n2", "http://n3"];
    for (const address of members) group.moveAway(address);
    const node = group.leader.create({ members });
    const check = new MembershipCheck({ ...group, node, logger: silentLogger });
    await group.outcome(check.listen());
    expect(node.group.rolledBack).toBe(true);
    node.start();
    await group.untilHolds(() => group.leader.service.readiness().ready);
    expect(node.group.role).toBe("follower");
  });
});

test("the last member of a group that has shrunk leads, whoever is first in MEMBERS", async () => {
  const { group } = await startGroup(1);
  const last = await group.add("new");
  await group.remove("leader").catch(() => {});
  await group.untilHolds(() => last.node.group.roster.members.length === 1);
  last.restart({ members: [FIRST, NEW] });
  checkLoneData(last.node);
  await group.untilLed();
  expect(last.service.readLocal("key")?.value).toBe("1");
});

describe("a node whose refill is interrupted", () => {
  const ALONE = { followers: [], writeQuorum: 0 };

  test.each([0, 2])("founds no group after %d restarts, and rejoins its own", async (restarts) => {
    const { group, interruptRefill } = await startGroup(3);
    Object.assign(group.leader.settings, ALONE);
    await interruptRefill(group.leader);
    for (const follower of group.followers) if (follower.running) follower.stop();
    group.leader.node.start();
    for (let start = 0; start <= restarts; start++) {
      if (start > 0) group.leader.restart();
      await group.clock.advance(10_000);
      expect(group.leader.node.group.waitsFor?.message).toContain(
        "http://leader has joined the group",
      );
    }
    for (const follower of group.followers) follower.start();
    await group.untilHolds(() => group.leader.service.readiness().ready);
    expect(group.leader.service.readLocal("key")?.value).toBe("1");
    expect(group.leader.node.group.record.admittedTo).toBeUndefined();
  });

  test.each([true, false])("helps no other node to found one (disks: %p)", async (hasDisks) => {
    const { group, disks, interruptRefill } = await startGroup(3, hasDisks);
    await interruptRefill(group.follower(0));
    group.stopFollowers(1);
    for (const name of ["leader", "follower2"]) disks.delete(name);
    group.leader.start();
    await group.clock.advance(10_000);
    expect(group.leader.node.group.waitsFor?.message).toContain("http://follower1 has joined");
    // Without disks, all data is then known to be gone.
    group.follower(1).start();
    await group.clock.advance(10_000);
    expect(group.leader.service.readiness().ready).toBe(!hasDisks);
  });
});

test("a leader whose directory was swapped with a follower's reaches that follower", async () => {
  const { group, disks } = await startGroup(3);
  const swapped = [group.leader, group.follower(0)];
  for (const member of swapped) member.stop();
  const first = disks.of("leader");
  disks.set("leader", disks.of("follower1")).set("follower1", first);
  for (const member of swapped) member.start();
  await group.outcome(group.follower(0).service.promote({ force: false }));
  await group.untilHolds(() => group.all.every(({ service }) => service.readiness().ready));
  expect(group.all.map(({ node }) => node.group.record.slot)).toEqual([0, 1, 2]);
});
