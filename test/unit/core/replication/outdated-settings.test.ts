/** Nodes whose settings, or whose memory, still name members that have been removed. */
import { describe, expect, spyOn, test } from "bun:test";
import { silentLogger } from "#base/logging/log.ts";
import { MembershipCheck } from "#core/replication/node/membership-check.ts";
import type { NodeSettings } from "#core/replication/options.ts";
import { type Member, MemoryCluster } from "../../../support/in-process/memory-cluster.ts";
import { Changing } from "./changing-cluster.ts";

/** Runs the check that a real process starts with its node. */
function check({ network, clock }: MemoryCluster, { node }: Member): void {
  new MembershipCheck({ node, network, clock, logger: silentLogger }).start();
}

function startEmpty(group: MemoryCluster, member: Member, change: Partial<NodeSettings> = {}) {
  if (member.running) member.stop();
  member.start(change);
  check(group, member);
}

/** Both of the first leader's followers have been replaced, and are still running. */
async function replaced(settings: Partial<NodeSettings> = {}): Promise<Changing> {
  const group = await Changing.start(3, settings);
  await group.outcome(group.write("key", "1"));
  await group.add("n4");
  await group.add("n5");
  await group.remove("follower1");
  await group.remove("follower2");
  await group.clock.advance(2_000);
  return group;
}

describe("an empty founder whose settings name only former members", () => {
  async function expectToRejoin(group: Changing): Promise<void> {
    await group.clock.advance(10_000);
    expect(group.leader.service.readLocal("key")?.value).toBe("1");
  }

  test("creates no group while a removed one answers", async () => {
    const group = await replaced();
    startEmpty(group, group.follower(0));
    startEmpty(group, group.leader);
    await expectToRejoin(group);
  });

  test("creates no group if a removed one knows it as the only voter", async () => {
    const group = await Changing.start(1);
    await group.outcome(group.write("key", "1"));
    const removed = await group.add("n2", true);
    await group.remove("n2");
    const empty = group.startNew("n3");
    const followers = [removed, empty].map(({ settings }) => settings.address);
    startEmpty(group, group.leader, { followers, writeQuorum: 1 });
    await group.clock.advance(10_000);
    expect(group.leader.node.group.empty).toBe(true);
    expect(group.leader.node.group.waitsFor?.message).toMatch(/n2 holds the data of an existing/);
    removed.stop();
    await group.untilHolds(() => group.leader.service.readiness().ready);
  });

  test("creates no group while an emptied one is in contact with a member", async () => {
    const group = await replaced();
    const members = [group.leader, ...group.followers].map(({ settings }) => settings.address);
    for (const follower of group.followers) startEmpty(group, follower, { members });
    await group.clock.advance(5_000);
    group.leader.stop();
    await group.clock.advance(20_000);
    startEmpty(group, group.leader);
    await expectToRejoin(group);
  });

  test("waits for the leader, which may take two seconds to dial it", async () => {
    const group = await replaced();
    for (const member of [group.leader, ...group.followers]) member.stop();
    await group.clock.advance(20_000);
    group.network.stall("http://leader");
    startEmpty(group, group.leader, { writeQuorum: 0 });
    await group.clock.advance(2_000);
    group.network.resume("http://leader");
    await expectToRejoin(group);
  });

  test("hears from members that have no leader, and says why it waits", async () => {
    const group = await replaced({ failoverMs: undefined });
    for (const member of [group.leader, ...group.followers]) member.stop();
    for (const member of group.all.filter(({ running }) => running)) check(group, member);
    await group.clock.advance(20_000);
    startEmpty(group, group.leader, { writeQuorum: 0 });
    await group.clock.advance(10_000);
    expect(group.leader.node.group.waitsFor?.message).toMatch(
      /n[45] holds the data of an existing/,
    );
  });
});

