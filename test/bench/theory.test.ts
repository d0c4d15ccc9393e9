/** Compares the formulas with sampled random delays. */
import { describe, expect, test } from "bun:test";
import { createSeededRandom } from "#playground/simulation/seeded-random.ts";
import { latencyShareBy, meanLatencyMs, staleShare } from "../../bench/quorum/theory.ts";

const ROUNDS = 60_000;
/** Four standard errors of a share of one half. */
const TOLERANCE = (4 * 0.5) / Math.sqrt(ROUNDS);

function drawnDelays(model: { followers: number; minDelayMs: number; maxDelayMs: number }) {
  const random = createSeededRandom(7);
  const spreadMs = model.maxDelayMs - model.minDelayMs;
  return Array.from({ length: ROUNDS }, () =>
    Array.from({ length: model.followers }, () => model.minDelayMs + spreadMs * random.next()),
  );
}

const models = [
  { followers: 5, minDelayMs: 0.1, maxDelayMs: 1 },
  { followers: 3, minDelayMs: 0, maxDelayMs: 2 },
];

for (const model of models) {
  const delays = drawnDelays(model);
  const sortedDelays = delays.map((each) => [...each].sort((one, other) => one - other));
  const quorums = Array.from({ length: model.followers }, (_, index) => index + 1);

  const range = `${model.minDelayMs}-${model.maxDelayMs} ms`;
  describe(`theory for ${model.followers} followers at ${range}`, () => {
    for (const quorum of quorums) {
      const acknowledgedAt = sortedDelays.map((each) => each[quorum - 1] ?? Number.NaN);

      test(`the mean of confirmation ${quorum} agrees with sampled delays`, () => {
        const drawn = acknowledgedAt.reduce((sum, each) => sum + each, 0) / ROUNDS;
        expect(Math.abs(drawn - meanLatencyMs(model, quorum))).toBeLessThan(2 * TOLERANCE);
      });

      test(`the distribution of confirmation ${quorum} agrees with sampled delays`, () => {
        for (const timeMs of [0.05, 0.3, 0.55, 0.8, 0.95, 1.7]) {
          const drawn = acknowledgedAt.filter((each) => each <= timeMs).length / ROUNDS;
          expect(Math.abs(drawn - latencyShareBy(model, quorum, timeMs))).toBeLessThan(TOLERANCE);
        }
      });

      test(`the share of stale reads at quorum ${quorum} agrees with sampled delays`, () => {
        const random = createSeededRandom(11);
        for (const sinceMs of [0, 0.05, 0.2, 0.5, 0.85, 1.5]) {
          const stale = delays.filter((each, round) => {
            const arrivesAt = each[Math.floor(random.next() * model.followers)] ?? Number.NaN;
            return arrivesAt > (acknowledgedAt[round] ?? Number.NaN) + sinceMs;
          });
          const drawn = stale.length / ROUNDS;
          expect(Math.abs(drawn - staleShare(model, quorum, sinceMs))).toBeLessThan(TOLERANCE);
        }
      });
    }
  });
}

describe("edge cases of the theory", () => {
  const model = { followers: 5, minDelayMs: 0.1, maxDelayMs: 1 };

  test("predicts no latency and no stale reads without a delay", () => {
    const still = { followers: 5, minDelayMs: 0, maxDelayMs: 0 };
    expect(meanLatencyMs(still, 3)).toBe(0);
    expect(staleShare(still, 1, 0)).toBe(0);
    expect(latencyShareBy(still, 1, 0)).toBe(1);
  });

  test("predicts no latency at quorum 0", () => {
    expect(meanLatencyMs(model, 0)).toBe(0);
    expect(latencyShareBy(model, 0, 0)).toBe(1);
    expect(staleShare(model, 0, 0.05)).toBe(1);
    expect(staleShare(model, 0, 0.55)).toBeCloseTo(0.5);
    expect(staleShare(model, 0, 2)).toBe(0);
  });
});
