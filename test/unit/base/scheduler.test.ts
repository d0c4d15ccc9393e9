import { expect, test } from "bun:test";
import { Scheduler } from "../../../src/base/scheduler.ts";

/** A scheduler that has just run a job of 400 ms, and whose timers fire when the test says so. */
function afterSlowJob() {
  let nowMs = 0;
  const timers: (() => void)[] = [];
  const scheduler = Scheduler.of({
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
