/** Names the code that a benchmark measures. */
import { resolve } from "node:path";

export const ROOT = resolve(import.meta.dir, "../..");
const BUILD_INPUTS = [
  "src",
  "package.json",
  "package-lock.json",
  "scripts/build.ts",
  "scripts/program.ts",
];

export function isChanged(): boolean {
  return git("status", "--porcelain", "--", ...BUILD_INPUTS) !== "";
}

/** The commit and its subject. */
export function describeTree(): string {
  const commit = git("log", "-1", "--format=%h %s") || "unknown (not a git repository)";
  return isChanged() ? `${commit} (with changes)` : commit;
}

/** Empty if git is missing or fails, as in a downloaded archive. */
function git(...args: string[]): string {
  if (Bun.which("git") === null) return "";
  return Bun.spawnSync(["git", ...args], { cwd: ROOT })
    .stdout.toString()
    .trim();
}
