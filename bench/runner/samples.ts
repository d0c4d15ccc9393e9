/** Samples: one row per measured load, and the ratios between the samples of a round. */
import { parse } from "csv-parse/sync";
import { max, median, min } from "simple-statistics";
import type { Rows } from "./tables.ts";

export interface Sample {
  /** The part of the benchmark. Each part gets its own table. */
  readonly part: string;
  /** The label of the point. Systems are compared at the same point. */
  readonly point: string;
  readonly system: string;
  /** The system to compare with; empty if there is none. */
  readonly baseline: string;
  /** Counts from 1. */
  readonly round: number;
  /** Successful operations. */
  readonly operations: number;
  readonly failures: number;
  readonly seconds: number;
  readonly perSecond: number;
  /** Latency of a request. In a mixed workload, only writes count. */
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly p999Ms: number;
  readonly maxMs: number;
  /** CPU time per operation: of the leader, all followers together, all nodes, and the driver. */
  readonly leaderMicros: number;
  readonly followersMicros: number;
  readonly nodesMicros: number;
  readonly driverMicros: number;
  /** The same for the follower that used the most, such as the one that forwards the requests. */
  readonly busiestFollowerMicros: number;
  /** Resident memory after the load: of the leader, and of the largest follower. */
  readonly leaderBytes: number;
  readonly followerBytes: number;
}

export type Measure = Exclude<keyof Sample, "part" | "point" | "system" | "baseline">;

/** All rounds of one system at one point. */
export interface Series extends Pick<Sample, "part" | "point" | "system" | "baseline"> {
  readonly samples: readonly Sample[];
  /** Divides each round by the same round of a system, by default the baseline, if it has one. */
  ratios(measure: Measure, system?: string): number[];
  median(measure: Measure): number;
}

/** Groups samples into series, in the order of their first appearance. */
export function toSeries(all: readonly Sample[]): Series[] {
  const keyOf = (sample: Sample, system: string) => `${sample.part}\n${sample.point}\n${system}`;
  const groups = Map.groupBy(all, (sample) => keyOf(sample, sample.system));
  return [...groups.values()].map((samples) => {
    const first = samples[0] as Sample;
    const { part, point, system, baseline } = first;
    const ratios = (measure: Measure, to = baseline) =>
      samples
        .map((own) => {
          const other = groups.get(keyOf(first, to))?.find(({ round }) => round === own.round);
          return own[measure] / (other?.[measure] ?? Number.NaN);
        })
        .filter(Number.isFinite);
    const medianOf = (measure: Measure) => median(samples.map((each) => each[measure]));
    return { part, point, system, baseline, samples, ratios, median: medianOf };
  });
}

/** The median, the minimum and the maximum; undefined if there are no values. */
export function spreadOf(values: number[]): [number, number, number] | undefined {
  return values.length === 0 ? undefined : [median(values), min(values), max(values)];
}

/** CSV rows with a header in snake case; undefined if there are no records. */
export function toRows(records: readonly object[]): Rows | undefined {
  const [first] = records;
  if (first === undefined) return undefined;
  const head = Object.keys(first).map((key) => key.replace(/[A-Z]/g, "_$&").toLowerCase());
  const cell = (value: unknown) =>
    typeof value === "number" ? Number(value.toFixed(4)) : String(value ?? "");
  return [head, ...records.map((record) => Object.values(record).map(cell))];
}

/** Reads samples that were written with `toRows`. */
export function readSamples(csv: string): Sample[] {
  const camelCase = (name: string) => name.replace(/_(.)/g, (_, next) => next.toUpperCase());
  return parse<Sample>(csv, {
    columns: (head: string[]) => head.map(camelCase) as (keyof Sample)[],
    // The first four columns are labels, even if they look like numbers.
    cast: (value, { header, index }) => (header || index < 4 ? value : Number(value)),
  });
}
