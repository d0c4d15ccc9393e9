/**
 * The test tiers. `npm test` runs the quick tier, `npm run test:all` adds the slow tests, and `npm
 * run test:long` runs the few that would not fit into its time.
 *
 * A test file is in the quick tier unless it is listed here. To move a single test, or to give it
 * more iterations in the full suite, see test/support/tier.ts.
 */

/** Glob patterns for the test files that only `npm run test:all` runs. */
export const SLOW_FILES = [
  // Fault injection against real processes.
  "test/process/torture/**",
  "test/process/linearizable.test.ts",
  "test/process/members/killed-leaders.test.ts",
  "test/process/etcd/**",
  "test/redis/blocking/failures.test.ts",
  // Real processes that fill their memory, stay away for long, or run under load.
  "test/process/{downtime,gray-failures,max-memory,runaway-scripts}.test.ts",
  // A group, a cluster, and many commands between them.
  "test/redis/databases.test.ts",
  "test/redis/collections/{compare,rebuilds,transfer}.test.ts",
  // Redis libraries in other languages, and through a failover.
  "test/libraries/{failover,programs}.test.ts",
  // These start a simulator process for each injected bug.
  "test/simulation/{schedules,stories,transactions}/**",
  // Deployment files.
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
  // Long simulations, and searches over many states of a group.
  "test/simulation/partitioned/schedules/schedules.test.ts",
  "test/simulation/simulator.test.ts",
  "test/simulation/stories/stories.test.ts",
  "test/simulation/weeks.test.ts",
  "test/unit/cli/status-recovery.test.ts",
  "test/unit/replication/stale-members.test.ts",
  // Installs, and deployments with systemd, HAProxy, Prometheus and Kubernetes.
  "test/package/install.test.ts",
  "test/deploy/alerts.test.ts",
  "test/deploy/haproxy.test.ts",
  "test/deploy/kubernetes.test.ts",
  "test/deploy/partitioned.test.ts",
  "test/deploy/scaling.test.ts",
  "test/deploy/security-context.test.ts",
  "test/process/recipe/recipe.test.ts",
  "test/process/recipe/resizing.test.ts",
  // The lab and the stories in Chromium.
  "test/browser/lab-faults.test.ts",
  "test/browser/lab-quorum.test.ts",
  "test/browser/lessons.test.ts",
  "test/browser/stories.test.ts",
  // Many processes or much data.
  "test/bench/quorum.test.ts",
  "test/client/page.test.ts",
  "test/fuzz/fuzz.test.ts",
  "test/process/etcd/directory.test.ts",
  "test/process/loading.test.ts",
  "test/process/long-absence.test.ts",
  "test/process/member-command.test.ts",
  "test/process/members/identity.test.ts",
  "test/process/members/under-load.test.ts",
  "test/process/partitioned-cli.test.ts",
  "test/process/prove.test.ts",
  "test/process/shrinking.test.ts",
  "test/process/torture/network/torture.test.ts",
  "test/process/torture/partitioned/network/torture.test.ts",
  "test/process/torture/partitioned/torture.test.ts",
  "test/process/warm-up.test.ts",
];
