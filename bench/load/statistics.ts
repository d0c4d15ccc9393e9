/** Exact latency statistics, computed from all rows of a load. */
import { max, mean, min, quantileSorted, standardDeviation } from "simple-statistics";
import type { LoadRecord } from "./record.ts";

/** In milliseconds, except for `count`; NaN if there are no rows. */
export interface LatencyStatistics {
  readonly count: number;
  readonly mean: number;
  readonly standardDeviation: number;
  readonly min: number;
  readonly p50: number;
  readonly p90: number;
  readonly p95: number;
  readonly p99: number;
  readonly p999: number;
  readonly max: number;
}

export function summarize(latenciesMs: ArrayLike<number>): LatencyStatistics {
  const sorted = Array.from(Float64Array.from(latenciesMs).sort());
  const of = (statistic: (values: number[]) => number) =>
    sorted.length === 0 ? Number.NaN : statistic(sorted);
  const quantile = (share: number) => of((values) => quantileSorted(values, share));
  return {
    count: sorted.length,
    mean: of(mean),
    standardDeviation: of(standardDeviation),
    min: of(min),
    p50: quantile(0.5),
    p90: quantile(0.9),
    p95: quantile(0.95),
    p99: quantile(0.99),
    p999: quantile(0.999),
    max: of(max),
  };
}

/** The latencies of the requests with this status, in start order. */
export function latenciesWithStatus(record: LoadRecord, status: number): Float64Array {
  return record.latencyMs.filter((_, row) => record.status[row] === status);
}

export function countStatus(record: LoadRecord, status: number): number {
  return record.status.reduce((count, each) => (each === status ? count + 1 : count), 0);
}
