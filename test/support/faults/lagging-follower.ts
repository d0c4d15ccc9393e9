/**
 * Makes one follower of each group, and of each partition, receive its leader's messages late. A
 * test that reads from a follower without `untilReplicated` then fails on an idle machine too.
 *
 * The product's link faults are set at the sender, for a port that must be known in advance. This
 * delay is at the receiver, which learns its place from the leader. So it does not matter how a
 * group was started, and the executable of any release runs unchanged.
 */
import { execFileSync } from "node:child_process";
import { renameSync } from "node:fs";
import { join } from "node:path";

/** `npm run test:lag` sets this. It is 0 in every other run. */
export const LAG_MS = Number(process.env.TEST_LAG_MS ?? 0);

/** Exempts a node from the lag. Say in a comment why the test can't work with it. */
export const NO_LAG = { TEST_LAG_MS: "0" };

type Env = Readonly<Record<string, string>>;

let preload: string | undefined;

/** Adds the lag to a process's environment. A TEST_LAG_MS in `env` overrides that of the run. */
export function withLag(env: Env): Env {
  const { TEST_LAG_MS = String(LAG_MS), BUN_OPTIONS = "" } = env;
  if (Number(TEST_LAG_MS) === 0) return env;
  const { TEST_SEED = "1" } = process.env;
  preload ??= bundlePreload();
  const options = `--preload ${preload} ${BUN_OPTIONS}`.trim();
  return { TEST_SEED, ...env, TEST_LAG_MS, BUN_OPTIONS: options };
}

/** The executable does not read package.json, so it could not resolve the preload's imports. */
function bundlePreload(): string {
  const source = join(import.meta.dir, "lagging-follower-preload.ts");
  const bundle = join(import.meta.dir, "../../../dist/lagging-follower.js");
  // The nodes of other test workers may be reading the bundle.
  const draft = `${bundle}.${process.pid}`;
  execFileSync(process.execPath, ["build", source, "--target=bun", `--outfile=${draft}`]);
  renameSync(draft, bundle);
  return bundle;
}
