/**
 * The entry point for all package.json scripts: `node scripts/task.mjs NAME [ARGUMENT...]`.
 *
 * Every task first installs missing dependencies, so it works in a fresh clone with only Node and
 * npm, or only Bun.
 */
import { readdirSync, statSync } from "node:fs";
import { join, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { runAudit } from "./audit.mjs";
import { namesFiles } from "./bun-test-arguments.mjs";
import { runChecks } from "./checks.mjs";
import { updateDurations } from "./durations.mjs";
import { BUN, installMissing } from "./install.mjs";
import { shardOf } from "./shards.mjs";
import { runInForeground, secondsSince } from "./steps.mjs";
import { chooseSeed, PREPARED, printTotals, runInParallel, runTests } from "./tests.mjs";
import { filesOf, filesWithLinks } from "./tiers.mjs";

const EXECUTABLE = join("dist", "kvnode");
const BUILD_INPUTS = ["src", "scripts", "package.json", "package-lock.json"];
/** @type {Record<string, (args: string[]) => Promise<number>>} each resolves to an exit code */
const TASKS = {
  async start(args) {
    return (await buildIfStale()) || runInForeground(EXECUTABLE, ["cluster", ...args]);
  },
  build: (args) => runInForeground(BUN, ["scripts/build.ts", ...args]),
  release: (args) => runInForeground(BUN, ["scripts/release.ts", ...args]),
  postpack: () => runInForeground(BUN, ["scripts/pack.ts"]),
  test: (args) => test("quick", args),
  "test:all": (args) => test("all", args),
  "test:long": (args) => test("long", args),
  "test:lag": testWithLag,
  async "test:durations"(reports) {
    // npm runs scripts in the project's root, and passes the user's directory in INIT_CWD.
    updateDurations(reports.map((report) => resolve(process.env.INIT_CWD ?? ".", report)));
    return 0;
  },
  "bun-test": testForBun,
  async check() {
    return printTotals([await runChecks()]);
  },
  format: () =>
    runInForeground(process.execPath, [
      ...["node_modules/@biomejs/biome/bin/biome", "check", "--write"],
    ]),
  // These files have no `.test.` in their names, so `bun test` skips them: they need Docker.
  async "test:compose"() {
    const parts = [];
    const deployments = ["compose", "partitioned", "etcd", "machines", "redis-image"];
    for (const name of [...deployments, "grade", "grade-class"]) {
      parts.push(await runTests({ name: `docker-${name}`, args: [`./test/compose/${name}.ts`] }));
    }
    return printTotals(parts);
  },
  "test:kubernetes": (args) => runAfterBuild(["test/kubernetes/main.ts", ...args]),
  "test:upgrade": testUpgrades,
  bench: (args) => runBenchmark("quorum", args),
  // These two need no executable of the working tree.
  "bench:guard": (args) => runInForeground(BUN, ["bench/main.ts", "guard", ...args]),
  "bench:micro": (args) => runInForeground(BUN, ["bench/micro/main.ts", ...args]),
  model: () => runInForeground(BUN, ["test/model/main.ts"]),
  simulate: (args) => runInForeground(BUN, ["test/simulation/main.ts", ...args]),
  playground: () => runInForeground(BUN, ["src/playground/build/main.ts", "dist/playground.html"]),
  stories: () => runInForeground(BUN, ["src/playground/build/main.ts", "dist/stories/index.html"]),
  fuzz: (args) => runAfterBuild(["test/fuzz/main.ts", ...args]),
  torture: (args) => runAfterBuild(["test/process/torture/main.ts", ...args]),
  "rehearsal:steady": (args) => runAfterBuild(["test/rehearsal/steady.ts", ...args]),
};

/**
 * @param {string} name a row of the table in bench/main.ts, which `bench:NAME` runs
 * @param {string[]} args
 */
async function runBenchmark(name, args) {
  return (await buildIfStale()) || runInForeground(BUN, ["bench/main.ts", name, ...args]);
}

/** @param {string[]} args a program that starts nodes, and its arguments */
async function runAfterBuild(args) {
  return (await buildIfStale()) || runInForeground(BUN, args, { KVNODE_BINARY: EXECUTABLE });
}

/**
 * Runs the checks and the tests of a tier, or only the tests that `args` select. `TEST_SHARD`
 * selects a part of `all` or `long`.
 *
 * @param {"quick" | "all" | "long"} name
 * @param {string[]} args for `bun test`
 */
async function test(name, args) {
  if ((await buildIfStale()) !== 0) return printTotals([{ passed: 0, failed: 1, skipped: 0 }]);
  // Process tests run the executable, which starts three times faster than the sources.
  const env = { KVNODE_BINARY: EXECUTABLE, TEST_TIER: name };
  if (args.length > 0) return printTotals([await runTests({ name: "selected", args, env })]);
  const { files, hasChecks } =
    name === "quick"
      ? { files: filesOf("quick"), hasChecks: true }
      : shardOf(name, process.env.TEST_SHARD);
  if (name === "long") return printTotals([await runTests({ name, files, env })]);
  if (!hasChecks) return printTotals([await runInParallel({ name, files, env })]);
  const audit = runAudit();
  const checks = runChecks({ yields: true });
  const tests = await runInParallel({ name, files, env });
  return printTotals([audit, await checks, tests]);
}

/**
 * Continues a `bun test` that bun-test.mjs has handed over. It runs the quick tier, unless the
 * arguments name files.
 *
 * @param {string[]} args for `bun test`
 */
async function testForBun(args) {
  if (namesFiles(args)) return runInForeground(BUN, ["test", ...args], PREPARED);
  const files = filesOf("quick");
  console.log(`Running the ${files.length} files of the quick tier, which takes a few minutes.`);
  console.log("Those in test/smoke start real nodes, including a leader with five followers.");
  // An executable would miss the changes that --watch sees, and the totals need their own reporter.
  if (args.some((arg) => /^--(watch|reporter)/.test(arg))) {
    return testForBun([...args, ...files.map((file) => `./${file}`)]);
  }
  if ((await buildIfStale()) !== 0) return printTotals([{ passed: 0, failed: 1, skipped: 0 }]);
  const env = { KVNODE_BINARY: EXECUTABLE, TEST_TIER: "quick" };
  const tests = await runInParallel({
    name: "quick",
    files,
    args,
    env,
    mayOmitFiles: args.length > 0,
  });
  console.log(`Left out, and how to run it:
  bun run check         types, lint and import rules
  bun run test:all      ${filesOf("slow").length} slow files and more cases
  bun run test:long     ${filesOf("long").length} long files (several hours)
  bun run test:compose  the containers (needs Docker)`);
  return printTotals([tests]);
}

/**
 * Runs the tests of real nodes with one lagging follower in each group; see
 * test/support/faults/lagging-follower.ts.
 *
 * @param {string[]} args for `bun test`
 */
async function testWithLag(args) {
  process.env.TEST_LAG_MS ??= "300";
  if (args.length > 0) return test("all", args);
  if ((await buildIfStale()) !== 0) return printTotals([{ passed: 0, failed: 1, skipped: 0 }]);
  const env = { KVNODE_BINARY: EXECUTABLE, TEST_TIER: "all" };
  return printTotals([await runInParallel({ name: "lag", files: filesWithLinks(), env })]);
}

/**
 * Runs all upgrade tests at their full size. They often wait for timeouts and for nodes to start,
 * so their files run side by side, unlike those of `test:long`.
 *
 * @param {string[]} args for `bun test`
 */
async function testUpgrades(args) {
  const env = { KVNODE_BINARY: EXECUTABLE, TEST_TIER: "long" };
  // Otherwise each worker would build every missing release.
  const buildReleases = () => runInForeground(BUN, ["test/upgrade/build-releases.ts"], env);
  if ((await buildIfStale()) !== 0 || (await buildReleases()) !== 0) {
    return printTotals([{ passed: 0, failed: 1, skipped: 0 }]);
  }
  const files = filesOf("slow", "long").filter((file) => file.startsWith("test/upgrade/"));
  const mayOmitFiles = args.length > 0;
  return printTotals([await runInParallel({ name: "upgrade", files, args, env, mayOmitFiles })]);
}

/** Resolves to the exit code of the build, or 0 if the executable is up to date. */
async function buildIfStale() {
  const builtAt = statSync(EXECUTABLE, { throwIfNoEntry: false })?.mtimeMs ?? 0;
  if (BUILD_INPUTS.every((input) => changedAt(input) <= builtAt)) return 0;
  const startedAt = performance.now();
  const code = await runInForeground(BUN, ["scripts/build.ts", "--quiet"]);
  if (code === 0) console.log(`Built ${EXECUTABLE} in ${secondsSince(startedAt)}`);
  return code;
}

/**
 * Returns the latest modification time under a path, in ms. Directories count too, because their
 * time reflects deleted files.
 *
 * @param {string} path
 * @returns {number}
 */
function changedAt(path) {
  const stat = statSync(path);
  if (!stat.isDirectory()) return stat.mtimeMs;
  const inside = readdirSync(path).map((name) => changedAt(join(path, name)));
  return Math.max(stat.mtimeMs, ...inside);
}

async function main() {
  process.chdir(fileURLToPath(new URL("..", import.meta.url)));
  const [name = "", ...args] = process.argv.slice(2);
  const [, benchmark] = name.match(/^bench:(.+)/) ?? [];
  const task = TASKS[name] ?? (benchmark ? () => runBenchmark(benchmark, args) : undefined);
  if (task === undefined) {
    throw new Error(`unknown task "${name}"; use one of: ${Object.keys(TASKS).join(", ")}`);
  }
  installMissing();
  chooseSeed();
  process.exitCode = await task(args);
}

main().catch((error) => {
  console.error(`kvnode: ${error.message}`);
  process.exitCode = 1;
});
