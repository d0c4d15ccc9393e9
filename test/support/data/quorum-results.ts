/** Made-up results of `npm run bench`, for testing its tables and explanations. */
import { summarize } from "../../../bench/load/statistics.ts";
import type { Results, Run, Setting } from "../../../bench/quorum/results.ts";

export const SETTING: Setting = {
  followers: 5,
  minDelayMs: 0.1,
  maxDelayMs: 1,
  seconds: Infinity,
  longDelayMs: 0,
  writes: 4,
  keys: 100,
  clients: 15,
  quorums: [1, 3, 5],
  repeats: 2,
  staleReads: 10,
  seed: 1,
};

/** A run of the main series without failures or lag, unless `fields` says otherwise. */
export function run(fields: Partial<Run> & { latencies?: number[] }): Run {
  const latenciesMs = Float64Array.from(fields.latencies ?? [1, 2, 3, 4]);
  return {
    series: "quorum",
    quorum: 1,
    repeat: 1,
    clients: 15,
    keys: latenciesMs.length,
    latenciesMs,
    statistics: summarize(latenciesMs),
    throughputPerSecond: 1000,
    success: latenciesMs.length,
    failures: 0,
    failureKinds: new Map(),
    acknowledgementsMean: 1,
    lag: { followers: 0, keys: 0, checkMs: 3 },
    equal: true,
    ...fields,
  };
}

/** A run whose mean latency is `latencyMs`. */
export function at(quorum: number, latencyMs: number, fields: Partial<Run> = {}): Run {
  return run({ quorum, latencies: [latencyMs], ...fields });
}

/** Results that ended before the final consistency check. */
export function results(runs: Run[], setting: Partial<Setting> = {}): Results {
  return {
    setting: { ...SETTING, ...setting },
    environment: new Map(),
    runs,
    staleReads: [],
    consistency: undefined,
  };
}
