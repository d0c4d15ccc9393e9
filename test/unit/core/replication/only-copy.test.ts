/** No mistake with volumes makes a node, or its advice, destroy the only copy of a write. */
import { describe, expect, test } from "bun:test";
import { EPOCHS_KEPT } from "#core/contracts/protocol/group-record.ts";
import { kvErrorOf } from "../../../support/checks/kv-error.ts";
import type { Member } from "../../../support/in-process/memory-cluster.ts";
import { putAt } from "../../../support/in-process/writes.ts";
import { type DurableGroup, startDurable } from "./durable-group.ts";

const AUTO = { autoJoin: true };
const THREE = ["http://leader", "http://follower1", "http://follower2"];
const SAVED_PRICE = '{"key":"price","value":1}\n';

const priceAt = (member: Member) => member.service.readLocal("price")?.value;
const filesOf = ({ disk }: DurableGroup, member: Member) => [...disk(member).files.values()];

function adviceOf({ service }: Member) {
  const readiness = service.readiness();
  return readiness.ready ? undefined : { reason: readiness.reason, ...readiness.cause };
}

/** Expects the advice to back this node up, and then to empty it. */
function expectBackupFirst(member: Member): void {
  const { address } = member.settings;
  expect(adviceOf(member)).toMatchObject({ backUp: address, empty: address });
  expect(adviceOf(member)?.reason).toMatch(`backup --stale --node ${address} `);
  expect(adviceOf(member)?.reason).toMatch(/backup --stale.*lost-writes.*an empty DATA_DIR/);
}

/** The last follower goes on alone by force. The others are stopped. */
async function afterForce({ removes = true } = {}) {
  const world = await startDurable(3);
  const { group } = world;
  const survivor = group.follower(1);
  const old = [group.leader, group.follower(0)] as const;
  world.stop(...old);
  await group.outcome(survivor.service.promote({ force: true }));
  await group.outcome(survivor.service.configure({ writeQuorum: 0 }, { force: true }));
  for (const { settings } of removes ? old : []) await group.remove(settings.address);
  await world.put("price", "2");
  return { ...world, survivor, old };
}

describe("a node that can't tell which of its writes are lost", () => {
  test("saves all its data if it was rolled back", async () => {
    const world = await startDurable(3);
    const member = world.group.follower(1);
    const snapshot = world.disk(member).copy();
    await world.put("price", "2");
    await world.elect(EPOCHS_KEPT + 1);
    await world.group.clock.advance(1_000);
    world.mount(member, snapshot);
    world.restart(member);
    await world.untilMembers(3);
    expect([priceAt(member), filesOf(world, member)]).toEqual(["2", [SAVED_PRICE]]);
  });

  test("saves each state once, however often it starts from it", async () => {
    const world = await startDurable(3);
    const member = world.group.follower(1);
    const older = world.disk(member).copy();
    await world.put("price", "2");
    await world.group.clock.advance(1_000);
    const newer = world.disk(member).copy();
    await world.put("price", "3");
    await world.elect(EPOCHS_KEPT + 1);
    const counts: number[] = [];
    for (const snapshot of [older, older, newer, older]) {
      await world.group.clock.advance(1_000);
      const { files } = world.disk(member);
      world.mount(member, snapshot);
      const disk = world.disk(member);
      for (const [name, text] of files) disk.files.set(name, text);
      // Finding the earlier file needs no room.
      disk.refusesFiles = snapshot === older && files.size > 0;
      world.restart(member);
      await world.untilMembers(3);
      counts.push(disk.files.size);
      const named = [...disk.files.keys()].at(snapshot === older ? 0 : 1);
      expect(member.service.status().possibleLoss?.join()).toContain(`${named}`);
    }
    expect(counts).toEqual([1, 1, 2, 2]);
  });

  test("does not take the file of an earlier group for its own", async () => {
    const files = new Map<string, string>();
    for (const price of ["7", "8"]) {
      const world = await startDurable(3);
      const member = world.group.follower(1);
      await world.put("price", price);
      await world.group.clock.advance(1_000);
      const snapshot = world.disk(member).copy();
      await world.put("price", "2");
      await world.elect(EPOCHS_KEPT + 1);
      await world.group.clock.advance(1_000);
      world.mount(member, snapshot);
      for (const [name, text] of files) world.disk(member).files.set(name, text);
      world.restart(member);
      await world.untilMembers(3);
      for (const [name, text] of world.disk(member).files) files.set(name, text);
    }
    expect([...files.values()].map((text) => JSON.parse(text).value)).toEqual([7, 8]);
  });

  test("saves all its data if it is older than a forced election", async () => {
    const world = await afterForce({ removes: false });
    world.restart(world.old[0]);
    await world.untilMembers(3);
    await world.group.outcome(world.survivor.service.configure({ writeQuorum: 1 }));
    await world.group.clock.advance(1_000);
    await world.elect(EPOCHS_KEPT + 1);
    world.restart(world.old[1]);
    await world.untilMembers(3);
    expect([priceAt(world.old[1]), filesOf(world, world.old[1])]).toEqual(["2", [SAVED_PRICE]]);
  });

  test("saves nothing if it has only lagged", async () => {
    const world = await startDurable(3);
    const member = world.group.follower(1);
    world.stop(member);
    await world.put("price", "2");
    await world.elect(EPOCHS_KEPT + 1);
    world.restart(member);
    await world.untilMembers(3);
    expect([priceAt(member), filesOf(world, member)]).toEqual(["2", []]);
    expect(member.service.status().possibleLoss).toEqual([]);
  });

  test("saves a write that was acknowledged just before a forced election", async () => {
    const world = await startDurable(3, { failoverMs: undefined, defaultQuorum: false });
    const { group } = world;
    const [survivor, holder] = [group.follower(0), group.follower(1)];
    world.stop(survivor);
    await world.put("last", "7");
    world.stop(group.leader, holder);
    const { commitWatermark = 0 } = world.disk(holder).recordOf(0) ?? {};
    expect(commitWatermark).toBeLessThan(world.disk(holder).read("last")?.sequence ?? 0);
    world.restart(survivor);
    await group.outcome(survivor.service.promote({ force: true }));
    world.restart(holder);
    await world.untilMembers(3);
    expect(filesOf(world, holder)).toEqual(['{"key":"last","value":7}\n']);
  });

  test("keeps its data without room, says what to do, and lets others join first", async () => {
    const world = await startDurable(3, AUTO);
    const { group } = world;
    const old = group.follower(1);
    await group.remove("follower2");
    await world.elect(EPOCHS_KEPT + 1);
    world.disk(old).refusesFiles = true;
    world.restart(old);
    await group.clock.advance(5_000);
    expect(old.node.standing.kind).toBe("returning");
    expectBackupFirst(old);
    expect(group.leading.service.status().refusals?.[old.settings.address]).toContain("its /ready");
    world.startNew("n4");
    await group.untilHolds(() => group.roles().includes("n4:voter"));
    expect(world.disk(old).read("price")?.value).toBe("1");
    world.disk(old).refusesFiles = false;
    await world.untilMembers(4);
    expect(filesOf(world, old)).toEqual([SAVED_PRICE]);
  });
});

