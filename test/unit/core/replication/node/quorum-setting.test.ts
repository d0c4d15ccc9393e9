/** Restarts with another WRITE_QUORUM, and what `kvnode status` says meanwhile. */
import { describe, expect, test } from "bun:test";
import type { NodeSettings } from "#core/replication/options.ts";
import { groupOf } from "#server/diagnosis/group.ts";
import { pendingQuorumNotes } from "#server/diagnosis/pending-quorum.ts";
import { readinessFields, statusFields } from "#server/http/admin/status.ts";
import type { Member } from "../../../../support/in-process/memory-cluster.ts";
import { VirtualDisks } from "../../../../support/in-process/virtual-disks.ts";
import { recordedLog } from "../../../../support/stand-ins/recorded-log.ts";
import { Changing } from "../changing-cluster.ts";

const MANUAL = { failoverMs: undefined };

/** Starts three voters with disks and WRITE_QUORUM=1. */
async function start(settings: Partial<NodeSettings> = {}) {
  const disks = new VirtualDisks();
  const { createStorage } = disks;
  const { logger, reasons } = recordedLog();
  const explicit = { defaultQuorum: false, ...settings };
  const group = await Changing.start(3, explicit, { createStorage, logger });
  await group.outcome(group.write("key", "1"));
  const settle = async () => {
    await group.untilLed();
    await group.clock.advance(1_500);
  };
  return {
    group,
    disks,
    settle,
    warnings: (event: string) => reasons("warn", event),
    quorum: () => group.leading.service.config().writeQuorum,
    pending: () => group.all.map((one) => one.running && one.service.status().pendingQuorum),
    async restart(member: Member, change: Partial<NodeSettings> = {}) {
      Object.assign(member.settings, change);
      member.restart();
      await settle();
    },
    async promote(member: Member) {
      await group.outcome(member.service.promote({ force: false }));
      await settle();
    },
    set: (writeQuorum: number) => group.outcome(group.leading.service.configure({ writeQuorum })),
  };
}

type World = Awaited<ReturnType<typeof start>>;

function notesOf({ all }: Changing): string[] {
  const seen = all
    .filter(({ running }) => running)
    .map(({ service, settings: { address } }) => {
      const status = {
        ...statusFields(service.status(), address),
        ...readinessFields(service.readiness()),
      };
      return { address, url: address, status };
    });
  const notes = pendingQuorumNotes(groupOf(seen[0], seen), {});
  return notes.map(({ message, commands }) => [message, ...commands].join(" "));
}

describe("a changed WRITE_QUORUM", () => {
  test("applies as soon as the followers are back, when all nodes restart", async () => {
    const { group, quorum, pending, settle, warnings } = await start(MANUAL);
    for (const writeQuorum of [2, 0, 1]) {
      for (const member of group.all) member.stop();
      for (const member of group.all) member.start({ writeQuorum });
      await group.untilHolds(() => group.synced === 2);
      await group.clock.advance(50);
      expect(quorum()).toBe(writeQuorum);
      await settle();
      expect(pending()).toEqual([undefined, undefined, undefined]);
    }
    expect(warnings("settings.differ")).toEqual([]);
    expect(group.leader.service.status().possibleLoss).toEqual([]);
  });

  test("applies once, in a rolling restart of all nodes", async () => {
    const { group, restart, promote, set, quorum, pending } = await start();
    for (const member of group.all.toReversed()) await restart(member, { writeQuorum: 2 });
    expect(quorum()).toBe(2);
    expect(pending()).toEqual([undefined, undefined, undefined]);
    await set(1);
    for (const member of group.all) {
      await restart(member);
      await promote(member);
      expect(quorum()).toBe(1);
    }
  });

  test.each([
    [1, 2],
    [2, 1],
  ])("waits for the followers, also across restarts, from %d to %d", async (from, to) => {
    const { group, quorum, pending, settle, warnings } = await start({
      ...MANUAL,
      writeQuorum: from,
    });
    group.follower(1).stop();
    group.leader.restart({ writeQuorum: to });
    await group.clock.advance(1_000);
    group.leader.restart({ writeQuorum: to });
    await group.clock.advance(6_000);
    expect([quorum(), pending()[0]]).toEqual([from, to]);
    expect(warnings("quorum.pending").at(-1)).toContain("until this node leads with 2 followers");
    expect(notesOf(group)).toEqual([
      `warning: WRITE_QUORUM=${to} is pending on node "leader", and the write quorum is still ` +
        `${from}. The change needs 2 followers: start http://follower2. To cancel the change: ` +
        `kvnode quorum ${from} --node http://leader`,
    ]);
    group.follower(1).start();
    await settle();
    await settle();
    expect([quorum(), pending()[0]]).toEqual([to, undefined]);
  });

  test("applies if the election gives the last decision a new version", async () => {
    const { group, set, settle, quorum, warnings } = await start(MANUAL);
    // Without this follower, the higher quorum stays uncommitted.
    group.follower(1).stop();
    await set(2);
    group.leader.restart({ writeQuorum: 0 });
    group.follower(1).start();
    await settle();
    expect([quorum(), warnings("settings.differ")]).toEqual([0, []]);
  });

  test("applies if the setting was unset before, and stays if it is unset again", async () => {
    const { group, restart, quorum, warnings } = await start({ ...MANUAL, defaultQuorum: true });
    await restart(group.leader, { writeQuorum: 2, defaultQuorum: false });
    await restart(group.leader, { writeQuorum: 1, defaultQuorum: true });
    expect([quorum(), group.list().defaultQuorum]).toEqual([2, false]);
    expect(warnings("settings.differ")).toEqual([]);
  });

  test.each(["is empty", "is upgraded"])("is only recorded if the node %s", async (state) => {
    const { group, disks, restart, settle, quorum, warnings } = await start(MANUAL);
    const record = { ...group.leader.node.group.record, quorumSetting: undefined };
    group.leader.stop();
    if (state === "is empty") disks.delete("leader");
    else group.createStorage("leader").commit([{ group: 0, record }]);
    group.leader.start({ writeQuorum: 2 });
    await settle();
    expect(quorum()).toBe(1);
    expect(warnings("settings.differ")).toEqual([expect.stringContaining("run kvnode quorum 2")]);
    await restart(group.leader, { writeQuorum: 2 });
    expect(quorum()).toBe(1);
    await restart(group.leader, { writeQuorum: 0 });
    expect(quorum()).toBe(0);
  });

  test("stays pending if the group has too few members for it", async () => {
    const { group, restart, promote, quorum } = await start();
    await restart(group.follower(0), { writeQuorum: 3 });
    await promote(group.follower(0));
    expect(quorum()).toBe(1);
    expect(notesOf(group)[0]).toContain("The group has only 2 voting followers");
  });
});

