/** `npm test`: every check and every test, each step with its time, and one line of sums. */
import { existsSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { availableParallelism, tmpdir } from "node:os";
import { join } from "node:path";
import { BUN } from "./install.mjs";
import { runInForeground, runStep, stepLine } from "./steps.mjs";

/** Bun's checker reports the same errors as tsc, in a tenth of the time. */
const TYPES = ["check", "--no-script"];
// The tools are started by file and with the runtime that runs this one, since their `#!` lines ask
// for a `node` that a machine with Bun alone has not.
const LINT = ["node_modules/@biomejs/biome/bin/biome", "check", "--error-on-warnings"];
const ARCHITECTURE = [
  "node_modules/dependency-cruiser/bin/dependency-cruise.mjs",
  ...["--config", ".dependency-cruiser.cjs", "src", "test", "bench", "scripts"],
];

/** Tests of real processes mostly wait, so there are more workers than cores. */
const WORKERS = process.env.TEST_WORKERS ?? String(Math.min(8, 2 * availableParallelism()));
const SLOWEST_SHOWN = 5;

/** Resolves to how many of the checks passed and failed. */
export async function runChecks() {
  const results = await Promise.all([
    runStep("types", BUN, TYPES),
    runStep("types-scripts", BUN, [...TYPES, "-p", "scripts"]),
    runStep("types-page", BUN, [...TYPES, "-p", "src/ui"]),
    runStep("types-client", BUN, [...TYPES, "-p", "src/client"]),
    runStep("lint", process.execPath, LINT),
    runStep("architecture", process.execPath, ARCHITECTURE),
  ]);
  const passed = results.filter(Boolean).length;
  return { passed, failed: results.length - passed, skipped: 0 };
}

/**
 * Runs `bun test` and adds up what it says.
 *
 * @param {string[]} args for `bun test`
 * @param {Record<string, string>} [env]
 */
export async function runTests(args, env) {
  const startedAt = performance.now();
  const directory = mkdtempSync(join(tmpdir(), "kvnode-test-"));
  const report = join(directory, "report.xml");
  try {
    const reporter = ["--reporter=junit", `--reporter-outfile=${report}`];
    // Nobody reads a thousand lines of passed tests, but a few chosen ones are of interest.
    const isSuite = args.length === 0;
    const suite = isSuite ? ["--only-failures", `--parallel=${WORKERS}`] : [];
    const code = await runInForeground(BUN, ["test", ...reporter, ...suite, ...args], {
      ...env,
      TEST_WORKERS: isSuite ? WORKERS : "1",
    });
    const text = existsSync(report) ? readFileSync(report, "utf8") : "";
    const sums = sumsOf(text);
    if (isSuite) console.log(slowestFiles(text));
    // A file that does not load and a run that dies fail without a failed test.
    if (code !== 0 && sums.failed === 0) sums.failed = 1;
    console.log(stepLine("tests", code === 0, startedAt));
    return sums;
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

/** @param {string} text a JUnit report */
function slowestFiles(text) {
  const files = [...text.matchAll(/^ {2}<testsuite name="([^"]+)".* time="([\d.]+)"/gm)]
    .map(([, name, seconds]) => ({ name, seconds: Number(seconds) }))
    .sort((one, other) => other.seconds - one.seconds)
    .slice(0, SLOWEST_SHOWN);
  const lines = files.map(({ name, seconds }) => `${seconds.toFixed(1).padStart(7)} s  ${name}`);
  return ["Slowest files:", ...lines].join("\n");
}

/** @param {string} text a JUnit report; empty if the run died */
function sumsOf(text) {
  const root = /<testsuites [^>]*>/.exec(text)?.[0] ?? "";
  /** @param {string} name */
  const attribute = (name) => Number(new RegExp(` ${name}="(\\d+)"`).exec(root)?.[1] ?? 0);
  const failed = attribute("failures");
  const skipped = attribute("skipped");
  return { passed: attribute("tests") - failed - skipped, failed, skipped };
}

/**
 * Prints the last line, `N passed, N failed`, and gives the exit code.
 *
 * @param {{ passed: number, failed: number, skipped: number }[]} parts
 */
export function concludeWith(parts) {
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
