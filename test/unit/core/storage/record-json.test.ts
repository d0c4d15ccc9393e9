/** The stored field names are part of the file format, whatever the code calls the fields. */
import { expect, test } from "bun:test";
import { emptyRecord, type GroupRecord } from "#core/contracts/protocol/group-record.ts";
import { jointQuorum, quorumToValue, stableQuorum } from "#core/entries/group/quorum-entry.ts";
import { hashedValueOf } from "#core/entries/indexes/digest.ts";
import { recordFromJson, recordToJson } from "#core/storage/formats/record-json.ts";

/** A record with every field, as a node file stores it. */
const STORED =
  '{"identity":{"life":"group","members":["http://a:1","http://b:1"],"firstQuorum":1,' +
  '"defaultQuorum":true},"slot":1,"memory":"own","copy":0,"promised":7,"before":4,"led":0,' +
  '"synced":7,"watermark":12,"commitWatermark":11,"half":true,"horizon":3,' +
  '"notes":[{"slot":0,"memory":"other","epoch":7,"sequence":1}],"severed":4,' +
  '"clock":{"epoch":7,"clockMs":50,"timeOfDayMs":60},"positions":{"life":"group","members":' +
  '[{"slot":0,"memory":"other","promised":7,"synced":4,"sequence":9}]},' +
  '"history":[{"epoch":4,"complete":8,"last":9}],' +
  '"rolledBack":{"synced":4,"watermark":6,"commitWatermark":5},"featureLevel":4,' +
  '"files":[{"group":0,"name":"1","bytes":512,"checksum":7}],"admittedTo":["http://a:1"],' +
  '"quorumSetting":{"value":2,"pending":{"target":2,"replaces":"7.3"}}}';
const RECORD: Required<GroupRecord> = {
  identity: {
    groupId: "group",
    members: ["http://a:1", "http://b:1"],
    firstQuorum: 1,
    defaultQuorum: true,
  },
  slot: 1,
  incarnation: "own",
  copy: 0,
  promised: 7,
  before: 4,
  led: 0,
  syncedEpoch: 7,
  watermark: 12,
  commitWatermark: 11,
  partlyApplied: true,
  horizon: 3,
  incarnationRecords: [{ slot: 0, incarnation: "other", epoch: 7, sequence: 1 }],
  forcedEpoch: 4,
  clock: { epoch: 7, clockMs: 50, timeOfDayMs: 60 },
  positions: {
    groupId: "group",
    members: [{ slot: 0, incarnation: "other", promised: 7, syncedEpoch: 4, sequence: 9 }],
  },
  history: [{ epoch: 4, complete: 8, last: 9 }],
  rolledBack: { syncedEpoch: 4, watermark: 6, commitWatermark: 5 },
  featureLevel: 4,
  files: [{ group: 0, name: "1", bytes: 512, checksum: 7 }],
  admittedTo: ["http://a:1"],
  quorumSetting: { value: 2, pending: { target: 2, replaces: "7.3" } },
};

test("a group record is read and written with the field names of every node file", () => {
  expect(recordFromJson(STORED)).toEqual(RECORD);
  expect(recordToJson(RECORD)).toBe(STORED);
});

test("the record of an empty node survives a round trip", () => {
  expect(recordFromJson(recordToJson(emptyRecord("new")))).toStrictEqual(emptyRecord("new"));
});

test("the quorum entry and a value's header keep their stored field names", () => {
  const raised = jointQuorum(stableQuorum(1), 2);
  expect(quorumToValue(raised)).toBe('{"writes":2,"takeovers":1,"target":2}');
  const bytes = { key: "a", value: "1", type: "bytes", epoch: 1, sequence: 1 } as const;
  expect(hashedValueOf({ ...bytes, expiresAtMs: 5 })).toBe('\u0001{"endsMs":5,"raw":true}\n"MQ=="');
});