describe("a pending change", () => {
  type Event = [string, (world: World) => Promise<unknown>];

  /** The events happen while the node with the pending change is down. */
  async function leadAfter(events: Event[1], settings: Partial<NodeSettings> = {}) {
    const world = await start(settings);
    const member = world.group.follower(0);
    await world.restart(member, { writeQuorum: 0 });
    expect(notesOf(world.group)[0]).toEndWith("apply it now: kvnode quorum 0 --node http://leader");
    member.stop();
    await events(world);
    member.start();
    await world.settle();
    await world.promote(member);
    return world;
  }

  const lowerAndRestore = async ({ set }: World) => {
    await set(0);
    await set(1);
  };

  test.each<Event>([
    ["a change and its reversal", lowerAndRestore],
    ["a command that keeps the quorum", ({ set }) => set(1)],
  ])("never undoes %s", async (_, events) => {
    const { quorum, pending, warnings } = await leadAfter(events, MANUAL);
    expect([quorum(), pending()[1]]).toEqual([1, undefined]);
    expect(warnings("settings.differ").at(-1)).toContain("was set in the meantime");
  });

  const temporary = async ({ group, settle }: World) => {
    const { service } = group.leader;
    await group.outcome(service.configure({ writeQuorum: 0 }, { revertAfterMs: 500 }));
    await settle();
  };

  test.each<Event>([
    ["a new member", ({ group }) => group.add("fourth")],
    ["a temporary quorum", temporary],
    ["a restart of the leader", ({ group, restart }) => restart(group.leader)],
  ])("outlasts %s", async (_, events) => {
    expect((await leadAfter(events, MANUAL)).quorum()).toBe(0);
  });

  test("is canceled when the leader restarts with the old value again", async () => {
    const { group, restart, promote, settle, quorum } = await start(MANUAL);
    group.follower(1).stop();
    await restart(group.follower(0), { writeQuorum: 2 });
    await restart(group.leader, { writeQuorum: 2 });
    await restart(group.leader, { writeQuorum: 1 });
    group.follower(1).start();
    await settle();
    await promote(group.follower(0));
    expect(quorum()).toBe(1);
  });

  test("is still pending after a failover has lost its entry", async () => {
    const { group, promote, settle, quorum, pending } = await start(MANUAL);
    group.leader.restart({ writeQuorum: 2 });
    await group.untilHolds(() => group.leader.service.config().writeQuorum === 2);
    group.leader.stop();
    for (const follower of group.followers) follower.restart();
    await promote(group.follower(0));
    group.leader.start({ writeQuorum: 2 });
    await settle();
    expect([quorum(), pending()[0]]).toEqual([1, 2]);
    await promote(group.leader);
    expect(quorum()).toBe(2);
  });
});
