/** Background work ends, although clients write more between two steps than a plain step does. */

import { expect, test } from "bun:test";
import { recordKeyOf } from "#core/engine/once/request-record.ts";
import { REMEMBERED_MS } from "#core/engine/once/retention.ts";
import { retryKeyOf } from "#core/engine/once/retry-record.ts";
import { stableQuorum } from "#core/entries/group/quorum-entry.ts";
import { Quota, STEP_ENTRIES } from "#core/entries/quota.ts";
import { Replica } from "#core/entries/replica.ts";
import { Follower } from "#core/replication/follower/follower.ts";
import { Leader } from "#core/replication/leader/leader.ts";
import { NOTHING } from "#core/replication/leader/progress.ts";
import { TombstoneDropper } from "#core/replication/tombstone-dropper.ts";
import { ManualLeader } from "./manual-leader.ts";
import { unpackedSet, ViewLeader } from "./view-leader.ts";

/** Without its quota, a step that is over at once handles 64 entries. */
const WRITES_PER_STEP = 500;
/** Work that has caught up owes nothing, so it catches up in every second step. */
const STEPS = [0, 1, 2, 3];
/** With a gain of a quarter, it takes four steps to make up for one that owed nothing. */
const STEADY_STEPS = Array.from({ length: 10 }, (_, step) => step);

function hurried<L extends ManualLeader>(leader: L): L {
  leader.hasShortSteps = true;
  return leader;
}

function keysOf(step: number, count = WRITES_PER_STEP): string[] {
  return Array.from({ length: count }, (_, index) => `k${step}.${index}`);
}

test("expiry gains on a steady writer", () => {
  const leader = hurried(new ManualLeader());
  for (const step of STEADY_STEPS) {
    const expiresAtMs = ++leader.nowMs;
    for (const key of keysOf(step)) leader.propose([{ key, value: "1", expiresAtMs }], undefined);
    leader.commit();
    leader.nowMs++;
    leader.tick();
  }
  expect(leader.replica.keys).toBe(0);
});

test("expiry and the purge do little more in a step than clients have written", () => {
  const leader = hurried(new ManualLeader());
  const { replica } = leader;
  const dropper = new TombstoneDropper();
  const expiresAtMs = ++leader.nowMs;
  for (const key of keysOf(-1, 2_000)) {
    leader.propose([{ key, value: "1", expiresAtMs }], undefined);
    leader.propose([{ key: `deleted ${key}`, value: undefined }], undefined);
  }
  leader.nowMs++;
  dropper.allow({ stableWatermark: leader.sequence });
  const takeStep = () => {
    leader.commit();
    const { keys } = replica;
    leader.tick();
    const dropped = dropper.drop(replica, replica.newest, { over: true }).length;
    return { expired: keys - replica.keys, dropped };
  };
  takeStep();
  for (const key of keysOf(0, 400)) leader.propose([{ key, value: "1" }], undefined);
  expect(takeStep()).toEqual({ expired: 500, dropped: 500 });
});

test.each([
  ["request", recordKeyOf],
  ["retry", (retryId: string) => retryKeyOf({ retryId })],
])("expiry of %s records gains on a steady writer", (_, keyOf) => {
  const leader = hurried(new ManualLeader());
  for (const step of STEADY_STEPS) {
    const expiresAtMs = leader.nowMs + REMEMBERED_MS;
    const records = keysOf(step).map((id) => ({ key: keyOf(id), value: "1 ", expiresAtMs }));
    leader.propose(records, undefined);
    leader.commit();
    leader.nowMs = expiresAtMs + 1;
    leader.tick();
  }
  expect(leader.replica.expiredInternalKeys(leader.nowMs, 1)).toEqual([]);
});

test.each([
  [45_000, 1],
  [1_000_000, 1],
  [1_000_000, 10],
])("a quota gains on %d writes every %d steps, and spreads them", (writes, every) => {
  const quota = new Quota();
  let [stored, done] = [0, 0];
  for (let step = 0; step < 100; step++) {
    if (step % every === 0) stored += writes;
    const entries = quota.take({ stored });
    quota.carryOver();
    expect(entries).toBeLessThan((3 * writes) / every);
    done += entries;
  }
  expect(done).toBeGreaterThan(stored);
  // Work that has caught up owes no large step, however much is written until the next one.
  quota.take({ stored });
  expect(quota.take({ stored: 2 * stored })).toBe(STEP_ENTRIES);
});

