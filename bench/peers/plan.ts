/**
 * What is measured, in which order. The whole matrix would take hours, so it is thinned: a base
 * point (writes, quorum 3, 100 bytes, 20 and 100 connections), and from there one axis at a time.
 */
import { createSeededRandom } from "../../src/base/random.ts";
import {
  type Chosen,
  common,
  flag,
  nameList,
  numberList,
  option,
  wholeNumber,
} from "../runner/options.ts";
import { shuffled } from "../runner/shuffled.ts";
import { BESIDE_REDIS, CONTESTANTS, type Contestant, RELAYS, SYSTEMS } from "./contestants.ts";
import { REPLICAS } from "./deployments/deployment.ts";

export const LOADS = ["writes", "conditional", "reads", "spread-reads", "mix"] as const;
/**
 * Conditional writes replace the version that the last one had. Reads go to the leader, or to all
 * nodes in turn; the mix has nine reads for each write.
 */
export type Load = (typeof LOADS)[number];

export interface Point {
  readonly load: Load;
  /** Nodes beside the leader that confirm a write. */
  readonly quorum: number;
  readonly connections: number;
  readonly valueBytes: number;
}

export interface Measurement {
  readonly point: Point;
  readonly contestant: Contestant;
  /** From 0. */
  readonly round: number;
}

export const BASE = { quorum: 3, valueBytes: 100, connections: [20, 100] } as const;
/** The slow peers are measured with at most this many. */
const CONNECTIONS_OF_REPORTS_MAX = 100;

/** How long fresh processes are measured. */
export const COLD_SECONDS = 2;
const PARTS = ["cold", "warm", "redis"] as const;

export const OPTIONS = {
  only: option(
    "--only <list>",
    "of cold (fresh processes), warm (all else), redis (of warm, what is wanted beside Redis)",
    nameList(PARTS),
    { usual: PARTS, shown: "all" },
  ),
  packages: flag("--packages", "only print what installs the packages that are missing"),
  systems: option("--systems <list>", `of ${SYSTEMS.join(", ")}`, nameList(SYSTEMS), {
    usual: SYSTEMS,
    shown: "all",
  }),
  loads: option("--loads <list>", `of ${LOADS.join(", ")}`, nameList(LOADS), {
    usual: LOADS,
    quick: ["writes", "conditional", "reads"],
    shown: "all",
  }),
  quorums: option(
    "--quorums <list>",
    "nodes beside the leader that confirm a write",
    numberList(1, REPLICAS),
    { usual: [1, 3, 5], quick: [BASE.quorum] },
  ),
  connections: option("--connections <list>", "how many", numberList(1, 2_000), {
    usual: [1, 20, 100, 400],
    quick: BASE.connections,
  }),
  values: option("--values <list>", "bytes of a value", numberList(1, 1_000_000), {
    usual: [100, 1024, 65_536],
    quick: [BASE.valueBytes],
  }),
  rounds: common.rounds("of what the figures are made of", 11, 2),
  axisRounds: option("--axis-rounds <count>", "of everything else", wholeNumber(1, 100), {
    usual: 2,
    quick: 1,
  }),
  seconds: common.seconds("of each measured load", 1, 1),
  /** For those that compile while they run. */
  warmUpSeconds: option(
    "--warm-up-seconds <count>",
    "of writes before the first round, for kvnode",
    wholeNumber(1, 600),
    { usual: 30, quick: 4 },
  ),
  coldRounds: option(
    "--cold-rounds <count>",
    "fresh groups for each cold figure",
    wholeNumber(1, 100),
    { usual: 3, quick: 1 },
  ),
  coldWarmUpSeconds: option(
    "--cold-warm-up-seconds <count>",
    "of load for the group that fresh ones are compared with",
    wholeNumber(1, 600),
    { usual: 30, quick: 6 },
  ),
  nodeWarmUpSeconds: option(
    "--node-warm-up-seconds <count>",
    "WARM_UP of the nodes in further cold rows; 0 leaves them out",
    wholeNumber(0, 60),
    { usual: 45, quick: 0 },
  ),
  memoryKeys: option(
    "--memory-keys <count>",
    "for the memory of a key; 0 leaves it out",
    wholeNumber(0, 10_000_000),
    { usual: 1_000_000, quick: 100_000 },
  ),
  seed: common.seed("for the order of the rounds"),
  quick: flag("--quick", "fewer points, rounds, seconds and keys: about four minutes"),
  disk: common.disk("where the systems' disks lie"),
  out: common.out("where figures and plots go", "bench/out/peers"),
};

