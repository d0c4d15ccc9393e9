import { describe, expect, test } from "bun:test";
import { stringify } from "csv-stringify/sync";
import { createSeededRandom } from "#playground/simulation/seeded-random.ts";
import { plotsOf } from "../../bench/growth/growth.ts";
import { analyze } from "../../bench/peers/analysis.ts";
import { peers } from "../../bench/peers/peers.ts";
import { runsPart, TWINS } from "../../bench/peers/plan.ts";
import { bytesPerKey } from "../../bench/runner/memory.ts";
import { emptyResults, toReport } from "../../bench/runner/report.ts";
import { readSamples, spreadOf, toRows, toSeries } from "../../bench/runner/samples.ts";
import { planRounds } from "../../bench/runner/session.ts";
import { sampleOf } from "./samples.ts";

const ours = (round: number, perSecond: number) =>
  sampleOf({ point: "INCR", system: "kvnode-resp", baseline: "redis", round, perSecond });
const redis = (round: number, perSecond: number) =>
  sampleOf({ point: "INCR", system: "redis", round, perSecond });

describe("the order of the rounds", () => {
  const cases = [1, 20, 100].flatMap((connections) =>
    ["a", "b", "c"].map((system) => ({
      system,
      point: { workload: "writes", connections } as const,
    })),
  );
  const plan = (seed: number) => planRounds(cases, 4, createSeededRandom(seed));

  test("depends only on the seed, and always has the same loads", () => {
    const names = (seed: number) => plan(seed).map((step) => JSON.stringify(step));
    expect(names(7)).toEqual(names(7));
    expect(names(8)).not.toEqual(names(7));
    expect(names(8).sort()).toEqual(names(7).sort());
  });

  test("runs all systems of a point back to back", () => {
    const turns = plan(7).map(({ each, index }) => JSON.stringify([each.point, index]));
    const changes = turns.filter((turn, index) => turn !== turns[index - 1]);
    expect(changes.length).toBe(new Set(turns).size);
  });

  test("reverses the order of the systems in every second round", () => {
    const systems = (round: number) =>
      plan(7)
        .filter(({ each, index }) => index === round && each.point.connections === 20)
        .map(({ each }) => each.system);
    expect(systems(1)).toEqual(systems(0).toReversed());
    expect(systems(3)).toEqual(systems(2).toReversed());
  });
});

describe("a ratio", () => {
  test("is computed per round and summarized by its median", () => {
    const samples = [
      ours(1, 100),
      redis(1, 50),
      redis(2, 300),
      ours(2, 300),
      ours(3, 30),
      redis(3, 10),
    ];
    expect(spreadOf(toSeries(samples)[0]!.ratios("perSecond"))).toEqual([2, 1, 3]);
  });

  test("skips a round that has only one system", () => {
    expect(toSeries([ours(1, 100), redis(2, 50)])[0]!.ratios("perSecond")).toEqual([]);
  });
});

test("a report with errors fails the command", () => {
  const failed = (errors: string[]) =>
    toReport("bench:peers", emptyResults(), [], { errors }).failed;
  expect([failed([]), failed(["lost"])]).toEqual([false, true]);
});

test("memory per key is the slope after the first steps, with the median of the followers", () => {
  const steps = [0, 1, 2, 3, 4, 5].map((step) => {
    const runtime = Math.min(step, 3) * 5e7;
    return [300, 190, 200, 900].map((bytes) => runtime + step * 1_000 * bytes);
  });
  expect(bytesPerKey(steps, 1_000)).toEqual({ leaderBytes: 300, followerBytes: 200 });
});

describe("bench:peers", () => {
  const at = (point: string, rates: Record<string, number>, more = {}) =>
    Object.entries(rates).map(([system, perSecond]) =>
      sampleOf({ point, system, perSecond, ...more }),
    );

  test.each([
    ["warm", [true, true, true]],
    ["redis", [true, false, false]],
    ["on-disk,per-key", [false, true, true]],
  ])("selects the parts for --only %s", (only, expected) => {
    const parts = ["in-memory", "on-disk", "per-key"] as const;
    expect(parts.map((part) => runsPart(peers.read(["--only", only])!, part))).toEqual(expected);
  });

  test("compares each row with Redis, and SET with another build and with SET … EX", () => {
    const samples = [
      ...at("SET", { "kvnode-resp": 150, "kvnode-previous": 200, redis: 100 }),
      ...at("SET … EX", {
        "kvnode-resp": 120,
        [TWINS[0].system]: 125,
        redis: 100,
        "relay-resp": 240,
      }),
    ];
    const { figures = [], tables = [] } = analyze(toSeries(samples));
    expect(figures.map((each) => [each.name, each.value])).toEqual([
      ["SET / other build", 0.75],
      ["SET … EX / SET", 0.96],
    ]);
    expect(tables[0]?.rows).toEqual([
      ["SET", "1.50", "2.00", "", ""],
      ["SET … EX", "1.20", "", "2.40", "0.50"],
    ]);
  });

  test("counts a rare expensive round in the CPU time of each role", () => {
    const samples = [1, 2, 3].flatMap((round) => [
      { ...ours(round, 1), leaderMicros: round === 3 ? 80 : 20 },
      redis(round, 1),
    ]);
    expect(analyze(toSeries(samples)).tables?.[1]?.rows[0]?.slice(3)).toEqual([
      "40.00 / 20.00 = 2.00",
      "10.00 / 10.00 = 1.00",
      "5.00 / 5.00 = 1.00",
    ]);
  });

  test("marks a ratio if the driver was near its limit or requests failed", () => {
    const samples = [
      ...at("session read", { "kvnode-resp": 45_000, redis: 90_000 }, { driverMicros: 10 }),
      ...at("INCR", { "kvnode-resp": 100, redis: 100 }, { failures: 1 }),
    ];
    expect(analyze(toSeries(samples)).tables?.[0]?.rows).toEqual([
      ["session read", "0.50 †"],
      ["INCR", "1.00 ‡"],
    ]);
  });

  test("compares each kind of cold start with the warm group of its round", () => {
    const cold = (system: string, round: number, perSecond: number) => {
      const baseline = system.endsWith("warm") ? "" : "kvnode, warm";
      return sampleOf({ part: "cold", system, baseline, round, perSecond });
    };
    const samples = [
      ...[90, 100, 30].map((rate, at) => cold("kvnode a", at + 1, rate)),
      ...[100, 200, 50].map((rate, at) => cold("kvnode, warm", at + 1, rate)),
      cold("kvnode b", 1, 90),
    ];
    const { figures = [] } = analyze(toSeries(samples));
    expect(figures.map(({ value }) => value)).toEqual([0.6, 0.9]);
  });
});

describe("bench:growth", () => {
  test("redraws the same plots from growth.csv", () => {
    const samples = [
      sampleOf({ part: "followers", point: "5", perSecond: 900 }),
      sampleOf({ part: "followers", point: "5", round: 2, failures: 3 }),
      sampleOf({ part: "data", point: "1,000" }),
    ];
    const read = readSamples(stringify([...toRows(samples)!]));
    expect(read).toEqual(samples);
    expect(plotsOf(toSeries(read))).toEqual(plotsOf(toSeries(samples)));
  });
});