describe("the empty first node of a group that has grown from it", () => {
  const ADDRESS = "http://127.0.0.1:5000";

  async function grown(failoverMs: number | undefined) {
    const group = await Changing.start(1, { address: ADDRESS, failoverMs });
    await group.outcome(group.write("key", "1"));
    const others = [await group.add("n2"), await group.add("n3")];
    /** Starts it as its process does. */
    const restart = async () => {
      const node = group.leader.create();
      const { network, clock } = group;
      const check = new MembershipCheck({ node, network, clock, logger: silentLogger });
      check.start();
      await group.outcome(check.listen());
      node.start();
      await clock.advance(10);
    };
    return { group, others, restart };
  }

  test.each([0, 150, 20_000])("rejoins it after %d ms", async (downMs) => {
    const { group, restart } = await grown(1_000);
    group.leader.stop();
    await group.clock.advance(downMs);
    await restart();
    await group.clock.advance(10_000);
    expect(group.leader.service.readLocal("key")?.value).toBe("1");
  });

  test.each([150, 20_000])("starts no group after %d ms without automatic failover", async (ms) => {
    const { group, restart } = await grown(undefined);
    group.leader.stop();
    await group.clock.advance(ms);
    await restart();
    await group.clock.advance(10_000);
    expect(group.leader.node.group.waitsFor?.message).toMatch(/holds the data of an existing/);
  });

  test("stops taking writes when the members reach it late", async () => {
    const { group, restart } = await grown(1_000);
    group.leader.stop();
    group.network.stall(ADDRESS);
    await group.clock.advance(10_000);
    await restart();
    await group.outcome(group.write("lost", "1"));
    group.network.resume(ADDRESS);
    await group.clock.advance(6_000);
    const reason = expect.stringContaining("is in a second group");
    expect(group.leader.service.readiness()).toMatchObject({ ready: false, reason });
    expect(() => group.write("key", "2")).toThrow("is in a second group");
    expect(group.leader.service.readLocal("lost")?.value).toBe("1");
  });

  test("stops taking writes even if a member's reply is slow", async () => {
    const { group, others, restart } = await grown(undefined);
    group.leader.stop();
    group.network.stall(ADDRESS);
    await restart();
    await group.outcome(group.write("lost", "1"));
    for (const { settings } of others) group.network.stall(settings.address);
    group.network.resume(ADDRESS);
    await group.clock.advance(2_500);
    for (const { settings } of others) group.network.resume(settings.address);
    await group.clock.advance(6_000);
    expect(group.leader.node.standing.kind).toBe("second group");
  });

  test("is not stopped by an unrelated group that lists it by mistake", async () => {
    const { group, restart } = await grown(undefined);
    for (const member of group.all) member.stop();
    await restart();
    const other = group.startNew("other");
    const followers = ["http://spare", ADDRESS];
    group.startNew("spare");
    group.network.stall(ADDRESS);
    startEmpty(group, other, { role: "leader", followers, writeQuorum: 1 });
    await group.untilHolds(() => other.service.readiness().ready);
    group.network.resume(ADDRESS);
    await group.clock.advance(10_000);
    await group.outcome(group.write("key", "2"));
    expect(group.leader.node.standing.kind).toBe("member");
  });
});

describe("a new group", () => {
  test.each([
    ["at once if all nodes answer", 2, 10],
    ["within four seconds if one does not", 1, 4_000],
  ])("still starts %s", async (_, running, withinMs) => {
    const group = new MemoryCluster({ followers: 2, writeQuorum: 1 });
    for (const member of [...group.followers.slice(0, running), group.leader]) {
      startEmpty(group, member);
    }
    await group.untilHolds(() => group.leader.service.readiness().ready);
    expect(group.clock.nowMs()).toBeLessThan(withinMs);
  });
});

test("a candidate does not dial removed members", async () => {
  const group = await replaced();
  for (const follower of group.followers) follower.stop();
  const connect = spyOn(group.network, "connect");
  group.leader.stop();
  await group.untilLed();
  const dialed = connect.mock.calls.map(([address]) => address);
  expect(dialed).toContain("http://leader");
  expect(dialed.filter((address) => address.includes("follower"))).toEqual([]);
});
