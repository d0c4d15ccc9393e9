import { describe, expect, test } from "bun:test";
import type { VoteState } from "#core/contracts/protocol/replica-state.ts";
import { stableQuorum } from "#core/entries/group/quorum-entry.ts";
import { everybody, VoteCount } from "#core/replication/election/vote-count.ts";

/** A member that is synced to epoch 1 and follows slot 0, with a quorum of 2. */
const PLAIN: VoteState = {
  empty: false,
  forcedEpoch: 0,
  incarnation: "m",
  before: 1,
  led: 0,
  syncedEpoch: 1,
  watermark: 10,
  commitWatermark: 8,
  sequence: 10,
  quorum: stableQuorum(2),
  incarnationRecords: [],
};
const EMPTY: Partial<VoteState> = { empty: true, syncedEpoch: 0, sequence: 0 };

interface Scenario {
  members?: number;
  assigned?: boolean;
  own?: Partial<VoteState>;
  inMemory?: boolean;
  /** The answer from each slot, in order of arrival. */
  answers: Record<number, Partial<VoteState>>;
}

/** Slot 1 is the candidate. */
function voteCountOf(scenario: Scenario): VoteCount {
  const { members = 5, assigned = false, own = {}, inMemory = false, answers } = scenario;
  const election = new VoteCount({
    assigned,
    slot: 1,
    electorates: everybody(members),
    own: { ...PLAIN, ...own },
    inMemory,
  });
  for (const [slot, answer] of Object.entries(answers)) {
    castVote(election, Number(slot), answer);
  }
  return election;
}

/** Requests and receives this slot's vote. Returns the slots that must be asked again. */
function castVote(election: VoteCount, slot: number, answer: Partial<VoteState> = {}) {
  const number = election.requestVote(slot);
  return election.addVote(slot, number, { ...PLAIN, incarnation: `m${slot}`, ...answer });
}

describe("an election needs", () => {
  test("R = N − W votes, including the candidate's own (N=5, W=2)", () => {
    expect(voteCountOf({ answers: { 0: {} } }).decide()).toEqual({
      step: "wait",
      unused: false,
      needed: 3,
      counted: [0, 1],
      empty: [],
      missing: [2, 3, 4],
    });
    expect(voteCountOf({ answers: { 0: {}, 3: {} } }).decide()).toMatchObject({ step: "merge" });
  });

  test("votes from members with data, and names the empty ones", () => {
    const decision = voteCountOf({ answers: { 0: {}, 3: EMPTY } }).decide();
    expect(decision).toMatchObject({ step: "wait", counted: [0, 1], empty: [3], missing: [2, 4] });
  });

  test.each([
    ["while it is being lowered 4 → 2", { writes: 4, elections: 2, target: 2 }, 3],
    ["while it is being raised 2 → 4", { writes: 4, elections: 2, target: 4 }, 3],
    ["once it is 4", stableQuorum(4), 1],
  ])("votes according to the quorum's lower value, %s (N=5)", (_, quorum, needed) => {
    const decision = voteCountOf({ own: { quorum }, answers: {} }).decide();
    expect(decision).toMatchObject(needed === 1 ? { step: "merge" } : { step: "wait", needed });
  });

  test("votes according to the lowest quorum reported in the highest synced epoch only", () => {
    const old = { syncedEpoch: 1, quorum: stableQuorum(1) };
    const newer = { syncedEpoch: 7, quorum: stableQuorum(3) };
    const joint = { syncedEpoch: 7, quorum: { writes: 3, elections: 2, target: 3 } };
    expect(voteCountOf({ own: newer, answers: { 0: old } }).decide().step).toBe("merge");
    expect(voteCountOf({ own: newer, answers: { 0: joint } }).decide()).toMatchObject({
      needed: 3,
    });
  });
});

