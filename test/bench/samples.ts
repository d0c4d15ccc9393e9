import type { Sample } from "../../bench/runner/samples.ts";

/** A sample in which only the given fields matter. */
export function sampleOf(fields: Partial<Sample>): Sample {
  return {
    part: "workloads",
    point: "writes, 20 connections",
    system: "kvnode",
    baseline: "",
    round: 1,
    operations: 1_000,
    failures: 0,
    seconds: 1,
    perSecond: 1_000,
    p50Ms: 1,
    p99Ms: 2,
    p999Ms: 3,
    maxMs: 4,
    leaderBytes: 2 ** 27,
    followerBytes: 2 ** 26,
    leaderMicros: 20,
    followersMicros: 10,
    nodesMicros: 30,
    driverMicros: 10,
    busiestFollowerMicros: 5,
    ...fields,
  };
}
