/** How `kvnode check` classifies keys as missing, extra and stale. */
import { describe, expect, test } from "bun:test";
import * as fc from "fast-check";
import { countDifferences } from "#tools/cli/check/compare.ts";
import { compareDumps, type DumpedValue, partsOf } from "#tools/cli/check/dumps.ts";

type Dump = Readonly<Record<string, DumpedValue>>;

async function* chunksOf(text: string, size: number) {
  const bytes = Buffer.from(text);
  for (let at = 0; at < bytes.length; at += size) yield bytes.subarray(at, at + size);
}

function compare(reference: Dump, other: Dump, size = 7) {
  const read = (dump: Dump) => partsOf(chunksOf(JSON.stringify(dump), size));
  return compareDumps(read(reference), read(other));
}

const one = { value: 1, version: 1 };

describe("comparing two dumps", () => {
  test("finds a key that is missing, one that is extra and one that is stale", async () => {
    const newer = { value: 2, version: 2 };
    expect(await compare({ a: one, b: newer, c: one }, { b: one, c: one, d: one })).toEqual({
      missing: ["a"],
      extra: ["d"],
      stale: [{ key: "b", expected: newer, found: one }],
    });
  });

  test("detects a difference in only the version or only the value", async () => {
    const { stale } = await compare(
      { a: one, b: one },
      { a: { value: 1, version: 2 }, b: { value: "1", version: 1 } },
    );
    expect(stale.map(({ key }) => key)).toEqual(["a", "b"]);
  });

  test("handles keys that are also properties of Object.prototype", async () => {
    const odd = JSON.parse(
      '{"__proto__":{"value":1,"version":1},"constructor":{"value":1,"version":1}}',
    );
    expect((await compare(odd, {})).missing).toEqual(["__proto__", "constructor"]);
    expect((await compare({}, odd)).extra).toEqual(["__proto__", "constructor"]);
    expect(countDifferences(await compare(odd, odd))).toBe(0);
  });

  test("counts the same differences as a key-by-key comparison", async () => {
    const entry = fc.record({
      value: fc.constantFrom<unknown>(1, 2, '\\",}', [1, { é: "]," }]),
      version: fc.integer({ min: 1, max: 2 }),
    });
    const dump: fc.Arbitrary<Dump> = fc.dictionary(
      fc.constantFrom("a", "b", "c", '",\\', "é"),
      entry,
    );
    await fc.assert(
      fc.property(dump, dump, fc.integer({ min: 1, max: 99 }), async (a, b, size) => {
        const text = (of: Dump, key: string) =>
          Object.hasOwn(of, key) ? JSON.stringify(of[key]) : "";
        const keys = [...new Set([...Object.keys(a), ...Object.keys(b)])];
        const different = keys.filter((key) => text(a, key) !== text(b, key));
        expect(countDifferences(await compare(a, b, size))).toBe(different.length);
      }),
    );
  });

  test("fails if a dump is cut off", async () => {
    const text = JSON.stringify({ a: one, b: one });
    for (let length = 0; length < text.length; length++) {
      const parts = partsOf(chunksOf(text.slice(0, length), 5));
      await expect(Array.fromAsync(parts)).rejects.toThrow(SyntaxError);
    }
  });

  test("reads both dumps in step, however large they are", async () => {
    const read = [0, 0];
    let aheadMax = 0;
    async function* dump(side: number) {
      for (let key = 0; key < 1_000; key++) {
        read[side] = key;
        aheadMax = Math.max(aheadMax, Math.abs(read[0]! - read[1]!));
        if (side === 0 || key % 100 > 0) yield [[`k${key}`, one] as const];
      }
    }
    expect((await compareDumps(dump(0), dump(1))).missing).toHaveLength(10);
    expect(aheadMax).toBeLessThan(25);
  });
});
