/** `npm run bench:partitioned`: measures failover, rebalancing and throughput of a cluster. */
import { inPart } from "../runner/figures.ts";
import { type Chosen, common, extent, flag, integer } from "../runner/options.ts";
import { defineSuite, failuresOf, plotSeries } from "../runner/report.ts";
import { toRows } from "../runner/samples.ts";
import type { Session } from "../runner/session.ts";
import { startPartitioned } from "../systems/kvnode.ts";
import { measureAway } from "./away.ts";
import { clusterCases, groupCases } from "./cases.ts";
import {
  type FailoverCase,
  type FailoverRound,
  measureFailover,
  reportFailovers,
} from "./failover.ts";
import { measureIdle } from "./idle.ts";
import { measureClusterPauses, measureGroupPauses } from "./pauses.ts";
import { measureRebalance } from "./rebalance.ts";

const PARTS = [
  "failover",
  "auto-failover",
  "group-pauses",
  "cluster-pauses",
  "rebalance",
  "throughput",
  "forwarding",
  "away",
  "idle",
] as const;

const OPTIONS = {
  only: common.only(PARTS),
  keys: integer("--keys <count>", "keys for the part away", [1_000, 1e7], [1_000_000, 50_000]),
  joinKeys: extent(100_000, 10_000),
  rounds: common.rounds("workers to kill with default heartbeats", 3, 1),
  shortRounds: integer(
    "--short-rounds <count>",
    "workers to kill with fast heartbeats",
    [1, 100],
    [5, 1],
  ),
  /** The same two counts for the leaders of a single group. */
  groupRounds: extent(2, 0),
  groupShortRounds: extent(3, 1),
  kills: integer("--kills <count>", "kills for each of the pause parts", [1, 1_000], [100, 3]),
  connections: extent([20, 100], [100]),
  seconds: common.seconds("duration of each load", 3, 1),
  pairs: extent(2, 1),
  awaySeconds: integer("--away-seconds <count>", "how long a worker is down", [1, 600], [30, 10]),
  idleSeconds: integer("--idle-seconds <count>", "how long a cluster is idle", [1, 600], [30, 5]),
  quick: flag("--quick", "use fewer rounds, keys and seconds (about two minutes)"),
  disk: common.disk(),
  out: common.out("output directory", "bench/out/partitioned"),
};

type Options = Chosen<typeof OPTIONS>;

export const partitioned = defineSuite({
  command: "bench:partitioned",
  about:
    "Measures a partitioned cluster: killed primaries, a worker that joins, direct and " +
    "forwarded requests, a worker that returns, and an idle cluster. Takes about twenty minutes.",
  options: OPTIONS,
  exitsOnSignal: true,
  async measure(session, options) {
    const { results } = session;
    const failovers: FailoverRound[][] = [];
    const kill = async (cases: readonly FailoverCase[], directory: string) => {
      for (const each of cases) failovers.push(await measureFailover(directory, each));
    };
    const parts: Record<(typeof PARTS)[number], (directory: string) => Promise<void>> = {
      failover: (directory) => kill(clusterCases(options), directory),
      "auto-failover": (directory) => kill(groupCases(options), directory),
      "group-pauses": (directory) => measureGroupPauses(session, directory, options.kills),
      "cluster-pauses": (directory) => measureClusterPauses(session, directory, options.kills),
      rebalance: (directory) => measureRebalance(results, directory, options.joinKeys),
      throughput: () => measureThroughput(session, options),
      forwarding: () => measureForwarding(session, options),
      away: (directory) => measureAway(results, directory, options),
      idle: (directory) => measureIdle(results, directory, options.idleSeconds),
    };
    try {
      for (const part of options.only) await parts[part](await session.makeDirectory());
    } finally {
      reportFailovers(results, failovers);
    }
  },
  analyze(series) {
    const own = series.filter(({ part }) => part === "throughput");
    const failed = inPart("throughput and forwarding")("failed requests", failuresOf(series));
    return {
      figures: series.length > 0 ? [failed] : [],
      csv: { throughput: toRows(own.flatMap(({ samples }) => samples)) },
      plots: [
        plotSeries(own, { name: "throughput", title: "Write throughput by number of workers" }),
      ],
    };
  },
});

/** Sends writes to each key's primary ("direct") and to all workers in turn ("any"). */
async function measureThroughput(session: Session, options: Options): Promise<void> {
  for (const storage of ["memory", "disk"]) {
    for (const workers of [1, 2, 4]) {
      const shape = { workers, durable: storage === "disk" };
      await using deployment = await session.deploy(`${storage}, workers: ${workers}`, (at) =>
        startPartitioned({ ...at, ...shape }),
      );
      const cases = options.connections.flatMap((connections) =>
        (["direct", "any"] as const).map((route) => ({
          deployment,
          system: `${storage}, ${route}`,
          baseline: route === "any" ? `${storage}, direct` : undefined,
          label: `workers: ${workers}, connections: ${connections}`,
          point: { workload: "writes", connections, route } as const,
        })),
      );
      await session.rounds("throughput", cases, { ...options, rounds: 1, warmUpSeconds: 2 });
    }
  }
}

/** With one connection, no request waits for a CPU, so the difference is the forwarding itself. */
async function measureForwarding(session: Session, { pairs, seconds }: Options): Promise<void> {
  await using deployment = await session.deploy("forwarding", (at) =>
    startPartitioned({ ...at, workers: 4, durable: false }),
  );
  const cases = (["writes", "reads"] as const).flatMap((workload) =>
    [1, 20].flatMap((connections) =>
      (["direct", "forwarded"] as const).map((route) => ({
        deployment,
        system: route,
        baseline: route === "direct" ? undefined : "direct",
        point: { workload, connections, route },
      })),
    ),
  );
  await session.rounds("forwarding", cases, { rounds: pairs, seconds, warmUpSeconds: 4 * seconds });
}
