/** Encodings that the installed servers no longer write, what is refused, and damaged files. */
import { afterAll, describe, expect, test } from "bun:test";
import * as fc from "fast-check";
import { toSortable } from "#core/entries/collections/sortable.ts";
import { crc64, crc64OfZeros } from "#server/redis-files/rdb/crc64.ts";
import type { RdbOptions } from "#server/redis-files/rdb/read.ts";
import { versionFor } from "#server/redis-files/rdb/write.ts";
import type { MembersRecord, RedisRecord } from "#server/redis-files/records.ts";
import { arbitraryRdb } from "../../../fuzz/rdb-property.ts";
import {
  SAMPLES,
  ScratchRdb,
  sampleFile,
  toRdb,
  withoutChecksum,
} from "../../../support/data/rdb-files.ts";
import { SEED } from "../../../support/runner/seed.ts";
import { byTier } from "../../../support/runner/tier.ts";

const scratch = new ScratchRdb();
afterAll(() => scratch[Symbol.dispose]());

const bytes = (text: string) => Buffer.from(text, "latin1");
const hex = (digits: string) => Buffer.from(digits.replaceAll(" ", ""), "hex").toString("latin1");
/** A string of up to 63 bytes, after its length. */
const short = (text: string) => String.fromCharCode(text.length) + text;
const fileOf = (body: string, header = "REDIS0014") =>
  bytes(`${header}${body}\xff${"\0".repeat(8)}`);
const recordsOf = (file: Buffer, options?: RdbOptions) => scratch.read(file, options).records;
const NEXT_KEY = `\0${short("next")}${short("v")}`;

/** The members or the value of each key, or the reason to refuse it. */
function contentOf(file: Buffer): Record<string, unknown> {
  const entryOf = (record: RedisRecord) => {
    if (record.kind === "library") return ["library", record.source];
    if (record.kind === "unsupported") return [record.key ?? "none", record.reason];
    if (record.kind === "string") return [record.key, record.value];
    return [record.key, record.members.map((member) => Object.values(member))];
  };
  return Object.fromEntries(recordsOf(file).map(entryOf));
}

function collection(type: MembersRecord["type"], members: MembersRecord["members"]): MembersRecord {
  const key = { db: 0, key: "k", expiresAtMs: undefined };
  return { ...key, kind: "members", type, members, isFirst: true, isLast: true };
}

test("the checksum is CRC-64/Jones, however its input is divided", () => {
  expect(crc64(bytes("123456789"))).toBe(0xe9c6d914c4b8d9can);
  const start = crc64(bytes("123"));
  expect(crc64(bytes("456789"), start)).toBe(0xe9c6d914c4b8d9can);
  expect(crc64OfZeros(1_003, start)).toBe(crc64(Buffer.alloc(1_003), start));
});

