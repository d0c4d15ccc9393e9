/** Runs `npm audit` to find known vulnerabilities in the dependencies that kvnode ships. */
import { spawnSync } from "node:child_process";
import { stepLine } from "./steps.mjs";

const NAME = "dependencies";
const SEVERE = ["high", "critical"];
const ARGUMENTS = ["audit", "--omit=dev", "--json", "--fetch-retries=0", "--no-update-notifier"];

/**
 * Audits the project in the working directory, prints the result and returns the totals.
 *
 * @param {number} [timeoutMs]
 */
export function runAudit(timeoutMs = 20_000) {
  const startedAt = performance.now();
  const { skipped, problems = [] } = audit(timeoutMs);
  // The same rule as in test/support/runner/needs.ts.
  const { TEST_STRICT, TEST_WITHOUT = "" } = process.env;
  if (skipped !== undefined && TEST_STRICT && !TEST_WITHOUT.split(",").includes("audit")) {
    problems.push(`No audit: ${skipped}. Fix that, or add audit to TEST_WITHOUT.`);
  } else if (skipped !== undefined) {
    console.log(`${NAME}  skipped: ${skipped}`);
    return { passed: 0, failed: 0, skipped: 1 };
  }
  const passed = problems.length === 0;
  console.log([stepLine(NAME, passed, startedAt), ...problems].join("\n"));
  return { passed: Number(passed), failed: Number(!passed), skipped: 0 };
}

/**
 * @param {number} timeout in ms
 * @returns {{ skipped?: string, problems?: string[] }}
 */
function audit(timeout) {
  const ran = spawnSync("npm", ARGUMENTS, { encoding: "utf8", timeout, killSignal: "SIGKILL" });
  const code = /** @type {NodeJS.ErrnoException | undefined} */ (ran.error)?.code;
  if (code === "ENOENT") return { skipped: "npm is not installed" };
  if (code === "ETIMEDOUT") return { skipped: `no response within ${timeout / 1000} s` };
  const { vulnerabilities, statusCode, message } = parse(ran.stdout);
  if (vulnerabilities !== undefined) {
    const problems = Object.values(vulnerabilities)
      .filter(({ severity }) => SEVERE.includes(severity))
      .map(
        ({ name, severity }) =>
          `${name}: ${severity}; run \`npm audit --omit=dev\` for details, then upgrade.`,
      );
    return { problems };
  }
  if (statusCode) return { skipped: `the registry does not support audits (HTTP ${statusCode})` };
  if (message) return { skipped: `the audit request failed (${message})` };
  // Any other failure, such as a missing lock file, is a problem in this project.
  return { problems: [`npm audit did not run: ${ran.error?.message ?? ran.stderr.trim()}`] };
}

/** @param {string} text */
function parse(text) {
  try {
    return JSON.parse(text) ?? {};
  } catch {
    return {};
  }
}
