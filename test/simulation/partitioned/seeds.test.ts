/** A fixed number of seeds for the test suite. Use `npm run simulate -- --partitioned` for more. */
import { expect, test } from "bun:test";
import { byTier } from "../../support/tier.ts";
import { formatVerdict } from "../command/report.ts";
import { runClusterSeed } from "./run.ts";

const SEEDS = byTier({ quick: 8, all: 100 });

test(`${SEEDS} clusters hold all invariants under random faults`, () => {
  for (let seed = 1; seed <= SEEDS; seed++) {
    const result = runClusterSeed({ seed });
    expect(result.violation === undefined ? "" : formatVerdict(result)).toBe("");
  }
});

test("a cluster run is deterministic, and differs between seeds", () => {
  const hashes = [1, 2, 3, 1, 2, 3].map((seed) => runClusterSeed({ seed }).hash);
  expect(hashes.slice(0, 3)).toEqual(hashes.slice(3));
  expect(new Set(hashes).size).toBe(3);
});
