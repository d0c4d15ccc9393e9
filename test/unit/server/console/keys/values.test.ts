/** Key paths, and the conversions between stored values, the display and the editor. */
import { describe, expect, test } from "bun:test";
import * as fc from "fast-check";
import { memberTexts } from "#base/encoding/json-text.ts";
import { verdictOf } from "#server/console/keys/entry.ts";
import { fromHex, hexDump, toHex } from "#server/console/keys/hex.ts";
import { compactJson, formatJson, splitAtNames } from "#server/console/keys/json-format.ts";
import { ancestorsOf, commonPrefix, pathOfKey } from "#server/console/keys/paths.ts";
import { describeValue, EDITABLE_MAX, takeValue, typedOf } from "#server/console/keys/typed.ts";
import {
  countdown,
  fromJson,
  type Plain,
  previewOf,
  timeLeft,
  valueIn,
} from "#server/console/keys/values.ts";

const SEEDED = { seed: 1 };

describe("a key's path", () => {
  test.each([
    ["", "a/b", "", "/kv/a%2Fb"],
    ["", "a/../b", "", "/kv/a%2F..%2Fb"],
    ["", "..", "", "/kv/?key=.."],
    ["/via/w1", ".", "level=local", "/via/w1/kv/?key=.&level=local"],
    ["/via/w1", "100 %", "level=local", "/via/w1/kv/100%20%25?level=local"],
  ])("under %p for the key %p with query %p is %p", (base, key, query, path) => {
    expect(pathOfKey(base, key, query)).toBe(path);
  });

  test("round-trips for any key", async () => {
    const roundTrips = fc.property(fc.string({ minLength: 1, unit: "grapheme" }), (key) => {
      const url = new URL(pathOfKey("", key), "http://node");
      const named = url.searchParams.get("key");
      expect(named ?? decodeURIComponent(url.pathname.slice("/kv/".length))).toBe(key);
    });
    await fc.assert(roundTrips, SEEDED);
  });

  test("leads through each delimiter after the root", () => {
    expect(ancestorsOf("a/b:c//", "a/")).toEqual(["a/b:", "a/b:c/", "a/b:c//"]);
    expect(ancestorsOf("b/c", "a")).toEqual([]);
  });

  test("shares only whole characters with another", () => {
    expect(commonPrefix("a/🎉", "a/🎊")).toBe("a/");
  });
});

describe("JSON", () => {
  test("is formatted without changing numbers, escapes, order or repeated names", () => {
    const json = String.raw`{"b":1.10,"1":[-0,1E3,{}],"b":9007199254740992,"s":"\u0041\\"}`;
    expect(formatJson(json).split("\n")).toEqual([
      "{",
      '  "b": 1.10,',
      '  "1": [',
      "    -0,",
      "    1E3,",
      "    {}",
      "  ],",
      '  "b": 9007199254740992,',
      String.raw`  "s": "\u0041\\"`,
      "}",
    ]);
    expect(compactJson(formatJson(json))).toBe(json);
  });

  test("is laid out as JSON.stringify does", async () => {
    const agrees = fc.property(fc.jsonValue(), (value) => {
      const formatted = JSON.stringify(value, null, 2);
      expect(formatJson(JSON.stringify(value))).toBe(formatted);
      expect(splitAtNames(formatted).join("")).toBe(formatted);
    });
    await fc.assert(agrees, SEEDED);
  });

  test("is formatted only as far as it is shown, however deep it is", () => {
    const deep = `${"[".repeat(500)}${"1,".repeat(400_000)}1${"]".repeat(500)}`;
    expect(formatJson(deep, 1_000).length).toBeWithin(1_001, 1_100);
  });

  test("has its field names marked, also if it is cut off", () => {
    expect(splitAtNames('{"a:": "b", "c": "d')).toEqual(["{", '"a:"', ': "b", ', '"c"', ': "d']);
  });
});

