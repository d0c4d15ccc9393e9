/** Whose report of a removal a node believes, and who decides between two sides. */
import { describe, expect, test } from "bun:test";
import { EPOCHS_KEPT } from "#core/contracts/protocol/group-record.ts";
import type { InspectedDisk } from "../../../simulation/world/inspected-disk.ts";
import type { Member } from "../../../support/in-process/memory-cluster.ts";
import { putAt } from "../../../support/in-process/writes.ts";
import { type DurableGroup, startDurable } from "./durable-group.ts";

const THREE = ["http://leader", "http://follower1", "http://follower2"];
const AUTO = { autoJoin: true, members: THREE };
/** Longer than a leader takes to ask the nodes in MEMBERS again. */
const LONG_MS = 35_000;

const priceAt = (member: Member) => member.service.readLocal("price")?.value;
const kindOf = ({ node }: Member) => node.standing.kind;
const ignoredBy = ({ service }: Member) => Object.keys(service.status().ignoredReports ?? {});

async function goAlone({ group }: DurableGroup, { service }: Member, others: readonly Member[]) {
  await group.outcome(service.promote({ force: true }));
  await group.outcome(service.configure({ writeQuorum: 0 }, { force: true }));
  for (const { settings } of others) await group.outcome(service.members.remove(settings.address));
  await group.outcome(putAt(service, "price", "alone"));
}

async function leaderAmong({ group }: DurableGroup, members: readonly Member[]): Promise<Member> {
  const leads = (member: Member) => member.running && member.node.group.leader?.open === true;
  await group.untilHolds(() => members.some(leads));
  return members.find(leads) as Member;
}

/** The last follower has gone on alone, and is switched off. So are the others. */
async function afterForce() {
  const world = await startDurable(3, AUTO);
  const survivor = world.group.follower(1);
  const old = [world.group.leader, world.group.follower(0)] as const;
  world.stop(...old);
  await goAlone(world, survivor, old);
  world.stop(survivor);
  async function startOld(): Promise<void> {
    for (const member of old) world.restart(member);
    await world.group.outcome(putAt((await leaderAmong(world, old)).service, "price", "live"));
    await world.group.clock.advance(1_000);
  }
  return { ...world, survivor, old, startOld };
}

describe("the copy from a restore drill", () => {
  /** The copy's address is the lowest, so that a rival leader would have to give way to it. */
  const DRILL = "http://copy";

  async function afterDrill() {
    const world = await startDurable(3, AUTO);
    const live = [...world.group.all];
    const copy = world.startNew("copy", { autoJoin: false });
    world.stop(...world.group.all);
    world.mount(copy, world.disk(live[2] as Member));
    world.restart(copy, { members: [DRILL] });
    await goAlone(world, copy, live.slice(0, 2));
    await world.elect(3);
    world.stop(copy);
    return { ...world, live, copy };
  }

  test.each([0, 2])("stops nothing while node %d leads, and is reported", async (at) => {
    const world = await afterDrill();
    const { group, live, copy } = world;
    const leader = live[at] as Member;
    for (const member of live) world.restart(member, { members: [...THREE, DRILL] });
    await leaderAmong(world, live);
    await group.outcome(leader.service.promote({ force: false }));
    world.restart(copy, { members: [...THREE, DRILL], autoJoin: true });
    await group.clock.advance(4 * LONG_MS);
    await group.outcome(putAt(leader.service, "price", "live"));
    expect(live.map(kindOf)).toEqual(["member", "member", "member"]);
    expect(ignoredBy(leader)).toEqual([DRILL]);
    expect(world.log.reasons("warn", "removal.ignored")).toEqual([expect.stringMatching(DRILL)]);
    world.stop(copy);
    await group.clock.advance(3 * LONG_MS);
    expect(ignoredBy(leader)).toEqual([]);
  });

  test("does not take the place of its original while that is down", async () => {
    const world = await afterDrill();
    const { group, live, copy } = world;
    // Only a node without a leader announces its address, so the copy gets a member to wait for.
    world.restart(copy);
    await group.untilLed();
    const second = world.startNew("second", { members: [DRILL, "http://second"] });
    await world.untilMembers(2);
    await group.outcome(copy.service.configure({ writeQuorum: 1 }));
    world.stop(copy, second);
    const running = live.slice(0, 2);
    for (const member of running) world.restart(member);
    const leader = await leaderAmong(world, running);
    world.restart(copy, { members: [...THREE, DRILL] });
    await group.clock.advance(LONG_MS);
    expect(running.map(kindOf)).toEqual(["member", "member"]);
    expect(leader.service.status().members).toEqual(THREE);
  });

  test("neither stops nor takes over nodes that start beside it", async () => {
    const world = await afterDrill();
    const { group, live, copy } = world;
    world.restart(copy, { members: [...THREE, DRILL] });
    for (const member of live) {
      world.restart(member, { members: [...THREE, DRILL] });
      await group.clock.advance(10_000);
      expect(kindOf(member)).toBe("member");
    }
    await group.outcome(putAt((await leaderAmong(world, live)).service, "other", "1"));
    expect(live.map(priceAt)).toEqual(["1", "1", "1"]);
    expect(world.log.events()).not.toContain("replica.rolled_back");
  });
});

