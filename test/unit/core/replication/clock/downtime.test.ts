/** TTLs across a restart of the whole group, with correct and wrong wall clocks. */
import { describe, expect, test } from "bun:test";
import { METADATA_KEY } from "#core/entries/group/group-metadata.ts";
import { kvErrorOf } from "../../../../support/checks/kv-error.ts";
import type { Member } from "../../../../support/in-process/memory-cluster.ts";
import { FULL_SUITE } from "../../../../support/runner/tier.ts";
import {
  HOUR_MS,
  MINUTE_MS,
  type RestartableGroup,
  restartableGroups,
  shownAt,
  YEAR_MS,
} from "./restartable-group.ts";

const startGroup = restartableGroups();
const DOWN_MS = 10 * MINUTE_MS;
/** Longer than a leader waits for a second report. */
const WAITED_MS = 4_000;

/** Starts a group, and then keeps all its nodes down for DOWN_MS. */
async function switchedOff(followers: number, writeQuorum: number): Promise<RestartableGroup> {
  const group = await startGroup(followers, writeQuorum);
  await group.switchOff(DOWN_MS);
  return group;
}

describe("after downtime", () => {
  test.each([
    [0, 0],
    [1, 0],
    [1, 1],
    [2, 0],
    [2, 1],
    [2, 2],
    [4, 2],
  ])("no node shows an expired key at any moment (%d followers, W=%d)", async (count, quorum) => {
    const group = await switchedOff(count, quorum);
    const seen = new Set<unknown>();
    for (const member of group.members) member.start();
    await group.untilHolds(() => {
      for (const shown of group.shown("short")) seen.add(shown);
      return group.members.every(({ node }) => node.group.replica.keys === 1);
    });
    expect([...seen].sort()).toEqual(["absent", "refused"]);
    expect(group.shown("long")).toEqual(group.members.map(() => 90));
  });

  test("each restart counts once, however quickly the next one follows", async () => {
    for (const followers of [0, 2]) {
      const group = await startGroup(followers, followers / 2);
      for (const left of [90, 80, 70]) {
        await group.switchOff(DOWN_MS);
        await group.switchOn();
        expect(group.shown("long")).toEqual(group.members.map(() => left));
        await group.clock.advance(1);
      }
    }
  });

  test("a node that restarts without finding a leader does not lose the time", async () => {
    const group = await switchedOff(2, 1);
    group.leader.start();
    await group.clock.advance(WAITED_MS);
    await group.switchOff(DOWN_MS);
    await group.switchOn();
    expect(group.shown("long")).toEqual([80, 80, 80]);
  });

  test("a node that stayed up reports its running clock, not its wall clock", async () => {
    const group = await startGroup(2, 1);
    const stayed = group.follower(0);
    stayed.wallAheadMs = -HOUR_MS;
    await group.switchOff(DOWN_MS, [group.leader, group.follower(1)]);
    await group.switchOn([group.leader]);
    expect(group.shown("long")).toEqual([90, 90]);
  });

  test("followers that return to a leader get its time as they catch up", async () => {
    const group = await startGroup(2, 1);
    await group.switchOff(2 * MINUTE_MS, [...group.followers]);
    await group.switchOn([...group.followers]);
    await group.untilEqual();
    expect(group.shown("short")).toEqual(["absent", "absent", "absent"]);
  });

  test("an empty node gives no report, and gets the advanced time", async () => {
    const group = await switchedOff(2, 1);
    group.storages.lose("leader");
    await group.switchOn();
    expect(group.shown("long")).toEqual([90, 90, 90]);
  });

  test("a voter that missed an election counts as the second report", async () => {
    const group = await switchedOff(2, 1);
    await group.switchOn([group.leader, group.follower(0)]);
    await group.switchOff(DOWN_MS);
    await group.switchOn([group.leader, group.follower(1)]);
    expect(group.shown("long")).toEqual([80, 80]);
  });

  test.if(FULL_SUITE)("the first TTL of a group that was idle for an hour runs too", async () => {
    const group = await startGroup(2, 1);
    await group.put("long", 1);
    await group.clock.advance(HOUR_MS);
    await group.outcome(group.write("plain", "1"));
    await group.put("first", 100 * MINUTE_MS);
    await group.switchOff(DOWN_MS);
    await group.switchOn();
    expect(group.shown("first")).toEqual([90, 90, 90]);
  });

  test("a group without TTLs neither waits for reports nor stores its clock", async () => {
    const group = await startGroup(1, 0);
    await group.put("long", 1);
    await group.clock.advance(2 * MINUTE_MS);
    const stored = () => group.leader.node.group.replica.get(METADATA_KEY)?.value;
    const before = stored();
    await group.switchOff(DOWN_MS);
    await group.switchOn([group.leader]);
    await group.clock.advance(WAITED_MS);
    expect(stored()).toBe(before as string);
    expect(group.events.filter((event) => event.startsWith("clock."))).toEqual([]);
  });

  test.if(FULL_SUITE)("an idempotency key is kept for the rest of its ten minutes", async () => {
    const group = await startGroup(2, 1);
    const once = { idempotencyKey: "request", fingerprint: "put" };
    const settle = (idempotencyKey: string) =>
      group.outcome(group.leader.service.settle({ idempotencyKey, key: "a", ageMs: HOUR_MS }));
    const { version } = await group.put("a", MINUTE_MS, { once });
    await group.switchOff(HOUR_MS);
    await group.switchOn();
    await group.clock.advance(9 * MINUTE_MS);
    expect(await settle("request")).toEqual({ outcome: "applied", version });
    expect(await settle("never sent")).toEqual({ outcome: "void" });
    expect((await group.put("a", MINUTE_MS, { once })).version).toEqual(version);
    expect(group.shown("a")).toEqual(["absent", "absent", "absent"]);
    await group.clock.advance(2 * MINUTE_MS);
    expect(await settle("request")).toEqual({ outcome: "unknown" });
  });
});

