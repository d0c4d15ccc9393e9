import { describe, expect, test } from "bun:test";
import { Admissions } from "#core/replication/leader/admission.ts";

/** Slot 0 leads six members with a quorum of 3: C = 4. */
function admissions({ bootstrapped = false } = {}): Admissions {
  return new Admissions({ slot: 0, members: [0, 1, 2, 3, 4, 5], epoch: 5, bootstrapped });
}

const WRITES = 3;

function incarnationRecord(
  leader: Admissions,
  subject: { slot: number; incarnation: string },
  { noted = [], empty = [] }: { noted?: number[]; empty?: number[] },
): void {
  for (const by of noted) leader.onReply({ ...subject, by, empty: false });
  for (const by of empty) leader.onReply({ ...subject, by, empty: true });
}

describe("admission of an empty node", () => {
  const subject = { slot: 2, incarnation: "new" };

  function admitting(): Admissions {
    const leader = admissions();
    leader.begin(subject.slot, subject.incarnation);
    return leader;
  }

  test("succeeds once C nodes, including the leader, record its incarnation (N=6, W=3)", () => {
    const leader = admitting();
    incarnationRecord(leader, subject, { noted: [3, 4] });
    expect(leader.take(WRITES)).toEqual([]);
    incarnationRecord(leader, subject, { noted: [5] });
    const admitted = { ...subject, because: "noted", unanswered: [1] } as const;
    expect(leader.take(WRITES)).toEqual([admitted]);
    expect(leader.has(2, "new")).toBeTrue();
  });

  test("also succeeds once every node has answered, empty or not", () => {
    const leader = admitting();
    for (const slot of [4, 5]) leader.begin(slot, `new ${slot}`);
    for (const slot of [4, 5]) {
      incarnationRecord(leader, { slot, incarnation: `new ${slot}` }, { noted: [1, 3] });
    }
    incarnationRecord(leader, subject, { noted: [3], empty: [4, 5] });
    expect(leader.take(WRITES)).toEqual([]);
    incarnationRecord(leader, subject, { noted: [1] });
    expect(leader.take(WRITES)).toMatchObject([{ ...subject, because: "noted", unanswered: [] }]);
  });

  test("does not rely on an answer that is older than another node's loss", () => {
    const leader = admitting();
    incarnationRecord(leader, subject, { noted: [1, 3] });
    for (const slot of [4, 5]) leader.begin(slot, `new ${slot}`);
    incarnationRecord(leader, subject, { empty: [4, 5] });
    expect(leader.take(WRITES)).toEqual([]);
  });

  test("counts a node that answers twice only once", () => {
    const leader = admitting();
    incarnationRecord(leader, subject, { noted: [3, 3, 3], empty: [3, 4, 4] });
    incarnationRecord(leader, subject, { noted: [4] });
    incarnationRecord(leader, subject, { empty: [4, 5] });
    expect(leader.take(WRITES)).toEqual([]);
  });

  test("does not count the node itself", () => {
    const leader = admitting();
    incarnationRecord(leader, subject, { noted: [2, 3, 4] });
    expect(leader.take(WRITES)).toEqual([]);
  });

  test("uses the quorum in effect when the records are counted", () => {
    const leader = admitting();
    incarnationRecord(leader, subject, { noted: [3, 4, 5] });
    expect(leader.take(4)).toEqual([]);
    expect(leader.take(3)).toHaveLength(1);
  });

  test("starts over for a new incarnation, and discards answers for the old one", () => {
    const leader = admissions();
    const first = leader.begin(2, "old");
    const second = leader.begin(2, "new");
    expect([first?.sequence, second?.sequence]).toEqual([1, 2]);
    incarnationRecord(leader, { slot: 2, incarnation: "old" }, { noted: [3, 4, 5] });
    expect(leader.take(WRITES)).toEqual([]);
  });

  test("starts over if another node was at its address in the meantime", () => {
    const leader = admitting();
    leader.begin(2, "of another node");
    expect(leader.begin(2, "new")).toMatchObject({ incarnation: "new", sequence: 3 });
    incarnationRecord(leader, subject, { noted: [3, 4, 5] });
    expect(leader.take(WRITES)).toMatchObject([{ ...subject, because: "noted" }]);
  });

  test("counts each incarnation once, and asks again if it moves to another address", () => {
    const leader = admitting();
    incarnationRecord(leader, subject, { noted: [3, 4] });
    // The node of slot 4 now answers at the address of slot 5.
    leader.forget(4);
    leader.forget(5);
    expect([3, 4, 5].map((slot) => leader.wanted(slot).length)).toEqual([0, 1, 1]);
    incarnationRecord(leader, subject, { noted: [5] });
    expect(leader.take(WRITES)).toEqual([]);
    incarnationRecord(leader, subject, { noted: [4] });
    expect(leader.take(WRITES)).toHaveLength(1);
  });

  test("resumes when the same incarnation reconnects", () => {
    const leader = admitting();
    incarnationRecord(leader, subject, { noted: [3, 4, 5] });
    leader.left(2);
    expect(leader.take(WRITES)).toEqual([]);
    expect(leader.begin(2, "new")).toMatchObject({ epoch: 5, sequence: 1 });
    expect(leader.take(WRITES)).toHaveLength(1);
    expect(leader.take(WRITES)).toEqual([]);
  });

  test("requests a record from every other node that has not stored one", () => {
    const leader = admitting();
    incarnationRecord(leader, subject, { noted: [3], empty: [4] });
    const wanted = [1, 2, 3, 4, 5].filter((slot) => leader.wanted(slot).length > 0);
    expect(wanted).toEqual([1, 4, 5]);
  });
});

