import { expect, test } from "bun:test";
import { Budget } from "#base/memory/budget.ts";
import { VirtualClock } from "#playground/simulation/virtual-clock.ts";

const PATIENCE = { stuckMs: 1_000, usedMs: 0 };

/** Two budgets of one share of 100 bytes. Three holders of 60 bytes exceed the first. */
function exceeded(waitsForClient: boolean) {
  const clock = new VirtualClock();
  const share = { bytes: 100, budgets: [] };
  const [budget, other] = [new Budget(share, 100, clock), new Budget(share, 100, clock)];
  const holders = [{ waitsForClient }, { waitsForClient }, { waitsForClient }] as const;
  for (const holder of holders) budget.hold(holder, 60);
  const waiting = budget.reserve({ waitsForClient: false }, 500, PATIENCE);
  return { clock, budget, other, holders, waiting };
}

test("a request of any size waits for running ones, and the oldest of those may grow", async () => {
  const { clock, budget, other, holders, waiting } = exceeded(false);
  await clock.advance(2 * PATIENCE.stuckMs);
  expect([Bun.peek.status(waiting), other.limitBytes]).toEqual(["pending", 50]);
  expect(holders.map((holder) => budget.tryReserve(holder, 70))).toEqual([true, false, false]);
  for (const holder of holders) budget.release(holder);
  expect([await waiting, budget.usedBytes]).toEqual([true, 500]);
});

test("a request is refused when slow clients keep the budget full", async () => {
  const { clock, waiting } = exceeded(true);
  await clock.advance(2 * PATIENCE.stuckMs);
  expect([await waiting, clock.waiting]).toEqual([false, 0]);
});
