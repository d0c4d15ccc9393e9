/** Asks the registry, by `npm audit`, for known faults in what kvnode ships. */
import { spawnSync } from "node:child_process";
import { stepLine } from "./steps.mjs";

const NAME = "dependencies";
const SEVERE = ["high", "critical"];
const ARGUMENTS = ["audit", "--omit=dev", "--json", "--fetch-retries=0", "--no-update-notifier"];

/**
 * Checks the project in the working directory, prints what came of it, and gives the sums.
 *
 * @param {number} [timeoutMs]
 */
export function runAudit(timeoutMs = 20_000) {
  const startedAt = performance.now();
  const { skipped, faults = [] } = audit(timeoutMs);
  if (skipped !== undefined) {
    console.log(`${NAME}  skipped: ${skipped}`);
    return { passed: 0, failed: 0, skipped: 1 };
  }
  const passed = faults.length === 0;
  console.log([stepLine(NAME, passed, startedAt), ...faults].join("\n"));
  return { passed: Number(passed), failed: Number(!passed), skipped: 0 };
}

/**
 * @param {number} timeout in ms
 * @returns {{ skipped?: string, faults?: string[] }}
 */
function audit(timeout) {
  const ran = spawnSync("npm", ARGUMENTS, { encoding: "utf8", timeout, killSignal: "SIGKILL" });
  const code = /** @type {NodeJS.ErrnoException | undefined} */ (ran.error)?.code;
  if (code === "ENOENT") return { skipped: "npm is not installed" };
  if (code === "ETIMEDOUT") return { skipped: `no answer within ${timeout / 1000} s` };
  const { vulnerabilities, statusCode, message } = parse(ran.stdout);
  if (vulnerabilities !== undefined) {
    const faults = Object.values(vulnerabilities)
      .filter(({ severity }) => SEVERE.includes(severity))
      .map(
        ({ name, severity }) => `${name}: ${severity}; see \`npm audit --omit=dev\`, and upgrade.`,
      );
    return { faults };
  }
  if (statusCode) return { skipped: `the registry offers no audit (HTTP ${statusCode})` };
  if (message) return { skipped: `the registry gave no audit (${message})` };
  // Such as a missing lock file: that is ours to mend.
  return { faults: [`npm audit did not run: ${ran.error?.message ?? ran.stderr.trim()}`] };
}

/** @param {string} text */
function parse(text) {
  try {
    return JSON.parse(text) ?? {};
  } catch {
    return {};
  }
}
