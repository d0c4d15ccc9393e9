/** Runs a load in this process. */
import { runFanOut } from "./fan-out.ts";
import type { LoadOptions } from "./load.ts";
import type { LoadResult, LoadSpec, ScriptName } from "./load-spec.ts";
import type { Protocol } from "./protocol.ts";
import { protocolFor } from "./protocols/protocol-for.ts";
import { redis, toCommand } from "./protocols/redis.ts";
import { collectionRequests } from "./protocols/redis-collections.ts";
import { consumerRequests } from "./protocols/redis-consumers.ts";
import { redisScripts } from "./protocols/redis-scripts.ts";
import type { LoadRecord } from "./record.ts";
import { runClosedLoop, runRoutedLoop } from "./routed-loop.ts";
import { summarize } from "./statistics.ts";
import { valueFor, Workload } from "./workload.ts";

export type LoadWatch = Pick<LoadOptions, "onProgress" | "signal">;

const OK = 200;

export async function runLoad(spec: LoadSpec, watch: LoadWatch = {}): Promise<LoadResult> {
  const { workload: wanted, targets } = spec;
  const { script, subscribers, command, pipeline = 1 } = wanted;
  const common = {
    requests: spec.requests ?? Number.MAX_SAFE_INTEGER,
    ...(spec.timeoutMs === undefined ? {} : { timeoutMs: spec.timeoutMs }),
    ...watch,
    ca: spec.ca,
    followLeader: false,
  };
  if (subscribers !== undefined) {
    const { target } = redisServerOf(spec);
    const shape = { subscribers, pipeline, valueBytes: wanted.valueBytes, seconds: spec.seconds };
    return toResult(await runFanOut({ ...common, ...target, ...shape }), subscribers * pipeline);
  }
  if (wanted.jobs) {
    // Only this workload pays for loading the library.
    const { runJobs } = await import("./jobs.ts");
    const shape = { clients: spec.clients, valueBytes: wanted.valueBytes, seconds: spec.seconds };
    return toResult(await runJobs({ ...common, ...redisServerOf(spec).target, ...shape }), 1);
  }
  if (wanted.jobBatch) {
    const { runJobBatch } = await import("./job-batch.ts");
    const record = await runJobBatch(wanted.jobBatch, redisServerOf(spec).target, spec);
    return toResult(record, wanted.keys);
  }
  const end = wanted.fill
    ? { requests: Math.ceil(wanted.keys / pipeline) }
    : { seconds: spec.seconds };
  if (command) {
    const { options, target } = redisServerOf(spec);
    const { setup, ...requests } =
      command === "consumer group"
        ? consumerRequests(valueFor(0, wanted.valueBytes), options)
        : collectionRequests(command, wanted, options);
    await setUp(setup, spec);
    const load = { ...common, ...target, ...end, ...requests, clients: spec.clients };
    return toResult(await runClosedLoop(load), pipeline);
  }
  const protocol = script ? await withScripts(script, spec) : protocolFor(spec.protocol, pipeline);
  const workload = new Workload(wanted, { protocol, targets: targets.length });
  const spread = wanted.reads === "spread" || wanted.routing !== undefined;
  const record = await runRoutedLoop({
    ...common,
    targets: spread ? targets : targets.slice(0, 1),
    clients: spec.clients,
    ...end,
    codec: () => protocol.codec(),
    request: (index) => workload.request(index),
    ...(spread ? { route: (index: number) => workload.target(index) } : {}),
  });
  return toResult(record, pipeline, workload);
}

function redisServerOf({ protocol, targets: [target] }: LoadSpec) {
  if (protocol.name === "redis" && target) return { options: protocol, target };
  throw new Error("this workload needs the Redis protocol");
}

async function withScripts(name: ScriptName, spec: LoadSpec): Promise<Protocol> {
  const protocol = await redisScripts(name, redisServerOf(spec).options);
  const commands = protocol.scripts.map((script) => ["SCRIPT", "LOAD", script]);
  await setUp(commands, spec);
  return protocol;
}

/** A command that fails shows up as NOSCRIPT or NOGROUP in the load that follows. */
async function setUp(commands: readonly string[][], spec: LoadSpec): Promise<void> {
  if (commands.length === 0) return;
  await runClosedLoop({
    ...redisServerOf(spec).target,
    ca: spec.ca,
    clients: 1,
    requests: commands.length,
    codec: redis({ replicas: 0 }).codec,
    request: (index) => Buffer.from(toCommand(...(commands[index] ?? []))),
  });
}

function toResult(record: LoadRecord, operationsPerRow: number, workload?: Workload): LoadResult {
  const latencies: { reads: number[]; writes: number[] } = { reads: [], writes: [] };
  for (let row = 0; row < record.requests; row++) {
    if (record.status[row] !== OK) continue;
    const kind = workload?.reads(row) ? "reads" : "writes";
    latencies[kind].push(record.latencyMs[row] ?? 0);
  }
  const served = operationsPerRow * (latencies.reads.length + latencies.writes.length);
  return {
    served,
    servedPerSecond: served === 0 ? 0 : (served * 1000) / record.durationMs,
    writes: summarize(latencies.writes),
    reads: summarize(latencies.reads),
    failures: record.failures,
    errorText: record.errorText,
    durationMs: record.durationMs,
    driverCpuSeconds: record.cpuSeconds,
  };
}
