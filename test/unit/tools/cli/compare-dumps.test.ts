/** How `kvnode check` classifies keys as missing, extra and stale. */
import { describe, expect, test } from "bun:test";
import fc from "fast-check";
import { compareDumps, countDifferences, type Dump } from "#tools/cli/check/compare.ts";

const one = { value: 1, version: 1 };

describe("comparing two dumps", () => {
  test("finds a key that is missing, one that is extra and one that is stale", () => {
    const newer = { value: 2, version: 2 };
    expect(compareDumps({ a: one, b: newer, c: one }, { b: one, c: one, d: one })).toEqual({
      missing: ["a"],
      extra: ["d"],
      stale: [{ key: "b", expected: newer, found: one }],
    });
  });

  test("detects a difference in only the version or only the value", () => {
    const { stale } = compareDumps(
      { a: one, b: one },
      { a: { value: 1, version: 2 }, b: { value: "1", version: 1 } },
    );
    expect(stale.map(({ key }) => key)).toEqual(["a", "b"]);
  });

  test("handles keys that are also properties of Object.prototype", () => {
    const odd = JSON.parse(
      '{"__proto__":{"value":1,"version":1},"constructor":{"value":1,"version":1}}',
    );
    expect(compareDumps(odd, {}).missing).toEqual(["__proto__", "constructor"]);
    expect(compareDumps({}, odd).extra).toEqual(["__proto__", "constructor"]);
    expect(countDifferences(compareDumps(odd, odd))).toBe(0);
  });

  test("counts the same differences as a key-by-key comparison", () => {
    const entry = fc.record({
      value: fc.integer({ max: 2 }),
      version: fc.integer({ min: 1, max: 2 }),
    });
    const dump: fc.Arbitrary<Dump> = fc.dictionary(fc.constantFrom("a", "b", "c", "d", "é"), entry);
    fc.assert(
      fc.property(dump, dump, (a, b) => {
        const text = (of: Dump, key: string) =>
          Object.hasOwn(of, key) ? JSON.stringify(of[key]) : "";
        const keys = [...new Set([...Object.keys(a), ...Object.keys(b)])];
        const different = keys.filter((key) => text(a, key) !== text(b, key));
        expect(countDifferences(compareDumps(a, b))).toBe(different.length);
      }),
    );
  });
});
