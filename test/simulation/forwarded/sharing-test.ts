/** Without shared writes and probes, the checks of forwarded writes would prove nothing of them. */
import { expect, test } from "bun:test";
import { SEED } from "../../support/runner/seed.ts";
import { FULL_SUITE } from "../../support/runner/tier.ts";
import type { RunSums } from "../result.ts";

/** Fewer seeds than those of a push, or as many at random, may have none by chance. */
export const HAS_SEEDS_OF_PUSH = SEED === 1 && FULL_SUITE;

/** `runs` is filled by the tests before this one. */
export function testSharing(runs: readonly RunSums[]): void {
  test.if(HAS_SEEDS_OF_PUSH)("several of those seeds send shared writes and probes", () => {
    // Every tenth seed starts with a schedule, which may send its own.
    const random = runs.filter((_, at) => (SEED + at) % 10 !== 0);
    expect(random.filter(({ sharedWrites }) => sharedWrites > 0).length).toBeGreaterThan(2);
    expect(random.filter(({ probes }) => probes > 0).length).toBeGreaterThan(1);
  });
}