describe("bytes", () => {
  test("are dumped with offsets and printable characters", () => {
    expect(hexDump(new Uint8Array([0, 0x41, 0xff, 0x7e, 0x0a]), 4)).toBe(
      "000000  00 41 ff 7e  .A.~\n000004  0a           .",
    );
  });

  test("are parsed only from whole pairs of digits", () => {
    expect(toHex(fromHex(" 00FF\n1a ")!)).toBe("00 ff 1a");
    expect(["0 0", "0g", "0x1f"].map(fromHex)).toEqual([undefined, undefined, undefined]);
  });
});

describe("typed input", () => {
  test.each([
    ["7", "auto", "7", "the number 7"],
    [" true ", "auto", "true", "true"],
    ["hello", "auto", '"hello"', "the string “hello”"],
    ['"hello"', "auto", '"hello"', "the string “hello”"],
    ['{ "b": 1.10 }', "auto", '{"b":1.10}', "an object"],
    ["[1]", "json", "[1]", "an array"],
    ["7", "string", '"7"', "the string “7”"],
    ["", "auto", '""', "an empty string"],
  ] as const)("%p as %p is stored as %s: %p", (text, as, json, words) => {
    expect(takeValue({ text, as })).toEqual(fromJson(json));
    expect(describeValue(fromJson(json))).toBe(words);
  });

  test.each([
    ['{"a":', "auto"],
    ["[1,", "auto"],
    ["hello", "json"],
    ["", "json"],
  ] as const)("%p as %p is refused with a reason", (text, as) => {
    expect(takeValue({ text, as })).toEqual({ problem: expect.stringMatching(/JSON.*\w/) });
  });

  test.each<Plain>([
    { type: "json", text: '{"b": 1.10, "a":[ ]}' },
    { type: "string", text: "7" },
    { type: "string", text: "one\r\ntwo" },
    { type: "bytes", bytes: new Uint8Array(40).fill(200) },
  ])("that is saved unchanged stores the same value: %j", (value) => {
    const { as, text } = typedOf(value)!;
    // This is what a text area does.
    expect(takeValue({ as, text: text.replace(/\r\n?/g, "\n") }, value)).toEqual(value);
  });

  test("keeps its line breaks only if the stored JSON had some", () => {
    const typed = { as: "json", text: "[\n  2\n]" } as const;
    expect(takeValue(typed, fromJson("[1]"))).toEqual(fromJson("[2]"));
    expect(takeValue(typed, fromJson("[\n1]"))).toEqual(fromJson(typed.text));
  });

  test("is not offered for a value that would freeze the editor", () => {
    expect(typedOf({ type: "string", text: "x".repeat(EDITABLE_MAX + 1) })).toBeUndefined();
  });
});

test.each([
  ['{"value":{"b":1.10,"1":-0}}', '{"b":1.10,"1":-0}'],
  ['{"value":"7"}', '"7"'],
  ['{"base64":"AQID"}', "3 bytes: 01 02 03"],
])("the value in %s is previewed as %s", (answer, preview) => {
  expect(previewOf(valueIn(memberTexts(answer))!)).toBe(preview);
});

test("local reads agree only if all nodes that respond have the same version", () => {
  const at = { entry: { value: fromJson("1"), version: "1.1", expiresAt: undefined } };
  expect(verdictOf([at, at, { entry: undefined }])).toBe("2 of 3 nodes responded, and they agree.");
  expect(verdictOf([at, { entry: null }])).toBe("The versions differ: some replicas are behind.");
});

test.each([
  [4_200, "5 s", "5 s"],
  [1_799_000, "30 min", "29 min 59 s"],
  [26 * 3_600_000, "26 h", "1 d 2 h"],
  [87_600 * 3_600_000, "3650 days", "3650 d 0 h"],
  [-5, "0 s", "0 s"],
])("a TTL of %d ms is listed as %p and counted down as %p", (ms, listed, counted) => {
  expect([timeLeft(ms), countdown(ms)]).toEqual([listed, counted]);
});
