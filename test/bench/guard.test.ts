import { describe, expect, test } from "bun:test";
import type { Random } from "#base/random.ts";
import { createSeededRandom } from "#playground/simulation/seeded-random.ts";
import { judgeRatios } from "../../bench/guard/ratio.ts";
import { analyze } from "../../bench/guard/verdicts.ts";
import { toSeries } from "../../bench/runner/samples.ts";
import { studentT } from "../../bench/runner/student.ts";
import { sampleOf } from "./samples.ts";

describe("Student's t matches published tables", () => {
  test.each([
    [0.95, 1, 12.706],
    [0.95, 2, 4.303],
    [0.95, 5, 2.571],
    [0.95, 10, 2.228],
    [0.95, 19, 2.093],
    [0.99, 4, 4.604],
    [0.99, 30, 2.75],
    [0.998, 9, 4.297],
    [0.95, 1000, 1.962],
  ])("probability %p, %p degrees of freedom", (probability, freedom, expected) => {
    expect(studentT(probability, freedom)).toBeCloseTo(expected, 3);
  });

  test("is infinite with zero degrees of freedom", () => {
    expect(studentT(0.95, 0)).toBe(Number.POSITIVE_INFINITY);
  });
});

/** The sum of twelve uniform variables minus 6 is approximately standard normal. */
function normal(random: Random): number {
  return Array.from({ length: 12 }, () => random.next()).reduce((sum, each) => sum + each, -6);
}

function ratiosOf(of: { middle: number; spread: number; pairs: number; seed: number }): number[] {
  const random = createSeededRandom(of.seed);
  return Array.from({ length: of.pairs }, () => of.middle * Math.exp(of.spread * normal(random)));
}

const throughput = { moreIsFaster: true, together: 1 };

describe("the verdict on paired ratios", () => {
  test("a ratio and its inverse give mirrored results", () => {
    const ratios = [0.7, 0.8, 0.9, 1.1];
    const seen = judgeRatios(ratios, throughput);
    const turned = judgeRatios(
      ratios.map((ratio) => 1 / ratio),
      throughput,
    );
    expect(turned.ratio).toBeCloseTo(1 / seen.ratio, 12);
    expect(turned.low).toBeCloseTo(1 / seen.high, 12);
  });

  test("the 95% interval contains the true ratio in 95% of runs", () => {
    const runs = Array.from({ length: 2_000 }, (_, seed) =>
      judgeRatios(ratiosOf({ middle: 1.1, spread: 0.05, pairs: 8, seed }), throughput),
    );
    const held = runs.filter(({ low, high }) => low <= 1.1 && 1.1 <= high).length;
    expect(held / runs.length).toBeGreaterThan(0.935);
    expect(held / runs.length).toBeLessThan(0.965);
  });

  test("twelve comparisons of equal builds report a false difference in about 5% of runs", () => {
    const runs = Array.from({ length: 100 }, (_, run) =>
      Array.from({ length: 12 }, (_, line) =>
        judgeRatios(ratiosOf({ middle: 1, spread: 0.2, pairs: 20, seed: run * 12 + line }), {
          moreIsFaster: true,
          together: 12,
        }),
      ),
    );
    const wrong = runs.filter((lines) =>
      lines.some(({ verdict }) => verdict === "faster" || verdict === "slower"),
    );
    expect(wrong.length / runs.length).toBeLessThan(0.1);
  });

  test("a difference within 3% is equal, and one of 10% is not", () => {
    const equal = ratiosOf({ middle: 1.01, spread: 0.02, pairs: 20, seed: 1 });
    expect(judgeRatios(equal, throughput).verdict).toBe("equal");
    const faster = ratiosOf({ middle: 1.1, spread: 0.02, pairs: 20, seed: 1 });
    expect(judgeRatios(faster, throughput).verdict).toBe("faster");
    const latency = { moreIsFaster: false, together: 1 };
    expect(judgeRatios(faster, latency).verdict).toBe("slower");
  });

  test("the suggested number of additional pairs gives a verdict", () => {
    const ratios = ratiosOf({ middle: 1.05, spread: 0.15, pairs: 10, seed: 3 });
    const seen = judgeRatios(ratios, throughput);
    expect(seen.verdict).toBe("undecided");
    const again = Math.ceil((seen.pairs + seen.morePairs) / seen.pairs);
    const more = Array.from({ length: again }, () => ratios).flat();
    expect(judgeRatios(more, throughput).verdict).not.toBe("undecided");
  });

  test("a steady difference below 3% is not reported as one", () => {
    const ratios = Array.from({ length: 20 }, (_, pair) => (pair % 2 === 0 ? 1.01 : 1.04));
    expect(judgeRatios(ratios, throughput).verdict).toBe("undecided");
  });

  test("one pair gives no verdict", () => {
    expect(judgeRatios([0.5], throughput)).toMatchObject({ verdict: "undecided", morePairs: 1 });
  });
});

test("a slower build fails the command only with --fail-if-slower", () => {
  const samples = [790, 800, 810, 805].flatMap((perSecond, round) => [
    sampleOf({ part: "builds", system: "other", round }),
    sampleOf({ part: "builds", system: "current", baseline: "other", round, perSecond }),
  ]);
  expect(analyze(toSeries(samples), { failIfSlower: false }).errors).toEqual([]);
  expect(analyze(toSeries(samples), { failIfSlower: true }).errors).toEqual([
    "current is slower: writes, 20 connections, operations per second.",
  ]);
});
