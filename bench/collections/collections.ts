/** `npm run bench:collections`: how collections behave when they are large or long in use. */
import { join } from "node:path";
import type { CommandName } from "../load/protocols/redis-collections.ts";
import { inPart } from "../runner/figures.ts";
import { fillInSteps } from "../runner/memory.ts";
import { common, flag, integer, names } from "../runner/options.ts";
import { defineSuite, ratioFigure } from "../runner/report.ts";
import type { Case, Session } from "../runner/session.ts";
import { count } from "../runner/words.ts";
import type { Deployment, DeployOptions } from "../systems/deployment.ts";
import { startKvnode } from "../systems/kvnode.ts";
import { startRedis } from "../systems/redis.ts";
import { isInstalled } from "../systems/systems.ts";
import { compareFlushes } from "./flush.ts";
import { measureLaggingFailover } from "./lagging-failover.ts";
import { compareRecovery } from "./recovery.ts";
import { compareUsedMemory } from "./used-memory.ts";
import { measureUsedQueue, USED_QUEUE } from "./used-queue.ts";

/** The command that fills each type, and those that are measured on it. */
const TYPES: Record<string, { fill: CommandName; commands: readonly CommandName[] }> = {
  hash: { fill: "HSET", commands: ["HGET", "HSET"] },
  set: { fill: "SADD", commands: ["SISMEMBER"] },
  "sorted set": { fill: "ZADD", commands: ["ZADD", "ZRANK", "ZRANGE"] },
  list: { fill: "LPUSH", commands: ["LINDEX", "LPUSH + RPOP"] },
  stream: { fill: "XADD", commands: ["XADD MAXLEN"] },
};
type Types = readonly [string, (typeof TYPES)[string]][];
const SMALL = 100;
const ALONE = { followers: 0, quorum: 0 };
const POINT = { workload: "writes", connections: 10, valueBytes: 16 } as const;
const FILL = { ...POINT, pipeline: 100 };
const COLLECT_GARBAGE = join(import.meta.dir, "../peers/collect-garbage.ts");

export const collections = defineSuite({
  command: "bench:collections",
  about:
    "Measures the cost of commands on a large collection relative to a small one, the memory per " +
    "member beside Redis, and a queue that many jobs have passed through relative to a new one. " +
    "Also compares the cost of a restart, of filling an empty follower and of a flush with " +
    "Redis, and measures a failover while a follower is far behind.",
  options: {
    only: common.only([
      "size",
      "memory",
      "used-memory",
      "queue",
      "recovery",
      "flush",
      "failover",
      "disk-failover",
    ] as const),
    types: names("--types <list>", "types for size, memory and used-memory", Object.keys(TYPES)),
    members: integer("--members <count>", "size of a large collection", [1_000, 1e7], [1e6, 32e3]),
    jobs: integer("--jobs <count>", "jobs that pass through the queue", [1e3, 1e9], [1e7, 1e5]),
    keys: integer("--keys <count>", "strings or members for recovery", [1_000, 1e7], [5e5, 2e4]),
    flushed: integer("--flushed <count>", "keys that one node flushes", [1e3, 1e7], [3e5, 3e4]),
    idle: integer("--idle <seconds>", "pause before idle memory is read", [2, 600], [30, 2]),
    behind: integer("--behind <count>", "keys that a follower lacks", [1_000, 1e7], [1e6, 2e4]),
    rounds: common.rounds("rounds per case", 4, 1),
    quick: flag("--quick", "use fewer members, jobs, keys and rounds"),
    disk: common.disk(),
    out: common.out("output directory", "bench/out/collections"),
  },
  async measure(session, { only, members, jobs, keys, behind, rounds, ...options }) {
    const types = Object.entries(TYPES).filter(([type]) => options.types.includes(type));
    if (only.includes("size")) await compareSizes(session, types, { members, rounds });
    if (only.includes("memory")) await compareMemory(session, types, members);
    if (only.includes("used-memory")) await compareUsedMemory(session, options.types);
    if (only.includes("queue")) await measureUsedQueue(session, jobs, rounds);
    if (only.includes("recovery")) await compareRecovery(session, keys, options.idle * 1_000);
    if (only.includes("flush")) await compareFlushes(session, options.flushed);
    if (only.includes("failover")) await measureLaggingFailover(session, behind, false);
    if (only.includes("disk-failover")) await measureLaggingFailover(session, behind, true);
  },
  analyze: (series) => ({
    figures: series.flatMap((each) =>
      ratioFigure(each, each.part === USED_QUEUE ? "perSecond" : "leaderMicros"),
    ),
  }),
});

/** Pipelines keep the cost of the socket from hiding that of the command. */
async function compareSizes(
  session: Session,
  types: Types,
  { members, rounds }: { members: number; rounds: number },
): Promise<void> {
  const start = (at: DeployOptions) => startKvnode({ ...at, ...ALONE, resp: true });
  await using deployment = await session.deploy("kvnode for sizes", start);
  const cases: Case[] = [];
  for (const [type, { fill, commands }] of types) {
    console.error(`size: filling a ${type}`);
    for (const keys of [SMALL, members]) {
      const system = `${count(keys)} members`;
      const collection = { prefix: `${type} ${keys}`, keys };
      await session.fill({ system, deployment, point: { ...FILL, ...collection, command: fill } });
      const baseline = keys === SMALL ? undefined : `${SMALL} members`;
      for (const command of commands) {
        const point = { ...POINT, ...collection, command, pipeline: 16 };
        cases.push({ system, baseline, deployment, point, label: command });
      }
    }
  }
  await session.rounds("size", cases, { rounds, seconds: 0.25, warmUpSeconds: 2 * rounds });
}

async function compareMemory(session: Session, types: Types, keys: number): Promise<void> {
  const settingsOf = () => ({ BUN_OPTIONS: `--preload=${COLLECT_GARBAGE}` });
  const systems = new Map<string, (at: DeployOptions) => Promise<Deployment>>();
  if (isInstalled("redis-server")) systems.set("Redis", (at) => startRedis({ ...at, ...ALONE }));
  systems.set("kvnode", (at) => startKvnode({ ...at, ...ALONE, resp: true, settingsOf }));
  const figure = inPart("memory per member");
  for (const [type, { fill }] of types) {
    const bytes: number[] = [];
    for (const [system, start] of systems) {
      await using deployment = await session.deploy(`${system} for memory`, start);
      const point = { ...FILL, pipeline: 50, prefix: type, keys, command: fill };
      const { leaderBytes } = await fillInSteps(session, { system, deployment, point });
      session.results.figures.push(figure(`${type}, ${system}`, leaderBytes, "bytes"));
      bytes.push(leaderBytes);
    }
    const [redis, ours] = bytes;
    if (redis === undefined || ours === undefined) continue;
    session.results.figures.push(
      figure(`${type}, kvnode / Redis`, ours / redis, "×", { digits: 1 }),
    );
  }
}
