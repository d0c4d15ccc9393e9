/** Compares the watermark with a sorted set of everything added. */
import { describe, expect, test } from "bun:test";
import * as fc from "fast-check";
import { Watermark } from "#core/replication/follower/watermark.ts";
import { forAll } from "../../../../support/runner/for-all.ts";

/** The reference model: keeps every sequence number and scans them all each time. */
class SortedSet {
  readonly held = new Set<number>();

  constructor(value: number) {
    this.raiseTo(value);
  }

  raiseTo(sequence: number): void {
    for (let each = 1; each <= sequence; each++) {
      this.held.add(each);
    }
  }

  get value(): number {
    let value = 0;
    while (this.held.has(value + 1)) {
      value += 1;
    }
    return value;
  }

  get above(): number[] {
    const { value } = this;
    return [...this.held].filter((each) => each > value).sort((a, b) => a - b);
  }
}

const step = fc.oneof(
  { weight: 10, arbitrary: fc.record({ add: fc.integer({ min: 1, max: 40 }) }) },
  { weight: 1, arbitrary: fc.record({ raiseTo: fc.nat(45) }) },
);

const steps = fc.array(step, { maxLength: 100, size: "max" });

describe("a watermark", () => {
  test("matches a sorted set of everything added", async () => {
    await forAll(300, [fc.nat(10), steps], (first, taken) => {
      const watermark = new Watermark(first);
      const slow = new SortedSet(first);
      for (const each of taken) {
        const before = watermark.value;
        if ("add" in each) {
          expect(watermark.add(each.add)).toBe(!slow.held.has(each.add));
          slow.held.add(each.add);
        } else {
          watermark.raiseTo(each.raiseTo);
          slow.raiseTo(each.raiseTo);
        }
        expect(watermark.value).toBe(slow.value);
        expect(watermark.value).toBeGreaterThanOrEqual(before);
        expect(watermark.above().sort((a, b) => a - b)).toEqual(slow.above);
        expect(watermark.above().length).toBe(slow.above.length);
      }
      for (let sequence = 1; sequence <= 50; sequence++) {
        expect(watermark.holds(sequence)).toBe(slow.held.has(sequence));
      }
    });
  });

  test("reports whether raising it would reach a target, without raising it", async () => {
    const added = fc.array(fc.integer({ min: 1, max: 20 }));
    await forAll(1_000, [added, fc.nat(22), fc.nat(22)], (sequences, to, goal) => {
      const watermark = new Watermark();
      for (const sequence of sequences) {
        watermark.add(sequence);
      }
      const before = watermark.value;
      const would = watermark.wouldReach(to, goal);
      expect(watermark.value).toBe(before);
      watermark.raiseTo(to);
      expect(would).toBe(watermark.value >= goal);
    });
  });
});
