/** Runs `bun test` on a tier or on selected files, and adds up the results. */
import { existsSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { availableParallelism, tmpdir } from "node:os";
import { join } from "node:path";
import { monitorEventLoopDelay } from "node:perf_hooks";
import { BUN } from "./install.mjs";
import { runInForeground, stepLine } from "./steps.mjs";
import { LONG_FILES, SLOW_FILES, SOLO_FILES } from "./tiers.mjs";

/** Tests of real processes spend much of their time waiting, so workers outnumber cores. */
const WORKERS = process.env.TEST_WORKERS ?? String(Math.min(8, availableParallelism() + 1));
const SLOWEST_SHOWN = 5;
/** Nodes give up on each other after two seconds, and load adds to a pause of the machine. */
const PAUSE_MS_MAX = 1_000;

/**
 * Runs all files of a tier in parallel. If the whole machine was paused, as a virtual one can be,
 * real nodes timed out through no fault of theirs. Only then are the failed files run again.
 *
 * @param {"quick" | "all"} tier
 * @param {Record<string, string>} env
 */
export async function runTier(tier, env) {
  const excluded = [...SOLO_FILES, ...LONG_FILES, ...(tier === "all" ? [] : SLOW_FILES)];
  const args = [
    "--only-failures",
    `--parallel=${WORKERS}`,
    // Isolation would load and compile the sources again for each of several hundred files.
    "--no-isolate",
    ...excluded.map((pattern) => `--path-ignore-patterns=${pattern}`),
  ];
  const endWatch = watchForPauses();
  const totals = await runTests(args, { ...env, TEST_WORKERS: WORKERS });
  const pauseMs = endWatch();
  if (pauseMs <= PAUSE_MS_MAX || totals.failedFiles.length === 0) return totals;
  console.log(`The machine paused for ${Math.round(pauseMs)} ms; repeating the failed files.`);
  const { failed } = await runTests(["--only-failures", ...totals.failedFiles], env);
  return { ...totals, passed: totals.passed + totals.failed - failed, failed };
}

/** Returns a function that stops watching, and returns how late this idle process has been. */
function watchForPauses() {
  const delays = monitorEventLoopDelay({ resolution: 100 });
  delays.enable();
  return () => {
    delays.disable();
    return delays.max / 1e6;
  };
}

/**
 * Runs `bun test` and resolves to its totals.
 *
 * @param {string[]} args for `bun test`
 * @param {Record<string, string>} [env]
 */
export async function runTests(args, env) {
  const startedAt = performance.now();
  const directory = mkdtempSync(join(tmpdir(), "kvnode-test-"));
  const report = join(directory, "report.xml");
  try {
    const options = ["--reporter=junit", `--reporter-outfile=${report}`];
    const code = await runInForeground(BUN, ["test", ...options, ...args], {
      TEST_WORKERS: "1",
      ...env,
    });
    const text = existsSync(report) ? readFileSync(report, "utf8") : "";
    const totals = totalsOf(text);
    printSlowestFiles(text);
    const failedFiles = printFailures(text);
    // A file that fails to load or a crashed runner leaves no failed test in the report.
    if (code !== 0 && totals.failed === 0) totals.failed = 1;
    console.log(stepLine("tests", code === 0, startedAt));
    return { ...totals, failedFiles };
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

/** @param {string} text a JUnit report */
function printSlowestFiles(text) {
  const files = [...text.matchAll(/^ {2}<testsuite name="([^"]+)".* time="([\d.]+)"/gm)]
    .map(([, name, seconds]) => ({ name, seconds: Number(seconds) }))
    .sort((one, other) => other.seconds - one.seconds);
  if (files.length <= SLOWEST_SHOWN) return;
  console.log("Slowest files:");
  for (const { name, seconds } of files.slice(0, SLOWEST_SHOWN)) {
    console.log(`${seconds.toFixed(1).padStart(7)} s  ${name}`);
  }
}

/**
 * Repeats the names of the failed tests, whose own output may be thousands of lines further up.
 * Returns their files.
 *
 * @param {string} text a JUnit report
 */
function printFailures(text) {
  const failed = /<testcase name="([^"]*)"[^>]* file="([^"]+)"[^>]*[^/]>\s*<failure/g;
  const failures = [...text.matchAll(failed)];
  for (const [, name, file] of failures) console.log(`Failed: ${file}: ${name}`);
  return [...new Set(failures.map(([, , file]) => `./${file}`))];
}

/** @param {string} text a JUnit report, or an empty string if the runner crashed */
function totalsOf(text) {
  const root = /<testsuites [^>]*>/.exec(text)?.[0] ?? "";
  /** @param {string} name */
  const attribute = (name) => Number(new RegExp(` ${name}="(\\d+)"`).exec(root)?.[1] ?? 0);
  const failed = attribute("failures");
  const skipped = attribute("skipped");
  return { passed: attribute("tests") - failed - skipped, failed, skipped };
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