describe("the old volume of a removed node", () => {
  /** A single node has grown, shrunk, and gone back to its snapshot. */
  async function afterRestore(elections: number) {
    const world = await startDurable(1, AUTO);
    const { group } = world;
    const snapshot = world.disk(group.leader).copy();
    const old = world.startNew("n2");
    await world.untilMembers(2);
    await world.elect(elections);
    await group.outcome(group.leader.service.promote({ force: false }));
    await group.remove("n2");
    world.stop(old);
    world.mount(group.leader, snapshot);
    world.restart(group.leader);
    await group.untilLed();
    await world.put("price", "live");
    return { ...world, old };
  }

  test.each([2, EPOCHS_KEPT + 2])(
    "leaves a restored node alone after %d elections",
    async (count) => {
      const world = await afterRestore(count);
      const { group, old } = world;
      world.restart(old);
      await group.clock.advance(10_000);
      expect([adviceOf(group.leader), priceAt(group.leader)]).toEqual([undefined, "live"]);
      expectBackupFirst(old);
      expect(group.leader.service.status().cannotJoin?.["http://n2"]).toContain("backup --stale");
    },
  );

  test("does not win an election of a restored group that still lists it", async () => {
    const world = await startDurable(3);
    const { group } = world;
    const kept = [group.leader, group.follower(0)];
    const snapshots = kept.map((member) => world.disk(member).copy());
    await world.elect(4);
    await group.outcome(group.leader.service.promote({ force: false }));
    await group.remove("follower2");
    world.stop(...group.all);
    for (const [at, snapshot] of snapshots.entries()) world.mount(kept[at] as Member, snapshot);
    for (const member of kept) world.restart(member);
    await group.untilLed();
    await world.put("price", "live");
    await group.clock.advance(1_000);
    world.restart(group.follower(1));
    await group.clock.advance(10_000);
    await world.elect(2);
    await world.untilMembers(3);
    expect(group.all.map(priceAt)).toEqual(["live", "live", "live"]);
  });
});

