/** The writer with `rdbcompression`. test/redis/files/compression.test.ts has the real servers. */
import { afterAll, expect, test } from "bun:test";
import { randomBytes } from "node:crypto";
import * as fc from "fast-check";
import { toSortable } from "#core/entries/collections/sortable.ts";
import { RdbWriter } from "#server/redis-files/rdb/write.ts";
import type { MembersRecord, RedisRecord, StringRecord } from "#server/redis-files/records.ts";
import { ScratchRdb, toRdb } from "../../../support/data/rdb-files.ts";
import { SEED } from "../../../support/runner/seed.ts";
import { byTier } from "../../../support/runner/tier.ts";

const scratch = new ScratchRdb();
afterAll(() => scratch[Symbol.dispose]());

const KEY = { db: 0, key: "key", expiresAtMs: undefined };
const COMPRESSING = { dialect: "redis", compresses: true } as const;
const noise = (bytes: number) => randomBytes(bytes).toString("latin1");
const string = (value: string): StringRecord => ({ ...KEY, kind: "string", value });
const collection = (type: MembersRecord["type"], members: MembersRecord["members"]) =>
  ({ ...KEY, kind: "members", type, members, isFirst: true, isLast: true }) as const;
const read = (file: Buffer): RedisRecord[] => scratch.read(file).records;

/** Integers at the limits of each encoding, and texts that only resemble one. */
const NUMBERS = [0, 4, 7, 15, 23, 31, 32, 49, 63]
  .flatMap((bits) => [-1n, 0n, 1n].map((step) => 2n ** BigInt(bits) + step))
  .flatMap((value) => [`${value}`, `-${value}`])
  .concat("12", "13", "", "+1", "01", "1.0", "1e3", " 1", "1\n", "-");

const repeated = fc
  .tuple(fc.uint8Array({ maxLength: 40 }), fc.oneof(fc.nat(3), fc.nat(900)))
  .map(([bytes, times]) => Buffer.from(bytes).toString("latin1").repeat(times));
const text = fc.oneof(
  fc.constantFrom(...NUMBERS),
  fc.string(),
  fc.array(repeated, { maxLength: 6 }).map((pieces) => pieces.join("")),
);
const names = fc.uniqueArray(fc.oneof(fc.constantFrom(...NUMBERS), fc.string()), {
  minLength: 1,
  maxLength: 30,
  size: "max",
});
const anyRecord = fc.oneof(
  fc.tuple(text, text).map(([key, value]) => ({ ...string(value), key: key.slice(0, 500) })),
  fc.array(text, { minLength: 1 }).map((values) =>
    collection(
      "list",
      values.map((value) => ({ name: "", value })),
    ),
  ),
  names.map((all) =>
    collection(
      "hash",
      all.map((name, at) => ({ name, value: all.at(-at) as string })),
    ),
  ),
  fc.tuple(names, fc.double({ noNaN: true })).map(([all, score]) =>
    collection(
      "zset",
      all.sort().map((name) => ({ name, value: toSortable(score) })),
    ),
  ),
);

test("a compressed file has the records of a plain one", async () => {
  const property = fc.property(fc.array(anyRecord), (records) => {
    expect(read(toRdb(records, COMPRESSING))).toEqual(read(toRdb(records)));
  });
  await fc.assert(property, { seed: SEED, numRuns: byTier({ quick: 60, all: 60, long: 5_000 }) });
});

test.each([8_191, 8_192, 8_193])("a repetition at a distance of %d bytes survives", (distance) => {
  const record = string(`${"-".repeat(distance - 100)}${noise(100)}`.repeat(5));
  expect(read(toRdb([record], COMPRESSING))).toEqual([record]);
});

test("random bytes stay as they are, and do not hide the text after them", () => {
  const random = [30, 1_000, 100_000].map((bytes) => string(noise(bytes)));
  expect(toRdb(random, COMPRESSING)).toEqual(toRdb(random));
  const mixed = string(noise(100_000) + "some text ".repeat(10_000));
  expect(toRdb([mixed], COMPRESSING).length).toBeLessThan(110_000);
});

test.each([100, 70_000 * 8, 10_000_000])("a list whose size is given as %d is whole", (bytes) => {
  const members = Array.from({ length: 70_000 }, (_, at) => ({ name: "", value: `job${at}` }));
  const chunks: Buffer[] = [];
  const writer = new RdbWriter({ ...COMPRESSING, write: (chunk) => chunks.push(chunk) });
  writer.add({ ...collection("list", members), isLast: false }, { size: members.length, bytes });
  writer.add({ ...collection("list", []), isFirst: false });
  writer.end();
  const parts = read(Buffer.concat(chunks)) as MembersRecord[];
  expect(parts.flatMap((part) => part.members)).toEqual(members);
});

test.each([
  ["a string", string("a long text ".repeat(100_000))],
  ["a field", collection("hash", [{ name: "f", value: "a long text ".repeat(100_000) }])],
])("%s of a megabyte is compressed in many steps", (_, record) => {
  const writer = new RdbWriter({ ...COMPRESSING, write() {} });
  writer.add(record);
  expect([...writer.flush()].length).toBeGreaterThan(60);
});