export type PeersOptions = Chosen<typeof OPTIONS>;

/** Every point once: base points first, then along each axis. */
export function pointsOf({ loads, quorums, connections, values }: PeersOptions): Point[] {
  const base = baseConnections(connections);
  const [few = 1] = base;
  const { quorum, valueBytes } = BASE;
  const points: Point[] = [];
  if (loads.includes("writes")) {
    const write = { load: "writes", quorum, connections: few, valueBytes } as const;
    points.push(...connections.map((each) => ({ ...write, connections: each })));
    points.push(...others(quorums, quorum).map((each) => ({ ...write, quorum: each })));
    points.push(...others(values, valueBytes).map((each) => ({ ...write, valueBytes: each })));
  }
  for (const load of loads) {
    if (load === "writes") continue;
    const asked = load === "spread-reads" || load === "mix" ? [few] : base;
    points.push(...asked.map((each) => ({ load, quorum, connections: each, valueBytes })));
  }
  return points;
}

/** `writes, quorum 3, 100 bytes, 20 connections` */
export function describePoint({ load, quorum, valueBytes, connections }: Point): string {
  const many = connections === 1 ? "connection" : "connections";
  return `${load}, quorum ${quorum}, ${valueBytes} bytes, ${connections} ${many}`;
}

/** Whether a wanted figure is made of it: those get more and longer rounds. */
export function isWanted({ system }: Contestant, point: Point): boolean {
  const { load, quorum, connections, valueBytes } = point;
  const [few, many] = BASE.connections;
  if (quorum !== BASE.quorum || valueBytes !== BASE.valueBytes) return false;
  if (connections !== few && connections !== many) return false;
  if (load === "reads") return system === "kvnode-resp" || system === "redis";
  if (load !== "writes") return load === "conditional";
  return system.startsWith("report") ? connections === few : system !== "etcd-3";
}

/** Whether a contestant is asked at a point. */
export function takesPart({ system, way }: Contestant, point: Point): boolean {
  const base = BASE.connections.some((each) => each === point.connections);
  // Where both promise the same, on disks, and over the faster of etcd's ways.
  if (point.load === "conditional") {
    return system === "kvnode-disk" || (system === "etcd-5" && way === "etcd-grpc");
  }
  const usual = point.quorum === BASE.quorum && point.valueBytes === BASE.valueBytes;
  switch (system) {
    case "kvnode-resp":
    case "kvnode-memory":
    case "kvnode-disk":
    case "redis":
      return true;
    case "etcd-5":
      // Its majority is what it is.
      if (point.quorum !== BASE.quorum) return false;
      return way === "etcd-grpc" || (base && usual && point.load !== "spread-reads");
    case "etcd-3":
    case "relay-resp":
    case "relay-http":
      return base && usual && point.load === "writes";
    case "report-000":
    case "report-002": {
      const bearable = point.connections <= CONNECTIONS_OF_REPORTS_MAX;
      return bearable && point.load === "writes" && point.valueBytes === BASE.valueBytes;
    }
  }
}

/** Round by round, the points shuffled and at each point the contestants, one behind the other. */
export function planOf(options: PeersOptions): Measurement[] {
  const random = createSeededRandom(options.seed);
  const contestants = CONTESTANTS.filter(({ system }) => options.systems.includes(system));
  const points = pointsOf(options);
  const plan: Measurement[] = [];
  for (let round = 0; round < Math.max(options.rounds, options.axisRounds); round++) {
    for (const point of shuffled(points, random)) {
      const asked = contestants.filter((each) => round < roundsOf(each, point, options));
      plan.push(...shuffled(asked, random).map((contestant) => ({ point, contestant, round })));
    }
  }
  return plan;
}

function roundsOf(contestant: Contestant, point: Point, options: PeersOptions): number {
  const wanted = isWanted(contestant, point);
  const isAsked =
    options.only.includes("warm") ||
    (options.only.includes("redis") &&
      wanted &&
      [...BESIDE_REDIS, ...RELAYS].includes(contestant.system));
  if (!isAsked || !takesPart(contestant, point)) return 0;
  return wanted ? options.rounds : options.axisRounds;
}

/** Those of the base point among them, or else the first. */
export function baseConnections(connections: readonly number[]): readonly number[] {
  const base = connections.filter((each) => BASE.connections.some((known) => known === each));
  return base.length > 0 ? base : connections.slice(0, 1);
}

function others(all: readonly number[], known: number): number[] {
  return all.filter((each) => each !== known);
}
