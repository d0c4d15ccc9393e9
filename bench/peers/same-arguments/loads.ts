/** Measures the rates and costs of warm servers. */
import { sum } from "simple-statistics";
import { peakResidentBytes, resetPeak } from "../../cluster/process-use.ts";
import { Client } from "../../load/client.ts";
import { startSweep } from "../../load/load.ts";
import type { LoadResult } from "../../load/load-spec.ts";
import { redis } from "../../load/protocols/redis.ts";
import { summarize } from "../../load/statistics.ts";
import { keyOf } from "../../load/workload.ts";
import { BenchError } from "../../runner/bench-error.ts";
import { ask } from "../../systems/redis.ts";
import type { Point } from "../../workloads.ts";
import { KEYS, LOADS, type Load, scaled } from "./plan.ts";
import { MIB, type Values } from "./report.ts";
import { alternate, type Run, startAll } from "./run.ts";
import { costsOf, type Server, settle } from "./server.ts";

/** A reader without pauses would fit most of its reads between two stalls, and so hide them. */
const READER_PAUSE_MS = 1;
/** kvnode checkpoints the rest of its log once a whole second has passed without writes. */
const CHECKPOINT_AFTER_MS = 2_100;

/** How many new keys each server has received. */
const addedKeys = new WeakMap<Server, number>();

export async function measureLoads(run: Run, loads: readonly Load[]): Promise<void> {
  await using stack = new AsyncDisposableStack();
  const servers = await startAll(run, stack);
  const isCache = loads.some(({ configurations }) => configurations.includes("cache"));
  for (const server of servers) await (isCache ? fillCache : warmUp)(run, server);
  for (const load of loads) {
    // Each load has some code of its own to compile.
    for (const server of servers) await drive(run, server, load);
    await settleAfter(load, servers);
    for (const [server, round] of alternate(servers, run.rounds)) {
      const at = { scenario: load.title, system: server.system, round };
      run.record(at, await measureRound(run, server, load, servers));
    }
  }
}

async function settleAfter(load: Load, servers: readonly Server[]): Promise<void> {
  const mayCheckpoint = load.newKeys !== undefined && servers.some(({ saves }) => saves);
  if (mayCheckpoint) await Bun.sleep(CHECKPOINT_AFTER_MS);
  await settle(servers);
}

function caseOf(server: Server, point: Point) {
  return { system: server.system, deployment: server, point };
}

/** Most operations come in pipelines, which take little time even if each commit waits. */
async function warmUp({ session, warmUpOperations }: Run, server: Server): Promise<void> {
  await session.fill(caseOf(server, LOADS.pipelines.point));
  if (warmUpOperations === 0) return;
  await session.warmUp(caseOf(server, LOADS.pipelines.point), 0.8 * warmUpOperations);
  await session.warmUp(
    caseOf(server, { workload: "mix", readShare: 0.2, connections: 10, keys: KEYS }),
    0.2 * warmUpOperations,
  );
}

async function fillCache(run: Run, server: Server): Promise<void> {
  while (/evicted_keys:0\b/.test(await ask(server.target.port, "INFO", "stats"))) {
    await drive(run, server, LOADS["cache-pipelines"]);
  }
}

async function drive(run: Run, server: Server, load: Load): Promise<LoadResult> {
  let { point } = load;
  if (load.newKeys !== undefined) {
    const [firstKey, keys] = [addedKeys.get(server) ?? 0, scaled(load.newKeys, run.scale)];
    addedKeys.set(server, firstKey + keys);
    point = { ...point, prefix: "new", fill: true, scattered: true, firstKey, keys };
  }
  return checked(server, await run.session.load(caseOf(server, point), { seconds: run.seconds }));
}

function checked(server: Server, result: LoadResult): LoadResult {
  if (sum(Object.values(result.failures)) === 0) return result;
  const reason = result.errorText ?? JSON.stringify(result.failures);
  throw new BenchError(`${server.system} failed some requests: ${reason}`);
}

async function measureRound(
  run: Run,
  server: Server,
  load: Load,
  all: readonly Server[],
): Promise<Values> {
  resetPeak(server.processId);
  const before = costsOf(server);
  if (load.hasReader) {
    const { p50, p99 } = await readBeside(run, server, load);
    await settle(all);
    return { p50Ms: p50, p99Ms: p99 };
  }
  const { served, servedPerSecond, driverCpuSeconds, durationMs } = await drive(run, server, load);
  await (server.onBun ? settleAfter(load, all) : settle(all));
  const after = costsOf(server);
  const perRequest = (cost: keyof typeof after) => (after[cost] - before[cost]) / served;
  return {
    operations: served,
    perSecond: servedPerSecond,
    cpuMicros: 1e6 * perRequest("cpuSeconds"),
    // Small overwrites fill a log so slowly that a few rounds would not show their average.
    ...(load.newKeys && { diskBytes: perRequest("diskBytes") }),
    peakMib: peakResidentBytes(server.processId) / MIB,
    serverCores: perRequest("cpuSeconds") * servedPerSecond,
    driverCores: (1_000 * driverCpuSeconds) / durationMs,
  };
}

/** Returns the latencies of a client that reads while the load runs. */
async function readBeside(run: Run, server: Server, load: Load) {
  const protocol = redis({ replicas: 0 });
  const { hostname, port } = server.target;
  const client = new Client(`redis://${hostname}:${port}`, { codec: protocol.codec });
  using cleanUp = new DisposableStack();
  cleanUp.defer(() => client.close());
  cleanUp.defer(startSweep([client], () => {}).stop);
  await client.open();
  const latenciesMs: number[] = [];
  const read = async () => {
    const endsAtMs = performance.now() + 1_000 * run.seconds;
    while (performance.now() < endsAtMs) {
      const request = protocol.encode({
        kind: "get",
        key: keyOf(latenciesMs.length % KEYS),
      });
      const sentAtMs = performance.now();
      const { atMs, failure } = await client.send(request);
      if (failure) throw new BenchError(`${server.system} failed a read: ${failure}`);
      latenciesMs.push(atMs - sentAtMs);
      await Bun.sleep(READER_PAUSE_MS);
    }
  };
  checked(server, await run.session.loadDuring(caseOf(server, load.point), read));
  return summarize(latenciesMs);
}
