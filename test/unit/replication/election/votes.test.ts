import { describe, expect, test } from "bun:test";
import {
  blankRecord,
  type GroupRecord,
  type IncarnationRecord,
} from "../../../../src/api/group-record.ts";
import {
  grantVote,
  see,
  withIncarnationRecords,
} from "../../../../src/replication/election/votes.ts";

const RECORD: GroupRecord = { ...blankRecord("own"), promised: 3, before: 2, synced: 3 };

function note(
  epoch: number,
  sequence: number,
  incarnation = `${epoch}.${sequence}`,
): IncarnationRecord {
  return { slot: 4, incarnation, epoch, sequence };
}

describe("promises", () => {
  test("a higher epoch is promised, and what was promised before is kept", () => {
    expect(grantVote(RECORD, { epoch: 8 })).toEqual({ ...RECORD, promised: 8, before: 3 });
  });

  test("asked again for the same epoch it says the same", () => {
    const promised = grantVote(RECORD, { epoch: 8 }) as GroupRecord;
    expect(grantVote(promised, { epoch: 8 })).toEqual(promised);
  });

  test("a lower epoch is fenced", () => {
    expect(grantVote(RECORD, { epoch: 2 })).toBeUndefined();
  });

  test("an epoch seen before its ask does not hide whom it followed till then", () => {
    expect(grantVote(see(RECORD, 8), { epoch: 8 })).toMatchObject({ promised: 8, before: 3 });
  });

  test("an older or known epoch seen changes nothing", () => {
    expect(see(RECORD, 3)).toBe(RECORD);
    expect(see(RECORD, 1)).toBe(RECORD);
  });

  test("a blank candidate's memory is noted with the promise", () => {
    const promised = grantVote(RECORD, { epoch: 8.5, blank: { slot: 4, incarnation: "new" } });
    expect(promised?.incarnationRecords).toEqual([
      { slot: 4, incarnation: "new", epoch: 8.5, sequence: 0 },
    ]);
  });
});

describe("notes", () => {
  test.each([
    ["a newer admission of the same leader replaces an older one", note(5, 1), note(5, 2), "5.2"],
    ["a later leader's replaces an earlier one's", note(5, 9), note(6, 1), "6.1"],
    ["an older one that comes late changes nothing", note(6, 1), note(5, 9), "6.1"],
  ])("%s", (_, first, second, kept) => {
    const incarnationRecords = withIncarnationRecords(withIncarnationRecords(RECORD, [first]), [
      second,
    ]).incarnationRecords;
    expect(incarnationRecords.map(({ incarnation }) => incarnation)).toEqual([kept]);
  });

  test("each slot has its own", () => {
    const both = withIncarnationRecords(RECORD, [note(5, 1), { ...note(5, 2), slot: 0 }]);
    expect(both.incarnationRecords.map(({ slot }) => slot)).toEqual([0, 4]);
  });

  test("what is known already leaves the record as it is, so that nothing is stored", () => {
    const noted = withIncarnationRecords(RECORD, [note(5, 1)]);
    expect(withIncarnationRecords(noted, [note(5, 1), note(4, 1)])).toBe(noted);
  });

  test("a blank node notes nothing", () => {
    const blank = blankRecord("own");
    expect(withIncarnationRecords(blank, [note(5, 1)])).toBe(blank);
  });
});
