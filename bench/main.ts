/** The entry point of the npm scripts, as in `bun bench/main.ts disk --quick`. */
import type { Runnable } from "./runner/benchmark.ts";

const BENCHMARKS: Record<string, () => Promise<Runnable<unknown>>> = {
  backlog: async () => (await import("./backlog/backlog.ts")).backlog,
  backup: async () => (await import("./backup/backup.ts")).backup,
  cache: async () => (await import("./cache/cache.ts")).cache,
  collections: async () => (await import("./collections/collections.ts")).collections,
  disk: async () => (await import("./disk/disk.ts")).disk,
  durability: async () => (await import("./durability/durability.ts")).durability,
  growth: async () => (await import("./growth/growth.ts")).growth,
  guard: async () => (await import("./guard/guard.ts")).guard,
  handover: async () => (await import("./handover/handover.ts")).handover,
  latency: async () => (await import("./latency/latency.ts")).latency,
  limit: async () => (await import("./peers/peers.ts")).limit,
  partitioned: async () => (await import("./partitioned/partitioned.ts")).partitioned,
  peers: async () => (await import("./peers/peers.ts")).peers,
  queue: async () => (await import("./queue/queue.ts")).queue,
  quorum: async () => (await import("./quorum/quorum.ts")).quorum,
  remote: async () => (await import("./remote/remote.ts")).remote,
  soak: async () => (await import("./soak/soak.ts")).soak,
  watchers: async () => (await import("./watchers/watchers.ts")).watchers,
};

const [name = "", ...args] = process.argv.slice(2);
const load = BENCHMARKS[name];
if (load === undefined) {
  throw new Error(`Unknown benchmark "${name}"; use one of: ${Object.keys(BENCHMARKS).join(", ")}`);
}
process.exitCode = await (await load()).run(args);
