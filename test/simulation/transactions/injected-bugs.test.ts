/**
 * The clients detect the injected bugs in transactions, read barriers and the engine with random
 * seeds. Each seed is deterministic, but the number needed changes whenever the nodes' messages do.
 */
import { expect, test } from "bun:test";
import type { InjectedBug } from "../../../src/api/injected-bug.ts";
import { QUICKLY_FOUND } from "./quickly-found.ts";

const MAIN = `${import.meta.dir}/../main.ts`;
const SEEDS_MAX = 300;
/**
 * Seeds that find a bug for which a search from seed 1 is slow. If one no longer does, the search
 * continues from there.
 */
const FIRST_SEEDS: Partial<Record<InjectedBug, number>> = {
  "removal-unseen": 13,
  "watch-uncommitted": 26,
  "barrier-own-clock": 14,
  "cutoff-apart": 17,
  "evicted-uncommitted": 94,
  "delivery-unconfirmed": 28,
  "largest-report": 21,
  "downtime-ages-records": 21,
  "rollback-unnoticed": 46,
  "lost-unsaved": 43,
  "outlives-client": 16,
  "draws-clients": 72,
};

test.each(QUICKLY_FOUND)("the simulator detects %s", async (bug) => {
  const seeds = ["--seed", String(FIRST_SEEDS[bug] ?? 1), "--runs", String(SEEDS_MAX)];
  const program = Bun.spawn(
    [process.execPath, MAIN, "--shortcut", bug, ...seeds, "--workers", "1"],
    { stdout: "pipe", stderr: "inherit" },
  );
  const printed = await new Response(program.stdout).text();
  expect(printed).toMatch(new RegExp(`^${bug}: found after \\d+ seeds$`, "m"));
  expect(await program.exited).toBe(0);
});
