/** A fixed number of seeds for the test suite. Use `npm run simulate -- --partitioned` for more. */
import { expect, test } from "bun:test";
import { SEED } from "../../support/runner/seed.ts";
import { byTier } from "../../support/runner/tier.ts";
import { testBulkTransfer } from "../bulk/bulk-test.ts";
import { formatVerdict } from "../command/report.ts";
import { testSharing } from "../forwarded/sharing-test.ts";
import type { RunSums } from "../result.ts";
import { runClusterSeed } from "./run.ts";

const SEEDS = Array.from({ length: byTier({ quick: 5, all: 32 }) }, (_, at) => SEED + at);
const sums: RunSums[] = [];
const hashes = new Map<number, string>();

// Each seed is a test, so that the timeout limits one run and not the sum of many.
test.each(SEEDS)("clusters hold all invariants under random faults, from seed %d", (seed) => {
  const result = runClusterSeed({ seed });
  expect(result.violation === undefined ? "" : formatVerdict(result)).toBe("");
  sums.push(result.sums);
  hashes.set(seed, result.hash);
});

testSharing(sums);
testBulkTransfer(sums);

test("a cluster run is deterministic, and differs between seeds", () => {
  const seeds = [1, 2, 3].slice(0, byTier({ quick: 2, all: 3 }));
  const hashOf = (seed: number) => runClusterSeed({ seed }).hash;
  const first = seeds.map((seed) => hashes.get(seed) ?? hashOf(seed));
  expect(seeds.map(hashOf)).toEqual(first);
  expect(new Set(first).size).toBe(seeds.length);
});
