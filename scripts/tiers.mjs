/**
 * Assigns each test file to a tier. `npm test` runs the quick tier, `npm run test:all` adds the
 * slow one and runs on each push, and `npm run test:long` runs the files that would not fit into
 * its time. No guarantee may depend on those; see test/guarantee-tests.md.
 *
 * A file that can start real nodes is slow, and any other is quick, unless it is listed here. To
 * move a single test, or to give it more iterations in the full suite, see
 * test/support/runner/tier.ts.
 */
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";

/** @typedef {"quick" | "slow" | "long"} Tier */

/**
 * Files, and folders with a final slash, in `test`. The longest matching entry decides.
 *
 * @type {Record<Tier, string[]>}
 */
export const LISTED = {
  quick: [
    // The only tests of real nodes in `npm test` and plain `bun test`.
    "smoke/",
    // Unlike the rest of their folder, these start no node.
    "deploy/platforms.test.ts",
    "deploy/release-workflow.test.ts",
  ],
  slow: [
    "browser/",
    "model/",
    "package/audit.test.ts",
    // Unlike the rest of its folder, these need only Helm, which they start for each case.
    "deploy/chart.test.ts",
    "deploy/chart-platforms.test.ts",
    // These need only Helm, promtool and one node.
    "deploy/archive-writers.test.ts",
    "deploy/chart-backups.test.ts",
    // These wait for real timeouts.
    "client/failover.test.ts",
    "http/watch-cut-off.test.ts",
    "http/worker-changes.test.ts",
    // These start a simulator process for each injected bug, or play whole runs.
    "simulation/losses/",
    "simulation/partitioned/schedules/",
    "simulation/schedules/",
    "simulation/transactions/",
    "simulation/partitioned/seeds.test.ts",
    // Each of these takes about ten seconds, with many nodes or much data.
    "playground/experiment.test.ts",
    "playground/session.test.ts",
    "playground/stage.test.ts",
    "unit/core/engine/repair.test.ts",
    "unit/server/redis/discovery.test.ts",
    "unit/server/redis/growth.test.ts",
    "unit/core/replication/cache.test.ts",
    "unit/core/replication/resources/memory.test.ts",
    "unit/core/replication/resources/reclaiming.test.ts",
    "unit/core/replication/stale-members.test.ts",
    "unit/core/storage/image.test.ts",
    // Each of these takes a few seconds of CPU time, for which `npm test` has no room.
    "architecture/early-cleanup.test.ts",
    "http/backup.test.ts",
    "http/bad-input.test.ts",
    "http/canonical.test.ts",
    "http/client-gone.test.ts",
    "http/every-route.test.ts",
    "http/fuzz.test.ts",
    "http/openapi.test.ts",
    "package/executable.test.ts",
    "playground/challenges.test.ts",
    "playground/stories.test.ts",
    "simulation/checkers.test.ts",
    "simulation/failover.test.ts",
    "unit/core/controller/election/election.test.ts",
    "unit/core/engine/gaining.test.ts",
    "unit/core/engine/quick-flush.test.ts",
    "unit/core/replication/auto-join.test.ts",
    "unit/core/replication/readmission.test.ts",
    "unit/core/replication/unreliable-peers.test.ts",
    "unit/core/routing/delete-prefix.test.ts",
    "unit/core/storage/compaction.test.ts",
    "unit/core/storage/deferred-syncs.test.ts",
    "unit/core/storage/power-cut.test.ts",
    "unit/server/redis/lua/budgets.test.ts",
  ],
  long: [
    // These search random seeds for each injected bug that has no schedule.
    "simulation/transactions/injected-bugs.test.ts",
    // Long simulations, and searches over many states of a group.
    "simulation/full-cache.test.ts",
    "simulation/simulator.test.ts",
    "simulation/weeks.test.ts",
    "unit/tools/cli/status-recovery.test.ts",
    // Installs, emulated CPUs, and deployments with systemd, HAProxy, Prometheus and Kubernetes.
    "package/fresh-clone.test.ts",
    "package/install.test.ts",
    "package/processors.test.ts",
    "deploy/",
    "process/recipe/recipe.test.ts",
    "process/recipe/resizing.test.ts",
    // The lab, the playground and the slowest pages of the console in Chromium.
    "browser/keys.test.ts",
    "browser/lab-faults.test.ts",
    "browser/lab-quorum.test.ts",
    "browser/lessons.test.ts",
    "browser/playground-course.test.ts",
    "browser/playground-experiment.test.ts",
    "browser/playground.test.ts",
    // The benchmarks, and other tests with many processes or much data.
    "bench/",
    "client/page.test.ts",
    "fuzz/fuzz.test.ts",
    "grade/stalls.test.ts",
    "libraries/cache-beside-queue.test.ts",
    "process/follow/application.test.ts",
    "process/lessons.test.ts",
    "process/members/identity.test.ts",
    "process/members/killed-leaders.test.ts",
    "process/partitioned-cli.test.ts",
    "process/power-cuts/",
    "process/prove.test.ts",
    "process/torture/network/torture.test.ts",
    "process/torture/partitioned/network/torture.test.ts",
    "process/torture/partitioned/torture.test.ts",
    "process/warm-up.test.ts",
    "redis/collections/expiring-fields.test.ts",
    "redis/collections/many-promotions.test.ts",
    "redis/files/members/",
    "redis/large-flushes.test.ts",
    "redis/saturation.test.ts",
    "upgrade/mixed-directories.test.ts",
  ],
};

