/** `npm run bench:handover`: the pauses of cluster clients, on a group and on Redis Cluster. */
import { mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { median } from "simple-statistics";
import { hasReference } from "../../test/support/processes/references.ts";
import { nodeCommand } from "../cluster/processes.ts";
import { BenchError } from "../runner/bench-error.ts";
import { defineBenchmark } from "../runner/benchmark.ts";
import { describeEnvironment } from "../runner/environment.ts";
import { asIs, common, flag, names, optional } from "../runner/options.ts";
import { factLines, markdownTable, type Side, terminalTable } from "../runner/tables.ts";
import { BASELINE, type Shard, startGroup, startRedis } from "./shards.ts";
import { COMMANDS, Writer } from "./writers.ts";

/** A client may notice a change late, so the writes of this time after it count too. */
const AFTERMATH_MS = 1_000;
const CLIENTS = Object.keys(COMMANDS) as (keyof typeof COMMANDS)[];

interface Sample {
  readonly client: string;
  readonly change: string;
  readonly pauseMs: number;
  readonly errors: readonly string[];
}

export const handover = defineBenchmark({
  command: "bench:handover",
  about:
    "Measures how long cluster clients pause when a group hands its leadership over, and when a " +
    "Redis Cluster does. Takes about two minutes.",
  options: {
    clients: names("--clients <list>", "clients to run", CLIENTS),
    also: optional("--also <file>", "a writer of your own; see bench/handover/writers.ts", asIs),
    rounds: common.rounds("handovers of each kind", 10, 1),
    quick: flag("--quick", "run one round"),
    out: common.out("output directory", "bench/out/handover"),
  },
  exitsOnSignal: true,
  begin: () => ({ environment: describeEnvironment(nodeCommand().name), samples: [] as Sample[] }),
  async measure({ samples }, { clients, also, rounds }, bench) {
    if (!hasReference()) throw new BenchError("Install Redis 7.4, or name it in TEST_REDIS_7.");
    const root = await bench.makeDirectory(tmpdir());
    const directory = () => mkdtempSync(join(root, "node-"));
    const commands = new Map<string, string[]>(clients.map((name) => [name, COMMANDS[name]]));
    if (also !== undefined) commands.set(also, [also]);
    await using open = new AsyncDisposableStack();
    const shards: Shard[] = [await startRedis(open, directory), await startGroup(open, directory)];
    for (let round = 1; round <= rounds; round++) {
      for (const shard of shards) samples.push(...(await runChanges(shard, commands)));
      console.error(`Round ${round} of ${rounds}`);
    }
  },
  report({ environment, samples }) {
    if (samples.length === 0) return undefined;
    const head = ["client", "change", "median ms", "longest ms", "relative to Redis", "errors"];
    const sides = head.map((_, column): Side => (column < 2 ? "left" : "right"));
    const rows = [...Map.groupBy(samples, ({ client }) => client).values()].flatMap(rowsOf);
    const parts = [["# Handovers"], factLines(environment), markdownTable(head, rows, sides)];
    const pauses = samples.map((it) => [it.client, it.change, it.pauseMs, it.errors.join("; ")]);
    return {
      csv: { pauses: [["client", "change", "ms", "errors"], ...pauses] },
      summary: () => `${parts.map((lines) => lines.join("\n")).join("\n\n")}\n`,
      text: terminalTable(head, rows, sides),
    };
  },
});

async function runChanges(shard: Shard, commands: Map<string, string[]>): Promise<Sample[]> {
  const samples: Sample[] = [];
  for (const [change, run] of Object.entries(shard.changes)) {
    // Each change gets new clients, because phpredis 5.3 crashes at Redis's third failover.
    using open = new DisposableStack();
    const writers = [...commands].map((each) => open.use(new Writer(...each, shard.ports)));
    for (const writer of writers) await writer.untilWritten(Date.now(), `before ${change}`);
    const sinceMs = Date.now();
    await run();
    // Sleep instead of polling, which would compete with the clients.
    await Bun.sleep(AFTERMATH_MS);
    const untilMs = Date.now();
    for (const writer of writers) {
      await writer.untilWritten(untilMs, `after ${change}`);
      samples.push({ client: writer.name, change, ...writer.pauseSince(sinceMs) });
    }
    await shard.repair?.();
  }
  return samples;
}

/** The rows of one client. The ratio is that of the medians. */
function rowsOf(samples: readonly Sample[]): string[][] {
  const changes = Map.groupBy(samples, ({ change }) => change);
  const pausesOf = (change: string) => changes.get(change)?.map(({ pauseMs }) => pauseMs) ?? [];
  return Array.from(changes, ([change, all]) => [
    all[0]?.client ?? "",
    change,
    median(pausesOf(change)).toFixed(0),
    Math.max(...pausesOf(change)).toFixed(0),
    (median(pausesOf(change)) / median(pausesOf(BASELINE))).toFixed(1),
    `${all.flatMap(({ errors }) => errors).length}`,
  ]);
}