describe("an election merges", () => {
  test("the states of all voters in the highest synced epoch, and no older ones", () => {
    const ahead = { syncedEpoch: 7, commitWatermark: 11, watermark: 12, sequence: 14 };
    const behind = { syncedEpoch: 1, commitWatermark: 20, sequence: 30 };
    const answers = { 0: ahead, 2: behind, 3: { ...ahead, commitWatermark: 12, sequence: 13 } };
    expect(voteCountOf({ answers }).decide()).toEqual({
      step: "merge",
      epoch: 7,
      sources: [0, 3],
      commitWatermark: 12,
      // This sequence number has been used, whatever happened to its entry.
      sequence: 30,
      mayLoseWrites: false,
      missing: [4],
      incarnationRecords: [],
    });
  });

  test("the candidate's own state too, if it is from that epoch", () => {
    expect(voteCountOf({ answers: { 0: {}, 2: { syncedEpoch: 0.5 } } }).decide()).toMatchObject({
      sources: [1, 0],
    });
  });

  test("the voters' incarnation records, keeping the newest for each slot", () => {
    const recorded = (epoch: number, incarnation: string) => ({
      incarnationRecords: [{ slot: 4, incarnation, epoch, sequence: 1 }],
    });
    const newer = recorded(5, "newer");
    const election = voteCountOf({ answers: { 0: newer, 2: recorded(3, "older") } });
    castVote(election, 0, newer);
    expect(election.decide()).toMatchObject({ incarnationRecords: newer.incarnationRecords });
  });
});

describe("the previous leader is elected again", () => {
  const own = { led: 1, syncedEpoch: 1, before: 1, quorum: stableQuorum(1) };

  test("with C votes if that is less than R (N=5, W=1)", () => {
    expect(voteCountOf({ own, answers: {} }).decide()).toMatchObject({ step: "wait" });
    const decision = voteCountOf({ own, answers: { 0: { quorum: stableQuorum(1) } } }).decide();
    expect(decision).toEqual({
      step: "again",
      commitWatermark: 8,
      sequence: 10,
      incarnationRecords: [],
    });
  });

  test("with R votes if that is less than C (N=5, W=4)", () => {
    const high = { ...own, quorum: stableQuorum(4) };
    expect(voteCountOf({ own: high, answers: {} }).decide()).toMatchObject({ step: "again" });
  });

  test("but not if any member has voted for a higher epoch", () => {
    const answers = { 0: { quorum: stableQuorum(1), before: 2 } };
    expect(voteCountOf({ own, answers }).decide()).toMatchObject({ step: "wait", needed: 4 });
  });

  test("but not if it did so itself, or if its state comes from another leader", () => {
    const answers = { 0: { quorum: stableQuorum(1) } };
    expect(voteCountOf({ own: { ...own, before: 2 }, answers }).decide().step).toBe("wait");
    expect(voteCountOf({ own: { ...own, syncedEpoch: 3 }, answers }).decide().step).toBe("wait");
  });

  test("despite its own failed attempts, if it is the generation's only candidate", () => {
    const quorum = stableQuorum(1);
    const tried = { ...own, led: 1.25, syncedEpoch: 1.25, before: 1.5, quorum };
    const answers = { 0: { quorum, syncedEpoch: 1.25, before: 1.5 } };
    const decide = (assigned: boolean, before: number) => {
      const given = { 0: { ...answers[0], before } };
      return voteCountOf({ assigned, own: tried, answers: given }).decide().step;
    };
    expect(decide(false, 1.5)).toBe("wait");
    expect(decide(true, 1.5)).toBe("again");
    expect(decide(true, 2.125)).toBe("wait");
  });

  test("with the higher quorum's C while the quorum is changing (N=5, 1 → 2)", () => {
    const raised = { ...own, quorum: { writes: 2, elections: 1, target: 2 } };
    const answer = { quorum: stableQuorum(1) };
    expect(voteCountOf({ own: raised, answers: { 0: answer } }).decide().step).toBe("wait");
    expect(voteCountOf({ own: raised, answers: { 0: answer, 2: answer } }).decide().step).toBe(
      "again",
    );
  });
});

