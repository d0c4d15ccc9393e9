/** One run of writes: a closed loop of PUT requests, and the statistics of their responses. */
import { type Random, randomBelow } from "#base/random.ts";
import { toTarget } from "../load/load.ts";
import type { LoadRecord } from "../load/record.ts";
import { toRequest } from "../load/request.ts";
import { runClosedLoop } from "../load/routed-loop.ts";
import { countStatus, latenciesWithStatus, summarize } from "../load/statistics.ts";
import type { WriteStep } from "./plan.ts";
import type { Run } from "./results.ts";

/** Longer than the node's default write timeout, so that its error response is recorded. */
const TIMEOUT_MS = 10_000;

/** Options shared by write runs and stale-read runs. */
export interface RunOptions {
  /** The leader's address. */
  readonly leader: string;
  readonly keys: number;
  readonly random: Random;
  readonly signal: AbortSignal;
  readonly onProgress: (settled: number) => void;
}

interface WriteRecord extends LoadRecord {
  readonly distinctKeys: number;
}

/** Sends the writes of one step, each to a random key. */
export async function runWrites(step: WriteStep, options: RunOptions): Promise<WriteRecord> {
  const { leader, keys, random, ...watch } = options;
  const { host } = new URL(leader);
  const paths = new Set<string>();
  const record = await runClosedLoop({
    ...toTarget(leader),
    ...watch,
    clients: step.clients,
    requests: step.writes,
    seconds: step.seconds,
    timeoutMs: TIMEOUT_MS,
    keepBodies: true,
    request(index) {
      const path = `/kv/key-${randomBelow(random, keys)}`;
      paths.add(path);
      return toRequest({ method: "PUT", path, host, json: `{"value":"value-${index}"}` });
    },
  });
  return { ...record, distinctKeys: paths.size };
}

/** Combines the responses of a run with the consistency checks that followed it. */
export function toRun(
  step: WriteStep,
  record: WriteRecord,
  checks: Pick<Run, "series" | "lag" | "equal">,
): Run {
  const latenciesMs = latenciesWithStatus(record, 200);
  const success = countStatus(record, 200);
  return {
    quorum: step.quorum,
    repeat: step.repeat,
    clients: step.clients,
    keys: record.distinctKeys,
    latenciesMs,
    statistics: summarize(latenciesMs),
    throughputPerSecond: record.durationMs > 0 ? (success * 1000) / record.durationMs : 0,
    success,
    failures: record.requests - success,
    failureKinds: countFailures(record),
    acknowledgementsMean: meanAcknowledgements(record),
    ...checks,
  };
}

function countFailures(record: LoadRecord): Map<string, number> {
  const kinds = new Map<string, number>();
  for (const [failure, count] of Object.entries(record.failures)) {
    if (count > 0) kinds.set(`no response (${failure})`, count);
  }
  for (let row = 0; row < record.requests; row++) {
    const status = record.status[row] ?? 0;
    if (status === 200 || status === 0) continue;
    const kind = `${status} ${fieldOf(record.bodies[row], "error") ?? ""}`.trim();
    kinds.set(kind, (kinds.get(kind) ?? 0) + 1);
  }
  return kinds;
}

function meanAcknowledgements(record: LoadRecord): number {
  let sum = 0;
  let answers = 0;
  for (let row = 0; row < record.requests; row++) {
    if (record.status[row] !== 200) continue;
    sum += Number(fieldOf(record.bodies[row], "acks"));
    answers += 1;
  }
  return answers === 0 ? Number.NaN : sum / answers;
}

function fieldOf(body: string | undefined, field: string): unknown {
  try {
    return (JSON.parse(body ?? "") as Record<string, unknown>)[field];
  } catch {
    return undefined;
  }
}
