/** The group clock as a node reads it, both as follower and as leader. */
import { expect, test } from "bun:test";
import { GroupClock } from "#core/entries/group/group-clock.ts";

test("a node whose clock was ahead adopts the current leader's clock", () => {
  const clock = new GroupClock();
  // It was leader for an hour, but no key had a TTL, so its clock was never replicated.
  clock.observe({ clockMs: 1, epoch: 0 }, 0);
  clock.lead(1, 0);
  expect(clock.read(3_600_000)).toBe(3_600_001);
  clock.observe({ clockMs: 50, epoch: 2 }, 3_600_000);
  expect(clock.read(3_600_010)).toBeCloseTo(60, 0);
});

test("a leader uses its own clock, and entries rewritten by an election do not set it back", () => {
  const clock = new GroupClock();
  clock.observe({ clockMs: 1_000, epoch: 1 }, 0);
  clock.lead(2, 0);
  clock.observe({ clockMs: 1_400, epoch: 2 }, 900);
  expect(clock.read(900)).toBe(1_900);
  clock.observe({ clockMs: 1_400, epoch: 3 }, 950);
  expect(clock.read(1_000)).toBe(2_000);
});

test.each([1.000_3, 0.999_7])(
  "a follower's clock running at speed %d is never ahead of its leader's",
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
    // As leader, its own clock is the group clock.
    const nowMs = weekMs * speed;
    const electedMs = clock.read(nowMs);
    clock.lead(2, nowMs);
    expect(clock.read(nowMs + 3_600_000) - electedMs).toBeCloseTo(3_600_000, 3);
  },
);
