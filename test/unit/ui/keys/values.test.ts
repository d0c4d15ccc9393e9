/** Key paths, and the conversion of typed values. */
import { describe, expect, test } from "bun:test";
import fc from "fast-check";
import {
  describeValue,
  itemsIn,
  pathOfKey,
  takeValue,
  timeLeft,
  valueIn,
} from "../../../src/ui/keys.ts";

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

  test("round-trips for any key", () => {
    fc.assert(
      fc.property(fc.string({ minLength: 1, unit: "grapheme" }), (key) => {
        const url = new URL(pathOfKey("", key), "http://node");
        const named = url.searchParams.get("key");
        expect(named ?? decodeURIComponent(url.pathname.slice("/kv/".length))).toBe(key);
      }),
    );
  });
});

describe("typed input", () => {
  test.each([
    ["7", "auto", { json: "7" }, "the number 7"],
    [" true ", "auto", { json: "true" }, "true"],
    ["hello", "auto", { json: '"hello"' }, "the string “hello”"],
    ['"hello"', "auto", { json: '"hello"' }, "the string “hello”"],
    ['{"b":1.10}', "auto", { json: '{"b":1.10}' }, "an object"],
    ["[1]", "json", { json: "[1]" }, "an array"],
    ["7", "text", { json: '"7"' }, "the string “7”"],
    ["", "text", { json: '""' }, "an empty string"],
    ["", "auto", { json: '""' }, "an empty string"],
  ] as const)("%p as %p is stored as %j: %p", (typed, as, taken, words) => {
    expect(takeValue(typed, as)).toEqual(taken);
    expect(describeValue(taken)).toBe(words);
  });

  test.each([
    ['{"a":', "auto"],
    ["[1,", "auto"],
    ["hello", "json"],
    ["", "json"],
  ] as const)("%p as %p is refused with a reason", (typed, as) => {
    expect(takeValue(typed, as)).toEqual({ problem: expect.stringMatching(/JSON.*\w/) });
  });
});

test("a value is shown exactly as it was written", () => {
  const entry = '{"key":"a","value":{"b":1.10,"1":-0},"version":"1.2","ttl":"30s"}';
  expect(valueIn(entry)).toBe('{"b":1.10,"1":-0}');
  expect(itemsIn(`{"items":[${entry}],"next":null}`)).toEqual([
    { key: "a", value: '{"b":1.10,"1":-0}', version: "1.2", ttl: "30s" },
  ]);
});

test("raw bytes are shown as their base64", () => {
  expect(valueIn('{"key":"a","base64":"AQID","version":"1.2"}')).toBe('base64 "AQID"');
});

test.each([
  ["30s", "30 s"],
  ["4200ms", "5 s"],
  ["1799s", "30 min"],
  ["90m", "90 min"],
  ["26h", "26 h"],
  ["87600h", "3650 days"],
  ["soon", "soon"],
])("a remaining TTL of %p is shown as %p", (ttl, words) => {
  expect(timeLeft(ttl)).toBe(words);
});
