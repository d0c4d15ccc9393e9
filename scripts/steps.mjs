/** Helpers that run a program and report its result and duration. */
import { spawn } from "node:child_process";
import { constants, setPriority } from "node:os";

/** @param {number} startedAt an earlier `performance.now()`; the result looks like `"3.2 s"` */
export function secondsSince(startedAt) {
  return `${((performance.now() - startedAt) / 1000).toFixed(1)} s`;
}

/**
 * Exempts local nodes from any HTTP proxy. The proxy itself stays configured, because a build for
 * another platform may need it.
 */
function proxyExemptions() {
  const { no_proxy, NO_PROXY } = process.env;
  const hosts = [no_proxy || NO_PROXY, "127.0.0.1", "localhost", "::1"].filter(Boolean).join(",");
  return { NO_PROXY: hosts, no_proxy: hosts };
}

/**
 * Runs a program in the foreground on this terminal and resolves to its exit code. Signals are
 * forwarded to the program, which decides when to exit.
 *
 * @param {string} command
 * @param {string[]} args
 * @param {Record<string, string>} [env] added to the current environment
 * @returns {Promise<number>}
 */
export function runInForeground(command, args, env = {}) {
  const child = spawn(command, args, {
    stdio: "inherit",
    env: { ...process.env, ...proxyExemptions(), ...env },
  });
  let signaled = false;
  /** @param {NodeJS.Signals} signal */
  const forward = (signal) => {
    signaled = true;
    // A terminal sends Ctrl-C to the whole foreground group, so the child has already received it.
    if (signal !== "SIGINT" || !process.stdin.isTTY) child.kill(signal);
  };
  /** @type {NodeJS.Signals[]} */
  const signals = ["SIGINT", "SIGTERM", "SIGHUP"];
  for (const signal of signals) process.on(signal, forward);
  return new Promise((resolve, reject) => {
    child.once("error", reject);
    child.once("exit", (code, signal) => {
      // npm forwards signals too. Its copy may arrive after the child has exited, and without a
      // handler it would make a clean exit look like a crash.
      if (!signaled) for (const signal of signals) process.off(signal, forward);
      resolve(code ?? 128 + constants.signals[signal ?? "SIGTERM"]);
    });
  });
}

/**
 * Runs a program and prints a one-line result. Its output is shown only if it fails.
 *
 * @param {string} name
 * @param {string} command
 * @param {string[]} args
 * @param {boolean} yields whether it runs at the lowest priority
 * @returns {Promise<boolean>} whether it passed
 */
export async function runStep(name, command, args, yields) {
  const startedAt = performance.now();
  const child = spawn(command, args, { stdio: ["ignore", "pipe", "pipe"] });
  if (yields && child.pid) setPriority(child.pid, constants.priority.PRIORITY_LOW);
  let output = "";
  /** @param {Buffer} chunk */
  const collect = (chunk) => {
    output += chunk;
  };
  child.stdout.on("data", collect);
  child.stderr.on("data", collect);
  const passed = await new Promise((resolve, reject) => {
    child.once("error", reject);
    child.once("close", (code) => resolve(code === 0));
  });
  console.log(stepLine(name, passed, startedAt));
  if (!passed) console.log(`${output.trim()}\n`);
  return passed;
}

/**
 * @param {string} name
 * @param {boolean} passed
 * @param {number} startedAt
 */
export function stepLine(name, passed, startedAt) {
  return `${name.padEnd(14)}${passed ? "passed" : "FAILED"}  ${secondsSince(startedAt)}`;
}