describe("the leader that bootstrapped a group", () => {
  test("admits each slot's first incarnation at once, but requires records for a second", () => {
    const leader = admissions({ bootstrapped: true });
    leader.begin(2, "first");
    expect(leader.take(WRITES)).toMatchObject([{ incarnation: "first", because: "first" }]);
    leader.begin(2, "second");
    expect(leader.take(WRITES)).toEqual([]);
  });

  test("requires records for a node that may have joined in another slot before", () => {
    const leader = admissions({ bootstrapped: true });
    leader.begin(2, "first", true);
    expect(leader.take(WRITES)).toEqual([]);
  });
});

describe("empty nodes beyond what the guarantee covers (N=6, W=3)", () => {
  function emptyAtOnce(count: number): Admissions {
    const leader = admissions();
    for (let slot = 1; slot <= count; slot++) {
      leader.begin(slot, `new ${slot}`);
    }
    return leader;
  }

  test("are admitted without records once they were all empty at the same time", () => {
    const leader = emptyAtOnce(4);
    expect(leader.take(WRITES)).toEqual([]);
    incarnationRecord(leader, { slot: 4, incarnation: "new 4" }, { empty: [1, 2, 3] });
    const admitted = leader.take(WRITES);
    expect(admitted.map(({ slot, because }) => [slot, because])).toEqual([
      [1, "loss"],
      [2, "loss"],
      [3, "loss"],
      [4, "loss"],
    ]);
  });

  test("wait for records if there are not too many after all", () => {
    const leader = emptyAtOnce(3);
    incarnationRecord(leader, { slot: 3, incarnation: "new 3" }, { empty: [1, 2] });
    expect(leader.take(WRITES)).toEqual([]);
  });

  test("do not include one that was empty earlier and may follow another leader by now", () => {
    const leader = emptyAtOnce(4);
    incarnationRecord(leader, { slot: 4, incarnation: "new 4" }, { empty: [2, 3] });
    expect(leader.take(WRITES)).toEqual([]);
  });

  test("do not include one that has synced or left in the meantime", () => {
    const synced = emptyAtOnce(4);
    synced.synced(1, "new 1");
    incarnationRecord(synced, { slot: 4, incarnation: "new 4" }, { empty: [1, 2, 3] });
    expect(synced.take(WRITES)).toEqual([]);
    const left = emptyAtOnce(4);
    left.left(1);
    incarnationRecord(left, { slot: 4, incarnation: "new 4" }, { empty: [1, 2, 3] });
    expect(left.take(WRITES)).toEqual([]);
  });
});
