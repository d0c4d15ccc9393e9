/** The options of `bench:peers`, the points that they select, and the project's targets. */
import type { Figure } from "../runner/figures.ts";
import { type Chosen, common, flag, integer, integers, names } from "../runner/options.ts";
import type { Measure } from "../runner/samples.ts";
import type { Case, Rounds } from "../runner/session.ts";
import { SYSTEM_NAMES, type SystemName } from "../systems/systems.ts";
import { DEFAULTS, WORKLOAD_NAMES, WORKLOADS, writesOfSize } from "../workloads.ts";

const BASE_CONNECTIONS = [20, 100];

export const OPTIONS = {
  /** `cold`: new processes. `warm`: everything else. `redis`: only the workloads, in memory. */
  only: common.only(["cold", "warm", "redis"] as const),
  packages: flag("--packages", "print the commands that install missing packages, and exit"),
  systems: names("--systems <list>", "systems to compare", SYSTEM_NAMES),
  loads: names("--loads <list>", "workloads", WORKLOAD_NAMES, ["writes", "ttl-writes", "reads"]),
  followers: integer("--followers <count>", "followers; half are the quorum", [1, 30], [5]),
  keys: integer("--keys <count>", "keys per workload", [1, 1e6], [DEFAULTS.keys]),
  quorums: integers("--quorums <list>", "write quorums", [1, 30], ["1,3,5", "3"]),
  connections: integers(
    "--connections <list>",
    "connection counts; the workloads use 20 and 100 if listed, and otherwise the lowest",
    [1, 2_000],
    ["1,20,100,400", "20,100"],
  ),
  values: integers("--values <list>", "value sizes in bytes", [1, 1e6], ["100,1024,65536", "100"]),
  rounds: common.rounds("rounds of the workloads", 11, 2),
  axisRounds: integer("--axis-rounds <count>", "rounds of everything else", [1, 100], [2, 1]),
  seconds: common.seconds("duration of each load", 1),
  warmUpSeconds: common.warmUpSeconds("load on each kvnode group before the first round", 45, 4),
  coldRounds: integer("--cold-rounds <count>", "new groups per cold result", [1, 100], [3, 1]),
  coldWarmUpSeconds: integer(
    "--cold-warm-up-seconds <count>",
    "load on the warm group that new groups are compared with",
    [1, 600],
    [30, 6],
  ),
  nodeWarmUpSeconds: integer(
    "--node-warm-up-seconds <count>",
    "also measure cold starts with this WARM_UP; 0 skips them",
    [0, 60],
    [45, 0],
  ),
  memoryKeys: integer("--memory-keys <count>", "for memory per key; 0 skips", [0, 1e7], [1e6, 1e5]),
  quick: flag("--quick", "use fewer workloads, rounds and keys (about five minutes)"),
  disk: common.disk(),
  out: common.out("output directory", "bench/out/peers"),
};

export type PeersOptions = Chosen<typeof OPTIONS>;

interface Part extends Omit<Rounds, "seconds"> {
  readonly part: string;
  readonly points: readonly Pick<Case, "point" | "label">[];
}

export function baseConnections(connections: readonly number[]): readonly number[] {
  const base = connections.filter((each) => BASE_CONNECTIONS.includes(each));
  return base.length > 0 ? base : connections.slice(0, 1);
}

/** The full matrix would take many hours, so the parts after the first vary one setting each. */
export function partsOf(options: PeersOptions): Part[] {
  const { loads, keys, rounds, warmUpSeconds } = options;
  const base = baseConnections(options.connections);
  const points = loads.flatMap((workload) => {
    const own = "keys" in WORKLOADS[workload] ? {} : { keys };
    return base.map((connections) => ({ point: { workload, connections, ...own } }));
  });
  const workloads = { part: "workloads", points, rounds, warmUpSeconds };
  if (!options.only.includes("warm") || !loads.includes("writes")) return [workloads];
  const writes = { workload: "writes", connections: base[0] ?? 1, keys } as const;
  const axis = (part: string, all: readonly number[], toPoint: (at: number) => Case["point"]) => {
    const along = all.map((at) => ({ label: String(at), point: toPoint(at) }));
    return { part, points: along, rounds: options.axisRounds };
  };
  const quorums = options.quorums.filter((quorum) => quorum <= options.followers);
  return [
    workloads,
    axis("throughput", options.connections, (connections) => ({ ...writes, connections })),
    axis("quorum", quorums, (quorum) => ({ ...writes, quorum })),
    axis("values", options.values, (bytes) => writesOfSize(bytes, writes.connections)),
  ];
}

type Target = [SystemName, point: string, Measure, Pick<Figure, "atLeast" | "atMost">];

/** Ratios to each system's baseline. A missed target is reported but does not fail the command. */
export const TARGETS: readonly Target[] = [
  ["kvnode-resp", "writes, 20 connections", "perSecond", { atLeast: 1.5 }],
  ["kvnode-resp", "writes, 100 connections", "perSecond", { atLeast: 1.8 }],
  ["kvnode-memory", "writes, 20 connections", "perSecond", { atLeast: 1 }],
  ["kvnode-memory", "writes, 100 connections", "perSecond", { atLeast: 1.2 }],
  ["kvnode-resp", "reads, 20 connections", "perSecond", { atLeast: 0.9 }],
  ["kvnode-resp", "reads, 100 connections", "perSecond", { atLeast: 0.9 }],
  ["kvnode-resp", "writes, 20 connections", "p99Ms", { atMost: 1 }],
  ["kvnode-resp", "writes, 100 connections", "p99Ms", { atMost: 1 }],
  ["kvnode-disk", "writes, 20 connections", "perSecond", { atLeast: 2.5 }],
  ["kvnode-disk", "writes, 100 connections", "perSecond", { atLeast: 3 }],
  ["kvnode-disk", "conditional, 20 connections", "perSecond", { atLeast: 1 }],
  ["kvnode-disk", "conditional, 100 connections", "perSecond", { atLeast: 1 }],
];
