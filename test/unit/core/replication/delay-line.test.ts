/** The delay line on a virtual clock, where deadlines are met exactly, and on the real one. */
import { describe, expect, test } from "bun:test";
import * as fc from "fast-check";
import { systemClock } from "#base/scheduling/system-clock.ts";
import { DelayLine } from "#core/replication/leader/delay-line.ts";
import { createSeededRandom } from "#playground/simulation/seeded-random.ts";
import { VirtualClock } from "#playground/simulation/virtual-clock.ts";

function virtualLine() {
  const clock = new VirtualClock();
  const handed: { item: number; atMs: number }[] = [];
  const batches: number[][] = [];
  const line = new DelayLine<number>(clock, (due) => {
    batches.push(due);
    handed.push(...due.map((item) => ({ item, atMs: clock.nowMs() })));
  });
  return { clock, line, handed, batches };
}

describe("a delay line on a virtual clock", () => {
  test("delivers each item at its own deadline, earliest first", async () => {
    const hold = fc.record({
      waitMs: fc.nat(5),
      delayMs: fc.double({ min: 0, max: 9, noNaN: true }),
    });
    const holds = fc.array(hold, { maxLength: 40 });
    const property = fc.property(holds, async (all) => {
      const { clock, line, handed } = virtualLine();
      const deadlines: number[] = [];
      for (const { waitMs, delayMs } of all) {
        await clock.advance(waitMs);
        deadlines.push(clock.nowMs() + delayMs);
        line.hold(clock.nowMs() + delayMs, deadlines.length - 1);
      }
      await clock.runUntilIdle();
      expect(handed.length).toBe(all.length);
      expect(line.size).toBe(0);
      for (const { item, atMs } of handed) {
        expect(atMs).toBe(deadlines[item] as number);
      }
      const order = handed.map(({ atMs }) => atMs);
      expect(order).toEqual(order.toSorted((a, b) => a - b));
    });
    await fc.assert(property, { numRuns: 50 });
  });

  test("delivers items that are due together in one list, and never an empty list", async () => {
    const { clock, line, batches } = virtualLine();
    line.hold(3, 1);
    line.hold(5, 2);
    line.hold(3, 3);
    await clock.runUntilIdle();
    expect(batches.map((batch) => batch.toSorted())).toEqual([[1, 3], [2]]);
  });

  test("delivers overdue items immediately, but never synchronously", async () => {
    const { clock, line, handed } = virtualLine();
    await clock.advance(10);
    line.hold(4, 1);
    expect(handed).toEqual([]);
    await clock.advance(0);
    expect(handed).toEqual([{ item: 1, atMs: 10 }]);
  });

  test("uses no timer when it is empty, and only one otherwise", async () => {
    const { clock, line } = virtualLine();
    expect(clock.waiting).toBe(0);
    for (let item = 0; item < 100; item++) {
      line.hold((item * 37) % 100, item);
      expect(clock.waiting).toBe(1);
    }
    await clock.advance(50);
    expect(clock.waiting).toBe(1);
    await clock.runUntilIdle();
    expect(clock.waiting).toBe(0);
  });

  test("drops all items when it is cleared, and is usable again", async () => {
    const { clock, line, handed } = virtualLine();
    line.hold(3, 1);
    line.hold(1, 2);
    line.clear();
    expect([line.size, clock.waiting]).toEqual([0, 0]);
    line.hold(5, 3);
    await clock.runUntilIdle();
    expect(handed).toEqual([{ item: 3, atMs: 5 }]);
  });

  test("accepts new items during a delivery", async () => {
    const clock = new VirtualClock();
    const atMs: number[] = [];
    const line = new DelayLine<number>(clock, ([left = 0]) => {
      atMs.push(clock.nowMs());
      if (left > 0) {
        line.hold(clock.nowMs() + 0.5, left - 1);
      }
    });
    line.hold(1, 3);
    await clock.runUntilIdle();
    expect(atMs).toEqual([1, 1.5, 2, 2.5]);
  });
});

describe("a delay line on the real clock", () => {
  test("is never early, and more precise than a timer for delays of 0.1–1 ms", async () => {
    const random = createSeededRandom(1);
    const [ofLine, ofTimer]: [number[], number[]] = [[], []];
    for (let round = 0; round < 200; round++) {
      const delayMs = 0.1 + 0.9 * random.next();
      let deadlineMs = performance.now() + delayMs;
      await new Promise((resolve) => new DelayLine(systemClock, resolve).hold(deadlineMs, 0));
      ofLine.push(performance.now() - deadlineMs);
      deadlineMs = performance.now() + delayMs;
      await new Promise((resolve) => setTimeout(resolve, 1));
      ofTimer.push(performance.now() - deadlineMs);
    }
    expect(Math.min(...ofLine)).toBeGreaterThanOrEqual(0);
    // A busy machine delays some rounds by far more, so compare the best quarters.
    const quartile = (errorsMs: number[]) => errorsMs.sort((a, b) => a - b)[50] as number;
    expect(quartile(ofLine)).toBeLessThan(quartile(ofTimer) / 2);
  });
});
