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

/** Runs all checks in parallel and resolves to their totals. */
export async function runChecks() {
  const results = await Promise.all([
    runStep("types", BUN, TYPES),
    runStep("types-scripts", BUN, [...TYPES, "-p", "scripts"]),
    runStep("types-page", BUN, [...TYPES, "-p", "src/http/ui"]),
    runStep("types-client", BUN, [...TYPES, "-p", "src/client"]),
    runStep("lint", process.execPath, LINT),
    runStep("architecture", process.execPath, ARCHITECTURE),
    runStep("folder-cycles", process.execPath, ["scripts/folder-cycles.mjs"]),
  ]);
  const passed = results.filter(Boolean).length;
  return { passed, failed: results.length - passed, skipped: 0 };
}
