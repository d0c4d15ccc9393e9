/** Lets a test do more in each tier than in the one before. See also scripts/tiers.mjs. */

/** True in `npm run test:long`, which also runs the files that `EXTENDED` in tiers.mjs lists. */
export const LONG_SUITE = process.env.TEST_TIER === "long";

/** False in `npm test`. Declare a slow test with `test.if(FULL_SUITE)`. */
export const FULL_SUITE = LONG_SUITE || process.env.TEST_TIER === "all";

/** Picks a size or a table of cases for the current tier. The default is the value of `all`. */
export function byTier<T>(values: Readonly<{ quick?: T; all: T; long?: T }>): T {
  if (LONG_SUITE) return values.long ?? values.all;
  return FULL_SUITE ? values.all : (values.quick ?? values.all);
}

/** The number of random cases to try: all of them in the full suite, and a quarter otherwise. */
export function cases(all: number): number {
  return byTier({ quick: Math.ceil(all / 4), all });
}
