/** Nodes with AUTO_JOIN are added without an operator. */
import { describe, expect, test } from "bun:test";
import type { Member } from "../../../support/in-process/memory-cluster.ts";
import { type DurableGroup, startDurable } from "./durable-group.ts";

const AUTO = { autoJoin: true };
/** Several times the longest pause between two attempts. */
const LONG_MS = 30_000;

async function expectToStayOut({ group }: DurableGroup, member: Member): Promise<void> {
  await group.clock.advance(LONG_MS);
  expect(group.list().members.map(({ address }) => address)).not.toContain(member.settings.address);
}

describe("nodes with AUTO_JOIN", () => {
  test("grow a single node to three without failing a write", async () => {
    const world = await startDurable(1, AUTO);
    const { group } = world;
    await group.underLoad(async () => {
      for (const name of ["n2", "n3"]) world.startNew(name);
      await world.untilMembers(3);
    });
    expect(world.log.events()).not.toContain("settings.differ");
    world.stop(group.leader);
    await group.untilLed();
    expect(group.leading.service.status().keys).toBe(group.written + 1);
  });

  test("go from three to five, back, and to five again on their old data", async () => {
    const world = await startDurable(3, AUTO);
    const surplus = ["n4", "n5"].map((name) => world.startNew(name));
    await world.untilMembers(5);
    for (const name of ["n5", "n4"]) await world.group.remove(name);
    world.stop(...surplus);
    await world.put("price", "2");
    await world.elect(2);
    for (const member of surplus) world.restart(member);
    await world.untilMembers(5);
    expect(world.group.list().writeQuorum).toBe(2);
    expect(surplus.map(({ service }) => service.readLocal("price")?.value)).toEqual(["2", "2"]);
  });

  test("are added by the next leader if the first fails before its entry commits", async () => {
    const world = await startDurable(3, AUTO);
    const { group } = world;
    Object.assign(group.leader.node.lab, { minDelayMs: 1_500, maxDelayMs: 1_500 });
    world.startNew("n4");
    await group.untilHolds(() => group.list().changing !== null);
    await group.clock.advance(1_000);
    world.stop(group.leader);
    await world.untilMembers(4);
  });

  test("do not wait for one that is refused, which is logged once", async () => {
    const world = await startDurable(3, AUTO);
    const old = world.group.follower(1);
    await world.group.remove("follower2");
    world.restart(old);
    Object.assign(old.node.hello, { hasDisk: false });
    world.startNew("n4");
    await expectToStayOut(world, old);
    expect(world.group.roles()).toEndWith("n4:voter");
    const reasons = world.log.reasons("warn", "member.refused");
    expect(reasons).toEqual([expect.stringContaining("restart it first")]);
  });
});

describe("a node stays out", () => {
  test("of a new group at its old group's addresses, which keeps taking writes", async () => {
    const world = await startDurable(3, AUTO);
    const { group } = world;
    const old = world.startNew("n4");
    await world.untilMembers(4);
    await group.remove("n4");
    await group.clock.advance(2_000);
    world.stop(...group.all);
    for (const member of [group.leader, ...group.followers]) {
      world.erase(member);
      world.restart(member);
    }
    await world.untilMembers(3);
    await world.put("price", "2");
    world.restart(old);
    await expectToStayOut(world, old);
    expect(world.log.reasons("warn", "member.refused")[0]).toContain("data of another group");
    await world.put("price", "3");
  });

  test("without AUTO_JOIN, whether it is new or was removed", async () => {
    const world = await startDurable(3, AUTO);
    await world.group.remove("follower2");
    world.restart(world.group.follower(1), { autoJoin: false });
    await expectToStayOut(world, world.startNew("n4", { autoJoin: false }));
    expect(world.group.list().members).toHaveLength(2);
  });

  test.each(["leader", "follower1", "n4"])("until it restarts, once %s is removed", async (id) => {
    const world = await startDurable(3, AUTO);
    world.startNew("n4");
    await world.untilMembers(4);
    const member = world.group.all.find(({ settings }) => settings.nodeId === id) as Member;
    await world.group.remove(id);
    await world.group.untilLed();
    await world.elect(1);
    await expectToStayOut(world, member);
    world.restart(member);
    await world.untilMembers(4);
  });

  test("if it is removed the moment that it has been added", async () => {
    const world = await startDurable(3, AUTO);
    const member = world.startNew("n4");
    await world.group.untilHolds(() => member.node.group.follower.leadership !== undefined);
    await world.group.remove("n4");
    await expectToStayOut(world, member);
  });

  test("if it could reach the leader before its removal, but the leader not it", async () => {
    const world = await startDurable(3, AUTO);
    const member = world.group.follower(1);
    world.restart(member);
    const { group: replica } = member.node;
    const receive = replica.message.bind(replica);
    replica.message = () => {};
    await world.group.clock.advance(5_000);
    await world.group.remove("follower2");
    replica.message = receive;
    await expectToStayOut(world, member);
  });

  test("if the node at its address does not ask", async () => {
    const world = await startDurable(3, AUTO);
    const asking = world.startNew("n4", { address: "http://other" });
    const other = world.startNew("n5", { autoJoin: false });
    Object.assign(asking.node.hello, { address: other.settings.address });
    await expectToStayOut(world, other);
    expect(world.group.leader.node.askingToJoin).toEqual([other.settings.address]);
  });
});
