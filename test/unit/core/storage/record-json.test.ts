/** The stored field names are part of the file format, whatever the code calls the fields. */
import { expect, test } from "bun:test";
import { blankRecord, type GroupRecord } from "#core/contracts/group-record.ts";
import { sealedValueOf } from "#core/entries/legacy/sealed-value.ts";
import { jointQuorum, quorumToValue, stableQuorum } from "#core/entries/quorum-entry.ts";
import { recordFromJson, recordToJson } from "#core/storage/record-json.ts";

const COUNTERS = {
  slot: 1,
  copy: 0,
  promised: 7,
  before: 4,
  led: 0,
  synced: 7,
  watermark: 12,
  commitWatermark: 11,
  half: true,
};
const STORED = {
  ...COUNTERS,
  identity: { life: "group", members: ["http://a:1", "http://b:1"], firstQuorum: 1 },
  memory: "own",
  notes: [{ slot: 0, memory: "other", epoch: 7, sequence: 1 }],
  severed: 4,
};
const RECORD: GroupRecord = {
  ...COUNTERS,
  identity: { groupId: "group", members: ["http://a:1", "http://b:1"], firstQuorum: 1 },
  incarnation: "own",
  incarnationRecords: [{ slot: 0, incarnation: "other", epoch: 7, sequence: 1 }],
  forcedEpoch: 4,
};

test("a group record is read and written with the field names of node files 2 and 3", () => {
  expect(recordFromJson(JSON.stringify(STORED))).toEqual(RECORD);
  expect(JSON.parse(recordToJson(RECORD))).toEqual(STORED);
});

test("the record of an empty node survives a round trip", () => {
  expect(recordFromJson(recordToJson(blankRecord("new")))).toStrictEqual(blankRecord("new"));
});

test("the quorum entry and a value's header keep their stored field names", () => {
  const raised = jointQuorum(stableQuorum(1), 2);
  expect(quorumToValue(raised)).toBe('{"writes":2,"takeovers":1,"target":2}');
  const bytes = { key: "a", value: "1", type: "bytes", epoch: 1, sequence: 1 } as const;
  expect(sealedValueOf({ ...bytes, expiresAtMs: 5 })).toBe('\u0001{"endsMs":5,"raw":true}\n"MQ=="');
});
