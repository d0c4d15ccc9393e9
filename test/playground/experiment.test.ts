import { expect, test } from "bun:test";
import { Experiment, parseDelays } from "../../src/playground/experiment.ts";

test.each([
  [0.1, 1],
  [0, 1_000],
  [2_000, 2_000],
])("at %d–%d ms, means match theory and replicas converge", (minDelayMs, maxDelayMs) => {
  const experiment = new Experiment({ minDelayMs, maxDelayMs }, 1);
  while (!experiment.isDone) experiment.step();
  const spreadMs = maxDelayMs - minDelayMs;
  for (const { meanMs, theoryMs, differences, traces } of experiment.results) {
    // About three standard errors.
    expect(Math.abs(meanMs - theoryMs)).toBeLessThan(0.035 * spreadMs + 0.001);
    expect(differences?.atEnd).toEqual([0, 0, 0, 0, 0]);
    expect(traces.flatMap((it) => it.copies).every((it) => it.confirmedMs !== null)).toBe(true);
  }
  const lags = experiment.results.map((it) => it.differences?.atReply.some(Boolean));
  if (spreadMs > 0) expect([lags[0], lags[4]]).toEqual([true, false]);
});

test.each(["", "-1", "soon", "2001", "0"])("a longest delay of %j gets a sentence", (to) => {
  expect(parseDelays("0", to)).toContain("must be");
});
