import { describe, expect, test } from "bun:test";
import {
  emptyRecord,
  type GroupRecord,
  type IncarnationRecord,
} from "#core/contracts/protocol/group-record.ts";
import { grantVote, see, withIncarnationRecords } from "#core/replication/votes.ts";

const RECORD: GroupRecord = { ...emptyRecord("own"), promised: 3, before: 2, syncedEpoch: 3 };

function incarnationRecord(
  epoch: number,
  sequence: number,
  incarnation = `${epoch}.${sequence}`,
): IncarnationRecord {
  return { slot: 4, incarnation, epoch, sequence };
}

describe("votes", () => {
  test("a higher epoch gets the vote, and the previous vote is kept", () => {
    expect(grantVote(RECORD, { epoch: 8 })).toEqual({ ...RECORD, promised: 8, before: 3 });
  });

  test("a repeated request for the same epoch gets the same answer", () => {
    const promised = grantVote(RECORD, { epoch: 8 }) as GroupRecord;
    expect(grantVote(promised, { epoch: 8 })).toEqual(promised);
  });

  test("a lower epoch is fenced", () => {
    expect(grantVote(RECORD, { epoch: 2 })).toBeUndefined();
  });

  test("seeing an epoch before its vote request does not hide the previous leader", () => {
    expect(grantVote(see(RECORD, 8), { epoch: 8 })).toMatchObject({ promised: 8, before: 3 });
  });

  test("seeing an older or known epoch changes nothing", () => {
    expect(see(RECORD, 3)).toBe(RECORD);
    expect(see(RECORD, 1)).toBe(RECORD);
  });

  test("an empty candidate's incarnation is recorded with the vote", () => {
    const promised = grantVote(RECORD, { epoch: 8.5, empty: { slot: 4, incarnation: "new" } });
    expect(promised?.incarnationRecords).toEqual([
      { slot: 4, incarnation: "new", epoch: 8.5, sequence: 0 },
    ]);
  });
});

describe("incarnation records", () => {
  test.each([
    [
      "a newer admission by the same leader replaces an older one",
      incarnationRecord(5, 1),
      incarnationRecord(5, 2),
      "5.2",
    ],
    [
      "a later leader's admission replaces an earlier leader's",
      incarnationRecord(5, 9),
      incarnationRecord(6, 1),
      "6.1",
    ],
    [
      "an older admission that arrives late changes nothing",
      incarnationRecord(6, 1),
      incarnationRecord(5, 9),
      "6.1",
    ],
  ])("%s", (_, first, second, kept) => {
    const incarnationRecords = withIncarnationRecords(withIncarnationRecords(RECORD, [first]), [
      second,
    ]).incarnationRecords;
    expect(incarnationRecords.map(({ incarnation }) => incarnation)).toEqual([kept]);
  });

  test("each slot has its own record", () => {
    const both = withIncarnationRecords(RECORD, [
      incarnationRecord(5, 1),
      { ...incarnationRecord(5, 2), slot: 0 },
    ]);
    expect(both.incarnationRecords.map(({ slot }) => slot)).toEqual([0, 4]);
  });

  test("a known incarnation leaves the record unchanged, so nothing is stored", () => {
    const recorded = withIncarnationRecords(RECORD, [incarnationRecord(5, 1)]);
    expect(
      withIncarnationRecords(recorded, [incarnationRecord(5, 1), incarnationRecord(4, 1)]),
    ).toBe(recorded);
  });

  test("an empty node records nothing", () => {
    const empty = emptyRecord("own");
    expect(withIncarnationRecords(empty, [incarnationRecord(5, 1)])).toBe(empty);
  });
});
