/** The latency of recent writes: runs with equal settings, and the chart. */

import { describe, expect, test } from "bun:test";
import { writesBetween } from "#server/console/lab/quorum/experiment.ts";
import {
  addSample,
  latencyChart,
  SAMPLES_MAX,
  type Sample,
  toRuns,
} from "#server/console/lab/quorum/latency-chart.ts";
import { verdictOn } from "#server/console/lab/quorum/sweep.ts";
import { axisTop } from "#server/console/parts/scale.ts";

const sample = (required: number, ms: number, network = "no delay"): Sample => {
  return { required, ms, network, theoryMs: 0, writes: 1 };
};

describe("runs", () => {
  test("are split at every change of the quorum or the delay", () => {
    const samples = [sample(1, 1), sample(1, 2), sample(2, 3), sample(1, 4), sample(1, 5, "1ms")];
    expect(toRuns(samples).map(({ from, required, ms }) => [from, required, ms])).toEqual([
      [0, 1, [1, 2]],
      [2, 2, [3]],
      [3, 1, [4]],
      [4, 1, [5]],
    ]);
  });

  test("count the writes that their samples represent", () => {
    expect(toRuns([sample(1, 1), { ...sample(1, 2), writes: 500 }])[0]?.writes).toBe(501);
  });

  test("weigh each sample by its writes", () => {
    expect(toRuns([sample(1, 1), { ...sample(1, 2), writes: 500 }])[0]?.totalMs).toBe(1_001);
  });

  test("are split when a lost follower changes the theory", () => {
    expect(toRuns([sample(1, 1), { ...sample(1, 2), theoryMs: 2 }])).toHaveLength(2);
  });

  test("only the last samples are kept", () => {
    let samples: readonly Sample[] = [];
    for (let ms = 0; ms < SAMPLES_MAX + 10; ms++) samples = addSample(samples, sample(1, ms));
    expect(samples).toHaveLength(SAMPLES_MAX);
    expect(samples[0]?.ms).toBe(10);
  });
});

test.each([
  [0, 1],
  [0.37, 0.5],
  [1, 1],
  [7.2, 10],
  [110, 200],
])("an axis for %p ms ends at %p ms", (ms, expected) => {
  expect(axisTop(ms)).toBeCloseTo(expected, 9);
});

describe("the chart", () => {
  test("has a dot per write, a line per run, and a label with the medians", () => {
    const samples = [sample(1, 1), sample(1, 3), sample(1, 2), sample(3, 8)];
    const chart = latencyChart(samples, 600);
    expect(chart.runs.map(({ dots }) => dots.match(/M/g)?.length)).toEqual([3, 1]);
    expect(chart.description).toBe(
      "Latency of recent writes. quorum 1: median 2.0 ms; quorum 3: median 8.0 ms.",
    );
  });

  test.each([
    ["no writes", [], ["0", "1 ms", "2 ms"]],
    ["delays of up to 200 ms", [20, 110, 198], ["0", "100 ms", "200 ms"]],
    ["slightly more", [20, 110, 203], ["0", "120 ms", "240 ms"]],
    ["one slow write in a run", [900, ...Array(39).fill(8)], ["0", "5 ms", "10 ms"]],
  ])("has an axis that fits %s", (_, times: number[], labels) => {
    const { grid } = latencyChart(
      times.map((ms) => sample(1, ms)),
      600,
    );
    expect(grid.map(({ label }) => label)).toEqual(labels);
  });

  test("clips an outlier to the top edge", () => {
    const usual = Array.from({ length: 99 }, () => sample(1, 1));
    const chart = latencyChart([...usual, sample(1, 5_000)], 600);
    const heights = [...(chart.runs[0]?.dots ?? "").matchAll(/M\S+ (\S+)h0/g)].map((match) => {
      return Number(match[1]);
    });
    expect(heights).toHaveLength(100);
    expect(Math.min(...heights)).toBeGreaterThanOrEqual(0);
    expect(new Set(heights).size).toBe(2);
  });
});

describe("writes between two readings of the node's metrics", () => {
  const at = (writes: number, totalMs: number) => ({ writes, totalMs });

  test.each([
    [at(10, 50), at(12, 60), { writes: 2, meanMs: 5 }],
    [at(10, 50), at(10, 50), undefined],
    [undefined, at(10, 50), undefined],
    [at(10, 50), undefined, undefined],
    // The node restarted.
    [at(10, 50), at(1, 3), undefined],
  ])("%j and %j give %j", (before, after, expected) => {
    expect(writesBetween(before, after)).toEqual(expected as typeof expected & object);
  });
});

test.each([
  ["clear rises", [10, 20, 30], "Latency rises with the quorum."],
  ["one step within the noise", [10, 20, 21], "Latency rises overall."],
  ["a rise within the noise", [20, 21], "Inconclusive."],
  ["a fall", [20, 30, 10], "Inconclusive."],
  ["a single quorum", [10], undefined],
])("the verdict on a sweep with %s", (_, means: number[], title) => {
  const samples = means.flatMap((ms, index) =>
    [-2, -1, 1, 2].map((noiseMs) => sample(index + 1, ms + noiseMs)),
  );
  expect(verdictOn(samples, 0)?.title).toBe(title);
});

test("a noisy sweep advises a delay of 10–100 ms only if the present range is narrower", () => {
  const samples = [sample(1, 10), sample(1, 90), sample(2, 20), sample(2, 95)];
  expect(verdictOn(samples, 9)?.sentence).toContain("10–100 ms");
  expect(verdictOn(samples, 90)?.sentence).not.toContain("10–100 ms");
});
