import { describe, expect, test } from "bun:test";
import { createHash } from "node:crypto";
import * as fc from "fast-check";
import {
  Candidates,
  partitionIn,
  partitionOf,
  partitionSeed,
  scoreOf,
  workerSeed,
} from "#core/contracts/protocol/placement.ts";
import { forAll } from "../../../../support/runner/for-all.ts";

function workers(count: number): { id: string; slot: number }[] {
  return Array.from({ length: count }, (_, slot) => ({ id: `worker${slot + 1}`, slot }));
}

function place(count: number, partitions: number, replicas: number): number[][] {
  const candidates = new Candidates(workers(count));
  return Array.from({ length: partitions }, (_, partition) => {
    const slots = new Int32Array(replicas);
    candidates.best(partition, replicas, { slots, scores: new Float64Array(replicas), at: 0 });
    return [...slots];
  });
}

describe("partitionOf", () => {
  test("is the first 48 bits of the key's SHA-256 modulo the partitions", () => {
    const bits = createHash("sha256").update("user:1é").digest("hex").slice(0, 12);
    expect(partitionOf("user:1é", 64)).toBe(Number(BigInt(`0x${bits}`) % 64n));
  });

  test("spreads keys evenly", () => {
    const counts = new Array<number>(16).fill(0);
    for (let key = 0; key < 32_000; key++) {
      const partition = partitionOf(`key-${key}`, 16);
      counts[partition] = (counts[partition] ?? 0) + 1;
    }
    expect(Math.max(...counts)).toBeLessThan(2_000 * 1.1);
    expect(Math.min(...counts)).toBeGreaterThan(2_000 * 0.9);
  });
});

describe("a key's hash tag", () => {
  const place = (key: string, hashTags = true) =>
    partitionIn({ partitions: 65_536, ...(hashTags && { hashTags }) }, key);

  test.each([
    ["{user7}/cart", "user7"],
    ["a{user7}b{other}", "user7"],
    ["{{x}}", "{x"],
    ["{}{x}", "{}{x}"],
    ["{open", "{open"],
    ["plain", "plain"],
  ])("of %s places it as %s", (key, placedAs) => {
    expect(place(key)).toBe(partitionOf(placedAs, 65_536));
  });

  test("is ignored in clusters created without hash tags", () => {
    expect(place("{user7}/cart", false)).toBe(partitionOf("{user7}/cart", 65_536));
  });
});

describe("Candidates", () => {
  test("returns the highest scores first, as a full sort would", async () => {
    await forAll(100, [fc.nat(100_000), fc.integer({ min: 1, max: 40 })], (partition, count) => {
      const sorted = workers(count)
        .map(({ id, slot }) => ({
          slot,
          score: scoreOf(partitionSeed(partition), workerSeed(id)),
        }))
        .sort((one, other) => other.score - one.score);
      const slots = new Int32Array(3);
      const into = { slots, scores: new Float64Array(3), at: 0 };
      new Candidates(workers(count)).best(partition, 3, into);
      const expected = [0, 1, 2].map((place) => sorted[place]?.slot ?? -1);
      expect([...slots]).toEqual(expected);
    });
  });

  test("the order in which workers are given does not matter", () => {
    const slots = new Int32Array(3);
    const into = { slots, scores: new Float64Array(3), at: 0 };
    const reversed = new Candidates(workers(9).reverse());
    for (const [partition, expected] of place(9, 100, 3).entries()) {
      reversed.best(partition, 3, into);
      expect([...slots]).toEqual(expected);
    }
  });

  test("replicas and primaries are spread as evenly as by random placement", () => {
    const copies = new Array<number>(20).fill(0);
    const primaries = new Array<number>(20).fill(0);
    for (const slots of place(20, 20_000, 3)) {
      primaries[slots[0] as number] = (primaries[slots[0] as number] ?? 0) + 1;
      for (const slot of slots) {
        copies[slot] = (copies[slot] ?? 0) + 1;
      }
    }
    expect(Math.max(...copies) / 3_000).toBeLessThan(1.06);
    expect(Math.max(...primaries) / 1_000).toBeLessThan(1.12);
  });

  test("a fifth worker takes a fifth of the replicas, and nothing else moves", () => {
    const before = place(4, 1_000, 3);
    const after = place(5, 1_000, 3);
    let moved = 0;
    for (const [partition, slots] of after.entries()) {
      const come = slots.filter((slot) => !before[partition]?.includes(slot));
      expect(come.every((slot) => slot === 4)).toBe(true);
      moved += come.length;
    }
    expect(moved / 3_000).toBeGreaterThan(0.15);
    expect(moved / 3_000).toBeLessThanOrEqual(0.25);
  });
});
