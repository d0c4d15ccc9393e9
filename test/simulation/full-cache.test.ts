/** Few seeds have a cache, so this test looks for those that do. */
import { expect, spyOn, test } from "bun:test";
import { ClockHand } from "#core/entries/indexes/clock-hand.ts";
import { SEED } from "../support/runner/seed.ts";
import { formatVerdict } from "./command/report.ts";
import { drawParameters } from "./draw-parameters.ts";
import { runSeed } from "./run.ts";
import { memorySettingsOf } from "./world/memory-limits.ts";

const SEEDS_MAX = 2_000;

test("a group holds all invariants under random faults while the clock hand evicts", () => {
  let victims = 0;
  const { idle } = ClockHand.prototype;
  function* counted(this: ClockHand, ...parameters: Parameters<typeof idle>) {
    for (const number of idle.apply(this, parameters)) {
      victims += 1;
      yield number;
    }
  }
  using _hand = spyOn(ClockHand.prototype, "idle").mockImplementation(counted);
  for (let seed = SEED; victims === 0 && seed < SEED + SEEDS_MAX; seed++) {
    if (memorySettingsOf(drawParameters(seed, undefined), 0).eviction !== "lru") continue;
    const result = runSeed({ seed });
    expect(result.violation === undefined ? "" : formatVerdict(result)).toBe("");
  }
  expect(victims).toBeGreaterThan(0);
});
