/**
 * One overload: a random mix of expensive requests at random nodes, while other processes compete
 * for the CPUs. No fault is injected, so no leader may be replaced.
 */
import { existsSync, readFileSync } from "node:fs";
import { availableParallelism } from "node:os";
import { type Random, randomBelow } from "#base/random.ts";
import { times, Wire } from "../../../redis/wire.ts";
import { pick, shuffled } from "../../../simulation/draw.ts";
import { waitUntil } from "../../../support/runner/wait-until.ts";
import type { RestartableNode } from "../restartable-node.ts";
import { MANNERS, type Manner, occupyCore, repeatGet, repeatPipeline } from "./clients.ts";
import { bytesOf, HTTP_PATHS, PIPELINES, SELECT } from "./requests.ts";

const MIB = 2 ** 20;
const MAX_MEMORY_MIB = 256;
const SCRIPT_MEMORY_MIB = 64;
const PEAK_MIB_MAX = 1.25 * MAX_MEMORY_MIB + SCRIPT_MEMORY_MIB;
const HEALTHY_MS_MAX = 10_000;

export const NODE_SETTINGS = { MAX_MEMORY: `${MAX_MEMORY_MIB}MiB` };

export interface Mix {
  readonly durationMs: number;
  readonly redis: readonly {
    readonly pipeline: keyof typeof PIPELINES;
    readonly manner: Manner;
    readonly clients: number;
  }[];
  readonly http: { readonly path: string; readonly clients: number };
  /** Processes that only use CPU time. */
  readonly busyLoops: number;
}

/** Of the known mixes, this one takes the most memory. */
export const WORST_MIX: Mix = {
  durationMs: 15_000,
  redis: (["SUNIONSTORE", "MSET", "SMEMBERS", "a script that reads"] as const).map((pipeline) => ({
    pipeline,
    manner: "read",
    clients: 50,
  })),
  http: { path: "/backup", clients: 20 },
  busyLoops: 0,
};

/** The statistics of all overloads of a run. */
export class OverloadCounts {
  answered = 0;
  peakMiB = 0;
  slowestRecoveryMs = 0;

  describe(): string {
    return (
      `overload: ${this.answered} expensive requests answered; highest resident memory ` +
      `${this.peakMiB} MiB with MAX_MEMORY=${NODE_SETTINGS.MAX_MEMORY}; healthy at most ` +
      `${(this.slowestRecoveryMs / 1000).toFixed(1)} s after the load`
    );
  }
}

export function drawMix(random: Random): Mix {
  const names = Object.keys(PIPELINES) as (keyof typeof PIPELINES)[];
  return {
    durationMs: 15_000,
    redis: shuffled(random, names)
      .slice(0, 1 + randomBelow(random, 4))
      .map((pipeline) => ({
        pipeline,
        manner: pick(random, ["read", ...MANNERS]),
        clients: pick(random, [8, 20, 50]),
      })),
    http: { path: pick(random, HTTP_PATHS), clients: pick(random, [0, 4, 20]) },
    busyLoops: randomBelow(random, availableParallelism() + 1),
  };
}

export function describeMix({ redis, http, busyLoops }: Mix): string {
  return [
    ...redis.map(({ pipeline, manner, clients }) => `${clients} × ${pipeline} (${manner})`),
    ...(http.clients > 0 ? [`${http.clients} × GET ${http.path}`] : []),
    `${busyLoops} busy loops`,
  ].join(", ");
}

export interface Target {
  readonly nodes: readonly RestartableNode[];
  readonly random: Random;
  readonly counts: OverloadCounts;
  /** A number that rises whenever a leader or primary is replaced. */
  elections(): Promise<number>;
}

/** Returns the violations. */
export async function overload(mix: Mix, target: Target): Promise<readonly string[]> {
  const { nodes, counts } = target;
  const electionsBefore = await target.elections();
  await applyLoad(mix, target);
  const endedAtMs = performance.now();
  await Promise.all(nodes.map(untilHealthy));
  const recoveryMs = performance.now() - endedAtMs;
  counts.slowestRecoveryMs = Math.max(counts.slowestRecoveryMs, recoveryMs);
  const violations: string[] = [];
  if (recoveryMs > HEALTHY_MS_MAX) {
    violations.push(`the nodes were healthy only ${recoveryMs.toFixed(0)} ms after the load`);
  }
  const elections = (await target.elections()) - electionsBefore;
  if (elections > 0) violations.push(`leaders were replaced ${elections} times without a fault`);
  for (const node of nodes) {
    const peakMiB = peakMiBOf(node);
    counts.peakMiB = Math.max(counts.peakMiB, peakMiB);
    if (peakMiB <= PEAK_MIB_MAX) continue;
    violations.push(`${node.id} used ${peakMiB} MiB, but may use ${PEAK_MIB_MAX} MiB`);
  }
  return violations;
}

async function applyLoad(mix: Mix, { nodes, random, counts }: Target): Promise<void> {
  const stop = AbortSignal.timeout(mix.durationMs);
  const client = { random, stop, answered: () => void counts.answered++ };
  const redis = mix.redis.flatMap(({ pipeline, manner, clients }) => {
    const bytes = bytesOf(PIPELINES[pipeline]());
    // Either one node gets all of these clients, or they are spread and most are forwarded.
    const among = random.next() < 0.5 ? nodes : [pick(random, nodes)];
    return times(clients, () =>
      repeatPipeline(pick(random, among).redisPort, bytes, manner, client),
    );
  });
  await Promise.all([
    ...redis,
    ...times(mix.http.clients, () => repeatGet(pick(random, nodes).url + mix.http.path, client)),
    ...times(mix.busyLoops, () => occupyCore(mix.durationMs, stop)),
  ]);
}

/** Waits until the node is ready, and serves a write, a script and a large read. */
async function untilHealthy(node: RestartableNode): Promise<void> {
  const isHealthy = async () => {
    const ready = await node.ask("GET", "/ready");
    if (!ready.ok) throw new Error(await ready.text());
    using wire = new Wire(node.redisPort);
    const script = ["EVAL", "return redis.call('incr', KEYS[1])", "1", "flag"];
    const replies = await wire.oneByOne([SELECT, "SET flag 1", script, "GET {value}0"]);
    const error = replies.find((reply) => reply === "" || reply.startsWith("-"));
    if (error !== undefined) throw new Error(error);
    return true;
  };
  await waitUntil(isHealthy, { what: `${node.id} to be healthy`, timeoutMs: 6 * HEALTHY_MS_MAX });
}

/** The highest resident memory since the node started, or 0 on a system without /proc. */
function peakMiBOf({ pid }: RestartableNode): number {
  const path = `/proc/${pid}/status`;
  const status = existsSync(path) ? readFileSync(path, "utf8") : "";
  return Math.round((Number(/VmHWM:\s*(\d+) kB/.exec(status)?.[1] ?? 0) * 1024) / MIB);
}
