/** The workloads that the benchmarks send. To add one, add a row to `WORKLOADS`. */
import type { WorkloadSpec } from "./load/load-spec.ts";

export interface WorkloadRow extends Partial<WorkloadSpec> {
  /** Sends requests to a follower, if the system's followers accept them; default: the leader. */
  readonly atFollower?: boolean;
  /** Overrides `--connections` of `bench:peers`. */
  readonly connections?: number;
  /** Each connection replaces its own key on the condition that its version is unchanged. */
  readonly conditional?: boolean;
  /** Reads this kvnode HTTP path instead of the key. `{key}` is replaced with the key. */
  readonly readPath?: string;
}

/** Applies to every row that does not override it. */
export const DEFAULTS = { keys: 10_000, valueBytes: 100 } as const;

const SESSION = { prefix: "session", valueBytes: 1024, json: true, ttlSeconds: 3_600 } as const;
/** WAIT blocks its connection, so the 50 operations in flight share one and complete together. */
const SHARED = { connections: 1, pipeline: 50 } as const;

/** Rows that store different kinds of values use different key prefixes. */
export const WORKLOADS = {
  writes: {},
  reads: { readShare: 1 },
  mix: { readShare: 0.9 },
  "spread-reads": { readShare: 1, reads: "spread" },
  conditional: { conditional: true },
  "ttl-writes": { prefix: "ttl", ttlSeconds: 3_600 },
  "session-writes": SESSION,
  "session-reads": { ...SESSION, readShare: 1 },
  incr: { prefix: "counter", increment: true },
  "hot-incr": { prefix: "hot", increment: true, keys: 1 },
  "pipelined-writes": { pipeline: 16 },
  "pipelined-reads": { pipeline: 16, readShare: 1 },
  "follower-writes": { atFollower: true },
  "follower-reads": { atFollower: true, readShare: 1 },
  "large-writes": { prefix: "large", valueBytes: 65_536, keys: 1_000 },
  limiter: { prefix: "limiter", script: "limiter" },
  "hot-limiter": { prefix: "hot-limiter", script: "limiter", keys: 1 },
  "long-limiter": { prefix: "lengthy", script: "long-limiter" },
  lock: { prefix: "lock", script: "lock" },
  "hot-lock": { prefix: "hot-lock", script: "lock", keys: 1 },
  "delex-lock": { prefix: "delex", script: "delex-lock" },
  publish: { subscribers: 100, pipeline: 16 },
  hset: { prefix: "hash", command: "HSET" },
  sadd: { prefix: "set", command: "SADD" },
  zadd: { prefix: "sorted-set", command: "ZADD" },
  "push-pop": { prefix: "list", command: "LPUSH + RPOP" },
  zincrby: { prefix: "ranking", command: "ZINCRBY" },
  xadd: { prefix: "stream", command: "XADD MAXLEN" },
  "xadd-approximate": { prefix: "events", command: "XADD MAXLEN ~" },
  rpush: { prefix: "backlog", command: "RPUSH", keys: 20 },
  "pipelined-rpush": { prefix: "bulk", command: "RPUSH", keys: 20, pipeline: 128, connections: 10 },
  "consumer-group": { command: "consumer group" },
  "hset-fields": { prefix: "user", command: "HSET small" },
  setbit: { prefix: "bits", command: "SETBIT", keys: 4 },
  hincrby: { prefix: "user", command: "HINCRBY" },
  hget: { prefix: "user", command: "HGET small", readShare: 1 },
  "job-script": { prefix: "queue", command: "job script", keys: 20 },
  "shared-writes": SHARED,
  "shared-transactions": { ...SHARED, prefix: "multi", command: "MULTI" },
  "shared-scripts": { ...SHARED, prefix: "scripted", command: "counter script" },
  "shared-results": { ...SHARED, prefix: "result", command: "SET + PUBLISH" },
  bullmq: { jobs: true },
  "bullmq-add-bulk": { jobBatch: "addBulk", keys: 2_000 },
  "bullmq-remove": { jobBatch: "remove", keys: 2_000 },
  "bullmq-drain": { jobBatch: "drain", keys: 2_000 },
  list: { readShare: 1, readPath: "/kv?limit=100&after={key}" },
  status: { readShare: 1, readPath: "/status" },
} as const satisfies Record<string, WorkloadRow>;

export type WorkloadName = keyof typeof WORKLOADS;
export const WORKLOAD_NAMES = Object.keys(WORKLOADS) as WorkloadName[];

/** A workload at a number of connections. Its other fields override the workload's row. */
export interface Point extends WorkloadRow {
  readonly workload: WorkloadName;
  readonly connections: number;
  /** Followers that must acknowledge a write; default: the deployment's own write quorum. */
  readonly quorum?: number;
}

export type ResolvedPoint = Point & WorkloadSpec;

export function resolvePoint(point: Point): ResolvedPoint {
  return { ...DEFAULTS, ...WORKLOADS[point.workload], ...point };
}

/** Whether it needs no scripts, pub/sub or collections, which only the Redis protocol has. */
export function isPlain({ script, subscribers, command, jobs, jobBatch }: WorkloadRow): boolean {
  return !(script || subscribers || command || jobs || jobBatch);
}

/** `writes, 20 connections` */
export function describePoint({ workload, connections }: Point): string {
  return `${workload}, ${connections} connection${connections === 1 ? "" : "s"}`;
}

const STORED_BYTES_MAX = 64 * 2 ** 20;
/** Stays well below LINK_QUEUE_BYTES, above which the leader rejects writes. */
export const IN_FLIGHT_BYTES_MAX = 4 * 2 ** 20;
/** The largest value that is measured: 1 MiB, including the two quotes of a JSON string. */
const VALUE_BYTES_MAX = 2 ** 20 - 2;

/** Writes of a given size, with fewer connections and keys if the values are large. */
export function writesOfSize(valueBytes: number, connections: number): Point {
  const valuesIn = (bytes: number) => Math.floor(bytes / valueBytes);
  return {
    workload: "writes",
    prefix: `size${valueBytes}`,
    connections: Math.max(1, Math.min(connections, valuesIn(IN_FLIGHT_BYTES_MAX))),
    keys: Math.min(DEFAULTS.keys, valuesIn(STORED_BYTES_MAX)),
    valueBytes: Math.min(valueBytes, VALUE_BYTES_MAX),
  };
}
