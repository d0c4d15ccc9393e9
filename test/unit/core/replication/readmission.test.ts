/** A removed member is added again with its old data. */
import { describe, expect, spyOn, test } from "bun:test";
import { EPOCHS_KEPT, type GroupRecord } from "#core/contracts/protocol/group-record.ts";
import type { LeadMessage } from "#core/contracts/protocol/messages.ts";
import { transactionOf } from "#core/contracts/requests/transaction.ts";
import { FLUSH_KEY, Flushes } from "#core/entries/flush-entry.ts";
import { CHUNKED_ABOVE } from "#core/entries/formats/chunks.ts";
import type { Link } from "#core/links/network.ts";
import type { NodeSettings } from "#core/replication/options.ts";
import { areForcedApart, canDetectLosses } from "#core/replication/rollback/history.ts";
import { followWatch } from "../../../support/checks/follow-watch.ts";
import { kvErrorOf } from "../../../support/checks/kv-error.ts";
import type { Member } from "../../../support/in-process/memory-cluster.ts";
import { deleteAt } from "../../../support/in-process/writes.ts";
import { Changing } from "./changing-cluster.ts";
import { type DurableGroup, startDurable } from "./durable-group.ts";

/** The last follower was removed, and the price has changed since. */
async function afterRemoval(settings: Partial<NodeSettings> = {}) {
  const world = await startDurable(3, settings);
  const old = world.group.follower(1);
  await world.group.remove("follower2");
  await world.put("price", "2");
  await world.group.clock.advance(1_000);
  return { ...world, old };
}

/** Only the old node has the acknowledged write `lost`, and what `writeMore` adds. */
async function afterLoss({ writeMore = (_: DurableGroup) => {}, isRemoved = true } = {}) {
  const world = await startDurable(3, { failoverMs: undefined, defaultQuorum: false });
  const { group, stop, restart } = world;
  const [survivor, old] = [group.follower(0), group.follower(1)];
  stop(survivor);
  await world.put("lost", "7");
  writeMore(world);
  await group.clock.advance(1_000);
  stop(group.leader, old);
  restart(survivor);
  await group.outcome(survivor.service.promote({ force: true }));
  await group.outcome(survivor.service.configure({ writeQuorum: 0 }, { force: true }));
  if (isRemoved) await group.remove("http://follower2");
  restart(old);
  return { ...world, old };
}

const priceOnDisk = ({ disk }: DurableGroup, member: Member) => disk(member).read("price")?.value;

/** Calls `act` right after the commit that empties the disk. */
function onceEmptied({ disk }: DurableGroup, member: Member, act: () => void): void {
  const own = disk(member);
  const keep = own.keep.bind(own);
  own.keep = (changes) => {
    keep(changes);
    if (!own.empty) return;
    own.keep = keep;
    act();
  };
}

test("a busy member stores its removal if that arrives together with `leave`", async () => {
  const world = await startDurable(3);
  const old = world.group.follower(1);
  const busy = old.node.group;
  const unread: Parameters<typeof busy.message>[] = [];
  const message = spyOn(busy, "message").mockImplementation((...args) => void unread.push(args));
  const linkClosed = spyOn(busy, "linkClosed").mockImplementation((...args) => {
    message.mockRestore();
    linkClosed.mockRestore();
    for (const one of unread) busy.message(...one);
    return busy.linkClosed(...args);
  });
  await world.group.remove("follower2");
  await world.group.clock.advance(10);
  expect(unread).not.toBeEmpty();
  expect(busy.roster.recorded?.members).toHaveLength(2);
  expect(busy.follower.leadership).toBeUndefined();
});

