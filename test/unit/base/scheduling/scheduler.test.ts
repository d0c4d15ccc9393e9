import { expect, test } from "bun:test";
import { Scheduler } from "#base/scheduling/scheduler.ts";

/** A scheduler that has just run a job of 400 ms, and whose timers fire when the test says so. */
function afterSlowJob() {
  let nowMs = 0;
  const timers: (() => void)[] = [];
  const scheduler = new Scheduler({
    nowMs: () => nowMs,
    endOfTurn() {},
    after(_, action) {
      timers.push(action);
      return () => {};
    },
  });
  scheduler.charge(400, scheduler.accountOf("SUNIONSTORE"));
  const fireAt = (atMs: number) => {
    nowMs = atMs;
    timers.shift()?.();
  };
  const admits = (kind: string) => scheduler.admits(() => {}, scheduler.accountOf(kind));
  return { scheduler, fireAt, admits };
}

test("after a slow command, only commands of its kind wait", () => {
  const { scheduler, fireAt, admits } = afterSlowJob();
  expect([admits("SUNIONSTORE"), admits("HSET")]).toEqual([false, true]);
  fireAt(200);
  expect(scheduler.isPaused).toBe(false);
});

test("a pause that a long commit has used up is repeated once", () => {
  const { scheduler, fireAt, admits } = afterSlowJob();
  fireAt(1_500);
  expect(admits("SUNIONSTORE")).toBe(false);
  fireAt(5_000);
  expect(scheduler.isPaused).toBe(false);
});

test("a flood starts behind many slow runs of one kind, and lasts for a while", () => {
  const { scheduler, fireAt } = afterSlowJob();
  const flooded = [1, 2, 3, 4, 5].map((run) => {
    fireAt(3_000 * run);
    scheduler.ran("SUNIONSTORE", 3_000);
    return scheduler.isFlooded("SUNIONSTORE", 0);
  });
  expect(flooded).toEqual([false, false, false, false, true]);
  expect(scheduler.isFlooded("HSET", 0)).toBe(false);
  expect(scheduler.isFlooded("SUNIONSTORE", 15_000, 18_000)).toBe(true);
  expect(scheduler.isFlooded("SUNIONSTORE", 27_000, 30_000)).toBe(false);
});