describe("a candidate that lost its data", () => {
  test("does not count itself, and needs C other votes if that is more than R (N=5, W=3)", () => {
    const quorum = stableQuorum(3);
    const three = { 0: { quorum }, 2: { quorum }, 3: { quorum } };
    expect(voteCountOf({ own: EMPTY, answers: three }).decide()).toMatchObject({ needed: 4 });
    const four = { ...three, 4: { quorum } };
    expect(voteCountOf({ own: EMPTY, answers: four }).decide()).toMatchObject({
      step: "merge",
      sources: [0, 2, 3, 4],
    });
  });

  test("also wins once all other members have answered, if R have data (N=5, W=3)", () => {
    const quorum = stableQuorum(3);
    const answers = { 0: { quorum }, 2: { quorum }, 3: EMPTY, 4: EMPTY };
    expect(voteCountOf({ own: EMPTY, answers }).decide()).toMatchObject({
      step: "merge",
      mayLoseWrites: false,
    });
  });

  test("waits if no member has data, even when forced", () => {
    const election = voteCountOf({
      own: EMPTY,
      answers: { 0: EMPTY, 2: EMPTY, 3: EMPTY, 4: EMPTY },
    });
    expect(election.decide().step).toBe("wait");
    expect(election.decide({ force: true }).step).toBe("wait");
  });
});

describe("an election with too few votes", () => {
  const answers = { 0: EMPTY, 2: EMPTY, 3: EMPTY };

  test("proceeds when forced, and reports it", () => {
    const decision = voteCountOf({ answers }).decide({ force: true });
    expect(decision).toMatchObject({ step: "merge", mayLoseWrites: true, missing: [4] });
  });

  test("proceeds without disks once all members have answered", () => {
    expect(voteCountOf({ answers, inMemory: true }).decide().step).toBe("wait");
    const all = voteCountOf({ answers: { ...answers, 4: EMPTY }, inMemory: true });
    expect(all.decide()).toMatchObject({ step: "merge", sources: [1], mayLoseWrites: true });
  });

  test("keeps waiting with disks", () => {
    expect(voteCountOf({ answers: { ...answers, 4: EMPTY } }).decide().step).toBe("wait");
  });

  test("proceeds in an unused group, once its members are proven empty at the same time", () => {
    const count = voteCountOf({ own: { sequence: 0 }, answers: { ...answers, 4: EMPTY } });
    // The first may have been rebuilt before the last one lost its data.
    expect(count.decide()).toMatchObject({ step: "wait", missing: [0, 2, 3] });
    for (const slot of [0, 2, 3]) castVote(count, slot, EMPTY);
    expect(count.decide()).toMatchObject({ step: "merge", mayLoseWrites: false });
  });
});

describe("an incarnation that answers for two slots in turn", () => {
  test("counts once, for the later slot", () => {
    const election = voteCountOf({ answers: { 2: {} } });
    castVote(election, 3, { incarnation: "m2" });
    expect(election.decide()).toMatchObject({ step: "wait", counted: [1, 3], missing: [0, 2, 4] });
    castVote(election, 2, { incarnation: "another" });
    expect(election.decide().step).toBe("merge");
  });

  test("does not count if it is the candidate's own", () => {
    const election = voteCountOf({
      own: { incarnation: "own" },
      answers: { 2: {}, 3: { incarnation: "own" } },
    });
    expect(election.decide()).toMatchObject({ step: "wait", counted: [1, 2] });
  });
});

