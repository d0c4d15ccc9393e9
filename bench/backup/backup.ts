/** `npm run bench:backup`: measures backups and archives. */
import { median } from "simple-statistics";
import { runCommand } from "../cluster/command.ts";
import { inPart } from "../runner/figures.ts";
import { common, flag, ignored, integer, names } from "../runner/options.ts";
import { defineSuite } from "../runner/report.ts";
import type { Session } from "../runner/session.ts";
import type { Deployment, DeployOptions } from "../systems/deployment.ts";
import { startKvnode, startPartitioned } from "../systems/kvnode.ts";
import { measureCommands, measureLeader, type Options } from "./archive.ts";

const STORES: Record<string, (at: DeployOptions) => Promise<Deployment>> = {
  "six-node group": startKvnode,
  "four workers": (at) => startPartitioned({ ...at, workers: 4, durable: false }),
};
const WRITES = { workload: "writes", connections: 20, keys: 10_000, valueBytes: 100 } as const;

export const backup = defineSuite({
  command: "bench:backup",
  about:
    "Fills a group and a partitioned cluster, both in memory, and times `kvnode backup` while " +
    "they are idle. Then measures the commands on an archive, and what it costs the leader. " +
    "`bench:latency` measures what clients notice. Takes up to fifteen minutes.",
  options: {
    only: names("--only <list>", "parts to run", ["backup", "archive", "followed"] as const),
    keys: integer("--keys <count>", "keys in the store", [1, 1e7], [1_000_000]),
    rounds: common.rounds("backups per store", 3, 1),
    seconds: ignored("--seconds <count>"),
    quick: flag("--quick", "take one backup per store"),
    out: common.out("output directory", "bench/out/backup"),
  },
  async measure(session, options) {
    if (options.only.includes("backup")) await measureBackups(session, options);
    if (options.only.includes("archive")) await measureCommands(session, options);
    if (options.only.includes("followed")) await measureLeader(session, options);
  },
});

async function measureBackups(session: Session, { keys, rounds }: Options): Promise<void> {
  for (const [store, start] of Object.entries(STORES)) {
    await using deployment = await session.deploy(store, start);
    const [node] = (await deployment.connect(WRITES)).targets;
    await session.fill({ system: store, deployment, point: { ...WRITES, keys } });
    const line = `backup - --node http://${node?.hostname}:${node?.port}`;
    const seconds: number[] = [];
    while (seconds.length < rounds) seconds.push((await runCommand(line, session)).seconds);
    const figure = inPart(store)("backup duration", median(seconds), "s", { digits: 1 });
    session.results.figures.push(figure);
  }
}