/** Files of the other tiers that `npm run test:long` runs too, with more tests or more cases. */
export const EXTENDED = [
  "test/browser/swagger.test.ts",
  "test/deploy/archive-writers.test.ts",
  "test/grade/bad-replies.test.ts",
  "test/grade/command.test.ts",
  "test/grade/submissions.test.ts",
  "test/http/rewritten-url.test.ts",
  "test/model/model.test.ts",
  "test/playground/challenges.test.ts",
  "test/playground/lights.test.ts",
  "test/playground/session.test.ts",
  "test/playground/stage.test.ts",
  "test/playground/stories.test.ts",
  "test/process/archive/follow.test.ts",
  "test/process/archive/seeded.test.ts",
  "test/process/file-checkpoints.test.ts",
  "test/process/follow/faults.test.ts",
  "test/process/follow/follow.test.ts",
  "test/process/follow/load.test.ts",
  "test/process/follow/switch.test.ts",
  "test/process/import-memory.test.ts",
  "test/process/limits.test.ts",
  "test/process/loading.test.ts",
  "test/process/long-absence.test.ts",
  "test/process/long-commands.test.ts",
  "test/process/max-memory.test.ts",
  "test/process/member-command.test.ts",
  "test/process/members/all-except.test.ts",
  "test/process/members/guides.test.ts",
  "test/process/members/returning.test.ts",
  "test/process/members/saving.test.ts",
  "test/process/members/spare.test.ts",
  "test/process/members/under-load.test.ts",
  "test/process/nearly-full-disk.test.ts",
  "test/process/runaway-scripts.test.ts",
  "test/process/shrinking.test.ts",
  "test/process/slow-links.test.ts",
  "test/process/slow-recovery.test.ts",
  "test/process/stop/stop.test.ts",
  "test/process/stop/ways.test.ts",
  "test/process/torture/overload/torture.test.ts",
  "test/process/torture/torture.test.ts",
  "test/redis/bits.test.ts",
  "test/redis/cluster/failover.test.ts",
  "test/redis/cluster/redirects.test.ts",
  "test/redis/collections/compare.test.ts",
  "test/redis/collections/searches.test.ts",
  "test/redis/collections/transfer.test.ts",
  "test/redis/drop-in/users.test.ts",
  "test/redis/dump/exchange.test.ts",
  "test/redis/file-transfer.test.ts",
  "test/redis/files/aof.test.ts",
  "test/redis/files/appendfsync.test.ts",
  "test/redis/files/clocks.test.ts",
  "test/redis/files/compression.test.ts",
  "test/redis/files/faults.test.ts",
  "test/redis/files/full-disk.test.ts",
  "test/redis/files/load-limits.test.ts",
  "test/redis/files/operations/operations.test.ts",
  "test/redis/files/remote-backup.test.ts",
  "test/redis/files/restores.test.ts",
  "test/redis/files/room.test.ts",
  "test/redis/files/switch-check.test.ts",
  "test/redis/files/switching.test.ts",
  "test/redis/files/watch.test.ts",
  "test/redis/functions.test.ts",
  "test/redis/near-limit/near-limit.test.ts",
  "test/redis/notifications.test.ts",
  "test/redis/overload.test.ts",
  "test/redis/shortcuts.test.ts",
  "test/rehearsal/redis-server.test.ts",
  "test/rehearsal/rehearsal.test.ts",
  "test/rehearsal/wide-network.test.ts",
  "test/simulation/partitioned/schedules/schedules.test.ts",
  "test/simulation/schedules/schedules.test.ts",
  "test/unit/core/entries/formats/image.test.ts",
  "test/unit/core/storage/cheap-check.test.ts",
  "test/unit/core/storage/copies.test.ts",
  "test/unit/core/storage/deferred-syncs.test.ts",
  "test/unit/core/storage/file-checkpoints.test.ts",
  "test/unit/core/storage/image.test.ts",
  "test/unit/core/storage/migration-faults.test.ts",
  "test/unit/core/storage/power-cut.test.ts",
  "test/unit/core/storage/block-files.test.ts",
  "test/unit/server/redis-files/compression.test.ts",
  "test/unit/server/redis-files/lzf.test.ts",
  "test/upgrade/backups.test.ts",
  "test/upgrade/changed-files.test.ts",
  "test/upgrade/clocks.test.ts",
  "test/upgrade/first-start.test.ts",
  "test/upgrade/older-nodes.test.ts",
  "test/upgrade/only-copy.test.ts",
  "test/upgrade/redis-server.test.ts",
  "test/upgrade/rolling.test.ts",
  "test/upgrade/states.test.ts",
  "test/upgrade/stored-data.test.ts",
  "test/upgrade/way-back.test.ts",
];

