/**
 * What a run has found, and the ratios of ours to theirs: always within one round, where both met
 * the same machine.
 */
import { max, median, min, sum } from "simple-statistics";
import type { LoadResult } from "../load/load-spec.ts";
import type { Name, System } from "./contestants.ts";
import type { DriverLimitSeen } from "./limits.ts";
import type { Measurement, Point } from "./plan.ts";

/** One measured load. */
export interface Run extends Measurement {
  readonly load: LoadResult;
  /** Processor time of all processes of the system, for each served operation, in µs. */
  readonly systemMicros: number;
  /** The driver's. */
  readonly driverMicros: number;
  /** Of one core's time, what the driver took. */
  readonly driverShare: number;
  /** Of one core's time, what the systems took that were not asked. */
  readonly idleShare: number;
  /** Of the rate that the driver reaches against a server that answers at once, where known. */
  readonly limitShare: number | undefined;
}

/** What a million keys of 100 bytes take, in bytes for each key. */
export interface KeyMemory {
  readonly system: "kvnode-memory" | "redis";
  readonly keys: number;
  readonly leaderBytes: number;
  /** The median of its followers. */
  readonly followerBytes: number;
  /** Resident bytes of each process, the leader's first: before the keys, and with them. */
  readonly before: readonly number[];
  readonly after: readonly number[];
}

/** The first writes of a fresh group, and those of a warm one just before and after. */
export interface ColdStart {
  readonly system: System;
  /** The system's name, and its further settings if it has any. */
  readonly label: string;
  readonly connections: number;
  readonly round: number;
  /** From the start of the first process until all are ready. */
  readonly readySeconds: number;
  /** Of load that the warm group had first. */
  readonly warmSeconds: number;
  readonly coldPerSecond: number;
  readonly warmPerSecond: number;
  readonly notServed: number;
}

/** A part that was not asked for, or not come to, is not there. */
export interface Results {
  /** What was measured and on what, one line each: name and text. */
  readonly environment: ReadonlyMap<string, string>;
  /** A sentence for each system that was left out. */
  readonly missing: readonly string[];
  readonly limits: readonly DriverLimitSeen[];
  readonly runs: readonly Run[];
  readonly memory: readonly KeyMemory[];
  readonly cold: readonly ColdStart[];
}

/** From this share of its limit on, the driver may be what was measured. */
export const LIMIT_SHARE = 0.9;

/** Whether the driver may have been the limit. */
export function isAtLimit(run: Run): boolean {
  return run.driverShare >= LIMIT_SHARE || (run.limitShare ?? 0) >= LIMIT_SHARE;
}

/** Latencies of the kind of load, in ms; of a mix those of the writes. */
export function percentilesOf({ point, load }: Run): { p50: number; p99: number } {
  return point.load === "reads" || point.load === "spread-reads" ? load.reads : load.writes;
}

/** The runs of a contestant at a point, by round. */
export function runsAt({ runs }: Pick<Results, "runs">, name: string, point: Point): Run[] {
  return runs.filter((run) => run.contestant.name === name && isSame(run.point, point));
}

/** Every point of the runs once, in the order of the plan's axes. */
export function pointsIn({ runs }: Pick<Results, "runs">): Point[] {
  const points: Point[] = [];
  for (const { point } of runs) {
    if (!points.some((each) => isSame(each, point))) points.push(point);
  }
  return points.sort(
    (one, other) =>
      LOAD_ORDER.indexOf(one.load) - LOAD_ORDER.indexOf(other.load) ||
      one.valueBytes - other.valueBytes ||
      one.quorum - other.quorum ||
      one.connections - other.connections,
  );
}

const LOAD_ORDER = ["writes", "conditional", "reads", "spread-reads", "mix"];

/** Whether two points are the same. */
export function isSame(one: Point, other: Point): boolean {
  return (
    one.load === other.load &&
    one.quorum === other.quorum &&
    one.connections === other.connections &&
    one.valueBytes === other.valueBytes
  );
}

/** Operations that were not served as asked. */
export function failuresOf({ load }: Pick<Run, "load">): number {
  return sum(Object.values(load.failures));
}

/** What is compared of two runs. */
export type Measure = "rate" | "p99" | "processor";

export interface Ratio {
  readonly median: number;
  readonly min: number;
  readonly max: number;
  readonly rounds: number;
}

export interface Pair {
  readonly ours: Name;
  readonly theirs: Name;
}

/** Undefined where no round has both. */
export function ratioAt(
  results: Pick<Results, "runs">,
  { ours, theirs }: Pair,
  point: Point,
  measure: Measure,
): Ratio | undefined {
  const others = new Map(runsAt(results, theirs, point).map((run) => [run.round, run]));
  const ratios = runsAt(results, ours, point).flatMap((run) => {
    const other = others.get(run.round);
    return other === undefined ? [] : [measured(run, measure) / measured(other, measure)];
  });
  return ratioOf(ratios);
}

/** Undefined where there is none that is a number. */
export function ratioOf(ratios: readonly number[]): Ratio | undefined {
  const known = ratios.filter(Number.isFinite);
  if (known.length === 0) return undefined;
  return { median: median(known), min: min(known), max: max(known), rounds: known.length };
}

/** The median of a measure over the rounds; undefined where nothing was measured. */
export function medianAt(
  results: Pick<Results, "runs">,
  name: string,
  point: Point,
  value: (run: Run) => number,
): Ratio | undefined {
  return ratioOf(runsAt(results, name, point).map(value));
}

function measured(run: Run, measure: Measure): number {
  switch (measure) {
    case "rate":
      return run.load.servedPerSecond;
    case "p99":
      return percentilesOf(run).p99;
    case "processor":
      return run.systemMicros;
  }
}

/** The starts of each label and number of connections, with their ratio of cold to warm. */
export function coldFigures({ cold }: Pick<Results, "cold">) {
  const groups = Map.groupBy(cold, ({ label, connections }) => `${label} ${connections}`);
  return [...groups.values()].flatMap((starts) => {
    const [first] = starts;
    const ratio = ratioOf(starts.map((each) => each.coldPerSecond / each.warmPerSecond));
    if (first === undefined || ratio === undefined) return [];
    const { system, label, connections, warmSeconds } = first;
    return [{ system, label, connections, warmSeconds, starts, ratio }];
  });
}
