/** Runs a load in this process. */
import type { LoadOptions } from "./load.ts";
import type { LoadResult, LoadSpec } from "./load-spec.ts";
import { protocolFor } from "./protocols/protocol-for.ts";
import type { LoadRecord } from "./record.ts";
import { runRoutedLoop } from "./routed-loop.ts";
import { summarize } from "./statistics.ts";
import { Workload } from "./workload.ts";

export type LoadWatch = Pick<LoadOptions, "onProgress" | "signal">;

const OK = 200;

export async function runLoad(spec: LoadSpec, watch: LoadWatch = {}): Promise<LoadResult> {
  const protocol = protocolFor(spec.protocol, spec.workload.pipeline);
  const { workload: wanted, targets } = spec;
  const workload = new Workload(wanted, { protocol, targets: targets.length });
  const spread = wanted.reads === "spread" || wanted.routing !== undefined;
  const all = spec.requests ?? Number.MAX_SAFE_INTEGER;
  const record = await runRoutedLoop({
    targets: spread ? targets : targets.slice(0, 1),
    clients: spec.clients,
    requests: wanted.fill ? Math.ceil(wanted.keys / (wanted.pipeline ?? 1)) : all,
    ...(wanted.fill ? {} : { seconds: spec.seconds }),
    ...(spec.timeoutMs === undefined ? {} : { timeoutMs: spec.timeoutMs }),
    ...watch,
    ca: spec.ca,
    followLeader: false,
    codec: () => protocol.codec(),
    request: (index) => workload.request(index),
    ...(spread ? { route: (index: number) => workload.target(index) } : {}),
  });
  return toResult(record, workload, wanted.pipeline);
}

function toResult(record: LoadRecord, workload: Workload, pipeline = 1): LoadResult {
  const latencies: { reads: number[]; writes: number[] } = { reads: [], writes: [] };
  for (let row = 0; row < record.requests; row++) {
    if (record.status[row] !== OK) continue;
    const kind = workload.reads(row) ? "reads" : "writes";
    latencies[kind].push(record.latencyMs[row] ?? 0);
  }
  const served = pipeline * (latencies.reads.length + latencies.writes.length);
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
