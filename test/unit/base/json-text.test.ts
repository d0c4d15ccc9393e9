import { describe, expect, test } from "bun:test";
import * as fc from "fast-check";
import {
  findUnkeepable,
  isKeptByDouble,
  MAX_NESTING,
  memberTexts,
} from "#base/encoding/json-text.ts";
import { forAll } from "../../support/runner/for-all.ts";

describe("a number is accepted if parsing it as a double preserves its value", () => {
  const kept = [
    "0",
    "-0",
    "1.0",
    "-1.50",
    "9007199254740991",
    "9007199254740992",
    "-9007199254740992.000",
    "1e21",
    "1e23",
    "1.7976931348623157e308",
    "5e-324",
    "0e999999999999999999999",
    "0.000",
    "0.1",
    "3.14159265358979323846264338327950288",
    "590295810358705651712",
    "590295810358705700000",
    `1${"0".repeat(22)}`,
  ];
  for (const literal of kept) {
    test(`${literal} is accepted`, () => expect(isKeptByDouble(literal)).toBe(true));
  }

  const lost = [
    "9007199254740993",
    "-9007199254740993",
    "9007199254740993.0",
    "9.007199254740993e15",
    "9007199254740993001",
    "18446744073709551615",
    "123456789012345678901234567890",
    "1e309",
    "1e400",
    "-1E+400",
    "1e-400",
    "-0.1e-400",
    `0.${"0".repeat(400)}1`,
    "1".repeat(100_000),
  ];
  for (const literal of lost) {
    test(`${literal.slice(0, 40)} is refused`, () => expect(isKeptByDouble(literal)).toBe(false));
  }

  test("every double is accepted as JSON prints it", async () => {
    const doubles = fc.double({ noNaN: true, noDefaultInfinity: true });
    await fc.assert(fc.property(doubles, (number) => isKeptByDouble(JSON.stringify(number))));
  });

  test("an integer is accepted exactly when it survives conversion to a double", async () => {
    const wholes = fc.bigInt({ min: -(2n ** 70n), max: 2n ** 70n });
    await forAll(100, [wholes], (whole) => {
      const double = Number(whole);
      const survives = BigInt(double) === whole || String(double) === String(whole);
      expect(isKeptByDouble(String(whole))).toBe(survives);
    });
  });
});

describe("a value's JSON text", () => {
  test("may have any number of digits and brackets in strings and names", () => {
    const text = JSON.stringify({
      "9007199254740993": '9007199254740993 1e400 \\" " 18446744073709551615',
      brackets: '[{"'.repeat(2000),
    });
    expect(findUnkeepable(text)).toBeUndefined();
  });

  test("is refused for a number that loses precision, wherever it appears", () => {
    for (const text of [
      "1e400",
      '{"a":[1,{"b":1e400}]}',
      "[ 1e400 ]",
      '["1",9007199254740993,2]',
    ]) {
      expect(findUnkeepable(text)).toContain("does not fit a 64-bit float");
    }
  });

  test(`may be nested ${MAX_NESTING} levels deep, but no deeper`, () => {
    const nested = (depth: number) => "[".repeat(depth) + "]".repeat(depth);
    expect(findUnkeepable(nested(MAX_NESTING))).toBeUndefined();
    expect(findUnkeepable(nested(MAX_NESTING + 1))).toContain("is nested more than");
    const wide = `[${Array.from({ length: 2000 }, () => '{"a":[]}').join(",")}]`;
    expect(findUnkeepable(wide)).toBeUndefined();
  });

  test("is never refused if its numbers are doubles and it is not too deep", async () => {
    await forAll(100, [fc.json({ maxDepth: 5 })], (text) => {
      expect(findUnkeepable(text)).toBeUndefined();
    });
  });
});

describe("the members of an object", () => {
  test("are returned as their original text", () => {
    const members = memberTexts(' { "a" : 1.0 ,"b":\t{"c": [1, 2]} , "\\u0063":"}," }\n');
    expect([...members]).toEqual([
      ["a", "1.0"],
      ["b", '{"c": [1, 2]}'],
      ["c", '"},"'],
    ]);
  });

  test("are none for an empty object, and the last one wins for a repeated name", () => {
    expect([...memberTexts(" { } ")]).toEqual([]);
    expect([...memberTexts('{"a":1,"a":2}')]).toEqual([["a", "2"]]);
  });

  test("parse to the same values as the whole object", async () => {
    const objects = fc.dictionary(fc.string({ unit: "binary" }), fc.jsonValue({ maxDepth: 2 }));
    const spaces = fc.constantFrom(0, 1, "\t", 4);
    await forAll(100, [objects, spaces], (object, space) => {
      const text = JSON.stringify(object, null, space);
      const parsed = JSON.parse(text) as Record<string, unknown>;
      const members = memberTexts(text);
      expect([...members.keys()].sort()).toEqual(Object.keys(parsed).sort());
      for (const [name, member] of members) {
        expect(JSON.parse(member)).toEqual(parsed[name] as never);
        expect(text).toContain(member);
      }
    });
  });
});
