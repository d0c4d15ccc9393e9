/**
 * The test tiers. `npm test` runs the quick tier, `npm run test:all` adds the slow tests, and `npm
 * run test:long` runs the few that would not fit into its time.
 *
 * A test file is in the quick tier unless it is listed here. To move a single test, or to give it
 * more iterations in the full suite, see test/support/tier.ts.
 */

/** Glob patterns for the test files that only `npm run test:all` runs. */
export const SLOW_FILES = [
  // Fault injection and fuzzing against real processes.
  "test/process/torture/**",
  "test/process/linearizable.test.ts",
  "test/process/members/killed-leaders.test.ts",
  "test/process/etcd/**",
  "test/fuzz/fuzz.test.ts",
  // Real processes that fill their memory, stay away for long, or run under load.
  "test/process/{downtime,gray-failures,loading,long-absence,max-memory,prove}.test.ts",
  "test/process/members/under-load.test.ts",
  // A group, a cluster, and several commands between them.
  "test/redis/databases.test.ts",
  "test/redis/collections/rebuilds.test.ts",
  "test/redis/collections/transfer.test.ts",
  "test/redis/blocking/failures.test.ts",
  "test/process/runaway-scripts.test.ts",
  // Redis libraries in other languages, and through a failover.
  "test/libraries/{failover,programs}.test.ts",
  // Searches over many states of a group.
  "test/unit/cli/status-recovery.test.ts",
  "test/unit/replication/stale-members.test.ts",
  // These start a simulator process for each injected bug.
  "test/simulation/{schedules,stories,transactions}/**",
  "test/simulation/partitioned/schedules/**",
  // Seven weeks on the virtual clock.
  "test/simulation/weeks.test.ts",
  // Deployments with systemd, HAProxy, Prometheus and Kubernetes.
  "test/process/recipe/{recipe,resizing}.test.ts",
  "test/deploy/**",
  // The console in Chromium.
  "test/browser/**",
  // The benchmark harness.
  "test/bench/**",
];

/** The files of `npm run test:all` that run after the others, because they need both cores. */
export const SOLO_FILES = ["test/bench/soak-weeks.test.ts"];

/** The files of `npm run test:long`, which runs them one at a time. */
export const LONG_FILES = [
  // These search random seeds for each injected bug that has no schedule.
  "test/simulation/transactions/injected-bugs.test.ts",
  // Installs and deployments.
  "test/package/install.test.ts",
  "test/deploy/alerts.test.ts",
  "test/deploy/partitioned.test.ts",
  "test/deploy/scaling.test.ts",
  // Many processes or much data.
  "test/bench/quorum.test.ts",
  "test/process/etcd/directory.test.ts",
  "test/process/members/identity.test.ts",
  "test/process/shrinking.test.ts",
  "test/process/torture/partitioned/network/torture.test.ts",
];
