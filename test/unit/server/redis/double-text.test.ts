import { expect, test } from "bun:test";
import * as fc from "fast-check";
import { formatDouble, parseDouble, parseDoubleInRange } from "#server/redis/values/double-text.ts";

test.each([
  [-0, "-0"],
  [-Infinity, "-inf"],
  [Number.NaN, "nan"],
  [0.1, "0.1"],
  [0.000001, "0.000001"],
  [0.0001234, "1.234e-4"],
  [12345.1234567, "1.23451234567e+4"],
  [1798276125.123456, "1798276125.123456"],
  [2 ** 62, "4611686018427387904"],
  [2 ** 63, "9223372036854776000"],
  [1e19, "1e+19"],
  [5e-324, "5e-324"],
])("%p is printed as Redis prints it: %s", (number, text) => {
  expect(formatDouble(number)).toBe(text);
});

test("a printed double reads back as itself", async () => {
  const readsBack = (number: number) => Object.is(parseDoubleInRange(formatDouble(number)), number);
  await fc.assert(fc.property(fc.double({ noNaN: true }), readsBack), { seed: 1, numRuns: 2_000 });
});

test.each(["", " 1", "1 ", "nan", "1e", ".", "0x", "0b1", "1_0"])("%p is no number", (text) => {
  expect(parseDouble(text)).toBeNaN();
});

test("a number that overflows or underflows is out of range", () => {
  const texts = ["1e999", "-1e-999", "0x1p-9999", "0e999", "0x0.0p1"];
  expect(texts.map(parseDouble)).toEqual([Infinity, -0, 0, 0, 0]);
  expect(texts.map(parseDoubleInRange)).toEqual([NaN, NaN, NaN, 0, 0]);
});
