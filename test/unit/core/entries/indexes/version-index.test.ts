/** Compares the version index with an array that is sorted on every query. */
import { describe, expect, test } from "bun:test";
import * as fc from "fast-check";
import { randomBelow } from "#base/random.ts";
import { VersionIndex } from "#core/entries/indexes/version-index.ts";
import { createSeededRandom } from "#playground/simulation/seeded-random.ts";
import { forAll } from "../../../../support/runner/for-all.ts";
import { cases } from "../../../../support/runner/tier.ts";

interface Known {
  readonly sequence: number;
  readonly number: number;
}

/** The items above `from`, by sequence number. The order of ties is unspecified. */
function aboveOf(pairs: readonly Known[], from: number): Known[] {
  return pairs
    .filter(({ sequence }) => sequence > from)
    .sort((a, b) => a.sequence - b.sequence || a.number - b.number);
}

function check(index: VersionIndex, pairs: readonly Known[], from: number): void {
  const sequenceOf = new Map(pairs.map(({ sequence, number }) => [number, sequence]));
  const found = [...index.above(from)].map((number) => ({
    sequence: sequenceOf.get(number) ?? Number.NaN,
    number,
  }));
  const order = found.map(({ sequence }) => sequence);
  expect(order).toEqual(order.toSorted((a, b) => a - b));
  expect(aboveOf(found, from)).toEqual(aboveOf(pairs, from));
  expect(index.size).toBe(pairs.length);
}

/** Each step sets the sequence number of a new or existing record, or removes the record. */
function run(steps: readonly { number: number; sequence: number | null }[], from: number): void {
  const index = new VersionIndex();
  const stored = new Map<number, number>();
  for (const { number, sequence } of steps) {
    const before = stored.get(number);
    if (before !== undefined) {
      index.remove(before, number);
      stored.delete(number);
    }
    if (sequence !== null) {
      index.add(sequence, number);
      stored.set(number, sequence);
    }
  }
  const pairs = [...stored].map(([number, sequence]) => ({ sequence, number }));
  for (const bound of [0, from, ...pairs.slice(0, 5).map(({ sequence }) => sequence)]) {
    check(index, pairs, bound);
  }
}

const sequence = fc.oneof(
  fc.integer({ min: 1, max: 50 }),
  fc.integer({ min: 2 ** 32 - 20, max: 2 ** 32 + 20 }),
  fc.maxSafeNat().map((each) => Math.max(1, each)),
);
const steps = fc.array(
  fc.record({ number: fc.integer({ min: 1, max: 40 }), sequence: fc.option(sequence) }),
  { maxLength: 120, size: "max" },
);

describe("the version index", () => {
  test("returns the records above any sequence number in order, including ties", async () => {
    await fc.assert(
      fc.property(steps, sequence, (all, from) => run(all, from)),
      { numRuns: cases(1_000) },
    );
  });

  test.each([
    ["in order", 5_000, (at: number) => at + 1],
    ["in order, over few records", 40, (at: number) => at + 1],
    ["nearly in order", 5_000, (at: number) => at + 1 + ((at * 7_919) % 40)],
    ["in random order", 5_000, (at: number) => 1 + ((at * 7_919) % 20_011)],
    ["backwards", 5_000, (at: number) => 30_000 - at],
    ["all the same", 600, () => 3],
    ["in small batches", 5_000, (at: number) => 1 + Math.floor(at / 13)],
    ["in large batches", 5_000, (at: number) => 1 + Math.floor(at / 3_000)],
    ["in interleaved batches", 5_000, (at: number) => 1 + (at % 3)],
    ["on both sides of 2^32", 3_000, (at: number) => 2 ** 32 - 5_000 + ((at * 7_919) % 9_973)],
  ])(
    "stays correct through thousands of changes that arrive %s",
    async (_, records, sequenceAt) => {
      await forAll(cases(5), [fc.integer({ min: 1, max: 99_991 }), fc.nat(9)], (stride, gone) => {
        const changes = Array.from({ length: 20_000 }, (_unused, at) => ({
          number: 1 + ((at * stride) % records),
          sequence: at % 10 < gone - 5 ? null : sequenceAt(at),
        }));
        run(changes, sequenceAt(12_345));
      });
    },
  );

  test("keeps a large batch in the order of its numbers, which a search relies on", () => {
    const index = new VersionIndex();
    const numbers = Array.from({ length: 5_003 }, (_, at) => 1 + ((at * 7_919) % 5_003));
    for (const number of numbers) index.add(7, 10_000 + number);
    for (const number of numbers) index.renumber(7, 10_000 + number, number);
    expect([...index.above(6)]).toEqual(numbers.toSorted((a, b) => a - b));
  });

  test("stays correct while random records are overwritten and removed", async () => {
    await forAll(cases(10), [fc.nat(), fc.nat(3)], (seed, gone) => {
      const random = createSeededRandom(seed);
      const changes = Array.from({ length: 12_000 }, (_unused, at) => ({
        number: 1 + randomBelow(random, 3_000),
        sequence: randomBelow(random, 10) < gone ? null : at + 1,
      }));
      run(changes, 11_000);
    });
  });
});