/** The helper through which tests start real nodes. */
const NODE_STARTER = "test/support/processes/kvnode-process.ts";
/** The helper that gives real links to the nodes in a test's own process. */
const NODE_SERVER = "test/support/in-process/http-server.ts";

/** The files of `npm run test:lag`: those of each push whose nodes can have real links. */
export function filesWithLinks() {
  const files = filesOf("quick", "slow");
  return files.filter((file) => reaches(file, NODE_STARTER) || reaches(file, NODE_SERVER));
}

/** The files of `npm run test:long`. */
export function longFiles() {
  return [...filesOf("long"), ...EXTENDED];
}

/** @param {Tier[]} tiers */
export function filesOf(...tiers) {
  const names = /** @type {string[]} */ (readdirSync("test", { recursive: true }));
  const files = names.filter((name) => name.endsWith(".test.ts")).map((name) => `test/${name}`);
  return files.filter((file) => tiers.includes(tierOf(file))).sort();
}

/**
 * @param {string} file
 * @returns {Tier}
 */
export function tierOf(file) {
  const [best] = Object.entries(LISTED)
    .flatMap(([tier, entries]) => entries.map((entry) => ({ tier, entry })))
    .filter(({ entry }) => file.startsWith(`test/${entry}`))
    .sort((one, other) => other.entry.length - one.entry.length);
  if (best !== undefined) return /** @type {Tier} */ (best.tier);
  return reaches(file, NODE_STARTER) ? "slow" : "quick";
}

/**
 * Follows the file's imports within `test`, except those of types.
 *
 * @param {string} file
 * @param {string} helper
 */
function reaches(file, helper) {
  const reached = new Set([file]);
  for (const each of reached) {
    for (const path of importsOf(each)) reached.add(path);
  }
  return reached.has(helper);
}

/** @type {Map<string, string[]>} */
const knownImports = new Map();

/** @param {string} file */
function importsOf(file) {
  const known = knownImports.get(file);
  if (known !== undefined) return known;
  const imports = readFileSync(file, "utf8").matchAll(/^import (?!type )[^;]*?"(\.[^"]+)"/gm);
  const paths = [...imports].map(([, specifier = ""]) => join(dirname(file), specifier));
  // A broken import is for the test run to report.
  const found = paths.filter((path) => path.startsWith("test/") && existsSync(path));
  knownImports.set(file, found);
  return found;
}