describe("one wrong wall clock", () => {
  test.each([0, 1, 2])("on node %d expires nothing early", async (wrong) => {
    const group = await switchedOff(2, 1);
    (group.members[wrong] as Member).wallAheadMs = YEAR_MS;
    for (const member of group.members) member.start();
    await group.untilHolds(() => {
      expect(group.shown("long")).not.toContain("absent");
      return group.synced === 2;
    });
    expect(group.shown("long")).toEqual([90, 90, 90]);
  });

  test("that was reset to 1970 does not hold up the others", async () => {
    const group = await switchedOff(2, 1);
    group.leader.wallAheadMs = -group.clock.timeOfDayMs();
    group.leader.start();
    expect(group.shown("short")).toEqual(["refused"]);
    await group.switchOn([...group.followers]);
    expect(group.shown("long")).toEqual([90, 90, 90]);
  });

  test("does no harm together with a voter that missed uncounted downtime", async () => {
    const group = await startGroup(2, 0);
    await group.switchOff(HOUR_MS);
    await group.switchOn([group.leader]);
    await group.put("lock", 30 * MINUTE_MS);
    await group.switchOn([group.follower(0)]);
    await group.clock.advance(WAITED_MS);
    await group.switchOff(DOWN_MS);
    group.leader.wallAheadMs = YEAR_MS;
    await group.switchOn([group.leader, group.follower(1)]);
    expect(group.shown("lock")).toEqual([20, 20]);
  });
});

test("wall clocks that are stepped while their nodes run do not count as downtime", async () => {
  const group = await startGroup(2, 1);
  for (const member of group.members) member.wallAheadMs = YEAR_MS;
  await group.clock.advance(2_000);
  await group.switchOff(DOWN_MS);
  await group.switchOn();
  expect(group.shown("long")).toEqual([90, 90, 90]);
});

describe("with only one report", () => {
  test("a leader refuses a key that may have expired, until a follower joins", async () => {
    const group = await startGroup(1, 1);
    await group.clock.advance(2_000);
    await group.switchOff(DOWN_MS);
    group.leader.start();
    await group.clock.advance(2 * WAITED_MS);
    const { service } = group.leader;
    const read = () => group.outcome(service.readLinearizable("short"));
    const get = { conditions: [], operations: [{ do: "get", key: "short" }] } as const;
    expect(service.status().role).toBe("leader");
    expect(group.shown("short")).toEqual(["refused"]);
    expect((await kvErrorOf(read)).code).toBe("recovering");
    expect((await kvErrorOf(() => group.outcome(service.execute(get)))).code).toBe("recovering");
    await group.switchOn([group.follower(0)]);
    expect(await read()).toBeUndefined();
  });

  test("a leader that needs no follower goes on without the downtime", async () => {
    const group = await switchedOff(1, 0);
    await group.switchOn([group.leader]);
    await group.clock.advance(WAITED_MS);
    expect(group.events).toContain("clock.unconfirmed");
    expect(group.shown("long")).toEqual([100]);
  });

  test("a late report does not shorten a TTL that the leader has given out", async () => {
    const group = await switchedOff(1, 0);
    await group.switchOn([group.leader]);
    await group.put("lock", MINUTE_MS);
    await group.switchOn([group.follower(0)]);
    expect(group.shown("lock")).toEqual([1, 1]);
  });

  test("a forced election does not advance the clock", async () => {
    const group = await startGroup(2, 1);
    const survivor = group.follower(0);
    await group.switchOff(DOWN_MS);
    survivor.wallAheadMs = YEAR_MS;
    survivor.start();
    await group.outcome(survivor.service.promote({ force: true }));
    await group.outcome(survivor.service.configure({ writeQuorum: 0 }, { force: true }));
    await group.clock.advance(WAITED_MS);
    expect(shownAt(survivor, "long")).toBe(100);
  });
});