describe("a removed member that is added again", () => {
  test.each(["running", "restarted"])("has only the group's data, and votes (%s)", async (how) => {
    const world = await afterRemoval();
    const { group, old } = world;
    const { incarnation } = old.node.group.record;
    if (how === "restarted") world.restart(old);
    await world.add(old);
    await world.untilMembers(3);
    expect(old.service.readLocal("price")?.value).toBe("2");
    expect(old.node.group.record.slot).toBe(3);
    expect(old.node.group.record.incarnation).not.toBe(incarnation);
    expect(old.service.status()).toMatchObject({ removed: false, possibleLoss: [] });
    world.stop(group.leader);
    await group.untilLed();
    await world.put("price", "3");
  });

  test("gives an open watch only tokens from which another member can resume", async () => {
    const world = await startDurable(3);
    const old = world.group.follower(1);
    const { events } = followWatch(old.service.watch({ prefix: "", after: undefined }));
    await world.group.remove("follower2");
    await world.add(old);
    await world.untilMembers(3);
    expect(events.map(({ type }) => type)).toContain("reset");
    for (const { token } of events) {
      expect(() => world.group.leader.service.watch({ prefix: "", after: token })).not.toThrow();
    }
  });

  test.each(["dump", "local backup"])("keeps large strings in a running %s", async (kind) => {
    const world = await startDurable(3);
    const { group } = world;
    const old = group.follower(1);
    const large = { key: "large", value: "x".repeat(CHUNKED_ABOVE + 1), bytesMax: 1_000_000 };
    const append = () => group.leader.service.execute(transactionOf({ do: "append", ...large }));
    await group.outcome(append());
    await group.outcome(append());
    await world.put("first", "1");
    await group.clock.advance(1_000);
    const entries = kind === "dump" ? old.service.entries() : old.service.rescue()?.entries;
    const rest = Iterator.from(entries ?? []);
    const read = [rest.next().value];
    await group.remove("follower2");
    onceEmptied(world, old, () => read.push(...rest));
    await world.add(old);
    await world.untilMembers(3);
    expect(read.findLast((entry) => entry?.key === "large")?.value).toBe(large.value.repeat(2));
  });

  test("revives no key whose tombstone was purged while it was away", async () => {
    const world = await afterRemoval();
    const { group, old } = world;
    await group.outcome(deleteAt(group.leader.service, "price"));
    await group.untilHolds(() => group.leader.service.status().tombstones === 0);
    await world.add(old);
    await world.untilMembers(3);
    expect(priceOnDisk(world, old)).toBeUndefined();
  });

  test("need not know of its removal, or of the elections since", async () => {
    const world = await startDurable(3);
    const old = world.group.follower(1);
    world.stop(old);
    await world.group.remove("http://follower2");
    await world.elect(EPOCHS_KEPT - 1);
    await world.put("price", "2");
    old.create();
    await world.add(old);
    await world.untilMembers(3);
    expect(priceOnDisk(world, old)).toBe("2");
  });

  test("saves all its data if too many elections have passed to tell what is lost", async () => {
    const world = await afterRemoval();
    await world.elect(EPOCHS_KEPT + 1);
    await world.add(world.old);
    await world.untilMembers(3);
    expect(priceOnDisk(world, world.old)).toBe("2");
    expect([...world.disk(world.old).files.values()]).toEqual(['{"key":"price","value":1}\n']);
    expect(world.old.service.status().possibleLoss.join()).toContain("a separate, empty node");
  });

  test("returns although it has voted in a later epoch than its leader's", async () => {
    const world = await afterRemoval();
    const disk = world.disk(world.old);
    world.stop(world.old);
    const record = disk.recordOf(0) as GroupRecord;
    disk.keep([{ group: 0, record: { ...record, promised: record.promised + 100 } }]);
    world.restart(world.old);
    await world.add(world.old);
    await world.untilMembers(3);
    expect(priceOnDisk(world, world.old)).toBe("2");
  });

  test("may change between voter and read-only member, any number of times", async () => {
    const world = await afterRemoval();
    for (const role of ["read-only", "voter", "read-only"]) {
      await world.add(world.old, role === "read-only");
      await world.untilMembers(3);
      expect(world.group.roles()).toEndWith(`follower2:${role}`);
      await world.group.remove("follower2");
      await world.group.clock.advance(1_000);
    }
    expect(world.log.events().filter((event) => event === "member.removed")).toHaveLength(4);
  });

  test("keeps its data until its admission has committed", async () => {
    const world = await afterRemoval({ failoverMs: undefined });
    const { group, old } = world;
    group.stall(0);
    expect((await kvErrorOf(() => world.add(old))).outcome).toBe("indeterminate");
    expect(priceOnDisk(world, old)).toBe("1");
    group.resume(0);
    await world.untilMembers(3);
    expect(priceOnDisk(world, old)).toBe("2");
  });

  test("saves and reports the writes that the group has lost, before it drops them", async () => {
    const world = await afterLoss();
    const { old } = world;
    const disk = world.disk(old);
    disk.refusesFiles = true;
    await world.add(old);
    await world.group.clock.advance(5_000);
    expect(world.log.events()).toContain("lost_writes.unsaved");
    expect(disk.read("lost")?.value).toBe("7");
    world.restart(old);
    await world.group.clock.advance(5_000);
    disk.refusesFiles = false;
    await world.untilMembers(3);
    expect(disk.read("lost")).toBeUndefined();
    expect([...disk.files.values()]).toEqual(['{"key":"lost","value":7}\n']);
    expect(old.service.status().possibleLoss?.join()).toContain("lost-writes-");
  });

  test.each([true, false])("saves a lost flush as deletes (removed: %p)", async (isRemoved) => {
    // Only a request starts the sweep, so both keys stay hidden.
    const flushEntry = { key: FLUSH_KEY, value: Flushes.format([""], undefined) };
    const writeMore = ({ group }: DurableGroup) =>
      void group.leading.node.group.leader?.proposer.propose([flushEntry], undefined);
    const world = await afterLoss({ writeMore, isRemoved });
    const disk = world.disk(world.old);
    expect(disk.read("lost")?.value).toBe("7");
    if (isRemoved) await world.add(world.old);
    await world.untilMembers(3);
    // A member can see that the group never had `lost`, and needs no delete for it.
    const keys = isRemoved ? ["price", "lost"] : ["price"];
    const lines = keys.map((key) => `{"key":"${key}","deleted":true}\n`);
    expect([...disk.files.values()]).toEqual([lines.join("")]);
  });

  test("loses nothing while its disk is full, and goes on afterward", async () => {
    const world = await afterRemoval();
    const { conditions } = world.disk(world.old);
    conditions.full = true;
    await world.add(world.old);
    await world.group.clock.advance(5_000);
    expect(priceOnDisk(world, world.old)).toBe("1");
    world.restart(world.old);
    conditions.full = false;
    await world.untilMembers(3);
    expect(priceOnDisk(world, world.old)).toBe("2");
  });

  test("founds no group and keeps its vote if it crashes right after it was emptied", async () => {
    const world = await afterRemoval();
    const { group, old } = world;
    const { promised } = group.leader.node.group.record;
    const disk = world.disk(old);
    onceEmptied(world, old, () => group.stall(1));
    await world.add(old);
    await group.untilHolds(() => disk.empty);
    world.stop(group.leader, group.follower(0));
    world.restart(old, { role: "leader", followers: [], writeQuorum: 0 });
    await group.clock.advance(20_000);
    expect(old.service.status().blank).toBe(true);
    expect(old.node.group.record.promised).toBe(promised);
    expect(disk.sizeOf(0)).toBe(0);
  });
});

