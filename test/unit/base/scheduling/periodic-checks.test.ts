import { expect, test } from "bun:test";
import { ASLEEP_MS, PeriodicChecks } from "#base/scheduling/periodic-checks.ts";

/** A clock with one timer, which fires only while the test lets time pass. */
function setUp() {
  let nowMs = 0;
  let timer: { atMs: number; run: () => void } | undefined;
  const checks = new PeriodicChecks({
    nowMs: () => nowMs,
    after(delayMs, run) {
      timer = { atMs: nowMs + delayMs, run };
      return () => (timer = undefined);
    },
  });
  const owner = { hasEnded: false };
  const seen = { wakeUps: 0, slow: 0, gapsMs: [] as number[] };
  checks.every(owner, 20, (gapMs) => seen.gapsMs.push(gapMs));
  checks.every(owner, 1_000, () => seen.slow++);
  const stall = (ms: number) => (nowMs += ms);
  /** Returns what has happened meanwhile. */
  function pass(ms: number) {
    Object.assign(seen, { wakeUps: 0, slow: 0, gapsMs: [] });
    const untilMs = nowMs + ms;
    for (let due = timer; due !== undefined && due.atMs <= untilMs; due = timer) {
      [nowMs, timer] = [Math.max(nowMs, due.atMs), undefined];
      seen.wakeUps++;
      due.run();
    }
    nowMs = untilMs;
    return seen;
  }
  pass(1_000);
  return { checks, owner, stall, pass };
}

test("an idle process wakes four times a second, and slow checks keep their interval", () => {
  const { wakeUps, slow, gapsMs } = setUp().pass(10_000);
  expect([wakeUps, slow, Math.max(...gapsMs)]).toEqual([10_000 / ASLEEP_MS, 10, 20]);
});

test("work makes the timer frequent at once, for half a second", () => {
  const { checks, pass } = setUp();
  checks.wake();
  expect(pass(500).wakeUps).toBe(25);
  expect(pass(1_000).wakeUps).toBeLessThan(6);
});

test("a stall in the first request after a sleep is measured whole", () => {
  const { checks, stall, pass } = setUp();
  checks.wake();
  stall(150);
  expect(pass(0).gapsMs).toEqual([150]);
});

test("a request that comes before the overdue timer does not hide a freeze", () => {
  const { checks, stall, pass } = setUp();
  stall(2_000);
  checks.wake();
  expect(pass(0).gapsMs[0]).toBeGreaterThan(2_000 - ASLEEP_MS);
});

test("the timer ends with the last owner", () => {
  const { owner, pass } = setUp();
  owner.hasEnded = true;
  expect(pass(10_000)).toEqual({ wakeUps: 1, slow: 0, gapsMs: [] });
});
