/** The memory of three data sets, and the CPU time to load them again, beside Redis. */
import { sum } from "simple-statistics";
import { peakResidentBytes } from "../cluster/process-use.ts";
import { inPart } from "../runner/figures.ts";
import { type Outage, type Recoverable, timeRecovery } from "../runner/recovery.ts";
import type { Session } from "../runner/session.ts";
import { count } from "../runner/words.ts";
import type { Deployment, DeployOptions, Usage } from "../systems/deployment.ts";
import { startKvnode } from "../systems/kvnode.ts";
import { ask, startRedis } from "../systems/redis.ts";
import { isInstalled } from "../systems/systems.ts";
import { type Point, resolvePoint } from "../workloads.ts";

interface Restartable extends Recoverable {
  /** Resolves when the node has replaced its block file with rows. Redis has no such work. */
  rowsWritten?(slot: number): Promise<void>;
}

const SYSTEMS = { kvnode: startRestartableKvnode, Redis: startRedis };
type SystemName = keyof typeof SYSTEMS;

const [LEADER, FOLLOWER] = [0, 1];
const SORTED_SET = "ranking";
const STRINGS_PER_JOB = 5;
/** Lets the work that follows a start finish, so that it does not count toward the next step. */
const SETTLE_MS = 2_000;
const MEASURES = [
  ["peak memory", "peakMib", "MiB"],
  ["idle memory", "idleMib", "MiB"],
  ["restart", "restartSeconds", "s of CPU"],
  ["restart after a crash", "crashSeconds", "s of CPU"],
  ["filling an empty follower", "fillSeconds", "s of CPU"],
  ["filling, including the rows", "rowsSeconds", "s of CPU"],
] as const;
const WITHOUT_DATA = [
  ["start without data", "emptySeconds", "s of CPU"],
  ["memory without data", "emptyMib", "MiB"],
] as const;

function dataSetsOf(keys: number): Record<string, Point> {
  const all = { workload: "writes", connections: 10, pipeline: 50, keys } as const;
  const jobs = Math.ceil(keys / STRINGS_PER_JOB);
  return {
    [`${count(keys)} strings with a TTL`]: { ...all, workload: "ttl-writes" },
    [`${count(jobs)} jobs of ten fields`]: {
      ...all,
      command: "HSET job",
      prefix: "job",
      keys: jobs,
      valueBytes: 16,
    },
    [`a sorted set of ${count(keys)} members`]: { ...all, command: "ZADD", prefix: SORTED_SET },
  };
}

export async function compareRecovery(session: Session, keys: number, idleMs: number) {
  const { tables, figures } = session.results;
  const rows: string[][] = [];
  const head = ["data", ...MEASURES.map(([name]) => name)];
  tables.push({ title: "Memory and CPU time, relative to Redis", head, rows });
  for (const [data, point] of Object.entries(dataSetsOf(keys))) {
    const measure = async (system: SystemName) => {
      console.error(`recovery: ${system}, ${data}`);
      const found = {
        ...(await measurePair(session, system, point, idleMs)),
        ...(await measureRestart(session, system, point)),
      };
      for (const [name, field, unit] of [...MEASURES, ...WITHOUT_DATA]) {
        figures.push(inPart(data)(`${name}, ${system}`, found[field], unit, { digits: 2 }));
      }
      return found;
    };
    const ours = await measure("kvnode");
    if (!isInstalled("redis-server")) continue;
    const redis = await measure("Redis");
    rows.push([data, ...MEASURES.map(([, field]) => (ours[field] / redis[field]).toFixed(1))]);
  }
}

async function measurePair(session: Session, system: SystemName, point: Point, idleMs: number) {
  const start = (at: DeployOptions) => SYSTEMS[system]({ ...at, followers: 1, quorum: 1 });
  await using deployment = await session.deploy<Restartable>(`${system} with a follower`, start);
  await session.fill({ system, deployment, point });
  await Bun.sleep(idleMs);
  const idle = await leaderUsage(deployment);
  const [leaderId = 0] = deployment.processIds();
  const peakBytes = process.platform === "linux" ? peakResidentBytes(leaderId) : Number.NaN;
  const fillSeconds = await recover(deployment, point, "lost disk");
  const filledSeconds = await totalCpuSeconds(deployment);
  await deployment.rowsWritten?.(FOLLOWER);
  return {
    peakMib: peakBytes / 2 ** 20,
    idleMib: idle.residentBytes / 2 ** 20,
    fillSeconds,
    rowsSeconds: fillSeconds + (await totalCpuSeconds(deployment)) - filledSeconds,
  };
}

async function measureRestart(session: Session, system: SystemName, point: Point) {
  const start = (at: DeployOptions) => SYSTEMS[system]({ ...at, followers: 0, quorum: 0 });
  await using deployment = await session.deploy<Restartable>(`${system} for restarts`, start);
  const emptySeconds = await recover(deployment, point, "stop");
  await Bun.sleep(SETTLE_MS);
  const empty = await leaderUsage(deployment);
  await session.fill({ system, deployment, point });
  const restartSeconds = await recover(deployment, point, "stop");
  const crashSeconds = await recover(deployment, point, "crash");
  return { restartSeconds, crashSeconds, emptySeconds, emptyMib: empty.residentBytes / 2 ** 20 };
}

/** Returns the CPU seconds. Only a follower can lose its disk; otherwise the leader restarts. */
async function recover(deployment: Restartable, point: Point, outage: Outage): Promise<number> {
  const { targets } = await deployment.connect(resolvePoint(point));
  const countMembers = (slot: number) => ask<number>(targets[slot]?.port ?? 0, "ZCARD", SORTED_SET);
  const { cpuSeconds } = await timeRecovery(deployment, {
    slots: [outage === "lost disk" ? FOLLOWER : LEADER],
    outage,
    count: point.command === "ZADD" ? countMembers : undefined,
  });
  return cpuSeconds;
}

async function totalCpuSeconds(deployment: Deployment): Promise<number> {
  return sum((await deployment.usage()).map(({ cpuSeconds }) => cpuSeconds));
}

async function leaderUsage(deployment: Deployment) {
  return (await deployment.usage())[LEADER] as Usage;
}

async function startRestartableKvnode(options: DeployOptions): Promise<Restartable> {
  await using onError = new AsyncDisposableStack();
  const deployment = await startKvnode({ ...options, resp: true, onDisk: true });
  const { group } = onError.use(deployment);
  await group.upgraded();
  onError.move();
  return { ...deployment, rowsWritten: (slot) => group.rowsWritten(slot) };
}