describe("after a forced promotion", () => {
  async function withTwoLeaders() {
    const world = await afterForce();
    const { group, survivor, old } = world;
    group.stall(1);
    for (const member of old) world.restart(member);
    await group.untilHolds(() => old.some((member) => member.node.group.leader?.open));
    const rival = old.find((member) => member.node.group.leader) as Member;
    await group.outcome(putAt(rival.service, "aside", "1"));
    return { ...world, rival, survivor };
  }

  test("the removed majority stops leading, reports the loss, and later saves it", async () => {
    const world = await withTwoLeaders();
    const { group, survivor, old, rival } = world;
    group.resume(1);
    await group.clock.advance(10_000);
    expect(old.map(({ node }) => node.standing.kind)).toEqual(["removed", "removed"]);
    expect(group.leading).toBe(survivor);
    expect(rival.service.status().possibleLoss.join()).toContain("has led");
    await world.add(rival);
    await world.untilMembers(2);
    expect([priceAt(rival), filesOf(world, rival)]).toEqual(["2", ['{"key":"aside","value":1}\n']]);
  });

  test("sides that have removed each other both continue, and refuse to be joined", async () => {
    const world = await withTwoLeaders();
    const { group, survivor, rival } = world;
    await group.outcome(rival.service.members.remove(survivor.settings.address));
    group.resume(1);
    world.restart(survivor, { members: THREE });
    await group.clock.advance(40_000);
    for (const { service } of [survivor, rival]) await group.outcome(putAt(service, "a", "1"));
    const adding = survivor.service.members.add(rival.settings.address, { readOnly: false });
    expect((await kvErrorOf(() => group.outcome(adding))).message).toContain("backup --stale");
  });
});

test("with AUTO_JOIN, empty nodes wait for every node in MEMBERS", async () => {
  const world = await startDurable(3, { ...AUTO, members: THREE });
  const { group } = world;
  const emptied = [group.leader, group.follower(0)];
  world.stop(...group.all);
  for (const member of emptied) world.erase(member);
  for (const member of emptied) world.restart(member);
  await group.clock.advance(20_000);
  expect(group.leader.node.standing.kind).toBe("waiting to found");
  expect(adviceOf(group.leader)?.waitsFor).toEqual(["http://follower2"]);
  expect(adviceOf(group.leader)?.reason).toMatch(/only if it holds no data.*replicaCount/);
  world.restart(group.follower(1));
  await group.outcome(group.follower(1).service.promote({ force: true }));
  await world.untilMembers(3);
  expect(group.all.map(priceAt)).toEqual(["1", "1", "1"]);
});

describe("a member that an earlier group has left behind", () => {
  async function afterRebuild(voters: number) {
    const world = await startDurable(voters);
    const { group } = world;
    const members = [...group.all];
    const forgotten = world.startNew("n9");
    await world.add(forgotten);
    await world.untilMembers(voters + 1);
    world.stop(...group.all);
    for (const member of members) world.erase(member);
    for (const member of members) world.restart(member);
    await group.untilLed();
    await world.put("price", "new");
    world.restart(forgotten);
    await group.clock.advance(8_000);
    return { ...world, forgotten, members };
  }

  test("does not stop a group that can fail over, even while its nodes restart", async () => {
    const world = await afterRebuild(3);
    const members = [...THREE, "http://n9"];
    for (const member of world.members) {
      world.restart(member, { members });
      await world.group.clock.advance(5_000);
    }
    await world.put("price", "newer");
    expect(world.log.events()).not.toContain("group.duplicate");
    expectBackupFirst(world.forgotten);
  });

  test("stops a single node, which is told how to keep either group", async () => {
    const { group } = await afterRebuild(1);
    expect(group.leader.node.standing.kind).toBe("second group");
    expect(adviceOf(group.leader)?.reason).toMatch(
      /may be the wrong one.*keep this.*keep the other/,
    );
    expectBackupFirst(group.leader);
  });
});

describe("a starting member", () => {
  test("learns of its removal at once", async () => {
    const world = await startDurable(3);
    const member = world.group.follower(1);
    world.stop(member);
    await world.group.remove("http://follower2");
    world.restart(member);
    await world.group.clock.advance(100);
    expect(member.node.standing.kind).toBe("removed");
  });

  test.each([
    ["another node names a leader", 1],
    ["no node names a leader", 2],
  ])("serves no default read from its own data if %s", async (_, stopped) => {
    const world = await startDurable(3, { failoverMs: undefined });
    const { group } = world;
    const member = group.follower(1);
    world.stop(member, ...(stopped === 2 ? [group.leader] : []));
    // Nobody reaches the node, which can still dial the others.
    member.create({}, () => () => ({ message() {}, closed() {} }));
    world.run(member);
    await group.clock.advance(5_000);
    expect(member.node.group.barriers.request(() => {})).toBe("behind");
  });
});

test("a node on another member's directory says so", async () => {
  const world = await startDurable(2);
  const { group } = world;
  const added = world.startNew("n3");
  await world.add(added);
  await world.untilMembers(3);
  world.mount(added, world.disk(group.follower(0)));
  world.restart(added);
  expect(adviceOf(added)?.reason).toContain("data directory of the member http://follower1");
  expectBackupFirst(added);
});
