/** Runs `bun test` on a tier or on selected files, and adds up the results. */
import { randomInt } from "node:crypto";
import { existsSync, mkdirSync, readFileSync, rmSync } from "node:fs";
import { availableParallelism } from "node:os";
import { join } from "node:path";
import { reportedSecondsOf } from "./durations.mjs";
import { BUN } from "./install.mjs";
import { writeTimings } from "./start-order.mjs";
import { runInForeground, stepLine } from "./steps.mjs";

/**
 * Tests spend time waiting, so workers outnumber cores. Those of real processes wait longest, but
 * an upgrade of a cluster at its full size keeps two cores busy.
 *
 * @type {Record<string, number>}
 */
const EXTRA_WORKERS = { quick: 1, upgrade: 1 };
const EXTRA_WORKERS_BY_DEFAULT = 2;
const WORKERS_MAX = 8;
const REPORTS = join("dist", "reports");
const SLOWEST_SHOWN = 10;
const EXIT_INTERRUPTED = 130;

/** Tells bun-test.mjs that a task has started this run, so that it is not handed over again. */
export const PREPARED = { TEST_PREPARED: "1" };

/**
 * Most test code runs too briefly to repay its optimization, and so do the nodes that it starts.
 * Higher thresholds save a sixth of the CPU time. The long tier keeps the defaults.
 */
const LATE_JIT = {
  BUN_JSC_thresholdForJITSoon: "1000",
  BUN_JSC_thresholdForJITAfterWarmUp: "5000",
  BUN_JSC_thresholdForOptimizeSoon: "10000",
  BUN_JSC_thresholdForOptimizeAfterWarmUp: "10000",
  BUN_JSC_thresholdForOptimizeAfterLongWarmUp: "10000",
  BUN_JSC_thresholdForFTLOptimizeAfterWarmUp: "1000000",
};

/**
 * The test processes use huge pages and keep freed memory for a while, which saves a tenth of their
 * CPU time. test/support/processes/runtime-tuning.ts decides which variables a node inherits.
 */
const FEWER_PAGE_FAULTS = {
  MIMALLOC_ALLOW_THP: "1",
  MIMALLOC_PURGE_DELAY: "10000",
  MIMALLOC_PURGE_HOLES: "0",
};

/** The runtime's periodic collections take about a quarter of an idle node's CPU time. */
const FEWER_COLLECTIONS = {
  BUN_GC_TIMER_DISABLE: "1",
  BUN_JSC_largeHeapSize: String(32 * 2 ** 20),
  // The runtime has only eight fast memories, and runs full collections to get them back. A test
  // process has a large heap and creates many Lua interpreters. Nodes don't inherit this variable.
  BUN_JSC_useWasmFastMemory: "0",
};

/**
 * @typedef {object} Run
 * @property {string} name of its JUnit report
 * @property {string[]} [files] each of them must report a result
 * @property {boolean} [mayOmitFiles] lifts that rule, for options such as `--bail`
 * @property {string[]} [args] for `bun test`
 * @property {Record<string, string>} [env]
 */

/** Replaces `TEST_SEED=random` with a number, so that all workers share a seed to replay. */
export function chooseSeed() {
  if (process.env.TEST_SEED !== "random") return;
  process.env.TEST_SEED = String(randomInt(2 ** 30));
  console.log(`TEST_SEED=${process.env.TEST_SEED}`);
}

/** @param {Run} run */
export function runInParallel(run) {
  const extra = EXTRA_WORKERS[run.name] ?? EXTRA_WORKERS_BY_DEFAULT;
  const workers =
    process.env.TEST_WORKERS ?? String(Math.min(WORKERS_MAX, availableParallelism() + extra));
  // Isolation would load and compile the sources again for each of several hundred files.
  const args = ["--only-failures", `--parallel=${workers}`, "--no-isolate"];
  args.push(`--timings=${writeTimings(run.files ?? [])}`, ...(run.args ?? []));
  const tuning = { ...LATE_JIT, ...FEWER_PAGE_FAULTS, ...FEWER_COLLECTIONS };
  const env = { ...run.env, ...tuning, TEST_WORKERS: workers };
  return runTests({ ...run, args, env });
}

