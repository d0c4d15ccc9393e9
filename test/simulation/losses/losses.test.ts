/** Runs with a loss really have one, and the check of confirmed elements is as strict as stated. */
import { describe, expect, test } from "bun:test";
import { SEED } from "../../support/seed.ts";
import { byTier } from "../../support/tier.ts";
import type { Stored } from "../collections/stored.ts";
import { formatVerdict } from "../command/report.ts";
import { drawParameters } from "../draw-parameters.ts";
import { drawClusterParameters } from "../partitioned/draw-parameters.ts";
import { runClusterSeed } from "../partitioned/run.ts";
import { runSeed } from "../run.ts";
import { ConfirmedElements } from "./confirmed-elements.ts";

test.each([
  ["groups", drawParameters, runSeed],
  ["clusters", drawClusterParameters, runClusterSeed],
] as const)("%s stay sound after a loss in the middle of a catch-up", (_, draw, run) => {
  const wanted = byTier({ quick: 1, all: 3 });
  let [midway, runs] = [0, 0];
  for (let seed = SEED; midway < wanted && runs < 5 * wanted; seed++) {
    if (!draw(seed).losesWrites) continue;
    const result = run({ seed });
    expect(result.violation === undefined ? "" : formatVerdict(result)).toBe("");
    midway += result.sums.lossyMidway;
    runs += 1;
  }
  expect(midway).toBeGreaterThanOrEqual(wanted);
});

describe("the check of confirmed elements", () => {
  const ALL = Array.from({ length: 200 }, (_, at) => at);
  const without = (from: number, to: number) => ALL.toSpliced(from, to - from);

  function listOf(numbers: readonly number[], id = "first"): Stored {
    const members = numbers.map((number) => ({ name: "", value: `e${number}` }));
    const metadata = { id, size: members.length, bytes: 0, extra: "" };
    return { key: "jobs", type: "list", metadata, members, records: [], entries: [], text: "" };
  }

  /** The survivors have confirmed the second state, which lacks an element of the first. */
  function faultOf(shown: readonly number[], ...later: Stored[]): string | undefined {
    const elements = new ConfirmedElements({ keepsRemovals: true });
    for (const [sequence, stored] of [listOf([-1, ...ALL]), listOf(ALL), ...later].entries()) {
      elements.record("jobs", { epoch: 1, sequence }, stored);
    }
    return elements.findFault([listOf(shown)], { epoch: 1, sequence: 1 });
  }

  test("allows one chunk to be missing at each end, and nothing else", () => {
    expect(faultOf(ALL.slice(64, -64))).toBeUndefined();
    expect(faultOf(ALL.slice(65))).toContain('lacks "e64"');
    expect(faultOf(without(100, 101))).toContain('lacks "e100"');
  });

  test("allows an element whose removal was lost to be there once, or not at all", () => {
    const removal = listOf(without(100, 101));
    expect(faultOf(ALL, removal)).toBeUndefined();
    expect(faultOf(without(100, 101), removal)).toBeUndefined();
    expect(faultOf([...ALL, 100], removal)).toContain('"e100" twice');
  });

  test("does not allow an element whose removal was confirmed, or another order", () => {
    expect(faultOf([-1, ...ALL])).toContain('has "e-1"');
    expect(faultOf(ALL.toReversed())).toContain("another order");
  });

  test("allows a key that was replaced to lose more", () => {
    expect(faultOf([], listOf(ALL, "second"))).toBeUndefined();
  });
});
