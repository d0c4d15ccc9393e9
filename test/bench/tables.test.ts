import { describe, expect, test } from "bun:test";
import { stringify } from "csv-stringify/sync";
import { createSeededRandom } from "#playground/simulation/seeded-random.ts";
import { latencyRows, runRows, seriesRows } from "../../bench/quorum/csv.ts";
import { planSteps, type WriteStep } from "../../bench/quorum/plan.ts";
import { extentOf, quorum } from "../../bench/quorum/quorum.ts";
import { quorumRows } from "../../bench/quorum/results.ts";
import { binStaleReads } from "../../bench/quorum/stale-share.ts";
import { meanLatencyMs } from "../../bench/quorum/theory.ts";
import type { Rows } from "../../bench/runner/tables.ts";
import { results, run, SETTING } from "../support/data/quorum-results.ts";

function csv(rows: Rows): string {
  return stringify([...rows]);
}

describe("the tables", () => {
  test("have one row per run, with the additional series in a separate table", () => {
    const some = results([
      run({}),
      run({ repeat: 2, latencies: [3, 5] }),
      run({ series: "one-client", clients: 1 }),
    ]);
    expect(csv(runRows(some))).toBe(
      "quorum,repeat,mean_ms,p50_ms,p95_ms,p99_ms,max_ms,throughput_per_s,success,failures," +
        "acknowledgements_mean,nodes_equal\n" +
        "1,1,2.5000,2.5000,3.8500,3.9700,4.0000,1000.0,4,0,1.0000,true\n" +
        "1,2,4.0000,4.0000,4.9000,4.9800,5.0000,1000.0,2,0,1.0000,true\n",
    );
    expect(csv(seriesRows(some))).toContain("\none-client,1,1,1,2.5000,");
    expect(csv(latencyRows(some))).toBe(
      "quorum,repeat,latency_ms\n" +
        "1,1,1.0000\n1,1,2.0000\n1,1,3.0000\n1,1,4.0000\n1,2,3.0000\n1,2,5.0000\n",
    );
  });

  test("aggregate a quorum's runs: mean of means, standard deviation and percentiles", () => {
    const [row] = quorumRows(results([run({}), run({ latencies: [3, 5], failures: 2 })]), "quorum");
    expect(row?.meanMs).toBe(3.25);
    expect(row?.meanSpreadMs).toBe(0.75);
    expect(row?.pooled.count).toBe(6);
    expect(row?.pooled.p50).toBe(3);
    expect(row?.theoryMs).toBeCloseTo(0.25);
    expect(row?.failures).toBe(2);
  });
});

describe("the plan", () => {
  const plan = (seed: number) => [...planSteps(SETTING, createSeededRandom(seed), () => 0)];
  const writes = (seed: number) =>
    plan(seed).filter((step): step is WriteStep => step.kind === "writes");

  test("measures every quorum once per repeat, in an order that depends on the seed", () => {
    const order = (seed: number) =>
      writes(seed)
        .filter((step) => step.series === "quorum")
        .map((step) => `${step.repeat}/${step.quorum}`);
    expect([...order(1)].sort()).toEqual(["1/1", "1/3", "1/5", "2/1", "2/3", "2/5"]);
    expect(order(1)).toEqual(order(1));
    const orders = new Set([1, 2, 3, 4, 5, 6].map((seed) => order(seed).join(" ")));
    expect(orders.size).toBeGreaterThan(1);
  });

  const settingOf = (...args: string[]) => {
    const options = quorum.read(args);
    if (options === undefined) throw new Error("no options");
    return { ...SETTING, quorums: options.quorums, ...extentOf(options) };
  };

  test.each([0.05, 0.5, 5, 50])(
    "takes about three minutes with %p ms of overhead",
    (overheadMs) => {
      const setting = settingOf();
      let seconds = 3;
      const runs: string[] = [];
      for (const step of planSteps(setting, createSeededRandom(1), () => seconds)) {
        const eachMs = overheadMs + meanLatencyMs({ ...setting, ...step }, step.quorum);
        const turns = step.kind === "writes" ? step.writes / step.clients : 2 * step.reads;
        // The checks after a run take time too.
        const checksMs = step.maxDelayMs + 4 * overheadMs;
        seconds += Math.min(step.seconds, (turns * eachMs) / 1_000) + checksMs / 1_000;
        if (step.kind === "writes") runs.push(`${step.series} ${step.quorum}`);
      }
      expect(seconds).toBeWithin(150, 185);
      for (const series of ["quorum", "long-delay"]) {
        const counts = setting.quorums.map(
          (k) => runs.filter((one) => one === `${series} ${k}`).length,
        );
        expect(new Set(counts).size).toBe(1);
        expect(counts[0]).toBeGreaterThanOrEqual(3);
      }
    },
  );

  test("does not cut short a count, or add a long delay to one that was chosen", () => {
    const counted = { seconds: Infinity, writes: 10_000, repeats: 5, longDelayMs: 1_000 };
    expect(settingOf("--writes", "10000")).toMatchObject(counted);
    expect(settingOf("--repeats", "5")).toMatchObject(counted);
    expect(settingOf("--max-delay", "5ms")).toMatchObject({ seconds: 180, longDelayMs: 0 });
    expect(settingOf("--target", "127.0.0.1:5000").longDelayMs).toBe(0);
  });

  test("skips the stale reads if none are requested or there is no follower", () => {
    for (const change of [{ staleReads: 0 }, { followers: 0, quorums: [0] }]) {
      const steps = [...planSteps({ ...SETTING, ...change }, createSeededRandom(1), () => 0)];
      expect(steps.some((step) => step.kind === "reads")).toBe(false);
    }
  });
});

describe("the share of stale reads", () => {
  test("is counted by the time since the acknowledgement, with the Wilson interval", () => {
    const read = (sinceMs: number, stale: boolean) => ({ quorum: 1, sinceMs, stale });
    const bins = binStaleReads(
      [read(0.05, true), read(0.07, false), read(0.1, false), read(0.31, true), read(9, true)],
      { widthMs: 0.1, count: 5 },
    );
    expect(bins.map(({ reads, stale }) => ({ reads, stale }))).toEqual([
      { reads: 2, stale: 1 },
      { reads: 1, stale: 0 },
      { reads: 1, stale: 1 },
    ]);
    expect(bins[0]?.sinceMs).toBeCloseTo(0.06);
    expect(bins[0]?.share).toBe(0.5);
    // Computed by hand for 1 of 2 at z = 1.96: 0.0945 to 0.9055.
    expect(bins[0]?.low).toBeCloseTo(0.0945, 3);
    expect(bins[0]?.high).toBeCloseTo(0.9055, 3);
    expect(bins[1]?.low).toBe(0);
    expect(bins[2]?.high).toBe(1);
  });
});
