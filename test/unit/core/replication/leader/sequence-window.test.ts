/** Compares the ring buffer, which is indexed by consecutive sequence numbers, with a plain map. */
import { edenGC, fullGC, heapStats } from "bun:jsc";
import { describe, expect, test } from "bun:test";
import * as fc from "fast-check";
import { SequenceWindow } from "#core/replication/leader/sequence-window.ts";

/** Zero, and values just below the limits of 32-bit integers and of safe integers. */
const STARTS = [0, 2 ** 31 - 40, 2 ** 32 - 40, Number.MAX_SAFE_INTEGER - 1_000];

interface Held {
  readonly name: string;
}

/** The number of plain objects that have not been garbage collected. */
function objectCount(): number {
  return heapStats().objectTypeCounts.Object ?? 0;
}

describe("a sequence window", () => {
  test("holds the same items as a map, and reports the first", async () => {
    // Adds are more frequent than deletes so that the window grows. Occasionally it is cleared.
    const step = fc.oneof(
      { weight: 6, arbitrary: fc.constant("add" as const) },
      { weight: 4, arbitrary: fc.nat(300) },
      { weight: 1, arbitrary: fc.constant("empty" as const) },
    );
    const steps = fc.array(step, { maxLength: 400, size: "max" });
    const property = fc.property(fc.constantFrom(...STARTS), steps, (start, taken) => {
      const window = new SequenceWindow<Held>(start);
      const map = new Map<number, Held>();
      let newest = start;
      const remove = (sequence: number) => {
        window.delete(sequence);
        map.delete(sequence);
      };
      for (const each of taken) {
        if (each === "add") {
          newest += 1;
          const item = { name: `${newest}` };
          window.add(newest, item);
          map.set(newest, item);
        } else if (each === "empty") {
          [...map.keys()].forEach(remove);
        } else if (map.has(newest - each)) {
          remove(newest - each);
        }
        expect(window.size).toBe(map.size);
        expect(window.first).toBe([...map.keys()][0] ?? newest + 1);
        expect([...window.values()]).toEqual([...map.values()]);
        for (const sequence of [
          newest - (typeof each === "number" ? each : 0),
          newest,
          newest + 1,
          newest + 64,
          0,
        ]) {
          expect(window.get(sequence)).toBe(map.get(sequence));
        }
      }
    });
    await fc.assert(property, { numRuns: 100 });
  });

  test("adds only the next sequence number, and deletes only what it holds", () => {
    const window = new SequenceWindow<Held>(5);
    expect(() => window.add(5, { name: "again" })).toThrow("added in order");
    expect(() => window.add(7, { name: "too far" })).toThrow("added in order");
    window.add(6, { name: "six" });
    window.delete(6);
    expect(() => window.delete(6)).toThrow("is in the window");
  });

  test("keeps working after a burst, whatever order the burst is deleted in", () => {
    const count = 10_000;
    const window = new SequenceWindow<Held>(0);
    for (let burst = 0; burst < 3; burst++) {
      const before = window.newest;
      for (let at = 1; at <= count; at++) {
        window.add(before + at, { name: `${before + at}` });
      }
      // 7 and the count are coprime, so each item is visited once, and the first one early.
      for (let at = 0; at < count; at++) {
        const sequence = before + 1 + ((at * 7) % count);
        expect(window.get(sequence)?.name).toBe(`${sequence}`);
        window.delete(sequence);
      }
      expect(window.size).toBe(0);
      expect(window.first).toBe(before + count + 1);
    }
  });

  test("leaves no garbage that survives a young-generation collection", () => {
    const held = 20;
    const window = new SequenceWindow<Held>(0);
    let newest = 0;
    const churn = (count: number) => {
      for (let left = count; left > 0; left--) {
        newest += 1;
        window.add(newest, { name: "x" });
        if (newest > held) {
          window.delete(newest - held);
        }
      }
    };
    churn(1_000);
    fullGC();
    const before = objectCount();
    for (let round = 0; round < 5; round++) {
      churn(10_000);
      edenGC();
    }
    // A Map used in the same way retains 45,000 of the 50,000.
    expect(objectCount() - before).toBeLessThan(2_500);
  });
});
