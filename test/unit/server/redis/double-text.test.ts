import { expect, test } from "bun:test";
import fc from "fast-check";
import { formatDouble, parseDouble, parseDoubleInRange } from "#server/redis/values/double-text.ts";

test.each([
  [-0, "-0"],
  [-Infinity, "-inf"],
  [0.1, "0.10000000000000001"],
  [0.0001, "0.0001"],
  [0.00001, "1.0000000000000001e-05"],
  [1e16, "10000000000000000"],
  [1e17, "1e+17"],
  [5e-324, "4.9406564584124654e-324"],
  [2 ** -25, "2.9802322387695312e-08"],
  [2 ** 50 + 0.25, "1125899906842624.2"],
  [2 ** 50 + 0.75, "1125899906842624.8"],
])("%p is printed as C prints it: %s", (number, text) => {
  expect(formatDouble(number)).toBe(text);
});

test("a printed double reads back as itself", () => {
  const readsBack = (number: number) => Object.is(parseDoubleInRange(formatDouble(number)), number);
  fc.assert(fc.property(fc.double({ noNaN: true }), readsBack), { seed: 1, numRuns: 2_000 });
});

test.each(["", " 1", "1 ", "nan", "1e", ".", "0x", "0b1", "1_0"])("%p is no number", (text) => {
  expect(parseDouble(text)).toBeNaN();
});

test("a number that overflows or underflows is out of range", () => {
  const texts = ["1e999", "-1e-999", "0x1p-9999", "0e999", "0x0.0p1"];
  expect(texts.map(parseDouble)).toEqual([Infinity, -0, 0, 0, 0]);
  expect(texts.map(parseDoubleInRange)).toEqual([NaN, NaN, NaN, 0, 0]);
});
