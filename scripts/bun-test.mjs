/**
 * Makes `bun test` work as typed (the first preload in bunfig.toml). That command ignores the
 * scripts of package.json, so it would run the hours of all tiers, without installing anything, on
 * whichever Bun the machine has. This file hands such a run over to task.mjs.
 */
import { existsSync, readFileSync } from "node:fs";
import { namesFiles, ownArguments } from "./bun-test-arguments.mjs";
import { BUN } from "./install.mjs";
import { runInForeground } from "./steps.mjs";

async function handOver() {
  const args = ownArguments();
  if (args === undefined) return;
  const pinned = JSON.parse(readFileSync("package.json", "utf8")).devDependencies.bun;
  const isReady = existsSync(BUN) && process.versions.bun === pinned;
  // With --parallel, only the workers run preloads, and none of them can speak for the whole run.
  if (args.includes("--test-worker")) {
    if (isReady) return;
    throw new Error("Run bun test without --parallel; it starts its own workers.");
  }
  if (isReady && namesFiles(args)) return;
  const task = ["scripts/task.mjs", "bun-test", ...args];
  process.exit(await runInForeground(process.execPath, task));
}

if (!process.env.TEST_PREPARED) await handOver();
