/** A fixed number of seeds for the test suite. Use `npm run simulate` to run more. */
import { expect, test } from "bun:test";
import { byTier } from "../support/tier.ts";
import { formatVerdict } from "./command/report.ts";
import { runSeed } from "./run.ts";

const SEEDS = byTier({ quick: 15, all: 150 });

test(`${SEEDS} groups hold all invariants under random faults`, () => {
  let sharedBatches = 0;
  for (let seed = 1; seed <= SEEDS; seed++) {
    const result = runSeed({ seed });
    expect(result.violation === undefined ? "" : formatVerdict(result)).toBe("");
    sharedBatches += result.sums.sharedBatches;
  }
  // Without shared batches, the checks of hot keys would prove nothing.
  expect(sharedBatches).toBeGreaterThan(SEEDS);
});