describe("the reader", () => {
  test.each([...SAMPLES])("reads the file of %s", (name) => {
    const elements = "a 0 12 -100 1000 100000 2147483647 9223372036854775807".split(" ");
    expect(contentOf(sampleFile(name))).toMatchObject({
      text: "a".repeat(40),
      number: "-300",
      list: elements.map((element) => ["", element]),
      integers: ["-70000", "1"].map((member) => [member, ""]),
      set: [["a", ""]],
      zset: Object.entries({ b: -Infinity, a: 1.5, c: 3 }).map(([n, s]) => [n, toSortable(s)]),
      hash: Object.entries({ f: "v", n: "7" }),
      stream: [
        ["a1a1", "1:a1:1"],
        ["a3a0", "1:b1:31:c1:4"],
        ["~gg", expect.stringMatching(/^3-0,/)],
        ["~c1:gc", expect.stringMatching(/^\d{13}$/)],
        ["~p1:ga1a1", "1000,2,c"],
        ["~p1:ga3a0", "1000,2,c"],
      ],
    });
    const { records, dialect } = scratch.read(sampleFile(name));
    expect(name).toStartWith(dialect);
    expect(records).toContainEqual(expect.objectContaining({ expiresAtMs: 4_102_444_800_123 }));
    expect(records).toContainEqual(expect.objectContaining({ db: 3, key: "number" }));
  });

  test.each<[string, number, string, unknown]>([
    [
      "a plain list",
      1,
      `\x02${short("a")}\xc0\xfe`,
      [
        ["", "a"],
        ["", "-2"],
      ],
    ],
    [
      "scores as text",
      3,
      `\x02${short("a")}${short("1.5")}${short("b")}\xfe`,
      [
        ["a", toSortable(1.5)],
        ["b", toSortable(Infinity)],
      ],
    ],
    ["a zipmap with unused bytes", 9, short(hex("01 0166 010276 0000 ff")), [["f", "v"]]],
    [
      "a ziplist with long lengths",
      10,
      short(hex("1a000000 0e000000 0200 00 4001 61 fe04000000 8000000001 62 ff")),
      [
        ["", "a"],
        ["", "b"],
      ],
    ],
    ["a hash of a release candidate", 22, `\x01\x09${short("f")}${short("v")}`, [["f", "v", 9]]],
    ["a small one", 23, short(hex("0f000000 0300 816602 817602 0901 ff")), [["f", "v", 9]]],
    ["an empty set as no key", 2, "\0", undefined],
  ])("reads %s", (_, type, value, members) => {
    const file = fileOf(`${String.fromCharCode(type)}${short("k")}${value}${NEXT_KEY}`);
    expect(contentOf(file)).toEqual({ k: members, next: "v" });
  });

  test("yields an expired key, whose time is in seconds, from a file without a checksum", () => {
    const file = bytes(`REDIS0004\xfd\x05\0\0\0${NEXT_KEY}${NEXT_KEY}\xff`);
    expect(recordsOf(file)).toMatchObject([{ expiresAtMs: 5_000 }, { expiresAtMs: undefined }]);
  });

  test("passes over slots, and knows Valkey 8 by its auxiliary field", () => {
    const file = fileOf(
      `\xfa${short("valkey-ver")}${short("8")}\xf4\x01\x01\0${NEXT_KEY}`,
      "REDIS0011",
    );
    expect(scratch.read(file)).toMatchObject({ dialect: "valkey", records: [{ key: "next" }] });
  });

  test.each(["REDIS0015", "VALKEY081"])("reads the known records of the newer %s", (header) => {
    expect(contentOf(fileOf(NEXT_KEY, header))).toEqual({ next: "v" });
  });

  test("divides a collection by the number and the size of its members", () => {
    const sizes = [...Array(2_001).fill(1), 300_000, 200_000, 100_000];
    const members = sizes.map((size) => ({ name: "", value: "x".repeat(size) }));
    const parts = recordsOf(toRdb([collection("list", members)])) as MembersRecord[];
    expect(parts.map(({ members }) => members.length)).toEqual([2_000, 1, 1, 1, 1]);
    expect(parts.map(({ isFirst }) => isFirst)).toEqual([true, false, false, false, false]);
  });

  test("accepts further bytes only in an append-only file, or the delimiter of redis-cli", () => {
    const file = sampleFile("redis-6");
    const continued = Buffer.concat([file, bytes("*1\r\n")]);
    expect(scratch.read(continued, { isPreamble: true }).end).toBe(file.length);
    expect(scratch.refusalOf(continued)).toContain(`ends at byte ${file.length}`);
    expect(scratch.refusalOf(Buffer.concat([file, bytes("0f".repeat(20))]))).toBeUndefined();
  });
});

