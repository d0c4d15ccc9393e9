/** A fixed number of runs with a careless operator. `npm run simulate -- --careless` does more. */
import { afterEach, expect, test } from "bun:test";
import { type InjectedBug, injectBug } from "#core/contracts/injected-bug.ts";
import { SEED } from "../../support/runner/seed.ts";
import { byTier, FULL_SUITE } from "../../support/runner/tier.ts";
import { formatVerdict } from "../command/report.ts";
import { CARELESS_BUGS } from "../injected-bugs.ts";
import { runSeed } from "../run.ts";

const SEEDS = Array.from({ length: byTier({ quick: 10, all: 60 }) }, (_, at) => SEED + at);
/** Seeds that have found faults which only one run in hundreds or thousands shows. */
const RARE_SEEDS = [
  // The old leader forces only its quorum, and then holds more elections than its history covers.
  72,
  // A reporter needs the vote of the node that it has stopped.
  132,
  // A voter of an abandoned history announces a move just after its slot was given out again.
  30_771,
  // A candidate learns that it runs on another member's directory.
  32_445,
  // A restored sole voter restarts so often that its epoch hides its rollback.
  33_037,
  // The positions of an abandoned history are far ahead of a forced election's epoch.
  34_205,
];
const SEARCHED_MAX = 600;
/** Each push skips most seeds that do not find the bug. The long tier skips few. */
const FIRST_SEEDS = byTier<Partial<Record<InjectedBug, number>>>({
  all: {
    "founds-unasked": 8,
    "stranger-stops": 18,
    "advice-unsaved": 25,
    "removal-unheard": 40,
    "unlisted-believed": 44,
    "restart-unadvised": 44,
    "doubt-unsaved": 167,
    "removed-counts": 469,
  },
  long: { "removed-counts": 300 },
});

const run = (seed: number) => runSeed({ seed, careless: true });

afterEach(() => injectBug(undefined));

test.each([...SEEDS, ...RARE_SEEDS])(
  "no mistake erases the only copy, and the advice works, from seed %d",
  (seed) => {
    const result = run(seed);
    expect(result.violation === undefined ? "" : formatVerdict(result)).toBe("");
    expect(result.sums.acknowledged).toBeGreaterThan(0);
  },
);

test.if(FULL_SUITE).each(Object.keys(CARELESS_BUGS) as InjectedBug[])(
  "random seeds find the injected bug %s",
  (bug) => {
    injectBug(bug);
    let seed = FIRST_SEEDS[bug] ?? 1;
    while (seed <= SEARCHED_MAX && run(seed).violation === undefined) seed++;
    expect(seed).toBeLessThanOrEqual(SEARCHED_MAX);
    injectBug(undefined);
    expect(run(seed).violation).toBeUndefined();
  },
);
