/**
 * Example-based tests of how a leader tracks its followers. leader-follower.test.ts has randomized
 * ones.
 */
import { describe, expect, test } from "bun:test";
import { stableQuorum } from "#core/entries/group/quorum-entry.ts";
import { Replica } from "#core/entries/replica.ts";
import { Leader } from "#core/replication/leader/leader.ts";
import { founders } from "#core/replication/membership/steps.ts";

type Options = Partial<ConstructorParameters<typeof Leader>[0]> & {
  followerCount: number;
  writeQuorum: number;
};

function createLeader({ writeQuorum, ...options }: Options): Leader<string> {
  const fresh = { epoch: 1, replica: new Replica(), sequence: 0, inherited: 0 };
  return new Leader({ ...fresh, quorum: stableQuorum(writeQuorum), pageBudget: 1_000, ...options });
}

const NOTHING = { usable: false, synced: false, watermark: 0, pagedTo: 0 };
const SYNCED = { usable: true, synced: true, watermark: 0, pagedTo: 0 };

/** A new leader whose followers are all connected and synced. */
function syncedLeader(followerCount: number, writeQuorum: number): Leader<string> {
  const leader = createLeader({ followerCount, writeQuorum });
  for (let index = 0; index < followerCount; index++) leader.joined(index, SYNCED);
  return leader;
}

function join(leader: Leader<string>, follower: number, incarnation: string, watermark = 0): void {
  leader.answeredBy(follower, incarnation);
  leader.joined(follower, { ...SYNCED, watermark });
}

function accept(leader: Leader<string>, key: string, value: string | undefined = "1"): void {
  leader.accept([{ key, value }], 0, key);
  leader.persisted(leader.sequence);
}

function acknowledge(leader: Leader<string>, follower: number, watermark: number, above = []) {
  const ack = { synced: true, watermark, pagedTo: watermark, above, round: 0 };
  return leader.acknowledged(follower, ack).map(({ sequence }) => sequence);
}

