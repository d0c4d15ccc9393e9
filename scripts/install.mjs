/**
 * Installs missing dependencies with the available package manager. This file must run on both Node
 * and Bun, and cannot import from node_modules, which may not exist yet.
 */
import { spawnSync } from "node:child_process";
import { createHash } from "node:crypto";
import { existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { secondsSince } from "./steps.mjs";

/** The pinned version of Bun, which runs everything except these scripts. */
export const BUN = join("node_modules", ".bin", "bun");

const STAMP = join("node_modules", ".installed");

/** Installs dependencies unless node_modules matches package-lock.json. Throws if that fails. */
export function installMissing() {
  const wanted = createHash("sha256").update(readFileSync("package-lock.json")).digest("hex");
  const present = existsSync(STAMP) ? readFileSync(STAMP, "utf8") : undefined;
  if (present !== wanted) {
    // After an interrupted install, node_modules matches neither lock file.
    rmSync(STAMP, { force: true });
    const startedAt = performance.now();
    const { name, command, args } = packageManager();
    process.stdout.write(`Installing dependencies with ${name} … `);
    run(command, args, `${name} could not install the packages`);
    process.stdout.write(`done in ${secondsSince(startedAt)}\n`);
  }
  installBunBinary();
  if (present !== wanted) writeFileSync(STAMP, wanted);
}

/** Prefers the package manager that started this script, then npm, then the running Bun. */
function packageManager() {
  const startedBy = process.env.npm_config_user_agent ?? "";
  const bunRunsThis = process.versions.bun !== undefined;
  if (startedBy.startsWith("npm/") || (!bunRunsThis && !startedBy.startsWith("bun/"))) {
    return { name: "npm", ...npm() };
  }
  const command = bunRunsThis ? process.execPath : "bun";
  // Older versions of Bun misread a package's alias in package-lock.json.
  const pinned = JSON.parse(readFileSync("package.json", "utf8")).devDependencies.bun;
  const isOlder = (process.versions.bun ?? "").localeCompare(pinned, "en", { numeric: true }) < 0;
  const asPinned = isOlder ? ["x", `bun@${pinned}`] : [];
  // With this flag, Bun reads package-lock.json and does not write its own lock file.
  return { name: "bun", command, args: [...asPinned, "install", "--frozen-lockfile"] };
}

function npm() {
  // `npm ci` empties node_modules first, which would break any process running from it.
  const verb = existsSync("node_modules") ? ["install", "--no-save"] : ["ci"];
  const quiet = ["--include=dev", "--no-audit", "--no-fund", "--no-progress", "--loglevel=error"];
  const script = process.env.npm_execpath;
  // Under `npx bun test`, the current runtime is Bun, which npm does not support.
  return script?.endsWith(".js") && process.versions.bun === undefined
    ? { command: process.execPath, args: [script, ...verb, ...quiet] }
    : { command: "npm", args: [...verb, ...quiet] };
}

/** The bun package installs its binary in a postinstall script, which npm settings may disable. */
function installBunBinary() {
  if (spawnSync(BUN, ["--version"]).status === 0) return;
  run(
    process.execPath,
    [join("node_modules", "bun", "install.js")],
    "could not install the Bun binary",
  );
}

/**
 * @param {string} command
 * @param {string[]} args
 * @param {string} failure
 */
function run(command, args, failure) {
  const { status, error, stdout, stderr } = spawnSync(command, args, { encoding: "utf8" });
  if (status === 0) return;
  const output = [error?.message, stdout, stderr].filter(Boolean).join("\n").trim();
  throw new Error(`${failure}: ${output}`);
}
