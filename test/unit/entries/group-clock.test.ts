/** The group's time as a node reads it, while others lead or it leads itself. */
import { expect, test } from "bun:test";
import { GroupClock } from "../../../src/entries/group-clock.ts";

test("a node that was ahead goes by the clock of the leader of today", () => {
  const clock = new GroupClock();
  // It led for an hour; nothing was to end, so nobody heard of its time.
  clock.observe({ clockMs: 1, epoch: 0 }, 0);
  clock.lead(1, 0);
  expect(clock.read(3_600_000)).toBe(3_600_001);
  clock.observe({ clockMs: 50, epoch: 2 }, 3_600_000);
  expect(clock.read(3_600_010)).toBeCloseTo(60, 0);
});

test("a leader goes by its own clock, and what a takeover stores anew takes no time away", () => {
  const clock = new GroupClock();
  clock.observe({ clockMs: 1_000, epoch: 1 }, 0);
  clock.lead(2, 0);
  clock.observe({ clockMs: 1_400, epoch: 2 }, 900);
  expect(clock.read(900)).toBe(1_900);
  clock.observe({ clockMs: 1_400, epoch: 3 }, 950);
  expect(clock.read(1_000)).toBe(2_000);
});

test.each([1.000_3, 0.999_7])(
  "a follower's clock of speed %d is never ahead of its leader's",
  (speed) => {
    const clock = new GroupClock();
    const weekMs = 7 * 24 * 3_600_000;
    const storedEveryMs = 10_000;
    for (let leaderMs = 1; leaderMs < weekMs; leaderMs += storedEveryMs) {
      clock.observe({ clockMs: leaderMs, epoch: 1 }, leaderMs * speed);
      const laterMs = leaderMs + storedEveryMs - 1;
      const behindMs = laterMs - clock.read(laterMs * speed);
      expect(behindMs).toBeGreaterThanOrEqual(0);
      expect(behindMs).toBeLessThan(20);
    }
    // It leads: its own clock is the group's.
    const nowMs = weekMs * speed;
    const takenOverMs = clock.read(nowMs);
    clock.lead(2, nowMs);
    expect(clock.read(nowMs + 3_600_000) - takenOverMs).toBeCloseTo(3_600_000, 3);
  },
);