test("a drill on copies of two members makes neither original look rolled back", async () => {
  const world = await startDurable(3, AUTO);
  const { group } = world;
  const live = [...group.all];
  const disks = live.slice(1).map((member) => world.disk(member).copy());
  await world.put("later", "1");
  await group.clock.advance(1_000);
  const copies = ["copy1", "copy2"].map((name) => world.startNew(name, { autoJoin: false }));
  const drilled = ["http://copy0", "http://copy1", "http://copy2"];
  world.stop(...group.all);
  for (const [at, copy] of copies.entries()) {
    world.mount(copy, disks[at] as InspectedDisk);
    world.restart(copy, { members: drilled });
  }
  const { service } = await leaderAmong(world, copies);
  await group.outcome(service.members.remove("http://copy0"));
  await group.outcome(putAt(service, "price", "drill"));
  await group.clock.advance(1_000);
  // The originals wait long enough for a leader to ask the copies.
  const members = [...THREE, "http://copy1", "http://copy2"];
  for (const member of live.slice(1)) {
    world.restart(member, { members, failoverMs: 60_000 });
    await group.clock.advance(10_000);
  }
  world.restart(live[0] as Member);
  await group.outcome(putAt((await leaderAmong(world, live)).service, "other", "1"));
  expect(live.map(priceAt)).toEqual(["1", "1", "1"]);
  expect(world.log.events()).not.toContain("replica.rolled_back");
});

describe("a node whose members have all been replaced", () => {
  test("waits for a person, whose command is in its warning", async () => {
    const world = await startDurable(3, AUTO);
    const { group } = world;
    const [away, ...others] = [group.follower(1), group.follower(0), group.leader];
    world.stop(away);
    await group.remove(away.settings.address);
    for (const name of ["n4", "n5"]) world.startNew(name);
    await world.untilMembers(4);
    for (const { settings } of others) await group.remove(settings.address);
    world.stop(...others);
    await world.untilMembers(2);
    world.restart(away, { members: ["http://n4", away.settings.address] });
    await group.clock.advance(LONG_MS);
    expect(away.service.status().ignoredReports?.["http://n4"]).toContain(
      "kvnode member add http://follower2 --node http://n4,http://n5.",
    );
    await world.add(away);
    await world.untilMembers(3);
    await group.clock.advance(1_000);
    expect(ignoredBy(away)).toEqual([]);
  });

  test("does not lead on an old copy from when it was alone", async () => {
    const world = await startDurable(1, { autoJoin: true });
    const { group } = world;
    const snapshot = world.disk(group.leader).copy();
    world.startNew("n2");
    await world.untilMembers(2);
    await group.remove("leader");
    await world.untilMembers(1);
    world.mount(group.leader, snapshot);
    await world.restartListening(group.leader, { members: ["http://leader", "http://n2"] });
    await group.clock.advance(10_000);
    expect(kindOf(group.leader)).toBe("rolled back");
  });
});

