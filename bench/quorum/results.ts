/** The benchmark's measurements, and their aggregation into one row per quorum. */
import { mean, standardDeviation } from "simple-statistics";
import type { Consistency } from "../cluster/lab.ts";
import { type LatencyStatistics, summarize } from "../load/statistics.ts";
import { type DelayModel, meanLatencyMs } from "./theory.ts";

/**
 * The experiment that a run belongs to. `quorum` is the main one, `one-client` repeats it
 * without queueing, `long-delay` repeats it with a delay that dwarfs the overhead, and `no-delay`
 * measures the nodes without the simulated delay.
 */
export type Series = "quorum" | "one-client" | "long-delay" | "no-delay";

/** How far the followers were behind the leader right after the last write of a run. */
export interface Lag {
  /** Followers that differed from the leader. */
  readonly followers: number;
  /** The most keys in which a single follower differed. */
  readonly keys: number;
  /** How long it took to read and compare the nodes. */
  readonly checkMs: number;
}

/** One run of writes at one quorum. */
export interface Run {
  readonly series: Series;
  readonly quorum: number;
  /** Starts at 1. */
  readonly repeat: number;
  readonly clients: number;
  /** The distinct keys that were written. A short run reaches only some of `Setting.keys`. */
  readonly keys: number;
  /** Latencies of the acknowledged writes, in the order they were sent. */
  readonly latenciesMs: Float64Array;
  readonly statistics: LatencyStatistics;
  readonly throughputPerSecond: number;
  readonly success: number;
  readonly failures: number;
  /** Failure counts by description, such as `504 quorum_timeout`. */
  readonly failureKinds: ReadonlyMap<string, number>;
  /** Mean number of confirmations at the time of the reply; NaN if no write succeeded. */
  readonly acknowledgementsMean: number;
  /** Measured in the main and the long-delay series; undefined if a node could not be read. */
  readonly lag: Lag | undefined;
  /** Whether all nodes held the same data once the followers had time to catch up. */
  readonly equal: boolean;
}

/** One read at a random follower after an acknowledged write. */
export interface StaleRead {
  readonly quorum: number;
  /** Time from the acknowledgement to the midpoint of the read's round trip. */
  readonly sinceMs: number;
  readonly stale: boolean;
}

export interface Setting extends DelayModel {
  /** The time for the whole benchmark. If it is finite, the counts below are upper limits. */
  readonly seconds: number;
  /** The longest delay of the long-delay series; 0 skips it. */
  readonly longDelayMs: number;
  readonly writes: number;
  readonly keys: number;
  readonly clients: number;
  readonly quorums: readonly number[];
  readonly repeats: number;
  /** Reads per quorum; 0 skips the experiment. */
  readonly staleReads: number;
  readonly seed: number;
}

export interface Results {
  readonly setting: Setting;
  /** The machine and software, as names and descriptions. */
  readonly environment: ReadonlyMap<string, string>;
  readonly runs: readonly Run[];
  readonly staleReads: readonly StaleRead[];
  /** The final key-by-key comparison; undefined if the benchmark stopped early. */
  readonly consistency: Consistency | undefined;
}

/** All runs of one quorum, aggregated. */
export interface QuorumRow {
  readonly quorum: number;
  readonly repeats: number;
  /** The writes that each run sent. */
  readonly writes: readonly number[];
  /** The distinct keys that each run wrote. */
  readonly keys: readonly number[];
  /** The mean latency of each run in which a write was acknowledged. */
  readonly meansMs: readonly number[];
  /** The mean of the runs' means, and their standard deviation (0 for a single run). */
  readonly meanMs: number;
  readonly meanSpreadMs: number;
  /** Statistics over the latencies of all runs. */
  readonly pooled: LatencyStatistics;
  readonly theoryMs: number;
  readonly throughputPerSecond: number;
  readonly throughputSpread: number;
  readonly success: number;
  readonly failures: number;
}

/** With a long delay, a few writes are enough, and many clients send them in a short time. */
const LONG_DELAY_LOAD = { writes: 100, clients: 50 };

export function longDelaySetting(setting: Setting): Setting {
  return { ...setting, ...LONG_DELAY_LOAD, minDelayMs: 0, maxDelayMs: setting.longDelayMs };
}

/** The long-delay series as the main series of its own results; undefined if it has no runs. */
export function longDelayResults(results: Results): Results | undefined {
  const runs = results.runs
    .filter(({ series }) => series === "long-delay")
    .map((run): Run => ({ ...run, series: "quorum" }));
  if (runs.length === 0) return undefined;
  return { ...results, setting: longDelaySetting(results.setting), runs, staleReads: [] };
}

/** One row for each quorum that was run in the series, in ascending order. */
export function quorumRows(results: Results, series: Series): QuorumRow[] {
  const runs = results.runs.filter((run) => run.series === series);
  const quorums = [...new Set(runs.map((run) => run.quorum))].sort((one, other) => one - other);
  return quorums.map((quorum) => {
    const own = runs.filter((run) => run.quorum === quorum);
    const answered = own.filter((run) => run.success > 0);
    const means = answered.map((run) => run.statistics.mean);
    const rates = own.map((run) => run.throughputPerSecond);
    return {
      quorum,
      repeats: own.length,
      writes: own.map((run) => run.success + run.failures),
      keys: own.map((run) => run.keys),
      meansMs: means,
      meanMs: meanOf(means),
      meanSpreadMs: spreadOf(means),
      pooled: summarize(pool(own.map((run) => run.latenciesMs))),
      theoryMs: meanLatencyMs(results.setting, quorum),
      throughputPerSecond: meanOf(rates),
      throughputSpread: spreadOf(rates),
      success: own.reduce((sum, run) => sum + run.success, 0),
      failures: own.reduce((sum, run) => sum + run.failures, 0),
    };
  });
}

/** The rows that have a latency, which takes at least one acknowledged write. */
export function measuredRows(results: Results, series: Series): QuorumRow[] {
  return quorumRows(results, series).filter((row) => row.success > 0);
}

/** All latencies of one quorum in a series, in run order. */
export function pooledLatenciesMs(
  results: Results,
  of: { series: Series; quorum: number },
): Float64Array {
  const own = results.runs.filter((run) => run.series === of.series && run.quorum === of.quorum);
  return pool(own.map((run) => run.latenciesMs));
}

function pool(parts: readonly Float64Array[]): Float64Array {
  const whole = new Float64Array(parts.reduce((sum, part) => sum + part.length, 0));
  let at = 0;
  for (const part of parts) {
    whole.set(part, at);
    at += part.length;
  }
  return whole;
}

function meanOf(values: number[]): number {
  return values.length === 0 ? Number.NaN : mean(values);
}

function spreadOf(values: number[]): number {
  return values.length < 2 ? 0 : standardDeviation(values);
}