describe("a node keeps its data", () => {
  async function refusalOf(world: DurableGroup, member: Member) {
    const before = world.group.roles();
    const { code, message } = await kvErrorOf(() => world.add(member));
    await world.group.clock.advance(3_000);
    expect([code, world.group.roles()]).toEqual(["cannot_join", before]);
    expect(priceOnDisk(world, member)).toBe("1");
    return message;
  }

  test("if its release is too old", async () => {
    const world = await afterRemoval();
    Object.assign(world.old.node.hello, { featureLevelMax: 7 });
    expect(await refusalOf(world, world.old)).toContain("runs a release before 1.0.0-rc.3");
  });

  test("if it is added under another name than its address", async () => {
    const world = await afterRemoval();
    Object.assign(world.old.node.hello, { address: "http://real" });
    expect(await refusalOf(world, world.old)).toContain("add it under that address");
  });

  test("if it has the directory of a current member", async () => {
    const world = await startDurable(3);
    const copy = world.startNew("copy");
    world.stop(copy);
    world.disk(world.group.follower(0)).copy(world.disk(copy));
    copy.create();
    expect(await refusalOf(world, copy)).toContain("holds old data of this group; check the URL");
  });

  test("in memory, which a restart empties", async () => {
    const group = await Changing.start(3);
    await group.remove("follower2");
    await group.clock.advance(1_000);
    const adding = group.leader.service.members.add("http://follower2", { readOnly: false });
    expect((await kvErrorOf(() => group.outcome(adding))).message).toContain("restart it first");
  });

  /** The `lead` that adds the removed node again, except for these changes. */
  function leadWith({ group }: DurableGroup, member: object, change: Partial<LeadMessage>) {
    const { record, roster } = group.leader.node.group;
    const membership = roster.recorded as NonNullable<LeadMessage["membership"]>;
    const added = { slot: 3, address: "http://follower2", name: "", role: "joining", ...member };
    return {
      ...{ type: "lead", group: 0, copy: 0, slot: 3, sharedUpTo: 0, forcedEpoch: 0 },
      ...{ epoch: record.promised, identity: record.identity },
      membership: { ...membership, nextSlot: 4, members: [...membership.members, added] },
      ...change,
    } as LeadMessage;
  }

  const foreign = { groupId: "other", members: [], firstQuorum: 1 };
  test.each([
    ["unless it is added", {}, {}, undefined],
    ["if another new member's name resolves to it", { address: "http://new" }, {}, "1"],
    ["if it is started in the place of a voter", { role: "voter" }, {}, "1"],
    ["if the leader is of another group", {}, { identity: foreign }, "1"],
  ])("when a leader dials it, %s", async (_, member, change, price) => {
    const world = await afterRemoval();
    const link = { send: () => 0, close() {} } as unknown as Link;
    world.old.node.group.message(link, "http://leader", leadWith(world, member, change));
    await world.group.clock.advance(1_000);
    expect(priceOnDisk(world, world.old)).toBe(price);
  });
});

test.each([
  ["the election took all of its committed writes", 10, true],
  ["the sources may have had a gap at one of them", 11, false],
  ["it has committed more than any source held", 13, true],
])("whether a history shows all losses if %s", (_, commitWatermark, shows) => {
  const newer = { epoch: 2, history: [{ epoch: 1, complete: 10, last: 12 }] };
  expect(canDetectLosses({ epoch: 1, history: [], commitWatermark }, newer)).toBe(shows);
});

test.each([
  ["the group had abandoned it before", 2, [1, 3], false],
  ["it came later", 4, [1, 3, 4], true],
  ["the newer state derives from it instead of the older", 2, [1, 2], true],
])("whether a forced epoch separates two states if %s", (_, forcedEpoch, ended, isApart) => {
  const historyOf = (epochs: number[]) => epochs.map((epoch) => ({ epoch, complete: 1, last: 1 }));
  const older = { epoch: 3, history: historyOf([1]), forcedEpoch };
  expect(areForcedApart(older, { epoch: 5, history: historyOf(ended), forcedEpoch })).toBe(isApart);
});
