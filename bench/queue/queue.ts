/** `npm run bench:queue`: job queues through failovers, on kvnode and on Redis with Sentinel. */
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createSeededRandom } from "#playground/simulation/seeded-random.ts";
import { succeeds } from "../../test/support/runner/needs.ts";
import { DelayingProxy } from "../cluster/delaying-proxy.ts";
import { nodeCommand } from "../cluster/processes.ts";
import { BenchError } from "../runner/bench-error.ts";
import { defineBenchmark } from "../runner/benchmark.ts";
import { describeEnvironment } from "../runner/environment.ts";
import { common, flag, integer, integers, names } from "../runner/options.ts";
import { PYTHON } from "./application.ts";
import { runExperiment } from "./experiment.ts";
import { startKvnodeStore } from "./kvnode-store.ts";
import { type Findings, titleOf, toReport } from "./report.ts";
import { startSentinelStore } from "./sentinel-store.ts";
import type { Fault, StoreOptions } from "./store.ts";

const STORES = {
  kvnode: { title: "kvnode, clients at a surviving node", start: startKvnodeStore },
  "kvnode-sentinel": {
    title: "kvnode, Sentinel clients",
    start: (options: StoreOptions) => startKvnodeStore(options, "sentinel"),
  },
  redis: { title: "Redis with Sentinel", start: startSentinelStore },
};
const SYSTEMS = ["kvnode", "kvnode-sentinel", "redis"] as const;

export const queue = defineBenchmark({
  command: "bench:queue",
  about:
    "Kills and freezes the leader while BullMQ, Celery and RQ run jobs, on kvnode and on Redis " +
    "with Sentinel. Counts lost jobs, repeated jobs, errors and workers that exit. All systems " +
    "run at the same time, for about six minutes.",
  options: {
    systems: names("--systems <list>", "systems to compare", SYSTEMS),
    libraries: names("--libraries <list>", "queues to run", ["bullmq", "celery", "rq"] as const),
    kills: integer("--kills <count>", "kills per system", [1, 1_000], [20, 2]),
    freezes: integer("--freezes <count>", "freezes per system", [0, 1_000], [5, 1]),
    delays: integers("--delays <list>", "ms between nodes, each way", [0, 100], ["0"]),
    rate: integer("--rate <count>", "jobs per second for each library", [1, 5_000], [5]),
    timeoutMs: integer("--timeout <ms>", "failure detection time", [1_000, 10_000], [2_000]),
    seed: common.seed("random seed for the times of the faults"),
    quick: flag("--quick", "use two kills and one freeze"),
    out: common.out("output directory", "bench/out/queue"),
  },
  exitsOnSignal: true,
  check({ systems, libraries }) {
    if (systems.includes("redis") && !Bun.which("redis-server")) {
      throw new BenchError("Install redis-server, or use --systems kvnode,kvnode-sentinel.");
    }
    for (const library of libraries) {
      if (library === "bullmq" || succeeds(PYTHON, "-c", `import redis, ${library}`)) continue;
      throw new BenchError(
        `Install redis and ${library} for python3 or TEST_PYTHON, or use --libraries bullmq.`,
      );
    }
  },
  begin: (): Findings => ({
    environment: describeEnvironment(nodeCommand().name),
    cases: [],
    errors: [],
  }),
  async measure(found, options, bench) {
    const { systems, libraries, kills, freezes, delays, rate, timeoutMs, seed } = options;
    const faults = new Array<Fault>(kills + freezes).fill("kill").fill("freeze", kills);
    await using stack = new AsyncDisposableStack();
    const cases = [];
    // One store starts after another, so that none of them has an election because of the others.
    for (const system of systems) {
      const { title, start } = STORES[system];
      for (const delayMs of delays) {
        const directory = await bench.makeDirectory(tmpdir());
        const logDirectory = join(bench.logDirectory, `${system}-${delayMs}ms`);
        const proxy = delayMs > 0 ? stack.use(new DelayingProxy(delayMs)) : undefined;
        const store = stack.use(await start({ directory, logDirectory, timeoutMs, proxy }));
        found.environment.set(title, store.description);
        cases.push({ system: title, delayMs, isStrict: system === "kvnode", store });
      }
    }
    const measured = cases.map(async ({ store, ...each }, index) => {
      const name = titleOf(each);
      let done = 0;
      const onRecovery = (fault: Fault) =>
        console.error(`${name}: recovered from a ${fault} (${++done} of ${faults.length})`);
      const random = createSeededRandom(seed + index);
      const plan = { libraries, faults, rate, random, onRecovery };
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
