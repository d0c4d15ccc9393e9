/** No two leaderships ever use the same epoch. */
import { describe, expect, test } from "bun:test";
import * as fc from "fast-check";
import {
  FIRST_EPOCH_MS,
  firstEpoch,
  firstSequence,
  generationOf,
  nextEpoch,
} from "#core/entries/formats/epoch.ts";

describe("an epoch", () => {
  test.each([
    ["the first member's", 1, 0, 6, 7],
    ["the next member's", 1, 1, 6, 2],
    ["the last member's", 1, 5, 6, 6],
    ["after one of its own", 8, 1, 6, 14],
    ["after an empty node's", 8.25, 2, 6, 9],
    ["of a group of one", 4, 0, 1, 5],
  ])("%s", (_, ...[seen, slot, members, epoch]) => {
    expect(generationOf(nextEpoch({ seen, slot, members, random: 0 }))).toBe(epoch);
  });

  test("of a new group comes from the wall clock, and is above all known epochs", () => {
    const timeOfDayMs = FIRST_EPOCH_MS + 60_999;
    expect(firstEpoch({ timeOfDayMs, seen: 0 })).toBe(61);
    expect(firstEpoch({ timeOfDayMs, seen: 99.5 })).toBe(100);
    expect(firstEpoch({ timeOfDayMs: 0, seen: 0 })).toBe(1);
  });

  test("of a group that is bootstrapped again is above all that it may have used", () => {
    const [first, second] = [5_000, 7_000].map((ms) => firstSequence(FIRST_EPOCH_MS + ms));
    expect((second ?? 0) - (first ?? 0)).toBe(2_000_000);
    expect(firstSequence(0)).toBe(1_000);
  });

  const options = fc
    .record({
      seen: fc.oneof(fc.nat(1_000), fc.double({ min: 0, max: 2 ** 28, noNaN: true })),
      members: fc.integer({ min: 1, max: 9 }),
      slot: fc.nat(8),
      random: fc.double({ min: 0, max: 1, maxExcluded: true, noNaN: true }),
    })
    .map(({ slot, ...rest }) => ({ ...rest, slot: slot % rest.members }));

  test("is the slot's next one above all known epochs", async () => {
    const property = fc.property(options, (given) => {
      const { seen, members, slot } = given;
      const epoch = nextEpoch(given);
      const whole = generationOf(epoch);
      expect(epoch).toBeGreaterThan(seen);
      expect(whole).toBeGreaterThan(Math.floor(seen));
      expect((whole - 1) % members).toBe(slot);
      expect(whole - Math.floor(seen)).toBeLessThanOrEqual(members);
      expect(Number.isInteger(epoch)).toBe(false);
    });
    await fc.assert(property, { numRuns: 1_000 });
  });

  test("of a node that lost its data keeps its fraction, however high it is", () => {
    for (const random of [0, 0.5, 1 - Number.EPSILON]) {
      const epoch = nextEpoch({ seen: 2 ** 29 - 10, slot: 0, members: 3, random });
      const fraction = epoch - generationOf(epoch);
      expect(fraction).toBeGreaterThan(0);
      expect(fraction).toBeLessThan(1);
      expect(fraction * 2 ** 24).toBe(Math.round(fraction * 2 ** 24));
    }
  });

  test("differs for different random numbers", () => {
    const epochs = Array.from({ length: 1_000 }, (_, at) =>
      nextEpoch({ seen: 12, slot: 0, members: 6, random: at / 1_000 }),
    );
    expect(new Set(epochs).size).toBe(1_000);
  });
});
