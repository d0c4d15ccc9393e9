/** What is wanted of kvnode beside its peers, and whether it is so. */
import { BASE, COLD_SECONDS, type Load, type Point } from "./plan.ts";
import {
  coldFigures,
  isAtLimit,
  type KeyMemory,
  type Pair,
  type Ratio,
  type Results,
  ratioAt,
  ratioOf,
  runsAt,
} from "./runs.ts";

export interface Wanted {
  readonly name: string;
  /** More is better; otherwise less is. */
  readonly moreIsBetter: boolean;
  /** The bound that must hold, and the one that is aimed at. */
  readonly bound: number;
  readonly aim: number;
}

export interface Judged extends Wanted {
  readonly ratio: Ratio;
  /** Whether the driver may have been the limit in one of the runs. */
  readonly atLimit: boolean;
}

interface Compared extends Wanted, Pair {
  readonly measure: "rate" | "p99";
  readonly load: Load;
  readonly connections: number;
}

const [FEW, MANY] = BASE.connections;
const RESP = { ours: "kvnode-resp", theirs: "redis" } as const;
const HTTP = { ours: "kvnode-memory", theirs: "redis" } as const;
const ETCD = { ours: "kvnode-disk", theirs: "etcd-5-grpc" } as const;
const GATEWAY = { ours: "kvnode-disk", theirs: "etcd-5-json" } as const;
const REPORT_000 = { ours: "kvnode-memory", theirs: "report-000" } as const;
const REPORT_002 = { ours: "kvnode-memory", theirs: "report-002" } as const;
const ETCD_TEXT = "etcd, 5 members, at its leader (gRPC)";

const COMPARED: readonly Compared[] = [
  ...besideRedis("writes/s, Redis protocol / Redis SET + WAIT 3", RESP, [1.5, 1.8]),
  ...besideRedis("writes/s, HTTP / Redis SET + WAIT 3", HTTP, [1, 1.2]),
  ...besideRedis("reads/s, Redis protocol / Redis GET", { ...RESP, load: "reads" }, [0.9, 0.9]),
  ...besideRedis(
    "p99 of a write, Redis protocol / Redis's",
    { ...RESP, measure: "p99", moreIsBetter: false },
    [1, 1],
  ),
  writes(`writes/s, disk, quorum 3 of 5 / ${ETCD_TEXT}, 20 connections`, ETCD, FEW, [2.5, 5]),
  writes("the same through etcd's JSON gateway", GATEWAY, FEW, [2.5, 5]),
  writes(`writes/s, disk / ${ETCD_TEXT}, 100 connections`, ETCD, MANY, [3, 5]),
  writes("the same through etcd's JSON gateway", GATEWAY, MANY, [3, 5]),
  conditional("conditional writes/s, disk / etcd's transactions (gRPC), 20 connections", FEW),
  conditional("the same, 100 connections", MANY),
  writes("writes/s / report 000 rebuilt, 20 connections", REPORT_000, FEW, [200, 300]),
  writes("writes/s / report 002 rebuilt, 20 connections", REPORT_002, FEW, [40, 60]),
];

/** A figure at few and at many connections, each with a bound that is also its aim. */
function besideRedis(
  name: string,
  what: Pair & Partial<Compared>,
  [few, many]: readonly [few: number, many: number],
): Compared[] {
  return [
    { ...writes(`${name}, ${FEW} connections`, what, FEW, [few, few]), ...what },
    { ...writes(`${name}, ${MANY} connections`, what, MANY, [many, many]), ...what },
  ];
}

/** Writes a second, of which more is better. */
function writes(
  name: string,
  pair: Pair,
  connections: number,
  [bound, aim]: readonly [bound: number, aim: number],
): Compared {
  const what = { load: "writes", measure: "rate", moreIsBetter: true } as const;
  return { ...pair, ...what, name, connections, bound, aim };
}

/** Each replaces the version that its client's last one had. */
function conditional(name: string, connections: number): Compared {
  return { ...writes(name, ETCD, connections, [1, 2.5]), load: "conditional" };
}

const COLD = { moreIsBetter: true, bound: 0.8, aim: 0.8, atLimit: false } as const;
const MEMORY = { moreIsBetter: false, bound: 2, aim: 1.2, atLimit: false } as const;

/** Every figure of which both sides were measured. */
export function judge(results: Results): Judged[] {
  const compared = COMPARED.flatMap((each) => {
    const point = pointOf(each);
    const ratio = ratioAt(results, each, point, each.measure);
    if (ratio === undefined) return [];
    const runs = [each.ours, each.theirs].flatMap((name) => runsAt(results, name, point));
    const { name, moreIsBetter, bound, aim } = each;
    return [{ name, moreIsBetter, bound, aim, ratio, atLimit: runs.some(isAtLimit) }];
  });
  const warm = [...compared, ...judgeMemory(results.memory)];
  return [...warm.map((each) => ({ ...each, name: `warm: ${each.name}` })), ...judgeCold(results)];
}

function judgeCold(results: Results): Judged[] {
  return coldFigures(results)
    .filter(({ system }) => system !== "redis")
    .map(({ label, connections, warmSeconds, ratio }) => {
      const what = `writes/s in the first ${COLD_SECONDS} s / after ${warmSeconds} s`;
      return { ...COLD, name: `cold: ${what}, ${label}, ${connections} connections`, ratio };
    });
}

function judgeMemory(memory: readonly KeyMemory[]): Judged[] {
  const ours = memory.find(({ system }) => system === "kvnode-memory");
  const theirs = memory.find(({ system }) => system === "redis");
  if (ours === undefined || theirs === undefined) return [];
  const keys = ours.keys.toLocaleString("en-US");
  const leader = ratioOf([ours.leaderBytes / theirs.leaderBytes]);
  const follower = ratioOf([ours.followerBytes / theirs.followerBytes]);
  return [
    { who: "leader / Redis's master", ratio: leader },
    { who: "follower / Redis's replica", ratio: follower },
  ].flatMap(({ who, ratio }) => {
    const name = `memory per key, ${who} (100-byte values, ${keys} keys)`;
    return ratio === undefined ? [] : [{ ...MEMORY, name, ratio }];
  });
}

function pointOf({ load, connections }: Compared): Point {
  return { load, connections, quorum: BASE.quorum, valueBytes: BASE.valueBytes };
}

/** Whether the median of the rounds is within this bound. */
export function isWithin(judged: Judged, bound: number): boolean {
  return judged.moreIsBetter ? judged.ratio.median >= bound : judged.ratio.median <= bound;
}
