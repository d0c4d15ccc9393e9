/** Adds a worker under load, and measures what moves, how long it takes, and write latency. */
import { summarize } from "../load/statistics.ts";
import { lineChart } from "../plot/charts.ts";
import { inPart } from "../runner/figures.ts";
import type { Results } from "../runner/results.ts";
import { toRows } from "../runner/samples.ts";
import { count } from "../runner/words.ts";
import { FOUR_WORKERS, PartitionedCluster } from "./cluster.ts";
import { replicasIn, replicasMoved } from "./cluster-map.ts";
import { fill, findLost, numberedKeys } from "./keys.ts";
import { startPartitionWriters, unacknowledgedIn } from "./partition-writers.ts";

/** Load before and after the rebalance. */
const BASELINE_MS = 4_000;
const SLICE_MS = 500;

/** Times are relative to the start of the new worker. */
interface Timeline {
  /** Every acknowledged write. */
  readonly writes: readonly { readonly atMs: number; readonly latencyMs: number }[];
  /** How many replicas had moved at each time. */
  readonly progress: readonly { readonly atMs: number; readonly moved: number }[];
}

/** On disk, under light load. */
export async function measureRebalance(results: Results, directory: string, keys: number) {
  await using cluster = await PartitionedCluster.start({
    ...FOUR_WORKERS,
    directory,
    durable: true,
  });
  const before = await cluster.map();
  await fill(before, numberedKeys(keys));
  const { addresses } = cluster;
  const writers = startPartitionWriters({ ...FOUR_WORKERS, addresses, pauseMs: 25, prefix: "new" });
  await Bun.sleep(BASELINE_MS);
  const joinedAtMs = performance.now();
  cluster.launch(FOUR_WORKERS.workers);
  const progress: Timeline["progress"][number][] = [];
  await cluster.waitUntilBalanced((map) => {
    progress.push({ atMs: performance.now() - joinedAtMs, moved: replicasMoved(before, map) });
  });
  const tookMs = performance.now() - joinedAtMs;
  await Bun.sleep(BASELINE_MS);
  const logs = await writers.end();
  const after = await cluster.map();
  const lost = await findLost(after, [...numberedKeys(keys), ...logs.flatMap((log) => log.keys)]);
  const writes = logs.flatMap(({ atMs, latencyMs }) =>
    atMs.map((at, row) => ({ atMs: at - joinedAtMs, latencyMs: latencyMs[row] ?? 0 })),
  );
  const latencies = (moving: boolean) => {
    const own = writes.filter(({ atMs }) => (atMs >= 0 && atMs < tookMs) === moving);
    return summarize(own.map(({ latencyMs }) => latencyMs));
  };
  const part = `a fifth worker joins, ${count(keys)} keys`;
  const figure = inPart(part);
  const fine = { digits: 2 };
  const moved = (100 * replicasMoved(before, after)) / replicasIn(before).size;
  results.figures.push(
    figure("replicas moved", moved, "%", fine),
    figure("duration", tookMs / 1000, "s", fine),
    figure("acknowledged writes lost", lost.length),
    figure("failed writes", unacknowledgedIn(logs)),
    figure("p99 latency during the rebalance", latencies(true).p99, "ms", fine),
    figure("p99 latency before and after", latencies(false).p99, "ms", fine),
    figure("slowest write during the rebalance", latencies(true).max, "ms", fine),
  );
  if (lost.length > 0)
    results.errors.push(`${part}: ${lost.length} acknowledged writes were lost.`);
  const slices = slicesOf({ writes, progress });
  const over = (name: "p50" | "p99" | "max" | "moved") =>
    slices.map((slice) => [name, (slice.fromMs + SLICE_MS / 2) / 1000, slice[name]] as const);
  const panels = [
    { yName: "write latency (ms)", points: [...over("p50"), ...over("p99"), ...over("max")] },
    { yName: "replicas moved", points: over("moved") },
  ];
  const xName = "seconds since the new worker started";
  results.csv.rebalance = toRows(slices);
  results.plots.push(
    lineChart({ name: "rebalance", title: "Rebalancing", subtitle: part, xName, panels }),
  );
}

/** Groups writes by the time of their acknowledgment. `moved` is the count at a slice's end. */
export function slicesOf({ writes, progress }: Timeline) {
  const bySlice = Map.groupBy(writes, ({ atMs }) => Math.floor(atMs / SLICE_MS) * SLICE_MS);
  return [...bySlice]
    .sort(([one], [other]) => one - other)
    .map(([fromMs, all]) => {
      const { p50, p99, max } = summarize(all.map(({ latencyMs }) => latencyMs));
      const moved = progress.findLast(({ atMs }) => atMs < fromMs + SLICE_MS)?.moved ?? 0;
      return { fromMs, moved, writes: all.length, p50, p99, max };
    });
}