describe("votes in doubt", () => {
  const recorded = (slot: number, incarnation: string) => ({
    incarnationRecords: [{ slot, incarnation, epoch: 1, sequence: 1 }],
  });

  test("a voter that does not know a new incarnation is asked again before it counts", () => {
    const election = voteCountOf({ answers: { 2: {} } });
    expect(castVote(election, 0, recorded(2, "other"))).toEqual([2]);
    expect(election.decide()).toMatchObject({ step: "wait", counted: [0, 1], missing: [2, 3, 4] });
    expect(castVote(election, 2)).toEqual([]);
    expect(election.decide().step).toBe("merge");
  });

  test("this applies to a record for any slot, since the node may have another address", () => {
    const election = voteCountOf({ answers: { 2: {} } });
    expect(castVote(election, 0, recorded(3, "other"))).toEqual([2]);
  });

  test("a vote is recent enough if the voter or the candidate knew the incarnation", () => {
    const answers = { 2: recorded(3, "other"), 0: recorded(3, "other") };
    expect(voteCountOf({ answers }).decide().step).toBe("merge");
    const own = recorded(3, "other");
    expect(voteCountOf({ own, answers: { 2: {}, 0: own } }).decide().step).toBe("merge");
  });

  test("a vote that was in flight when the record arrived is in doubt too", () => {
    const election = voteCountOf({ answers: {} });
    const early = election.requestVote(2);
    castVote(election, 0, recorded(2, "other"));
    expect(election.addVote(2, early, { ...PLAIN, incarnation: "m2" })).toEqual([2]);
  });

  test("a record of the incarnation that voted casts no doubt", () => {
    const answers = { 2: {}, 0: recorded(2, "m2") };
    expect(voteCountOf({ answers }).decide().step).toBe("merge");
  });

  test("receiving the same record twice causes only one new request", () => {
    const election = voteCountOf({ answers: { 2: {}, 0: recorded(2, "other") } });
    castVote(election, 2);
    expect(castVote(election, 3, recorded(2, "other"))).toEqual([]);
  });

  test("an answer to an earlier request changes nothing", () => {
    const election = voteCountOf({ answers: {} });
    const first = election.requestVote(0);
    election.requestVote(0);
    election.addVote(0, first, PLAIN);
    expect(election.decide()).toMatchObject({ counted: [1] });
  });

  test("a discarded vote no longer counts, nor do late answers from that member", () => {
    const election = voteCountOf({ answers: { 2: {} } });
    const number = election.requestVote(2);
    election.forget(2);
    election.addVote(2, number, PLAIN);
    expect(election.answerOf(2)).toBeUndefined();
    expect(election.decide()).toMatchObject({ counted: [1], missing: [0, 2, 3, 4] });
  });

  test("a disconnected member's vote is kept, but its report of being empty is not", () => {
    const election = voteCountOf({ answers: { 0: { empty: true }, 2: {} } });
    expect(election.decide()).toMatchObject({ counted: [1, 2], empty: [0] });
    election.disconnected(0);
    election.disconnected(2);
    expect(election.decide()).toMatchObject({ counted: [1, 2], empty: [], missing: [0, 3, 4] });
  });

  test("an empty member in doubt does not count as having answered", () => {
    const election = voteCountOf({ own: EMPTY, answers: { 0: {}, 2: EMPTY, 3: EMPTY } });
    expect(castVote(election, 4, recorded(2, "newest"))).toEqual([0, 2, 3]);
    castVote(election, 0);
    castVote(election, 3, EMPTY);
    expect(election.decide()).toMatchObject({ step: "wait", missing: [2] });
  });
});

test("in memory, members whose addresses are swapped are awaited, since they have data", () => {
  const members = [0, 1, 2].map((slot) => ({
    slot,
    name: `n${slot}`,
    address: `n${slot}`,
    role: "voter" as const,
  }));
  const quorum = {
    ...stableQuorum(0),
    membership: {
      revision: 1,
      members,
      nextSlot: 3,
      defaultQuorum: false,
      formerAddresses: [],
      formerNames: [],
      incarnationRecords: [],
    },
  };
  const from = (slot: number) => ({
    quorum,
    provenance: { slot, positions: [], history: [], rolledBack: undefined },
  });
  const answers = { 0: from(2), 2: from(0) };
  const election = voteCountOf({ members: 3, inMemory: true, own: { quorum }, answers });
  expect(election.decide()).toMatchObject({ step: "wait", missing: [0, 2] });
});
