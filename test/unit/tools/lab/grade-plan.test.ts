/** What `kvnode grade` concludes from the services of a Compose file. */
import { expect, test } from "bun:test";
import type { Environment } from "#tools/lab/grade/compose-file.ts";
import { type Plan, planOf } from "#tools/lab/grade/compose-plan.ts";
import { ownDelayMs } from "#tools/lab/grade/compose-variables.ts";
import type { GradeOptions } from "#tools/lab/grade/system.ts";

function planWith(environment: Environment, flags: Partial<GradeOptions> = {}): Plan {
  const services = {
    leader: { ports: ["8000:80"], environment: { ...environment, WRITE_QUORUM: 1 } },
    follower1: {},
    follower2: {},
  };
  return planOf(services, { timeout: 1_000, wait: 1_000, playground: "", ...flags });
}

test.each([
  ["MIN_DELAY", "MAX_DELAY"],
  ["LAG_MIN_MS", "LAG_MAX_MS"],
  ["MIN_LATENCY", "MAX_LATENCY"],
  ["NETWORK_LATENCY_MIN", "NETWORK_LATENCY_MAX"],
])("%s and %s set the delay", (min, max) => {
  expect(planWith({ [min]: 0, [max]: 500 }).delay).toMatchObject({ min, max, unit: "ms" });
});

test("variables for a delay are preferred to one for a latency", () => {
  const { delay } = planWith({ MAX_LATENCY: 900, MIN_DELAY: 0, MAX_DELAY: 500 });
  expect(delay).toMatchObject({ min: "MIN_DELAY", max: "MAX_DELAY" });
});

test("the usual names of the delay win", () => {
  const startup = { BOOT_MAX_DELAY: 9, BOOT_MIN_DELAY: 1 };
  const { delay } = planWith({ ...startup, MAX_DELAY_MS: 500, MIN_DELAY_MS: 0 });
  expect(delay).toMatchObject({ min: "MIN_DELAY_MS", max: "MAX_DELAY_MS" });
});

test.each([
  ["10", "ms", 10],
  ["0.01", "s", 10],
  ["10ms", "ms", 10],
  ["0.5s", "ms", 500],
] as const)("a submission's own delay of %s, with bare numbers in %s", (value, unit, ms) => {
  const { delay } = planWith({ MIN_DELAY: 0, MAX_DELAY: value });
  expect(ownDelayMs(delay!, unit)).toBe(ms);
});

test("the usual name of the quorum is tried first, unless the user names one", () => {
  const environment = { MAX_QUORUM: 5, MIN_ACKS: 2, QUORUM: 3, READ_QUORUM: 1 };
  const candidates = ["WRITE_QUORUM", "QUORUM", "MAX_QUORUM", "MIN_ACKS"];
  expect(planWith(environment).quorumVariables).toEqual(candidates);
  expect(planWith(environment, { quorumVariable: "MIN_ACKS" }).quorumVariables).toEqual([]);
});

test("the pause between retries is not the delay", () => {
  expect(planWith({ RETRY_MIN_DELAY: 0, RETRY_MAX_DELAY: 500 }).delay).toBeUndefined();
});

test("a quorum above the number of followers is refused with advice", () => {
  expect(() => planWith({}, { quorum: 3 })).toThrow(/followers, which is 2\. Lower it/);
});
