/** `npm run bench:backlog`: job queues with a large backlog, on kvnode and on Redis. */

import { tmpdir } from "node:os";
import { join } from "node:path";
import { nodeCommand } from "../cluster/processes.ts";
import { BenchError } from "../runner/bench-error.ts";
import { defineBenchmark } from "../runner/benchmark.ts";
import { describeEnvironment } from "../runner/environment.ts";
import { common, flag, integer, names } from "../runner/options.ts";
import { factLines, markdownTable, terminalTable } from "../runner/tables.ts";
import { startRedis } from "../systems/redis.ts";
import { LIBRARIES, onKvnode } from "./day.ts";
import type { Scenario } from "./step.ts";

const SIDES = ["left", "left", "right", "right"] as const;

export const backlog = defineBenchmark({
  command: "bench:backlog",
  about:
    "Lets jobs pile up in BullMQ, RQ and Sidekiq, inspects and removes some, and empties the " +
    "queues. Times each step once on kvnode and on Redis. Takes up to ten minutes.",
  options: {
    systems: names("--systems <list>", "systems to compare", ["kvnode", "redis"] as const),
    libraries: names("--libraries <list>", "queues to run", ["bullmq", "rq", "sidekiq"] as const),
    jobs: integer("--jobs <count>", "jobs in each backlog", [1_000, 1e7], [300_000, 3_000]),
    quick: flag("--quick", "use 3,000 jobs"),
    out: common.out("output directory", "bench/out/backlog"),
  },
  exitsOnSignal: true,
  check({ systems, libraries }) {
    if (systems.includes("redis") && !Bun.which("redis-server")) {
      throw new BenchError("Install redis-server, or use --systems kvnode.");
    }
    for (const { isInstalled, needs } of libraries.map((name) => LIBRARIES[name])) {
      if (!isInstalled()) throw new BenchError(`Install ${needs}, or use --libraries bullmq.`);
    }
  },
  begin: () => ({
    environment: describeEnvironment(nodeCommand().name),
    times: [] as { library: string; name: string; system: string; ms: number }[],
    errors: [] as string[],
  }),
  async measure({ environment, times, errors }, { systems, libraries, jobs }, bench) {
    async function* onRedis(scenario: Scenario, jobs: number, logDirectory: string) {
      const directory = await bench.makeDirectory(tmpdir());
      await using redis = await startRedis({ directory, logDirectory, followers: 2, quorum: 0 });
      environment.set("redis", redis.description);
      const point = { workload: "writes", connections: 1, keys: 1, valueBytes: 1 } as const;
      yield* scenario((await redis.connect(point)).targets[0]?.port ?? 0, jobs);
    }
    environment.set("kvnode", "three nodes in memory, WRITE_QUORUM=1, clients at the leader");
    for (const { title: library, scenario } of libraries.map((name) => LIBRARIES[name])) {
      for (const system of systems) {
        const logDirectory = join(bench.logDirectory, `${library}-${system}`);
        const steps = (system === "redis" ? onRedis : onKvnode)(scenario, jobs, logDirectory);
        try {
          for await (const { name, ms, seen, expected } of steps) {
            if (!Bun.deepEquals(seen, expected)) {
              throw new BenchError(`"${name}" ended with ${seen} instead of ${expected}.`);
            }
            console.error(`${library} on ${system}: ${name}: ${formatTime(ms)}`);
            times.push({ library, name, system, ms });
          }
        } catch (error) {
          errors.push(`${library} failed on ${system}: ${(error as Error).message}`);
        }
      }
    }
  },
  report({ environment, times, errors }, { systems }) {
    const head = ["library", "step", ...systems];
    const steps = Map.groupBy(times, ({ library, name }) => `${library}\n${name}`);
    const rows = Array.from(steps, ([step, all]) => [
      ...step.split("\n"),
      ...systems.map((name) => formatTime(all.find(({ system }) => system === name)?.ms)),
    ]);
    const measured = times.map((each) => [
      each.library,
      each.name,
      each.system,
      each.ms.toFixed(1),
    ]);
    const parts = [
      ["# A day with a backlog"],
      factLines(environment),
      markdownTable(head, rows, SIDES),
    ];
    return {
      csv: { steps: [["library", "step", "system", "ms"], ...measured] },
      summary: () => `${[...parts.map((lines) => lines.join("\n")), ...errors].join("\n\n")}\n`,
      text: terminalTable(head, rows, SIDES),
      errorText: errors.join("\n"),
      failed: errors.length > 0,
    };
  },
});

function formatTime(ms: number | undefined): string {
  if (ms === undefined) return "–";
  return ms < 1_000 ? `${ms.toFixed(ms < 10 ? 1 : 0)} ms` : `${(ms / 1_000).toFixed(1)} s`;
}
