import { describe, expect, test } from "bun:test";
import { stableQuorum } from "../../../../src/entries/quorum-entry.ts";
import {
  everybody,
  VoteCount,
  type VoteState,
} from "../../../../src/replication/election/vote-count.ts";

/** A member that is synced to epoch 1 and follows slot 0, with a quorum of 2. */
const PLAIN: VoteState = {
  blank: false,
  forcedEpoch: 0,
  incarnation: "m",
  before: 1,
  led: 0,
  synced: 1,
  watermark: 10,
  commitWatermark: 8,
  sequence: 10,
  quorum: stableQuorum(2),
  incarnationRecords: [],
};
const BLANK: Partial<VoteState> = { blank: true, synced: 0, sequence: 0 };

interface Scenario {
  members?: number;
  assigned?: boolean;
  own?: Partial<VoteState>;
  inMemory?: boolean;
  /** The answer from each slot, in order of arrival. */
  answers: Record<number, Partial<VoteState>>;
}

/** Slot 1 is the candidate. */
function takeoverOf(scenario: Scenario): VoteCount {
  const { members = 5, assigned = false, own = {}, inMemory = false, answers } = scenario;
  const takeover = new VoteCount({
    assigned,
    slot: 1,
    electorates: everybody(members),
    own: { ...PLAIN, ...own },
    inMemory,
  });
  for (const [slot, answer] of Object.entries(answers)) {
    promises(takeover, Number(slot), answer);
  }
  return takeover;
}

/** Requests and receives this slot's vote. Returns the slots that must be asked again. */
function promises(takeover: VoteCount, slot: number, answer: Partial<VoteState> = {}) {
  const number = takeover.requestVote(slot);
  return takeover.addVote(slot, number, { ...PLAIN, incarnation: `m${slot}`, ...answer });
}

describe("an election needs", () => {
  test("R = N − W votes, including the candidate's own (N=5, W=2)", () => {
    expect(takeoverOf({ answers: { 0: {} } }).decide()).toEqual({
      step: "wait",
      needed: 3,
      counted: [0, 1],
      blank: [],
      missing: [2, 3, 4],
    });
    expect(takeoverOf({ answers: { 0: {}, 3: {} } }).decide()).toMatchObject({ step: "merge" });
  });

  test("votes from members with data, and names the empty ones", () => {
    const decision = takeoverOf({ answers: { 0: {}, 3: BLANK } }).decide();
    expect(decision).toMatchObject({ step: "wait", counted: [0, 1], blank: [3], missing: [2, 4] });
  });

  test.each([
    ["while it is being lowered 4 → 2", { writes: 4, elections: 2, target: 2 }, 3],
    ["while it is being raised 2 → 4", { writes: 4, elections: 2, target: 4 }, 3],
    ["once it is 4", stableQuorum(4), 1],
  ])("votes according to the quorum's lower value, %s (N=5)", (_, quorum, needed) => {
    const decision = takeoverOf({ own: { quorum }, answers: {} }).decide();
    expect(decision).toMatchObject(needed === 1 ? { step: "merge" } : { step: "wait", needed });
  });

  test("votes according to the lowest quorum reported in the highest synced epoch only", () => {
    const old = { synced: 1, quorum: stableQuorum(1) };
    const newer = { synced: 7, quorum: stableQuorum(3) };
    const joint = { synced: 7, quorum: { writes: 3, elections: 2, target: 3 } };
    expect(takeoverOf({ own: newer, answers: { 0: old } }).decide().step).toBe("merge");
    expect(takeoverOf({ own: newer, answers: { 0: joint } }).decide()).toMatchObject({ needed: 3 });
  });
});

