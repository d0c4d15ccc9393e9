/**
 * Redis is the oracle for what operators do: saves, stops, kills, backups, restores, removals and
 * changes of configuration. SEQUENCES sets the number of sequences, and TEST_SEED the first one.
 */
import { afterAll, test } from "bun:test";
import { mkdtempSync, rmSync } from "node:fs";
import { hasReference } from "../../../support/processes/references.ts";
import { SEED } from "../../../support/runner/seed.ts";
import { FAST_ROOT, temporaryDirectories } from "../../../support/runner/temporary-directory.ts";
import { byTier } from "../../../support/runner/tier.ts";
import { Sequence } from "./sequence.ts";

const SEQUENCES = Number(process.env.SEQUENCES ?? byTier({ all: 3, long: 300 }));
const ROUNDS = 7;
const SEEDS = Array.from({ length: SEQUENCES }, (_, at) => SEED + at);

const newDirectory = temporaryDirectories(FAST_ROOT);
const counts: Record<string, number> = {};

afterAll(() => {
  if (process.env.SEQUENCES) process.stderr.write(Bun.inspect.table(counts));
});

test.if(hasReference()).each(SEEDS)("operations have Redis's results (seed %d)", async (seed) => {
  const root = newDirectory();
  const sequence = new Sequence(seed, () => mkdtempSync(`${root}/`));
  try {
    for (let round = 0; round < ROUNDS; round++) await sequence.round();
  } catch (error) {
    process.stderr.write(`${sequence.steps.join("\n")}\n`);
    throw error;
  } finally {
    rmSync(root, { recursive: true });
  }
  for (const step of sequence.steps) {
    const kind = step.replace(/( from)? (\d+|\{.*)$/, "");
    counts[kind] = (counts[kind] ?? 0) + 1;
  }
});
