/** Measures the CPU and memory use of an idle cluster. */
import { Metrics } from "../cluster/metrics.ts";
import { inPart } from "../runner/figures.ts";
import type { Results } from "../runner/results.ts";
import { FOUR_WORKERS, PartitionedCluster } from "./cluster.ts";

const PARTITIONS = [64, 1024];
/** The time between the start and the measurement. */
const REST_MS = 3_000;
const MEBIBYTE = 2 ** 20;

/** Four workers in memory, with three replicas per partition and no keys. */
export async function measureIdle(results: Results, directory: string, seconds: number) {
  for (const partitions of PARTITIONS) {
    results.figures.push(...(await measureOne({ partitions, directory }, seconds)));
  }
}

async function measureOne(of: { partitions: number; directory: string }, seconds: number) {
  const startedAtMs = performance.now();
  await using cluster = await PartitionedCluster.start({ ...FOUR_WORKERS, ...of, durable: false });
  const startMs = performance.now() - startedAtMs;
  await Bun.sleep(REST_MS);
  const nodes = [cluster.controller, ...cluster.addresses];
  const before = await Promise.all(nodes.map((node) => Metrics.of(node)));
  const sinceMs = performance.now();
  await Bun.sleep(seconds * 1000);
  const after = await Promise.all(nodes.map((node) => Metrics.of(node)));
  const elapsed = (performance.now() - sinceMs) / 1000;
  const rises = (name: string) =>
    after.map((metrics, at) => (metrics.sum(name) - (before[at]?.sum(name) ?? 0)) / elapsed);
  const [controllerCpu = 0, ...workerCpus] = rises("process_cpu_seconds_total");
  const [heartbeats = 0] = rises("kvnode_heartbeats_total");
  const memory = after.map((metrics) => metrics.max("process_resident_memory_bytes") / MEBIBYTE);
  const [controllerMemory = 0, ...workerMemories] = memory;
  console.error(`${of.partitions} partitions: idle for ${seconds} s`);
  const figure = inPart(`idle, ${of.partitions} partitions × ${FOUR_WORKERS.replicas}`);
  const fine = { digits: 2 };
  return [
    figure("time until all partitions are served", startMs / 1000, "s", fine),
    figure("CPU of the busiest worker", 100 * Math.max(...workerCpus), "% of a core", fine),
    figure("CPU of the controller", 100 * controllerCpu, "% of a core", fine),
    figure("memory of the largest worker", Math.max(...workerMemories), "MiB"),
    figure("memory of the controller", controllerMemory, "MiB"),
    figure("heartbeats", heartbeats, "/s", fine),
  ];
}
