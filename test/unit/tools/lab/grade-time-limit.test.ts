/** The clock of `kvnode grade --time-limit`. */
import { afterEach, expect, jest, test } from "bun:test";
import { TimeLimit } from "#tools/lab/grade/time-limit.ts";

afterEach(() => jest.useRealTimers());

test("only the time outside of starts counts, also if they overlap or fail", async () => {
  jest.useFakeTimers();
  const limit = new TimeLimit(1_000);
  jest.advanceTimersByTime(600);
  const start = limit.excluding(async () => {
    await limit.excluding(async () => jest.advanceTimersByTime(5_000));
    jest.advanceTimersByTime(5_000);
    throw new Error("The start failed.");
  });
  await expect(start).rejects.toThrow("The start failed.");
  jest.advanceTimersByTime(390);
  expect(limit.signal.aborted).toBe(false);
  jest.advanceTimersByTime(20);
  expect(limit.signal.reason.name).toBe("TimeoutError");
});
