/** The static checks: types, lint and the rules for imports. */
import { runStep } from "./steps.mjs";

// These tools are started with the current runtime, because their `#!` lines require `node`, which
// a machine with only Bun does not have.
const LINT = ["node_modules/@biomejs/biome/bin/biome", "check", "--error-on-warnings"];
const TYPES = ["node_modules/@typescript/native/bin/tsc"];
const ARCHITECTURE = [
  "node_modules/dependency-cruiser/bin/dependency-cruiser.mjs",
  ...["--config", ".dependency-cruiser.cjs", "src", "test", "bench", "scripts"],
];

/** @type {[name: string, command: string, args: string[]][]} */
const CHECKS = [
  ["types", process.execPath, TYPES],
  ["types-scripts", process.execPath, [...TYPES, "-p", "scripts"]],
  ["types-page", process.execPath, [...TYPES, "-p", "src/server/console"]],
  ["types-play", process.execPath, [...TYPES, "-p", "src/playground/page"]],
  ["types-client", process.execPath, [...TYPES, "-p", "src/tools/client"]],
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