/**
 * Runs `bun test` once, and resolves to its totals. A failed test is never repeated, because a
 * second attempt would hide a race.
 *
 * @param {Run} run
 */
export async function runTests({ name, files = [], mayOmitFiles, args = [], env }) {
  const startedAt = performance.now();
  const report = join(REPORTS, `${name}.xml`);
  mkdirSync(REPORTS, { recursive: true });
  rmSync(report, { force: true });
  const options = ["--reporter=junit", `--reporter-outfile=${report}`];
  const paths = files.map((file) => `./${file}`);
  const code = await runInForeground(BUN, ["test", ...options, ...args, ...paths], {
    TEST_WORKERS: "1",
    ...PREPARED,
    ...env,
  });
  // After Ctrl-C, the files that have not run are no failures.
  if (code === EXIT_INTERRUPTED) process.exit(code);
  const text = existsSync(report) ? readFileSync(report, "utf8") : "";
  const failures = failuresOf(text, mayOmitFiles ? [] : files);
  // The report also omits errors outside of tests, such as a rejection that nothing handles.
  if (failures.length === 0 && code !== 0) {
    failures.push(`bun test ended with an error outside of any test (exit code ${code})`);
  }
  printSlowestFiles(text);
  // The output of a failed test may be thousands of lines further up.
  for (const failure of failures) console.log(`Failed: ${failure}`);
  console.log(`${stepLine("tests", failures.length === 0, startedAt)}  ${report}`);
  const skipped = countOf(text, "skipped");
  const passed = countOf(text, "tests") - countOf(text, "failures") - skipped;
  return { passed, failed: failures.length, skipped };
}

/**
 * Names the failed tests, and the files that the report omits because they failed to load.
 *
 * @param {string} text a JUnit report
 * @param {string[]} files
 */
function failuresOf(text, files) {
  const failed = /<testcase name="([^"]*)"[^>]* file="([^"]+)"[^>]*[^/]>\s*<failure/g;
  const tests = [...text.matchAll(failed)].map(([, name, file]) => `${file}: ${name}`);
  const absent = files.filter((file) => !text.includes(`<testsuite name="${file}"`));
  return [...tests, ...absent.map((file) => `${file}: it did not load, or has no tests`)];
}

/** @param {string} text a JUnit report */
function printSlowestFiles(text) {
  const files = reportedSecondsOf(text).sort((one, other) => other.seconds - one.seconds);
  if (files.length <= SLOWEST_SHOWN) return;
  console.log("Slowest files:");
  for (const { file, seconds } of files.slice(0, SLOWEST_SHOWN)) {
    console.log(`${seconds.toFixed(1).padStart(7)} s  ${file}`);
  }
}

/**
 * @param {string} text a JUnit report, or an empty string if the runner crashed
 * @param {"tests" | "failures" | "skipped"} what
 */
function countOf(text, what) {
  return Number(new RegExp(`<testsuites [^>]* ${what}="(\\d+)"`).exec(text)?.[1] ?? 0);
}

/**
 * Prints the last line, `N passed, N failed`, and returns the exit code.
 *
 * @param {{ passed: number, failed: number, skipped: number }[]} parts
 */
export function printTotals(parts) {
  const sum = { passed: 0, failed: 0, skipped: 0 };
  for (const part of parts) {
    sum.passed += part.passed;
    sum.failed += part.failed;
    sum.skipped += part.skipped;
  }
  if (sum.skipped > 0) console.log(`${sum.skipped} skipped`);
  console.log(`${sum.passed} passed, ${sum.failed} failed`);
  return sum.failed === 0 ? 0 : 1;
}
