/** A fixed number of seeds for the test suite. Use `npm run simulate` to run more. */
import { expect, test } from "bun:test";
import { byTier } from "../support/tier.ts";
import { formatVerdict } from "./command/report.ts";
import { runSeed } from "./run.ts";

const SEEDS = byTier({ quick: 15, all: 30 });
const SEEDS_PER_TEST = 15;
const FIRST_SEEDS = Array.from(
  { length: SEEDS / SEEDS_PER_TEST },
  (_, at) => 1 + at * SEEDS_PER_TEST,
);

test.each(FIRST_SEEDS)("groups hold all invariants under random faults, from seed %d", (first) => {
  let sharedBatches = 0;
  for (let seed = first; seed < first + SEEDS_PER_TEST; seed++) {
    const result = runSeed({ seed });
    expect(result.violation === undefined ? "" : formatVerdict(result)).toBe("");
    sharedBatches += result.sums.sharedBatches;
  }
  // Without shared batches, the checks of hot keys would prove nothing.
  expect(sharedBatches).toBeGreaterThan(0);
});
