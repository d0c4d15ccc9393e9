/** A load and its result as plain data, so that both can be passed between processes. */
import type { Failure } from "./protocol.ts";
import type { RedisOptions } from "./protocols/redis.ts";
import type { CommandName } from "./protocols/redis-collections.ts";
import type { LatencyStatistics } from "./statistics.ts";

export interface Target {
  readonly hostname: string;
  readonly port: number;
}

export interface KvnodeOptions {
  readonly token?: string | undefined;
  /** The path of a read; default `/kv/{key}`. */
  readonly readPath?: string | undefined;
}

export type ProtocolSpec =
  | ({ readonly name: "kvnode"; readonly conditional?: boolean } & KvnodeOptions)
  | ({ readonly name: "redis" } & Omit<RedisOptions, "pipeline">)
  /** A serializable read is served from the receiving member's own data. */
  | { readonly name: "etcd-grpc"; readonly serializable?: boolean; readonly conditional?: boolean };

/** A request goes to its key's primary, to all workers in turn, or to any but the primary. */
export type Route = "direct" | "any" | "forwarded";

/** The long limiter does the same as the limiter, in a script of 40 KB. */
export type ScriptName = "limiter" | "long-limiter" | "lock" | "delex-lock";

export type JobBatchCall = "addBulk" | "remove" | "drain";

export interface WorkloadSpec {
  /** The number of distinct keys. The requests for all of them are encoded in advance. */
  readonly keys: number;
  /** The number of the first key that is written; default 0. */
  readonly firstKey?: number;
  /** Written keys are spread over the key space like random IDs, instead of ascending. */
  readonly scattered?: boolean;
  /** Default `key`. */
  readonly prefix?: string;
  readonly valueBytes: number;
  /** Values are JSON documents instead of plain strings. */
  readonly json?: boolean;
  readonly ttlSeconds?: number;
  /** Writes increment a counter instead of setting a value. */
  readonly increment?: boolean;
  /** Writes call Lua scripts, or the commands that replace them. Only for the Redis protocol. */
  readonly script?: ScriptName;
  /** One client publishes to this many others; a delivery is an operation. Also only for Redis. */
  readonly subscribers?: number;
  /** Sends this command to `keys` keys, or to one collection of that size. Only for Redis. */
  readonly command?: CommandName | "consumer group";
  /** Each client adds a BullMQ job and waits until a worker has completed it. Only for Redis. */
  readonly jobs?: boolean;
  /** Applies this BullMQ call to `keys` jobs and stops. It needs a fill first. Only for Redis. */
  readonly jobBatch?: JobBatchCall;
  /** Operations per request: a pipeline over RESP, `POST /batch` over HTTP. Default 1. */
  readonly pipeline?: number;
  /** The share of requests that read, from 0 (the default) to 1. */
  readonly readShare?: number;
  /** Reads go to the first target, like writes (the default), or to all targets in turn. */
  readonly reads?: "first" | "spread";
  /** For a partitioned cluster. `primaries` holds the target index of each partition's primary. */
  readonly routing?: { readonly route: Route; readonly primaries: readonly number[] };
  /** Writes each key once, in order, and stops. */
  readonly fill?: boolean;
}

export interface LoadSpec {
  readonly protocol: ProtocolSpec;
  readonly targets: readonly Target[];
  /** Enables TLS and trusts this CA certificate (PEM). */
  readonly ca?: string | undefined;
  /** Each client has its own connection to every target that it uses. */
  readonly clients: number;
  readonly seconds: number;
  /** Stops early after this many requests. */
  readonly requests?: number | undefined;
  readonly timeoutMs?: number;
  readonly workload: WorkloadSpec;
}

export interface LoadResult {
  /** Successful operations. A pipelined request counts once per operation. */
  readonly served: number;
  readonly servedPerSecond: number;
  /** Latencies of the successful requests. */
  readonly writes: LatencyStatistics;
  readonly reads: LatencyStatistics;
  readonly failures: Readonly<Record<Failure, number>>;
  /** The first error response. */
  readonly errorText: string | undefined;
  readonly durationMs: number;
  /** User and system time of the driver. */
  readonly driverCpuSeconds: number;
}