function addSets(leader: ViewLeader, keys: string[], members = 1): Promise<void> {
  return leader.run("any", (view) => {
    for (const key of keys) {
      view.discover(key);
      const set = unpackedSet(view, key);
      for (const name of keysOf(0, members)) set.add(name);
    }
  });
}

test.each([
  ["large collections", 1, WRITES_PER_STEP],
  ["many collections", WRITES_PER_STEP, 1],
])("cleanup gains on a steady writer that deletes %s", async (_, collections, members) => {
  const leader = hurried(new ViewLeader());
  // This ends the new leader's check of all collections, which would help.
  leader.tick();
  for (const step of STEPS) {
    const keys = keysOf(step, collections);
    await addSets(leader, keys, members);
    for (const key of keys) leader.propose([{ key, value: undefined }], undefined);
    leader.commit();
    leader.tick();
  }
  expect(leader.replica.collections.members).toBe(0);
});

test("cleanup spreads what it owes over steps that do not wait for a commit", async () => {
  const leader = new ViewLeader();
  await addSets(leader, ["replaced"], 36_000);
  leader.cleanUp();
  await leader.finish(leader.redis({ do: "delete", key: "replaced" }));
  leader.tick();
  // Real writes of this size would only make the test slow.
  Object.defineProperty(leader.replica, "stored", { value: leader.replica.stored + 45_000 });
  leader.tick();
  expect(leader.batches.at(-1)?.length).toBe(STEP_ENTRIES);
  leader.tick();
  expect(leader.replica.collections.members).toBe(0);
});

test("a large writer waits for short steps of cleanup, and other commands do not", async () => {
  const leader = new ViewLeader();
  leader.tick();
  await addSets(leader, ["replaced"], 28_000);
  await leader.finish(leader.redis({ do: "delete", key: "replaced" }));
  const earlier = leader.batches.length;
  leader.tick();
  const repeated = leader.repeat("replaced", 0);
  await addSets(leader, ["other"]);
  expect(leader.engine.busy).toBe(true);
  leader.tick();
  leader.commit();
  leader.tick();
  expect(Math.max(...leader.batches.slice(earlier).map(({ length }) => length))).toBeLessThan(
    5_000,
  );
  leader.commit();
  await leader.finish(repeated);
});

test("the check of all collections gains on a steady writer that creates them", async () => {
  const leader = hurried(new ViewLeader());
  await addSets(leader, ["early"]);
  for (const step of STEPS) {
    await addSets(leader, keysOf(step));
    leader.tick();
    if (step > 0) continue;
    // The first check has passed this key. After a mass delete, only a second one finds it.
    await leader.finish(leader.redis({ do: "delete", key: "early" }));
    for (const id of keysOf(step, 50_000)) leader.replica.collections.onReleased?.(id);
  }
  expect(leader.replica.collections.members).toBe(STEPS.length * WRITES_PER_STEP);
});

test("the purge of tombstones gains on a steady writer", () => {
  const leader = new ManualLeader();
  const dropper = new TombstoneDropper();
  for (const step of STEADY_STEPS) {
    for (const key of keysOf(step)) {
      for (const value of ["1", undefined]) leader.propose([{ key, value }], undefined);
    }
    dropper.allow({ stableWatermark: leader.sequence });
    dropper.drop(leader.replica, leader.replica.newest, { over: true });
  }
  expect(leader.replica.tombstones).toBe(0);
});

test("a follower that is sent only pages gains on a steady writer", () => {
  const start = { epoch: 1, replica: new Replica(), sequence: 0, inherited: 0 };
  // A page has one entry, unless its quota is larger.
  const leader = new Leader({ ...start, followerCount: 1, quorum: stableQuorum(0), pageBudget: 1 });
  const follower = new Follower(() => new Replica());
  const write = (keys: string[]) => {
    for (const key of keys) leader.accept([{ key, value: "1" }], 0);
    leader.persisted(leader.sequence);
  };
  write(keysOf(-1, 100));
  leader.joined(0, NOTHING);
  for (let falls = 0; falls < 2; falls++) {
    leader.fellBehind(0);
    leader.resume(0);
  }
  expect(leader.followers[0]?.behind).toBe(true);
  for (let step = 0; step < 20 && leader.followers[0]?.behind; step++) {
    write(keysOf(step, 10));
    const page = leader.nextPage(0, 1_000_000);
    if (page !== undefined) follower.takePage(1, page);
    const ack = follower.takeAcknowledgement();
    if (ack !== undefined) leader.acknowledged(0, ack);
  }
  expect(leader.followers[0]?.streaming).toBe(true);
  expect(follower.replica.keys).toBe(start.replica.keys);
});
