/** The static checks: types, lint and the rules for imports. */
import { BUN } from "./install.mjs";
import { runStep } from "./steps.mjs";

/**
 * Bun's checker takes a tenth of the time of tsc. But it has its own, newer standard library, so it
 * accepts code that the pinned tsc, which editors use, rejects.
 */
const TYPES = ["check", "--no-script"];
// These tools are started with the current runtime, because their `#!` lines require `node`, which
// a machine with only Bun does not have.
const LINT = ["node_modules/@biomejs/biome/bin/biome", "check", "--error-on-warnings"];
const TSC = "node_modules/typescript/bin/tsc";
const ARCHITECTURE = [
  "node_modules/dependency-cruiser/bin/dependency-cruise.mjs",
  ...["--config", ".dependency-cruiser.cjs", "src", "test", "bench", "scripts"],
];

/** @type {[name: string, command: string, args: string[]][]} */
const CHECKS = [
  ["types", BUN, TYPES],
  ["types-scripts", BUN, [...TYPES, "-p", "scripts"]],
  ["types-page", BUN, [...TYPES, "-p", "src/server/console"]],
  ["types-play", BUN, [...TYPES, "-p", "src/playground/page"]],
  ["types-client", BUN, [...TYPES, "-p", "src/tools/client"]],
  ["lint", process.execPath, LINT],
  ["architecture", process.execPath, ARCHITECTURE],
  ["folder-cycles", process.execPath, ["scripts/folder-cycles.mjs"]],
];

/** @type {typeof CHECKS} Only `npm run test:all` has time for these. */
const SLOW_CHECKS = [
  ["tsc", process.execPath, [TSC, "-p", "scripts/tsconfig.src.json"]],
  ["tsc-page", process.execPath, [TSC, "-p", "src/server/console"]],
  ["tsc-play", process.execPath, [TSC, "-p", "src/playground/page"]],
];

/**
 * Runs all checks in parallel and resolves to their totals. With `yields`, they run at the lowest
 * priority, so that beside the tests they use the time in which those wait.
 */
export async function runChecks({ yields = false, includesSlow = false } = {}) {
  const checks = includesSlow ? [...CHECKS, ...SLOW_CHECKS] : CHECKS;
  const results = await Promise.all(checks.map((check) => runStep(...check, yields)));
  const passed = results.filter(Boolean).length;
  return { passed, failed: results.length - passed, skipped: 0 };
}
