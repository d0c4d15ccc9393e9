import type { Clock } from "#base/clock.ts";
import { type ProcessClock, withScheduling } from "#base/scheduling/process-clock.ts";

/** The same clock as a plain object, so that a copy of it can replace single functions. */
export function functionsOf(clock: ProcessClock): ProcessClock {
  const { scheduler, longWork } = clock;
  return { ...withWallClock(clock, () => 0), scheduler, longWork };
}

/** The same clock on a machine whose wall clock is ahead by `aheadMs`. */
export function withWallClock(clock: Clock, aheadMs: () => number): ProcessClock {
  return withScheduling({
    nowMs: () => clock.nowMs(),
    timeOfDayMs: () => clock.timeOfDayMs() + aheadMs(),
    after: (delayMs, run) => clock.after(delayMs, run),
    at: (deadlineMs, run) => clock.at(deadlineMs, run),
    every: (intervalMs, run) => clock.every(intervalMs, run),
    endOfTurn: (run) => clock.endOfTurn(run),
  });
}
