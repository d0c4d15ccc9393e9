/**
 * The clients detect the injected bugs in transactions, read barriers and the engine with random
 * seeds. Each seed is deterministic, but the number needed changes whenever the nodes' messages do.
 */
import { afterAll, expect, test } from "bun:test";
import { BugSearch } from "../command/table.ts";
import { QUICKLY_FOUND } from "./quickly-found.ts";

/** These have a schedule too, but random runs must also keep reaching their situations. */
const ALSO_SCRIPTED = ["most-advanced", "probe-skipped", "chunk-apart"] as const;
/** Seed 3 takes as long as twenty others, and most searches would have to run it. */
const FIRST_SEED = 4;
const SEEDS_MAX = 300;
/** The searches share the runs without a bug, so the first slow one takes longest. */
const SEARCH_MS_MAX = 900_000;

// Checkpoints into files would only make these searches slower.
const search = new BugSearch({ workers: 1, partitioned: false, rowsOnly: true });
afterAll(() => search[Symbol.dispose]());

test.each([...QUICKLY_FOUND, ...ALSO_SCRIPTED])(
  "the simulator detects %s",
  async (bug) => {
    let seed = FIRST_SEED;
    while (seed <= SEEDS_MAX && !(await search.finds(seed, bug))) seed++;
    expect(seed).toBeLessThanOrEqual(SEEDS_MAX);
  },
  SEARCH_MS_MAX,
);