describe("what Redis loads although it is inconsistent", () => {
  const id = (sequence: number) => hex(`${"00".repeat(7)}01${"00".repeat(7)}0${sequence}`);
  /** A listpack of numbers below 128. */
  function packOf(numbers: number[]): string {
    const header = [7 + 2 * numbers.length, 0, 0, 0, numbers.length, 0];
    return short(String.fromCharCode(...header, ...numbers.flatMap((it) => [it, 1]), 0xff));
  }
  const consumer = (name: string) => `${short(name)}${"\0".repeat(8)}\x01${id(1)}`;
  /** The stream `k`, whose only entry is 1-1, and is pending. */
  function streamFile({
    length = 1,
    live = 1,
    more = [] as number[],
    consumers = [consumer("c")],
  }) {
    const pack = packOf([live, 0, 1, 7, 0, 2, 0, 0, 8, 4, ...more]);
    const pending = `\x01${id(1)}${"\0".repeat(8)}\x01`;
    const owners = String.fromCharCode(consumers.length) + consumers.join("");
    const group = `${short("g")}\x01\x01${pending}${owners}`;
    const rest = `${String.fromCharCode(length)}\x01\x01\x01${group}`;
    return fileOf(`\x0f${short("k")}\x01${short(id(1))}${pack}${rest}`, "REDIS0009");
  }

  test.each<[string, Parameters<typeof streamFile>[0], string]>([
    ["a length that is too high", { length: 2 }, "c"],
    ["a length that is too low", { length: 0 }, "c"],
    ["a node that counts too many entries", { live: 2 }, "c"],
    ["a node that counts too few", { live: 0 }, "c"],
    ["a deleted entry without fields", { more: [1, 0, 1, 0, 4] }, "c"],
    ["a pending entry without a consumer", { consumers: [] }, ""],
    ["one with two consumers", { consumers: [consumer("c"), consumer("d")] }, "c"],
  ])("a stream with %s is read", (_, change, owner) => {
    const members = contentOf(streamFile(change)).k as string[][];
    expect(members.filter(([name]) => !/^~[gc]/.test(name ?? ""))).toEqual([
      ["a1a1", "1:71:8"],
      ["~p1:ga1a1", `0,1,${owner}`],
    ]);
    expect(members).toContainEqual([`~c1:g${owner}`, "0"]);
  });

  test("padding may follow a file, but no data may follow the padding", () => {
    const padded = Buffer.concat([fileOf(NEXT_KEY), bytes("\r\n"), Buffer.alloc(100_000)]);
    expect(contentOf(padded)).toEqual({ next: "v" });
    expect(scratch.refusalOf(Buffer.concat([padded, bytes("*")]))).toContain("more follow");
  });

  test.each([
    ["a field that repeats", fileOf(`\x10${short("k")}${packOf([1, 2, 1, 3])}`)],
    ["a field without a value", fileOf(`\x10${short("k")}${packOf([1, 2, 3])}`)],
    ["entries with the same ID", streamFile({ more: [2, 0, 0, 8, 4] })],
  ])("the refusal of %s names the key", (_, file) => {
    expect(scratch.refusalOf(file)).toMatch(/the key "k" in database 0;.* delete that key/);
  });
});

describe("what kvnode can't hold", () => {
  /** A type's name is nine letters of base64, and then comes the version of its encoding. */
  const moduleId = (name: string) =>
    `\x81${Buffer.from(`${name}AA`, "base64url").toString("latin1")}`;
  const aux = (items: string) => `\xf7${moduleId("ft_index0")}\x02\x02${items}\0`;
  const items = `\x01\x05\x03abcd\x04abcdefgh\x05${short("{}")}`;

  test.each<[string, string, string, string]>([
    ["a module's value", `\x07${short("k")}${moduleId("ReJSON-RL")}${items}\0`, "k", "RedisJSON"],
    ["an unknown module", `\x07${short("k")}${moduleId("vectorset")}\0`, "k", "vectorset"],
    ["a search index", aux(`\x02\x01\x05${short("index")}`), "none", "RediSearch"],
    ["a key's metadata", `\xf3\x01${hex("00f5c428")}${items}\0\0${short("k")}\0`, "k", "KMT1"],
    ["database 16", `\xfe\x10\x02${short("k")}\x01${short("a")}\xfe\0`, "k", "0 to 15"],
    [
      "a long key",
      `\0${hex("8000004001")}${"k".repeat(16_385)}\0`,
      "k".repeat(16_385),
      "key is larger",
    ],
  ])("%s is named, and the next key is read", (_, body, key, reason) => {
    const content = contentOf(fileOf(body + NEXT_KEY));
    expect(content).toEqual({ [key]: expect.stringContaining(reason), next: "v" });
  });

  test("a module that was never used does not count", () => {
    expect(contentOf(fileOf(aux("") + NEXT_KEY + aux("\x02\0")))).toEqual({ next: "v" });
  });

  test("Valkey's unfinished slot migration counts", () => {
    const file = fileOf(`\xf3${short("job")}\x01\x00\x05${NEXT_KEY}`, "VALKEY080");
    expect(contentOf(file)).toEqual({ none: expect.stringContaining("migration"), next: "v" });
  });

  test("a collection is refused whole, even if the reason is in its last part", () => {
    const entries = Array.from({ length: 3_000 }, (_, n) => ({
      name: `d${1_000 + n}a0`,
      value: "1:a1:b",
    }));
    const large = { name: "e10000a0", value: `1:a101:${"x".repeat(101)}` };
    const group = { name: `~g${"g".repeat(1_025)}`, value: "0-0," };
    for (const [type, last] of [
      ["hash", large],
      ["stream", large],
      ["stream", group],
    ] as const) {
      const file = toRdb([collection(type, [...entries, last])]);
      expect(recordsOf(file, { stringBytesMax: 100 })).toMatchObject([{ kind: "unsupported" }]);
    }
  });
});