describe("an election merges", () => {
  test("the states of all voters in the highest synced epoch, and no older ones", () => {
    const ahead = { synced: 7, commitWatermark: 11, watermark: 12, sequence: 14 };
    const behind = { synced: 1, commitWatermark: 20, sequence: 30 };
    const answers = { 0: ahead, 2: behind, 3: { ...ahead, commitWatermark: 12, sequence: 13 } };
    expect(takeoverOf({ answers }).decide()).toEqual({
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
    expect(takeoverOf({ answers: { 0: {}, 2: { synced: 0.5 } } }).decide()).toMatchObject({
      sources: [1, 0],
    });
  });

  test("the voters' incarnation records, keeping the newest for each slot", () => {
    const note = (epoch: number, incarnation: string) => ({
      slot: 4,
      incarnation,
      epoch,
      sequence: 1,
    });
    const newer = { incarnationRecords: [note(5, "newer")] };
    const takeover = takeoverOf({
      answers: { 0: newer, 2: { incarnationRecords: [note(3, "older")] } },
    });
    promises(takeover, 0, newer);
    expect(takeover.decide()).toMatchObject({ incarnationRecords: newer.incarnationRecords });
  });
});

describe("the previous leader is elected again", () => {
  const own = { led: 1, synced: 1, before: 1, quorum: stableQuorum(1) };

  test("with C votes if that is less than R (N=5, W=1)", () => {
    expect(takeoverOf({ own, answers: {} }).decide()).toMatchObject({ step: "wait" });
    const decision = takeoverOf({ own, answers: { 0: { quorum: stableQuorum(1) } } }).decide();
    expect(decision).toEqual({
      step: "again",
      commitWatermark: 8,
      sequence: 10,
      incarnationRecords: [],
    });
  });

  test("with R votes if that is less than C (N=5, W=4)", () => {
    const high = { ...own, quorum: stableQuorum(4) };
    expect(takeoverOf({ own: high, answers: {} }).decide()).toMatchObject({ step: "again" });
  });

  test("but not if any member has voted for a higher epoch", () => {
    const answers = { 0: { quorum: stableQuorum(1), before: 2 } };
    expect(takeoverOf({ own, answers }).decide()).toMatchObject({ step: "wait", needed: 4 });
  });

  test("but not if it did so itself, or if its state comes from another leader", () => {
    const answers = { 0: { quorum: stableQuorum(1) } };
    expect(takeoverOf({ own: { ...own, before: 2 }, answers }).decide().step).toBe("wait");
    expect(takeoverOf({ own: { ...own, synced: 3 }, answers }).decide().step).toBe("wait");
  });

  test("despite its own failed attempts, if it is the generation's only candidate", () => {
    const quorum = stableQuorum(1);
    const tried = { ...own, led: 1.25, synced: 1.25, before: 1.5, quorum };
    const answers = { 0: { quorum, synced: 1.25, before: 1.5 } };
    const decide = (assigned: boolean, before: number) => {
      const given = { 0: { ...answers[0], before } };
      return takeoverOf({ assigned, own: tried, answers: given }).decide().step;
    };
    expect(decide(false, 1.5)).toBe("wait");
    expect(decide(true, 1.5)).toBe("again");
    expect(decide(true, 2.125)).toBe("wait");
  });

  test("with the higher quorum's C while the quorum is changing (N=5, 1 → 2)", () => {
    const raised = { ...own, quorum: { writes: 2, elections: 1, target: 2 } };
    const answer = { quorum: stableQuorum(1) };
    expect(takeoverOf({ own: raised, answers: { 0: answer } }).decide().step).toBe("wait");
    expect(takeoverOf({ own: raised, answers: { 0: answer, 2: answer } }).decide().step).toBe(
      "again",
    );
  });
});

describe("a candidate that lost its data", () => {
  test("does not count itself, and needs C other votes if that is more than R (N=5, W=3)", () => {
    const quorum = stableQuorum(3);
    const three = { 0: { quorum }, 2: { quorum }, 3: { quorum } };
    expect(takeoverOf({ own: BLANK, answers: three }).decide()).toMatchObject({ needed: 4 });
    const four = { ...three, 4: { quorum } };
    expect(takeoverOf({ own: BLANK, answers: four }).decide()).toMatchObject({
      step: "merge",
      sources: [0, 2, 3, 4],
    });
  });

  test("also wins once all other members have answered, if R have data (N=5, W=3)", () => {
    const quorum = stableQuorum(3);
    const answers = { 0: { quorum }, 2: { quorum }, 3: BLANK, 4: BLANK };
    expect(takeoverOf({ own: BLANK, answers }).decide()).toMatchObject({
      step: "merge",
      mayLoseWrites: false,
    });
  });

  test("waits if no member has data, even when forced", () => {
    const takeover = takeoverOf({
      own: BLANK,
      answers: { 0: BLANK, 2: BLANK, 3: BLANK, 4: BLANK },
    });
    expect(takeover.decide().step).toBe("wait");
    expect(takeover.decide({ force: true }).step).toBe("wait");
  });
});

describe("an election with too few votes", () => {
  const answers = { 0: BLANK, 2: BLANK, 3: BLANK };

  test("proceeds when forced, and reports it", () => {
    const decision = takeoverOf({ answers }).decide({ force: true });
    expect(decision).toMatchObject({ step: "merge", mayLoseWrites: true, missing: [4] });
  });

  test("proceeds without disks once all members have answered", () => {
    expect(takeoverOf({ answers, inMemory: true }).decide().step).toBe("wait");
    const all = takeoverOf({ answers: { ...answers, 4: BLANK }, inMemory: true });
    expect(all.decide()).toMatchObject({ step: "merge", sources: [1], mayLoseWrites: true });
  });

  test("keeps waiting with disks", () => {
    expect(takeoverOf({ answers: { ...answers, 4: BLANK } }).decide().step).toBe("wait");
  });
});

describe("an incarnation that answers for two slots in turn", () => {
  test("counts once, for the later slot", () => {
    const takeover = takeoverOf({ answers: { 2: {} } });
    promises(takeover, 3, { incarnation: "m2" });
    expect(takeover.decide()).toMatchObject({ step: "wait", counted: [1, 3], missing: [0, 2, 4] });
    promises(takeover, 2, { incarnation: "another" });
    expect(takeover.decide().step).toBe("merge");
  });

  test("does not count if it is the candidate's own", () => {
    const takeover = takeoverOf({
      own: { incarnation: "own" },
      answers: { 2: {}, 3: { incarnation: "own" } },
    });
    expect(takeover.decide()).toMatchObject({ step: "wait", counted: [1, 2] });
  });
});

describe("votes in doubt", () => {
  const noted = (slot: number, incarnation: string) => ({
    incarnationRecords: [{ slot, incarnation, epoch: 1, sequence: 1 }],
  });

  test("a voter that does not know a new incarnation is asked again before it counts", () => {
    const takeover = takeoverOf({ answers: { 2: {} } });
    expect(promises(takeover, 0, noted(2, "other"))).toEqual([2]);
    expect(takeover.decide()).toMatchObject({ step: "wait", counted: [0, 1], missing: [2, 3, 4] });
    expect(promises(takeover, 2)).toEqual([]);
    expect(takeover.decide().step).toBe("merge");
  });

  test("this applies to a record for any slot, since the node may have another address", () => {
    const takeover = takeoverOf({ answers: { 2: {} } });
    expect(promises(takeover, 0, noted(3, "other"))).toEqual([2]);
  });

  test("a vote is recent enough if the voter or the candidate knew the incarnation", () => {
    const answers = { 2: noted(3, "other"), 0: noted(3, "other") };
    expect(takeoverOf({ answers }).decide().step).toBe("merge");
    const own = noted(3, "other");
    expect(takeoverOf({ own, answers: { 2: {}, 0: own } }).decide().step).toBe("merge");
  });

  test("a vote that was in flight when the record arrived is in doubt too", () => {
    const takeover = takeoverOf({ answers: {} });
    const early = takeover.requestVote(2);
    promises(takeover, 0, noted(2, "other"));
    expect(takeover.addVote(2, early, { ...PLAIN, incarnation: "m2" })).toEqual([2]);
  });

  test("a record of the incarnation that voted casts no doubt", () => {
    const answers = { 2: {}, 0: noted(2, "m2") };
    expect(takeoverOf({ answers }).decide().step).toBe("merge");
  });

  test("receiving the same record twice causes only one new request", () => {
    const takeover = takeoverOf({ answers: { 2: {}, 0: noted(2, "other") } });
    promises(takeover, 2);
    expect(promises(takeover, 3, noted(2, "other"))).toEqual([]);
  });

  test("an answer to an earlier request changes nothing", () => {
    const takeover = takeoverOf({ answers: {} });
    const first = takeover.requestVote(0);
    takeover.requestVote(0);
    takeover.addVote(0, first, PLAIN);
    expect(takeover.decide()).toMatchObject({ counted: [1] });
  });

  test("a discarded vote no longer counts, nor do late answers from that member", () => {
    const takeover = takeoverOf({ answers: { 2: {} } });
    const number = takeover.requestVote(2);
    takeover.forget(2);
    takeover.addVote(2, number, PLAIN);
    expect(takeover.answerOf(2)).toBeUndefined();
    expect(takeover.decide()).toMatchObject({ counted: [1], missing: [0, 2, 3, 4] });
  });

  test("a disconnected member's vote is kept, but its report of being empty is not", () => {
    const takeover = takeoverOf({ answers: { 0: { blank: true }, 2: {} } });
    expect(takeover.decide()).toMatchObject({ counted: [1, 2], blank: [0] });
    takeover.disconnected(0);
    takeover.disconnected(2);
    expect(takeover.decide()).toMatchObject({ counted: [1, 2], blank: [], missing: [0, 3, 4] });
  });

  test("an empty member in doubt does not count as having answered", () => {
    const takeover = takeoverOf({ own: BLANK, answers: { 0: {}, 2: BLANK, 3: BLANK } });
    expect(promises(takeover, 4, noted(2, "newest"))).toEqual([0, 2, 3]);
    promises(takeover, 0);
    promises(takeover, 3, BLANK);
    expect(takeover.decide()).toMatchObject({ step: "wait", missing: [2] });
  });
});