describe("with AUTO_JOIN, a removed node", () => {
  test.each([0, EPOCHS_KEPT + 1])(
    "keeps what it has led or confirmed since, after %d elections on the other side",
    async (elections) => {
      const world = await afterForce();
      const { group, survivor, old } = world;
      await world.startOld();
      world.stop(...old);
      world.restart(survivor);
      await group.untilLed();
      await world.elect(elections);
      for (const member of old) world.restart(member);
      await group.clock.advance(LONG_MS);
      for (const member of old) {
        expect(world.disk(member).read("price")?.value).toBe("live");
        expect(member.node.asksToJoin).toBe(false);
        expect(member.node.standing.advice).toMatchObject({
          reporter: "http://follower2",
          otherSide: ["http://follower2"],
          mustChoose: true,
        });
      }
      const { waiting, cannotJoin = {} } = survivor.service.status();
      expect(waiting).toEqual([]);
      expect(Object.values(cannotJoin)).toEqual(
        old.map(() => expect.stringContaining("you must choose a side")),
      );
      for (const [at, member] of old.entries()) {
        await world.add(member);
        await world.untilMembers(2 + at);
      }
      expect(old.map(priceAt)).toEqual(["alone", "alone"]);
    },
  );

  test("keeps its writes long after the old leader has forced only the quorum", async () => {
    const world = await startDurable(3, AUTO);
    const { group } = world;
    const [survivor, old] = [group.leader, [group.follower(0), group.follower(1)]];
    world.stop(...old);
    await goAlone(world, survivor, old);
    await world.elect(EPOCHS_KEPT + 2);
    world.stop(survivor);
    for (const member of old) world.restart(member);
    await group.outcome(putAt((await leaderAmong(world, old)).service, "price", "live"));
    world.restart(survivor);
    for (const member of old) world.restart(member);
    await group.clock.advance(LONG_MS);
    expect(old.map((member) => world.disk(member).read("price")?.value)).toEqual(["live", "live"]);
  });

  test("keeps writes that it has confirmed under its old leader", async () => {
    const world = await startDurable(3, AUTO);
    const { group } = world;
    const [survivor, old] = [group.follower(1), [group.leader, group.follower(0)]];
    world.stop(survivor);
    await world.put("price", "live");
    world.stop(...old);
    world.restart(survivor);
    await goAlone(world, survivor, old);
    for (const member of old) world.restart(member);
    await group.clock.advance(LONG_MS);
    expect(old.map(kindOf)).toEqual(["removed", "removed"]);
  });

  test("rejoins if all its writes precede the removal", async () => {
    const world = await afterForce();
    world.restart(world.survivor);
    for (const member of world.old) world.restart(member);
    await world.untilMembers(3);
    expect(world.old.map(priceAt)).toEqual(["alone", "alone"]);
  });

  test("rejoins if it was down during its removal and many elections", async () => {
    const world = await startDurable(3, AUTO);
    const away = world.group.follower(1);
    world.stop(away);
    await world.group.remove(away.settings.address);
    await world.elect(EPOCHS_KEPT + 1);
    world.restart(away);
    await world.untilMembers(3);
    expect(kindOf(away)).toBe("member");
  });

  test("is refused by the leader if it asks all the same", async () => {
    const world = await afterForce();
    const { group, survivor, old } = world;
    await world.startOld();
    world.stop(...old);
    world.restart(survivor);
    world.restart(old[0]);
    Object.defineProperty(old[0].node.group.roster, "awaitsChoice", { value: false });
    await group.clock.advance(LONG_MS);
    expect(world.log.reasons("warn", "member.refused")).toEqual([
      expect.stringContaining("kvnode member add http://leader --node http://follower2."),
    ]);
    expect(world.disk(old[0]).read("price")?.value).toBe("live");
  });

  test("refuses an automatic addition from before it went on, but not a person's", async () => {
    const world = await afterForce();
    const { group, survivor, old } = world;
    world.restart(survivor);
    world.restart(old[0]);
    old[0].node.group.message = ignoringLead(old[0]);
    await group.untilHolds(() => survivor.node.group.roster.members.length === 2);
    await group.clock.advance(1_000);
    world.stop(survivor);
    await world.startOld();
    world.restart(survivor);
    await group.clock.advance(LONG_MS);
    expect(world.disk(old[0]).read("price")?.value).toBe("live");
    expect(old[0].node.standing.advice).toMatchObject({ mustChoose: true });
    await world.add(old[0]);
    await world.untilMembers(2);
    expect(priceAt(old[0])).toBe("alone");
  });

  function ignoringLead({ node: { group } }: Member): typeof group.message {
    const receive = group.message.bind(group);
    return (link, address, message) => {
      if (message.type !== "lead") receive(link, address, message);
    };
  }
});

test("a voter that has heard of its removal keeps its advice while its side leads", async () => {
  const world = await startDurable(5, { members: undefined });
  const { group } = world;
  const [survivor, voter] = [group.follower(3), group.follower(2)];
  const old = group.all.filter((member) => member !== survivor);
  world.stop(...old);
  await goAlone(world, survivor, old);
  world.restart(voter);
  await group.clock.advance(1_000);
  world.stop(survivor);
  const others = old.filter((member) => member !== voter);
  for (const member of others) world.restart(member);
  await leaderAmong(world, others);
  await group.clock.advance(10_000);
  expect(voter.node.standing.advice).toMatchObject({ reporter: survivor.settings.address });
  world.restart(voter);
  await group.untilHolds(() => voter.service.readiness().ready);
});