describe("damage", () => {
  test.each<[string, Buffer, string]>([
    ["a new record of Redis", fileOf("\xf2", "REDIS0015"), "REDIS0015 and a record of type 242"],
    ["a new type of Valkey", fileOf("\x18", "VALKEY081"), "VALKEY081 and a record of type 24"],
    ["another format", bytes('{"key": "value"}'), "does not start like an RDB file"],
    ["an unknown type", fileOf(`\x63${short("k")}`), "byte 10: a record has the unknown type 99"],
    ["a string of 4 GB", fileOf(`\0${short("k")}${hex("80ffffffff")}`), "cut off"],
    ["a list of 2 ** 64", fileOf(`\x01${short("k")}${hex(`81${"ff".repeat(8)}`)}`), "cut off"],
    ["500 MB in two bytes", fileOf(`\0${short("k")}${hex("c302801fffffff 0061")}`), "can't hold"],
    ["a copy from before the start", fileOf(`\0${short("k")}${hex("c30203 2005")}`), "invalid"],
    ["a repeated member", fileOf(`\x02${short("k")}\x02${short("a")}${short("a")}`), "twice"],
    ["a score of NaN", fileOf(`\x03${short("k")}\x01${short("a")}\xfd`), "not a number"],
  ])("%s is refused", (_, file, message) => {
    expect(scratch.refusalOf(file)).toContain(message);
  });

  test.each([...SAMPLES])("every cut and flipped bit in the file of %s is found", (name) => {
    const file = sampleFile(name);
    for (let at = 0; at < file.length; at += byTier({ quick: 7, all: 1 })) {
      expect(scratch.refusalOf(file.subarray(0, at))).toContain("cut off");
      for (const bit of byTier({ quick: [at % 8], all: [0, 1, 2, 3, 4, 5, 6, 7] })) {
        const flipped = Buffer.from(file);
        flipped.writeUInt8(file.readUInt8(at) ^ (1 << bit), at);
        expect(scratch.refusalOf(flipped)).toBeDefined();
        scratch.refusalOf(withoutChecksum(flipped));
      }
    }
  });

  test("random edits end in a result or a refusal", async () => {
    const property = fc.property(arbitraryRdb, (file) => void scratch.refusalOf(file));
    await fc.assert(property, { seed: SEED, numRuns: byTier({ quick: 300, all: 3_000 }) });
  });
});

describe("the writer", () => {
  const plain = collection("hash", [{ name: "f", value: "v" }]);
  const timed = collection("hash", [{ name: "f", value: "v", expiresAtMs: 2 ** 47 }]);
  const history = { lastId: "a5a0", entriesAdded: 7, maxDeletedId: "a4a0" };
  const stream = { ...collection("stream", []), history };

  test.each<[string, RedisRecord, "redis" | "valkey"]>([
    ["REDIS0009", plain, "valkey"],
    ["REDIS0010", stream, "redis"],
    ["REDIS0010", { kind: "library", source: "#!lua" }, "redis"],
    ["REDIS0012", timed, "redis"],
    ["VALKEY080", timed, "valkey"],
  ])("chooses %s, before or after it has seen the data", (header, record, dialect) => {
    const file = toRdb([record], { dialect });
    expect(file.toString("latin1")).toStartWith(header);
    expect(scratch.read(file)).toMatchObject({ dialect, records: [record] });
    const hasStreamsOrLibraries = header === "REDIS0010";
    const version = versionFor(dialect, { hasFieldTtls: record === timed, hasStreamsOrLibraries });
    expect(toRdb([record], { dialect, version })).toEqual(file);
  });

  test.each([
    ["redis", "8.8.0", "REDIS0014", 14],
    ["valkey", "8.1.0", "REDIS0011", 11],
    ["valkey", "9.0.3", "VALKEY080", 11],
    ["valkey", "9.1.0", "VALKEY080", 80],
  ])("passes on that the data came from %s %s", (dialect, release, header, loadedVersion) => {
    const original = scratch.read(
      fileOf(`\xfa${short(`${dialect}-ver`)}${short(release)}`, header),
    );
    const saved = toRdb([], { ...original, version: undefined, auxiliary: { name: "value" } });
    expect(saved.toString("latin1")).toStartWith(`REDIS0009\xfa${short("name")}${short("value")}`);
    expect(scratch.read(saved)).toMatchObject({ dialect, loadedVersion });
  });

  test("writes what came from Redis 6 so that Redis 6 loads it", () => {
    const { records, version } = scratch.read(sampleFile("redis-6"));
    const file = toRdb(records, { dialect: "redis", loadedVersion: version });
    expect(scratch.read(file)).toMatchObject({ version: 9, records });
  });
});
