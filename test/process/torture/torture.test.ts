/** A short run of `npm run torture`, and a check that it detects violations. */

import { expect, test } from "bun:test";
import { createSeededRandom } from "#playground/simulation/seeded-random.ts";
import { UsageError } from "../../support/runner/script.ts";
import { SEED } from "../../support/runner/seed.ts";
import { temporaryDirectories } from "../../support/runner/temporary-directory.ts";
import { LONG_SUITE } from "../../support/runner/tier.ts";
import { killScenario } from "./kill-round.ts";
import { readOptions } from "./options.ts";
import { describePlan, drawPlans, type RoundPlan } from "./plan.ts";
import { Tally } from "./tally.ts";
import { drawSettings } from "./torture.ts";
import { TorturedGroup } from "./tortured-group.ts";

const newDirectory = temporaryDirectories();

const RETURNS: RoundPlan = { victim: "leader", end: "returns", extraFault: "nothing" };
const FOLLOWER_RETURNS: RoundPlan = { victim: "follower", end: "returns", extraFault: "nothing" };
const REPLACED: RoundPlan = { victim: "leader", end: "is replaced", extraFault: "nothing" };
const ALL_SIX: RoundPlan = {
  victim: "leader",
  end: "crashes with all followers",
  extraFault: "nothing",
};

/** Runs these rounds and returns the violations and statistics. */
async function runRounds(durable: boolean, plans: readonly RoundPlan[]) {
  const tally = new Tally();
  const random = createSeededRandom(SEED);
  const directory = newDirectory();
  const env = drawSettings(random);
  const group = new TorturedGroup({ directory, durable, random, tally, disk: undefined, env });
  const found: string[] = [];
  try {
    await group.start();
    for (const plan of plans) {
      const violations = await group.round(killScenario(plan));
      found.push(...violations.map((message) => `${describePlan(plan)}: ${message}`));
    }
  } finally {
    await group.end(true);
  }
  return { found, tally };
}

test("a group on disk survives a leader crash, a full outage and a promotion", async () => {
  const refilled: RoundPlan = { ...FOLLOWER_RETURNS, end: "loses its disk" };
  const { found, tally } = await runRounds(true, [RETURNS, ALL_SIX, refilled, REPLACED]);
  expect(found).toEqual([]);
  expect(tally.bulkTransfers).toBe(1);
  expect(tally.leaderKills).toBe(3);
  expect(tally.promotions).toBe(1);
  expect(tally.elections).toBeGreaterThanOrEqual(4);
  expect(tally.acknowledged).toBeGreaterThan(100);
  expect(tally.reads).toBeGreaterThan(100);
});

test("a group survives leaders that are killed while members change", async () => {
  const { found, tally } = await runRounds(true, [
    { ...REPLACED, extraFault: "a member is being removed" },
    { ...RETURNS, extraFault: "a member is being added" },
  ]);
  expect(found).toEqual([]);
  expect(tally.replacedMembers).toBe(2);
});

test.if(LONG_SUITE)("a group restarts from its images, and then loses its leader", async () => {
  const plan: RoundPlan = { ...REPLACED, extraFault: "all nodes restart cleanly" };
  const { found, tally } = await runRounds(true, [plan]);
  expect(found).toEqual([]);
  expect(tally.imageStarts).toBeGreaterThan(0);
});

test("a group in memory survives its leader and a follower losing their data", async () => {
  const { found, tally } = await runRounds(false, [
    { victim: "leader", end: "crashes with a follower", extraFault: "nothing" },
  ]);
  expect(found).toEqual([]);
  expect(tally.acknowledged).toBeGreaterThan(50);
});

test("detects data loss when all nodes of a group in memory crash at once", async () => {
  // The second round does not rewrite the keys of the first.
  const { found, tally } = await runRounds(false, [FOLLOWER_RETURNS, ALL_SIX]);
  expect(tally.lost).toBeGreaterThan(0);
  expect(found.join("\n")).toContain("was acknowledged, (absent)");
});

test("every second round kills the leader, and the same seed gives the same plans", () => {
  const draw = () => {
    const next = drawPlans(createSeededRandom(7), { durable: true, fillable: true });
    return Array.from({ length: 60 }, () => next());
  };
  const plans = draw();
  expect(plans).toEqual(draw());
  expect(plans.filter(({ victim }) => victim === "leader")).toHaveLength(30);
  expect(new Set(plans.map(({ victim, end }) => `${victim} ${end}`)).size).toBe(11);
  expect(new Set(plans.map(({ extraFault }) => extraFault)).size).toBe(8);
});

test("plans for memory mode omit the faults that it is not guaranteed to survive", () => {
  const next = drawPlans(createSeededRandom(7), { durable: false, fillable: false });
  const plans = Array.from({ length: 60 }, () => next());
  const ends = new Set<string>(plans.flatMap(({ end, extraFault }) => [end, extraFault]));
  for (const spared of ["crashes with all followers", "loses its disk", "a disk is full"]) {
    expect(ends.has(spared)).toBe(false);
  }
});

test("the options of npm run torture are parsed strictly", () => {
  expect(readOptions(["--rounds", "3", "--seed", "4", "--mode", "disk"])).toEqual({
    rounds: 3,
    seed: 4,
    mode: "disk",
    partitioned: false,
    network: false,
    etcd: false,
  });
  expect(readOptions(["--partitioned"])).toMatchObject({ rounds: 200, partitioned: true });
  expect(() => readOptions(["--partitioned", "--mode", "memory"])).toThrow(UsageError);
  expect(() => readOptions(["--failover-timeout", "2s"])).toThrow(UsageError);
  expect(() => readOptions(["--rounds", "none"])).toThrow(UsageError);
  expect(() => readOptions(["--mode", "tape"])).toThrow(UsageError);
});
