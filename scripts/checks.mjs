/** The static checks: types, lint and the rules for imports. */
import { BUN } from "./install.mjs";
import { runStep } from "./steps.mjs";

/** Bun's checker reports the same errors as tsc, in a tenth of the time. */
const TYPES = ["check", "--no-script"];
// These tools are started with the current runtime, because their `#!` lines require `node`, which
// a machine with only Bun does not have.
const LINT = ["node_modules/@biomejs/biome/bin/biome", "check", "--error-on-warnings"];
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

/**
 * Runs all checks in parallel and resolves to their totals. With `yields`, they run at the lowest
 * priority, so that beside the tests they use the time in which those wait.
 */
export async function runChecks({ yields = false } = {}) {
  const results = await Promise.all(CHECKS.map((check) => runStep(...check, yields)));
  const passed = results.filter(Boolean).length;
  return { passed, failed: results.length - passed, skipped: 0 };
}
