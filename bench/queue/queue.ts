/** `npm run bench:queue`: BullMQ through failovers, on kvnode and on Redis with Sentinel. */
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createSeededRandom } from "../../test/support/seeded-random.ts";
import { nodeCommand } from "../cluster/node-process.ts";
import { BenchError } from "../runner/bench-error.ts";
import { defineBenchmark } from "../runner/benchmark.ts";
import { describeEnvironment } from "../runner/environment.ts";
import { common, flag, integer, integers, names } from "../runner/options.ts";
import { LOCK_MS } from "./application.ts";
import { runExperiment } from "./experiment.ts";
import { startKvnodeStore } from "./kvnode-store.ts";
import { type Findings, toReport } from "./report.ts";
import { startSentinelStore } from "./sentinel-store.ts";

const STORES = {
  kvnode: { title: "kvnode", start: startKvnodeStore },
  redis: { title: "Redis with Sentinel", start: startSentinelStore },
};
const STEADY_MS = 2_000;

export const queue = defineBenchmark({
  command: "bench:queue",
  about:
    "Kills the leader repeatedly while BullMQ runs jobs, on kvnode and on Redis with Sentinel, " +
    "with and without delayed replication. Counts lost jobs, repeated jobs and the time without " +
    "service. All cases run at the same time, for about five minutes.",
  options: {
    systems: names("--systems <list>", "systems to compare", ["kvnode", "redis"] as const),
    kills: integer("--kills <count>", "kills per case", [1, 1_000], [20, 2]),
    delays: integers("--delays <list>", "ms between nodes, each way", [0, 100], ["0,20"]),
    rate: integer("--rate <count>", "jobs per second in each case", [1, 5_000], [50]),
    timeoutMs: integer("--timeout <ms>", "failure detection time", [1_000, 10_000], [2_000]),
    seed: common.seed("random seed for the times of the kills"),
    quick: flag("--quick", "use two kills"),
    out: common.out("output directory", "bench/out/queue"),
  },
  exitsOnSignal: true,
  check({ systems }) {
    if (!systems.includes("redis") || Bun.which("redis-sentinel")) return;
    throw new BenchError("Install redis-server and redis-sentinel, or use --systems kvnode.");
  },
  begin: (): Findings => ({
    environment: describeEnvironment(nodeCommand().name),
    cases: [],
    errors: [],
  }),
  async measure(found, options, bench) {
    const { systems, delays, kills, rate, timeoutMs, seed } = options;
    await using stack = new AsyncDisposableStack();
    const cases = [];
    // One store starts after another, so that none of them has an election because of the others.
    for (const system of systems) {
      const { title, start } = STORES[system];
      for (const delayMs of delays) {
        const directory = await bench.makeDirectory(tmpdir());
        const logDirectory = join(bench.logDirectory, `${system}-${delayMs}ms`);
        const store = stack.use(await start({ directory, logDirectory, timeoutMs, delayMs }));
        found.environment.set(title, store.description);
        cases.push({ system: title, delayMs, store });
      }
    }
    const measured = cases.map(async ({ store, ...each }, index) => {
      const name = `${each.system}, ${each.delayMs} ms delay`;
      let done = 0;
      const onRecovery = () => console.error(`${name}: recovered from kill ${++done} of ${kills}`);
      const random = createSeededRandom(seed + index);
      const plan = { kills, rate, steadyMs: STEADY_MS, lockMs: LOCK_MS, random, onRecovery };
      try {
        return [{ ...each, ...(await runExperiment(store, plan)) }];
      } catch (error) {
        if (!(error instanceof BenchError)) throw error;
        found.errors.push(`${name} failed: ${error.message}`);
        return [];
      }
    });
    found.cases.push(...(await Promise.all(measured)).flat());
  },
  report: toReport,
});