describe("a leader", () => {
  test("counts an entry whose acknowledgment was lost once the follower reconnects", () => {
    const leader = syncedLeader(1, 1);
    accept(leader, "key");
    // The follower stored it, but the connection broke before the acknowledgment was sent.
    leader.left(0);
    leader.joined(0, { ...SYNCED, watermark: 1 });
    expect(leader.commitWatermark).toBe(0);
    expect(acknowledge(leader, 0, 1)).toEqual([1]);
    expect(leader.commitWatermark).toBe(1);
  });

  test("does not count what a follower acknowledged before it lost its data", () => {
    const leader = syncedLeader(2, 2);
    accept(leader, "key");
    expect(acknowledge(leader, 0, 1)).toEqual([]);
    leader.left(0);
    leader.joined(0, NOTHING);
    expect(acknowledge(leader, 1, 1)).toEqual([]);
    expect(acknowledge(leader, 0, 1)).toEqual([1]);
  });

  test("counts an incarnation once when it answers at another follower's address", () => {
    const leader = createLeader({ followerCount: 3, writeQuorum: 2 });
    join(leader, 0, "one");
    accept(leader, "key");
    expect(acknowledge(leader, 0, 1)).toEqual([]);
    leader.left(0);
    join(leader, 1, "one", 1);
    expect(acknowledge(leader, 1, 1)).toEqual([]);
    expect(leader.followers.map(({ incarnation, synced }) => [incarnation, synced])).toEqual([
      ["", false],
      ["one", true],
      ["", false],
    ]);
    join(leader, 0, "other", 1);
    expect(acknowledge(leader, 0, 1)).toEqual([1]);
  });

  test("does not count what another incarnation acknowledged at the same address", () => {
    const leader = createLeader({ followerCount: 2, writeQuorum: 2 });
    join(leader, 0, "one");
    accept(leader, "key");
    acknowledge(leader, 0, 1);
    leader.left(0);
    join(leader, 0, "other");
    join(leader, 1, "one", 1);
    expect(acknowledge(leader, 1, 1)).toEqual([]);
    expect(acknowledge(leader, 0, 1)).toEqual([1]);
  });

  test("keeps the acknowledgments of an incarnation that reconnects at the same address", () => {
    const leader = createLeader({ followerCount: 2, writeQuorum: 2 });
    join(leader, 0, "one");
    accept(leader, "key");
    acknowledge(leader, 0, 1);
    leader.left(0);
    leader.answeredBy(0, "one");
    join(leader, 1, "other");
    expect(acknowledge(leader, 1, 1)).toEqual([1]);
  });

  test("counts each follower once, however often it repeats an acknowledgment", () => {
    const leader = syncedLeader(2, 2);
    accept(leader, "key");
    for (let again = 0; again < 3; again++) {
      expect(acknowledge(leader, 0, 1)).toEqual([]);
      leader.left(0);
      leader.joined(0, { ...SYNCED, watermark: 1 });
    }
    expect(acknowledge(leader, 1, 1)).toEqual([1]);
  });

  test("ignores acknowledgments from a follower that is not synced", () => {
    const leader = createLeader({ followerCount: 1, writeQuorum: 1 });
    leader.joined(0, NOTHING);
    accept(leader, "key");
    const ack = { synced: false, watermark: 1, pagedTo: 1, above: [1], round: 7 };
    expect(leader.acknowledged(0, ack)).toEqual([]);
    expect(leader.availableCount).toBe(0);
    expect(acknowledge(leader, 0, 1)).toEqual([1]);
  });

  test("ignores acknowledgments without a connection, or for writes that it never made", () => {
    const leader = createLeader({ followerCount: 1, writeQuorum: 1 });
    accept(leader, "key");
    expect(acknowledge(leader, 0, 1)).toEqual([]);
    leader.joined(0, SYNCED);
    expect(acknowledge(leader, 0, 2)).toEqual([]);
    expect(leader.commitWatermark).toBe(0);
  });

  test("keeps a tombstone while one follower may still need it", () => {
    const leader = syncedLeader(2, 1);
    accept(leader, "key", undefined);
    acknowledge(leader, 0, 1);
    expect(leader.stableWatermark).toBe(0);
    leader.left(1);
    expect(leader.stableWatermark).toBe(0);
    leader.joined(1, NOTHING);
    expect(leader.stableWatermark).toBe(0);
    acknowledge(leader, 1, 1);
    expect(leader.stableWatermark).toBe(1);
  });

  test("treats a catch-up page as received only once the follower confirms it", () => {
    const leader = createLeader({ followerCount: 1, writeQuorum: 0 });
    for (const key of ["a", "b", "c"]) {
      accept(leader, key, "x".repeat(900));
    }
    leader.joined(0, NOTHING);
    expect(leader.nextPage(0)).toMatchObject({ upTo: 2, reset: true, last: false });
    expect(leader.nextPage(0)).toBeUndefined();
    const ack = { synced: false, watermark: 0, above: [], round: 0 };
    leader.acknowledged(0, { ...ack, pagedTo: 0 });
    expect(leader.nextPage(0)).toBeUndefined();
    leader.acknowledged(0, { ...ack, pagedTo: 2 });
    expect(leader.nextPage(0)).toMatchObject({ upTo: 3, reset: false, last: true, needs: 3 });
  });

  test("asks enough nodes that every election must have involved one of them", () => {
    // With N nodes, C = W + 1 replicas of a write and R = N − C + 1 votes, it asks min(C, R).
    const table = [
      [5, 0, 1],
      [5, 1, 2],
      [5, 2, 3],
      [5, 3, 3],
      [5, 4, 2],
      [5, 5, 1],
      [0, 0, 1],
    ] as const;
    for (const [followerCount, writeQuorum, needed] of table) {
      expect(createLeader({ followerCount, writeQuorum }).confirmationsNeeded).toBe(needed);
    }
  });

  test("does not accept a heartbeat from another connection as an answer", () => {
    const leader = syncedLeader(1, 1);
    leader.acknowledged(0, { synced: true, watermark: 0, pagedTo: 0, above: [], round: 4 });
    expect(leader.confirmations(4)).toBe(2);
    expect(leader.confirmations(5)).toBe(1);
    leader.left(0);
    expect(leader.confirmations(4)).toBe(1);
    leader.joined(0, SYNCED);
    expect(leader.confirmations(4)).toBe(1);
  });

  test("sends a returning follower only the entries that it lacks", () => {
    const leader = createLeader({ followerCount: 1, writeQuorum: 0 });
    for (const key of ["a", "b", "c", "d"]) {
      accept(leader, key);
    }
    const sequences = () => leader.nextPage(0)?.entries.map(({ sequence }) => sequence);
    leader.joined(0, { ...SYNCED, watermark: 3 });
    expect(sequences()).toEqual([4]);
    leader.joined(0, { ...SYNCED, watermark: 1, pagedTo: 2 });
    expect(sequences()).toEqual([3, 4]);
    leader.joined(0, { ...SYNCED, synced: false, pagedTo: 2 });
    expect(leader.nextPage(0)).toMatchObject({ reset: false, entries: [{}, {}] });
    leader.joined(0, NOTHING);
    expect(leader.nextPage(0)).toMatchObject({ reset: true, entries: [{}, {}, {}, {}] });
  });

  test("omits nothing for an empty follower whose first page is delayed", () => {
    const leader = createLeader({ followerCount: 1, writeQuorum: 0 });
    accept(leader, "a");
    leader.joined(0, NOTHING);
    // The follower can't accept these live entries yet.
    accept(leader, "b");
    accept(leader, "a", "2");
    expect(leader.nextPage(0)).toMatchObject({
      entries: [{ key: "b" }, { key: "a", value: "2" }],
      upTo: 3,
      reset: true,
      last: true,
      needs: 3,
    });
  });

  test("counts a follower that lost its data only once it is synced again", () => {
    const leader = syncedLeader(1, 1);
    expect(leader.availableCount).toBe(1);
    leader.left(0);
    expect(leader.availableCount).toBe(0);
    leader.joined(0, NOTHING);
    expect(leader.availableCount).toBe(0);
    acknowledge(leader, 0, 0);
    expect(leader.availableCount).toBe(1);
    leader.fellBehind(0);
    expect(leader.availableCount).toBe(0);
    expect(leader.nextPage(0)).toBeUndefined();
    leader.resume(0);
    expect(leader.availableCount).toBe(1);
    expect(leader.nextPage(0)).toMatchObject({ reset: false, last: true });
  });
});

