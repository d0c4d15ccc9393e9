/** Two states have different digests if and only if they differ. */
import { describe, expect, test } from "bun:test";
import * as fc from "fast-check";
import type { Entry } from "#core/entries/formats/entry.ts";
import { Digest } from "#core/entries/indexes/digest.ts";
import { forAll } from "../../../../support/runner/for-all.ts";
import { cases } from "../../../../support/runner/tier.ts";

const entry: fc.Arbitrary<Entry> = fc.record({
  key: fc.string({ unit: "binary", minLength: 1, maxLength: 6 }),
  value: fc.string({ unit: "binary", maxLength: 6 }),
  epoch: fc.oneof(
    fc.nat(2 ** 31),
    fc.maxSafeNat().map((steps) => steps / 2 ** 24),
  ),
  sequence: fc.oneof(fc.nat(9), fc.maxSafeNat()),
});

function digestOf(entries: readonly Entry[]): string {
  const digest = new Digest();
  for (const each of entries) {
    digest.add(each);
  }
  expect(digest.keys).toBe(entries.length);
  return digest.toHex();
}

const BASE: Entry = { key: "key", value: "1", epoch: 1, sequence: 2 };

describe("a digest", () => {
  test("does not depend on the order", async () => {
    const shuffled = fc
      .array(entry, { maxLength: 20 })
      .chain((entries) =>
        fc.tuple(fc.constant(entries), fc.shuffledSubarray(entries, { minLength: entries.length })),
      );
    await forAll(100, [shuffled], ([entries, others]) => {
      expect(digestOf(others)).toBe(digestOf(entries));
    });
  });

  test("is 16 hexadecimal digits, and 0 for an empty state", async () => {
    expect(digestOf([])).toBe("0000000000000000");
    await fc.assert(fc.property(fc.array(entry), (all) => /^[0-9a-f]{16}$/.test(digestOf(all))));
  });

  const changes: readonly [string, Partial<Entry>][] = [
    ["the key", { key: "kez" }],
    ["the value", { value: "2" }],
    ["the epoch", { epoch: 2 }],
    ["the fraction of the epoch", { epoch: 1 + 2 ** -24 }],
    ["the sequence number", { sequence: 3 }],
    ["the epoch and sequence number swapped", { epoch: 2, sequence: 1 }],
    ["the sequence number plus 2^32", { sequence: 2 + 2 ** 32 }],
    ["one character moved from the value to the key", { key: "key1", value: "" }],
    ["the epoch's sign bit", { epoch: 1 + 2 ** 31 }],
  ];
  test.each(changes)("changes with %s", (_, change) => {
    expect(digestOf([{ ...BASE, ...change }])).not.toBe(digestOf([BASE]));
  });

  test("changes with the number of entries, even if one is repeated two or three times", () => {
    const digests = [[], [BASE], [BASE, BASE], [BASE, BASE, BASE]].map(digestOf);
    expect(new Set(digests).size).toBe(4);
  });

  test("distinguishes any two different sets of entries", async () => {
    const sets = fc.tuple(fc.array(entry, { maxLength: 4 }), fc.array(entry, { maxLength: 4 }));
    const normal = (entries: readonly Entry[]) =>
      entries
        .map(({ key, value, epoch, sequence }) => JSON.stringify([key, value, epoch, sequence]))
        .sort();
    await forAll(cases(2_000), [sets], ([one, other]) => {
      const same = JSON.stringify(normal(one)) === JSON.stringify(normal(other));
      expect(digestOf(one) === digestOf(other)).toBe(same);
    });
  });

  test("distinguishes 100,000 similar entries", () => {
    const digests = new Set<string>();
    for (let sequence = 1; sequence <= 100_000; sequence++) {
      digests.add(digestOf([{ ...BASE, key: `key${sequence % 100}`, sequence }]));
    }
    expect(digests.size).toBe(100_000);
  });
});
