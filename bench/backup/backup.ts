/** `npm run bench:backup`: measures how long a backup takes. */
import { median } from "simple-statistics";
import { runCommand } from "../cluster/command.ts";
import { inPart } from "../runner/figures.ts";
import { common, flag, ignored, integer } from "../runner/options.ts";
import { defineSuite } from "../runner/report.ts";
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
    "Fills a group and a partitioned cluster, both in memory, and times `kvnode backup` while " +
    "they are idle. `bench:latency` measures what clients notice. Takes up to ten minutes.",
  options: {
    keys: integer("--keys <count>", "keys in the store", [1, 1e7], [1_000_000]),
    rounds: common.rounds("backups per store", 3, 1),
    seconds: ignored("--seconds <count>"),
    quick: flag("--quick", "take one backup per store"),
    out: common.out("output directory", "bench/out/backup"),
  },
  async measure(session, { keys, rounds }) {
    for (const [store, start] of Object.entries(STORES)) {
      await using deployment = await session.deploy(store, start);
      const [node] = (await deployment.connect(WRITES)).targets;
      await session.fill({ system: store, deployment, point: { ...WRITES, keys } });
      const seconds: number[] = [];
      while (seconds.length < rounds) {
        const startedAtMs = performance.now();
        await runCommand(`backup - --node http://${node?.hostname}:${node?.port}`, session);
        seconds.push((performance.now() - startedAtMs) / 1000);
      }
      const figure = inPart(store)("backup duration", median(seconds), "s", { digits: 1 });
      session.results.figures.push(figure);
    }
  },
});
