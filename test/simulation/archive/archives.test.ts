/** A fixed number of runs with an archive. `npm run simulate -- --archives` does more. */
import { afterEach, expect, test } from "bun:test";
import { type InjectedBug, injectBug } from "#core/contracts/injected-bug.ts";
import { SEED } from "../../support/runner/seed.ts";
import { byTier, FULL_SUITE } from "../../support/runner/tier.ts";
import { formatVerdict } from "../command/report.ts";
import { HAS_SEEDS_OF_PUSH } from "../forwarded/sharing-test.ts";
import type { ARCHIVE_BUGS } from "../injected-bugs.ts";
import { runSeed } from "../run.ts";
import { withService } from "../world/sabotage.ts";
import { type ArchiveSums, NO_ARCHIVE } from "./sums.ts";

/** Some of the first ten seeds take as long as ten others. */
const FIRST = SEED + 10;
const SEEDS = Array.from({ length: byTier({ quick: 1, all: 15 }) }, (_, at) => FIRST + at);
const SEARCHED_MAX = 300;
/** Each search starts at a seed that has found its bug, and goes on if messages have changed. */
const FIRST_SEEDS = {
  "position-reused": 18,
  "members-overtaken": 11,
  "part-kept": 11,
  "flush-dropped": 27,
  "mark-unconfirmed": 12,
} satisfies Record<keyof typeof ARCHIVE_BUGS, number>;
const SEARCH_MS_MAX = 600_000;

const run = (seed: number) => runSeed({ seed, archives: true });
const sums: ArchiveSums[] = [];

afterEach(() => injectBug(undefined));

test.each(SEEDS)("each mark is a committed state, and each undo is right, from seed %d", (seed) => {
  const result = run(seed);
  expect(result.violation === undefined ? "" : formatVerdict(result)).toBe("");
  expect(result.sums.marks).toBeGreaterThan(0);
  sums.push(result.sums);
});

test.if(HAS_SEEDS_OF_PUSH)("those seeds reach all that the summary counts", () => {
  const names = Object.keys(NO_ARCHIVE) as (keyof ArchiveSums)[];
  expect(names.filter((name) => sums.every((each) => each[name] === 0))).toEqual([]);
  expect(sums.some(({ bases }) => bases > 1)).toBeTrue();
});

test.if(FULL_SUITE)("a seed repeats its run", () => {
  expect(run(11).hash).toBe(run(11).hash);
});

test.if(FULL_SUITE)("the model notices an undo whose conditions are ignored", () => {
  const sabotage = withService((service) => ({
    execute(transaction) {
      const isUndo = transaction.once?.idempotencyKey.startsWith("undo");
      return service.execute(isUndo ? { ...transaction, conditions: [] } : transaction);
    },
  }));
  const seeds = Array.from({ length: SEARCHED_MAX }, (_, at) => 11 + at);
  const finds = (seed: number) => runSeed({ seed, archives: true, sabotage }).violation;
  expect(seeds.values().map(finds).find(Boolean)?.message).toContain("was undone, although");
});

test.if(FULL_SUITE).each(Object.entries(FIRST_SEEDS) as [InjectedBug, number][])(
  "the checks of marks find the injected bug %s",
  (bug, first) => {
    injectBug(bug);
    let seed = first;
    while (seed <= SEARCHED_MAX && run(seed).violation?.rule !== "archive") seed++;
    expect(seed).toBeLessThanOrEqual(SEARCHED_MAX);
    injectBug(undefined);
    expect(run(seed).violation).toBeUndefined();
  },
  SEARCH_MS_MAX,
);
