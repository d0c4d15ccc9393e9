/** A short torture run with a cluster, and a check that it detects violations. */
import { describe, expect, test } from "bun:test";
import { createSeededRandom } from "#playground/simulation/seeded-random.ts";
import type { Answered } from "../../../linearizability/recorder.ts";
import { SEED } from "../../../support/runner/seed.ts";
import { FAST_ROOT, temporaryDirectories } from "../../../support/runner/temporary-directory.ts";
import { Acknowledgers } from "./acknowledgers.ts";
import type { ClusterStatus } from "./cluster-nodes.ts";
import { scenarioOf } from "./faults.ts";
import { idealOf, misplaced } from "./placement.ts";
import { DISRUPTIVE, drawPlans, HARMLESS, isHarmless, type RoundPlan } from "./plan.ts";
import { ClusterTally } from "./tally.ts";
import { TorturedCluster } from "./tortured-cluster.ts";

const newDirectory = temporaryDirectories(FAST_ROOT);

/** Runs these rounds and returns the violations and statistics. `between` runs before the last. */
async function runRounds(
  plans: readonly RoundPlan[],
  between: (cluster: TorturedCluster) => Promise<void> = async () => {},
) {
  const tally = new ClusterTally();
  const random = createSeededRandom(SEED);
  const settings = {
    partitions: 8,
    replicas: 3,
    writeQuorum: 2,
    ballast: false,
    durable: true,
    env: {},
  };
  const directory = newDirectory();
  const cluster = new TorturedCluster({ directory, random, tally, disk: undefined, settings });
  const found: string[] = [];
  try {
    await cluster.start();
    for (const [index, plan] of plans.entries()) {
      if (index === plans.length - 1) await between(cluster);
      found.push(...(await cluster.round(scenarioOf(plan))));
    }
  } finally {
    await cluster.end(true);
  }
  return { found, tally };
}

test("a cluster survives two worker crashes, a shutdown and a lost directory", async () => {
  const { found, tally } = await runRounds([
    ["two workers are killed"],
    ["a worker is shut down", "a worker loses its directory"],
  ]);
  expect(found).toEqual([]);
  expect(tally.workerKills).toBe(3);
  expect(tally.generations).toBeGreaterThan(0);
  expect(tally.acknowledged).toBeGreaterThan(100);
  expect(tally.reads).toBeGreaterThan(100);
});

test("a cluster restarts from its images", async () => {
  const { found, tally } = await runRounds([["all nodes are shut down"]]);
  expect(found).toEqual([]);
  expect(tally.imageStarts).toBeGreaterThan(0);
});

test("detects keys that are deleted without being recorded in the ledger", async () => {
  const plan = ["the controller is killed"] as const;
  const { found, tally } = await runRounds([plan, plan], async ({ nodes }) => {
    for (let index = 0; index < 24; index++) {
      await nodes.regular[0]?.ask("DELETE", `/kv/round1-${index}`);
    }
  });
  expect(tally.lost).toBeGreaterThan(10);
  expect(found.join("\n")).toContain("was acknowledged, (absent)");
});

test("every fault is drawn before any is repeated, and a seed gives the same plans", () => {
  const draw = () => {
    const next = drawPlans(createSeededRandom(7), { fillable: true, durable: true });
    return Array.from({ length: 39 }, () => next());
  };
  const plans = draw();
  expect(plans).toEqual(draw());
  expect(new Set(plans.flat())).toEqual(new Set([...DISRUPTIVE, ...HARMLESS]));
  expect(plans.some((plan) => plan.length === 2)).toBe(true);
  for (const plan of plans.filter(({ length }) => length === 2)) {
    expect([isHarmless(plan), plan[0] === plan[1]]).toEqual([false, false]);
  }
});

test("without disks, only one worker loses its data at a time", () => {
  const next = drawPlans(createSeededRandom(7), { fillable: false, durable: false });
  const plans = Array.from({ length: 40 }, () => next());
  expect(plans.every(({ length }) => length === 1)).toBe(true);
  for (const spared of ["two workers are killed", "a power cut", "a disk is full"] as const) {
    expect(plans.flat()).not.toContain(spared);
  }
});

describe("the acknowledgement check", () => {
  const answer = (node: string, version: string, value: string, replayed?: true): Answered => {
    const times = { invokedAtMs: 1, returnedAtMs: 2 };
    const operation = { client: 1, key: "a", kind: "write", value, outcome: "ok" } as const;
    const body = JSON.stringify({ node, version, replayed });
    return { operation: { ...operation, ...times }, status: 200, body };
  };

  test("requires unique versions", () => {
    const acknowledgers = new Acknowledgers(1);
    expect(acknowledgers.note(answer("w1", "1.1", "x"))).toBeUndefined();
    expect(acknowledgers.note(answer("w2", "2.2", "y"))).toBeUndefined();
    expect(acknowledgers.note(answer("w2", "2.2", "z"))).toContain("two writes of version 2.2");
  });

  test("lets a second worker answer in a generation only with a replay", () => {
    const acknowledgers = new Acknowledgers(1);
    expect(acknowledgers.note(answer("w2", "1.2", "y", true))).toBeUndefined();
    expect(acknowledgers.note(answer("w1", "1.1", "x"))).toBeUndefined();
    expect(acknowledgers.note(answer("w2", "1.3", "z"))).toContain("w1 and w2");
  });
});

describe("the ideal placement", () => {
  const up = ["w1", "w2", "w3", "w4"];
  const expected = { up, replicas: 2, partitions: 1 };
  const [first = "", second = "", third = ""] = idealOf(0, up, 3);

  const statusWith = (primary: string, replica: string, state = "ok"): ClusterStatus => {
    const member = { state: "synced", role: "replica" };
    const members = [
      { ...member, id: primary, role: "primary" },
      { ...member, id: replica },
      { ...member, id: third, role: "away" },
    ];
    const workers = up.map((id) => ({ id, status: "up", partitions: 1, primaries: 0 }));
    const partitions = [{ partition: 0, generation: 1, primary, members, state }];
    return { mapVersion: 1, workers, partitions, moving: [] } as unknown as ClusterStatus;
  };

  test("uses the highest-scoring workers, with the best as primary", () => {
    expect(misplaced(statusWith(first, second), expected)).toBeUndefined();
    expect(misplaced(statusWith(second, first), expected)).toContain(`and not ${first}`);
    expect(misplaced(statusWith(first, third), expected)).toContain("should be on");
    expect(misplaced(statusWith(first, second, "moving"), expected)).toContain("moving");
    const missing = { ...expected, up: up.slice(1) };
    expect(misplaced(statusWith(first, second), missing)).toContain("should be w2, w3, w4");
  });

  test("changes only for partitions in which the added or removed worker ranks highly", () => {
    for (let partition = 0; partition < 64; partition++) {
      const before = idealOf(partition, up, 3);
      const after = idealOf(partition, up.slice(1), 3);
      expect(after.filter((id) => !before.includes(id)).length).toBe(before.includes("w1") ? 1 : 0);
    }
  });
});
