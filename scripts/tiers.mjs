/**
 * The two test tiers. `npm test` runs the quick tier; `npm run test:all` runs everything.
 *
 * A test file is in the quick tier unless it is listed here. To move a single test, or to give it
 * more iterations in the full suite, see test/support/tier.ts.
 */

/** Glob patterns for the test files that only `npm run test:all` runs. */
export const SLOW_FILES = [
  // Fault injection and fuzzing against real processes.
  "test/process/torture/**",
  "test/fuzz/fuzz.test.ts",
  // Searches through many simulator seeds.
  "test/simulation/transactions/*.test.ts",
  "test/simulation/stories/**",
  // Installs, and deployments with HAProxy, Prometheus and Kubernetes.
  "test/package/install.test.ts",
  "test/deploy/**",
  // Browser sweeps.
  "test/browser/{cluster-page,stories,teaching}.test.ts",
  // The benchmark harness.
  "test/bench/**",
];
