/** A fixed number of seeds for the test suite. Use `npm run simulate` to run more. */
import { expect, test } from "bun:test";
import { SEED } from "../support/runner/seed.ts";
import { byTier } from "../support/runner/tier.ts";
import { testBulkTransfer } from "./bulk/bulk-test.ts";
import { formatVerdict } from "./command/report.ts";
import { testSharing } from "./forwarded/sharing-test.ts";
import type { RunSums } from "./result.ts";
import { runSeed } from "./run.ts";

const SEEDS_PER_RANGE = byTier({ quick: 8, all: 15 });
const RANGES = byTier({ quick: 1, all: 2 });
/** Seed 3 takes as long as twenty others, so the range starts after it. */
const FIRST = SEED + 3;
const SEEDS = Array.from({ length: RANGES * SEEDS_PER_RANGE }, (_, at) => FIRST + at);
/** Few seeds restart a node while it has a block file. */
const WITH_FILES = byTier<number[]>({ quick: [], all: [54, 61] });
const sums: RunSums[] = [];

// Each seed is a test, so that the timeout limits one run and not the sum of many.
test.each([...SEEDS, ...WITH_FILES])(
  "groups hold all invariants under random faults, from seed %d",
  (seed) => {
    const result = runSeed({ seed });
    expect(result.violation === undefined ? "" : formatVerdict(result)).toBe("");
    sums.push(result.sums);
  },
);

test("each range of seeds shares batches, or the checks of hot keys would prove nothing", () => {
  for (let at = 0; at < SEEDS.length; at += SEEDS_PER_RANGE) {
    const range = sums.slice(at, at + SEEDS_PER_RANGE);
    expect(range.some(({ sharedBatches }) => sharedBatches > 0)).toBe(true);
  }
});

testSharing(sums);
testBulkTransfer(sums);
