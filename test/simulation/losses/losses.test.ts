/** Runs with a loss really have one, and the check of confirmed elements is as strict as stated. */
import { describe, expect, test } from "bun:test";
import { SEED } from "../../support/runner/seed.ts";
import { byTier } from "../../support/runner/tier.ts";
import type { Stored } from "../collections/stored.ts";
import { formatVerdict } from "../command/report.ts";
import { drawParameters } from "../draw-parameters.ts";
import { drawClusterParameters } from "../partitioned/draw-parameters.ts";
import { runClusterSeed } from "../partitioned/run.ts";
import { runSeed } from "../run.ts";
import { ConfirmedElements } from "./confirmed-elements.ts";
import { type Damage, isJustified } from "./justified-warnings.ts";

test.each([
  ["groups", drawParameters, runSeed, [false, true]],
  ["clusters in memory", drawClusterParameters, runClusterSeed, [false]],
  ["clusters with disks", drawClusterParameters, runClusterSeed, [true]],
] as const)("%s stay sound after a loss in the middle of a catch-up", (_, draw, run, disks) => {
  const wanted = byTier({ quick: 1, all: 3 });
  let [midway, runs] = [0, 0];
  for (let seed = SEED; midway < wanted && runs < 5 * wanted; seed++) {
    const { losesWrites, durable } = draw(seed);
    if (!losesWrites || !disks.some((it) => it === durable)) continue;
    const result = run({ seed });
    expect(result.violation === undefined ? "" : formatVerdict(result)).toBe("");
    midway += result.sums.lossyMidway;
    runs += 1;
  }
  expect(midway).toBeGreaterThanOrEqual(wanted);
});

describe("a played loss justifies", () => {
  const WIPED: Damage = { wiped: ["a", "b"], exceedsQuorum: true, hasSurvivor: true, forced: [] };
  const COVERED: Damage = { ...WIPED, wiped: ["a"], exceedsQuorum: false };
  const FORCED: Damage = { ...COVERED, wiped: [], forced: ["c"] };
  const rejoined = (node: string) =>
    `More nodes lost their data at once than the write quorum tolerates. ${node} is one of them`;

  test("too few votes only after a forced promotion, or too many wiped nodes", () => {
    const warning = "This node became leader in epoch 2 with too few votes";
    const judged = [WIPED, FORCED, COVERED].map((damage) => isJustified(warning, "c", damage));
    expect(judged).toEqual([true, true, false]);
    expect(isJustified(warning, "b", FORCED)).toBe(false);
  });

  test("the admission only of a node that it has wiped", () => {
    expect(isJustified(rejoined("a"), "c", WIPED)).toBe(true);
    expect(isJustified(rejoined("d"), "c", WIPED)).toBe(false);
    expect(isJustified(rejoined("a"), "c", COVERED)).toBe(false);
  });

  test("a report of lost writes only at a node that has kept its data", () => {
    const warning = "The group elected a leader without a write to 1 key";
    const judged = [FORCED, WIPED].map((damage) => isJustified(warning, "a", damage));
    expect(judged).toEqual([true, false]);
    expect(isJustified(warning, "c", COVERED)).toBe(false);
  });

  test("a new group only if no replica has survived, and no other warning", () => {
    const warning = "A new group was created without a";
    expect(isJustified(warning, "c", { ...WIPED, hasSurvivor: false })).toBe(true);
    expect(isJustified(warning, "c", WIPED)).toBe(false);
    expect(isJustified("The write quorum was forced down to 0", "c", WIPED)).toBe(false);
  });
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
