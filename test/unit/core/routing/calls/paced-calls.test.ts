/** The memory that forwarded calls may hold at the leader. */
import { expect, test } from "bun:test";
import { createBudgets } from "#base/memory/budgets.ts";
import { systemClock } from "#base/scheduling/system-clock.ts";
import { PacedCalls } from "#core/routing/calls/paced-calls.ts";
import { readSettings } from "#server/config/read-settings.ts";
import { put } from "./call-world.ts";

test("large calls beyond the input share are refused until earlier ones end", async () => {
  const { settings } = readSettings({ env: { MAX_MEMORY: "256MiB" } });
  const budgets = createBudgets(settings as Parameters<typeof createBudgets>[0], systemClock);
  const paced = new PacedCalls(systemClock, 2_000, budgets.calls);
  const run = (bytes: number, result: unknown) =>
    paced.run(put("k"), bytes, undefined, () => result);
  const slow = Promise.withResolvers<void>();
  const running = run(20 * 2 ** 20, slow.promise);
  expect(() => run(2 ** 20, "large")).toThrow("too many large requests");
  expect(await run(100, "small")).toBe("small");
  slow.resolve();
  await running;
  expect(await run(2 ** 20, "large")).toBe("large");
});
