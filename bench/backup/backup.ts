/** `npm run bench:backup`: measures how a running backup affects write throughput. */
import { nodeCommand } from "../cluster/processes.ts";
import { BenchError } from "../runner/bench-error.ts";
import { inPart } from "../runner/figures.ts";
import { common, flag, integer } from "../runner/options.ts";
import { defineSuite, ratioFigure } from "../runner/report.ts";
import type { Deployment, DeployOptions } from "../systems/deployment.ts";
import { startKvnode, startPartitioned } from "../systems/kvnode.ts";

const STORES: Record<string, (at: DeployOptions) => Promise<Deployment>> = {
  "six-node group": startKvnode,
  "four workers": (at) => startPartitioned({ ...at, workers: 4, durable: false }),
};
const WRITES = { workload: "writes", connections: 20, keys: 10_000, valueBytes: 100 } as const;

export const backup = defineSuite({
  command: "bench:backup",
  about:
    "Fills a group and a partitioned cluster, both in memory, and measures writes with and " +
    "without a running `kvnode backup`. Takes up to twenty minutes.",
  options: {
    keys: integer("--keys <count>", "keys in the store", [1, 1e7], [1_000_000]),
    rounds: common.rounds("backups per store", 3, 1),
    seconds: common.seconds("duration of each load without a backup", 10, 5),
    quick: flag("--quick", "take one backup per store"),
    out: common.out("output directory", "bench/out/backup"),
  },
  async measure(session, { keys, rounds, seconds }) {
    for (const [store, start] of Object.entries(STORES)) {
      await using deployment = await session.deploy(store, start);
      const [node] = (await deployment.connect(WRITES)).targets;
      const task = () => runBackup(`http://${node?.hostname}:${node?.port}`, session.signal);
      const plain = { system: "no backup", deployment, point: WRITES };
      await session.fill({ ...plain, point: { ...WRITES, keys } });
      const cases = [plain, { ...plain, system: "backup", baseline: plain.system, task }];
      await session.rounds(store, cases, { rounds, seconds, warmUpSeconds: seconds });
    }
  },
  analyze: (series) => ({
    figures: series
      .filter(({ system }) => system === "backup")
      .flatMap((each) => [
        ...ratioFigure(each, "perSecond"),
        inPart(each.part)("backup duration", each.median("seconds"), "s", { digits: 1 }),
      ]),
  }),
});

/** Runs `kvnode backup` and discards its output. */
async function runBackup(node: string, signal: AbortSignal): Promise<void> {
  const command = [...nodeCommand().words, "backup", "-", "--node", node];
  const child = Bun.spawn(command, { stdio: ["ignore", "ignore", "pipe"], signal });
  const errors = await child.stderr.text();
  if ((await child.exited) !== 0) throw new BenchError(errors);
}
