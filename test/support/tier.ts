/** Lets a test do less in `npm test` than in `npm run test:all`. See also scripts/tiers.mjs. */

/** True in `npm run test:all`. Declare a slow test with `test.if(FULL_SUITE)`. */
export const FULL_SUITE = process.env.TEST_TIER === "all";

/** Picks the number of seeds, runs or keys for the current tier. */
export function byTier(counts: { readonly quick: number; readonly all: number }): number {
  return FULL_SUITE ? counts.all : counts.quick;
}

/** The number of random cases to try: all of them in the full suite, and a quarter otherwise. */
export function cases(all: number): number {
  return byTier({ quick: Math.ceil(all / 4), all });
}
