/** Compares the heap with a sorted array. */
import { describe, expect, test } from "bun:test";
import * as fc from "fast-check";
import { DeadlineHeap } from "#base/structures/deadline-heap.ts";

const deadline = fc.oneof(fc.nat(20), fc.double({ min: 0, noNaN: true }));
/** A number is pushed, and undefined means a pop. */
const step = fc.option(deadline, { freq: 3, nil: undefined });

describe("a deadline heap", () => {
  test("returns items in sorted order, however pushes and pops alternate", async () => {
    const steps = fc.array(step, { maxLength: 300, size: "max" });
    const property = fc.property(steps, (taken) => {
      const heap = new DeadlineHeap<{ deadline: number }>();
      const slow: number[] = [];
      for (const each of taken) {
        if (each === undefined) {
          expect(heap.pop()?.deadline).toBe(slow.sort((a, b) => a - b).shift() as number);
        } else {
          heap.push(each, { deadline: each });
          slow.push(each);
        }
        expect(heap.size).toBe(slow.length);
        expect(heap.earliest).toBe(Math.min(...slow));
      }
    });
    await fc.assert(property, { numRuns: 300 });
  });

  test("loses no item when deadlines are equal", () => {
    const heap = new DeadlineHeap<number>();
    for (let item = 0; item < 100; item++) {
      heap.push(5, item);
    }
    const out = Array.from({ length: 100 }, () => heap.pop());
    expect(new Set(out).size).toBe(100);
    expect(heap.pop()).toBeUndefined();
  });

  test("is empty once cleared, and usable again", () => {
    const heap = new DeadlineHeap<string>();
    heap.push(1, "a");
    heap.push(2, "b");
    heap.clear();
    expect(heap).toMatchObject({ size: 0, earliest: Number.POSITIVE_INFINITY });
    heap.push(3, "c");
    expect(heap.pop()).toBe("c");
  });
});