test("an inherited joint configuration commits nothing without its outgoing half", () => {
  const replica = new Replica();
  replica.apply({ key: "a", value: "1", epoch: 2, sequence: 1 });
  const outgoing = { slots: [0, 1], writeQuorum: 1 };
  const membership = { ...founders(["http://a", "http://b"], true), outgoing };
  const inherited = { epoch: 2, replica, sequence: 1, inherited: 1 };
  const quorum = { ...stableQuorum(0), membership };
  const leader = createLeader({ ...inherited, quorum, followerCount: 1, writeQuorum: 0 });
  leader.setVoters([], { followers: [0], required: 1 });
  expect(leader.commitWatermark).toBe(0);
  leader.joined(0, NOTHING);
  acknowledge(leader, 0, 1);
  expect(leader.commitWatermark).toBe(1);
});

describe("a leader that inherits sequence numbers without entries", () => {
  const SKIPPED = 1_000_000;

  function inherit(keys: readonly string[]) {
    const replica = new Replica();
    const entries = keys.map((key, at) => ({
      key,
      value: "1",
      epoch: 2,
      sequence: SKIPPED + at + 1,
    }));
    for (const entry of entries) replica.apply(entry);
    const sequence = SKIPPED + keys.length;
    const inherited = { epoch: 2, replica, sequence, inherited: sequence - 5 };
    const leader = createLeader({ ...inherited, followerCount: 2, writeQuorum: 2 });
    for (const follower of [0, 1]) leader.joined(follower, NOTHING);
    return { leader, entries };
  }

  test("tracks them as one write, which needs a quorum", () => {
    const { leader } = inherit([]);
    expect(leader.pendingCount).toBe(1);
    acknowledge(leader, 0, SKIPPED);
    expect(leader.commitWatermark).toBe(5);
    acknowledge(leader, 1, SKIPPED);
    expect(leader.commitWatermark).toBe(SKIPPED);
  });

  test("commits them together with the inherited entries that follow", () => {
    const { leader, entries } = inherit(["a", "b"]);
    expect(leader.pendingCount).toBe(2);
    acknowledge(leader, 0, leader.sequence);
    expect(leader.commitWatermark).toBe(5);
    expect(entries.map((entry) => leader.isCommitted(entry.sequence))).toEqual([false, false]);
    expect(acknowledge(leader, 1, leader.sequence)).toEqual([SKIPPED + 1, SKIPPED + 2]);
    expect(leader.commitWatermark).toBe(SKIPPED + 2);
  });
});

test("a leader does not track each of the sequence numbers that a partition has skipped", () => {
  const skipped = 2e12;
  const inherited = { epoch: 2, sequence: skipped, inherited: skipped };
  const leader = createLeader({ ...inherited, followerCount: 1, writeQuorum: 1 });
  expect([leader.commitWatermark, leader.pendingCount]).toEqual([0, 1]);
  leader.joined(0, { usable: true, synced: true, watermark: skipped, pagedTo: skipped });
  acknowledge(leader, 0, skipped);
  expect(leader.commitWatermark).toBe(skipped);
});
