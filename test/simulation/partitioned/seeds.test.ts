/** A fixed number of seeds for the test suite. Use `npm run simulate -- --partitioned` for more. */
import { expect, test } from "bun:test";
import { SEED } from "../../support/runner/seed.ts";
import { byTier } from "../../support/runner/tier.ts";
import { testBulkTransfer } from "../bulk/bulk-test.ts";
import { formatVerdict } from "../command/report.ts";
import { testSharing } from "../forwarded/sharing-test.ts";
import type { RunSums } from "../result.ts";
import { runClusterSeed } from "./run.ts";

const SEEDS_PER_TEST = byTier({ quick: 5, all: 8 });
const TESTS = byTier({ quick: 1, all: 4 });
const FIRSTS = Array.from({ length: TESTS }, (_, at) => SEED + at * SEEDS_PER_TEST);
const sums: RunSums[] = [];
const hashes = new Map<number, string>();

test.each(FIRSTS)("clusters hold all invariants under random faults, from seed %d", (first) => {
  for (let seed = first; seed < first + SEEDS_PER_TEST; seed++) {
    const result = runClusterSeed({ seed });
    expect(result.violation === undefined ? "" : formatVerdict(result)).toBe("");
    sums.push(result.sums);
    hashes.set(seed, result.hash);
  }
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
