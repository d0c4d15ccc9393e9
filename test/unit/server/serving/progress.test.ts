/** Long commands: when a node counts as working, and what that does to timeouts. */
import { expect, test } from "bun:test";
import { EXCUSED_MS_MAX } from "#base/scheduling/long-work.ts";
import { VirtualClock } from "#playground/simulation/virtual-clock.ts";
import { ProgressCheck } from "#server/serving/progress/progress-check.ts";
import { TurnWatch } from "#server/serving/progress/turn-watch.ts";

function setUp() {
  const clock = new VirtualClock();
  const calls: string[] = [];
  const reporter = { start: () => calls.push("start"), stop: () => calls.push("stop") };
  const watch = new TurnWatch(clock, reporter);
  /** Calls `step` every 10 ms. */
  function during(durationMs: number, step: () => void) {
    for (let ms = 0; ms < durationMs; ms += 10) {
      clock.advanceNow(10);
      step();
    }
  }
  return { clock, calls, watch, during, work: clock.longWork };
}

test("a long turn is reported, and a timeout continues after it", () => {
  const { calls, watch, during, work } = setUp();
  work.sharedClock.after(1_000, () => calls.push("timeout"));
  during(30_000, () => watch.step());
  expect(calls).toEqual(["start"]);
  during(2_800, () => watch.tick());
  expect(calls).toEqual(["start", "stop"]);
  during(200, () => watch.tick());
  expect(calls).toEqual(["start", "stop", "timeout"]);
});

test("neither short turns nor a wait for the disk are long work", () => {
  const { clock, calls, watch, during, work } = setUp();
  for (let turn = 0; turn < 10; turn++) {
    clock.advanceNow(5_000);
    during(50, () => watch.step());
    watch.tick();
  }
  expect(calls).toEqual([]);
  expect(work.sharedClock.nowMs()).toBe(clock.nowMs());
});

test("a peer's reports excuse only that peer, and nothing forever", () => {
  const { clock, calls, during, work } = setUp();
  const heardAtMs = work.ownClock.nowMs();
  work.sharedClock.after(2_000, () => calls.push("timeout"));
  during(60_000, () => work.reported("busy"));
  expect(calls).toEqual([]);
  expect(work.aliveAtMs("busy", heardAtMs)).toBe(clock.nowMs());
  expect(work.aliveAtMs("frozen", heardAtMs)).toBe(heardAtMs);
  during(EXCUSED_MS_MAX, () => work.reported("busy"));
  expect(calls).toEqual(["timeout"]);
  expect(work.aliveAtMs("busy", heardAtMs)).toBe(heardAtMs + EXCUSED_MS_MAX);
});

test.each([
  ["a stuck disk after little work", 100, false, 500],
  ["a stuck disk after much work", 20_000, false, 2_000],
  ["an endless loop", 20_000, true, 12_000],
])("the reports end on %s", (_, workedMs, usesCpu, expectedMs) => {
  const sampleAt = (atMs: number) => {
    const steps = Math.min(atMs, workedMs);
    return { atMs, steps, cpuMs: usesCpu ? atMs : steps };
  };
  const check = new ProgressCheck(sampleAt(0));
  let atMs = 0;
  while (atMs < 60_000 && check.passes(sampleAt(atMs + 100))) atMs += 100;
  expect(atMs - workedMs).toBe(expectedMs);
});
