/** A fixed number of seeds for the test suite. Use `npm run simulate -- --partitioned` for more. */
import { expect, test } from "bun:test";
import { byTier } from "../../support/tier.ts";
import { formatVerdict } from "../command/report.ts";
import { runClusterSeed } from "./run.ts";

const SEEDS_PER_TEST = 8;
const TESTS = byTier({ quick: 1, all: 4 });
const FIRSTS = Array.from({ length: TESTS }, (_, at) => 1 + at * SEEDS_PER_TEST);

test.each(FIRSTS)("clusters hold all invariants under random faults, from seed %d", (first) => {
  for (let seed = first; seed < first + SEEDS_PER_TEST; seed++) {
    const result = runClusterSeed({ seed });
    expect(result.violation === undefined ? "" : formatVerdict(result)).toBe("");
  }
});

test("a cluster run is deterministic, and differs between seeds", () => {
  const hashes = [1, 2, 3, 1, 2, 3].map((seed) => runClusterSeed({ seed }).hash);
  expect(hashes.slice(0, 3)).toEqual(hashes.slice(3));
  expect(new Set(hashes).size).toBe(3);
});
