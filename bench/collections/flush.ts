/** The CPU time of a large flush, in a group and on a single node, beside one Redis. */
import { sum } from "simple-statistics";
import { BenchError } from "../runner/bench-error.ts";
import { inPart } from "../runner/figures.ts";
import type { Session } from "../runner/session.ts";
import { count } from "../runner/words.ts";
import type { Deployment, DeployOptions } from "../systems/deployment.ts";
import { startKvnode } from "../systems/kvnode.ts";
import { ask, startRedis } from "../systems/redis.ts";
import { isInstalled } from "../systems/systems.ts";
import { resolvePoint } from "../workloads.ts";

interface Scene {
  readonly name: string;
  readonly keys: number;
  readonly followers: number;
  /** Whether the work after the reply counts too. */
  readonly untilIdle: boolean;
}

/** A node begins its upkeep after two quiet seconds, so it is idle only after a longer time. */
const IDLE = { forMs: 2_500, cpuSeconds: 0.15, attempts: 100 };

export async function compareFlushes(session: Session, keys: number): Promise<void> {
  const scenes: Scene[] = [
    { name: "a group, until the reply", keys: Math.ceil(keys / 3), followers: 2, untilIdle: false },
    { name: "one node, until all work ends", keys, followers: 0, untilIdle: true },
  ];
  const { figures } = session.results;
  for (const scene of scenes) {
    const figure = inPart(`flush of ${count(scene.keys)} keys: ${scene.name}`);
    const { followers } = scene;
    const ours = await measure(session, "kvnode", scene, (at) =>
      startKvnode({ ...at, followers, quorum: followers / 2, resp: true, onDisk: true }),
    );
    figures.push(figure("kvnode", ours, "s of CPU", { digits: 3 }));
    if (!isInstalled("redis-server")) continue;
    const redis = await measure(session, "Redis", scene, (at) =>
      startRedis({ ...at, followers: 0, quorum: 0 }),
    );
    figures.push(figure("Redis", redis, "s of CPU", { digits: 3 }));
    figures.push(figure("kvnode / Redis", ours / redis, "×", { digits: 1 }));
  }
}

/** Resolves to the CPU seconds of all nodes. The last node gets the command. */
async function measure(
  session: Session,
  system: string,
  { name, keys, untilIdle }: Scene,
  start: (at: DeployOptions) => Promise<Deployment>,
): Promise<number> {
  console.error(`flush: ${system}, ${name}`);
  await using deployment = await session.deploy(`${system} for a flush of ${keys}`, start);
  const load = { connections: 10, pipeline: 50, valueBytes: 100, keys };
  const point = { workload: "ttl-writes", ...load } as const;
  await session.fill({ system, deployment, point });
  const { targets } = await deployment.connect({ ...resolvePoint(point), atFollower: !untilIdle });
  const port = targets.at(-1)?.port ?? 0;
  const before = await idleCpuSeconds(deployment);
  await ask(port, "FLUSHDB");
  const after = await (untilIdle ? idleCpuSeconds(deployment) : cpuSeconds(deployment));
  if ((await ask(port, "DBSIZE")) !== 0) throw new BenchError(`${system} has kept flushed keys.`);
  return after - before;
}

async function cpuSeconds(deployment: Deployment): Promise<number> {
  return sum((await deployment.usage()).map((usage) => usage.cpuSeconds));
}

/** Waits until the nodes have hardly any work, and resolves to their CPU time so far. */
async function idleCpuSeconds(deployment: Deployment): Promise<number> {
  let seconds = await cpuSeconds(deployment);
  for (let attempt = 0; deployment.onBun; attempt++) {
    if (attempt === IDLE.attempts) throw new BenchError(`${deployment.description} stays busy.`);
    const earlier = seconds;
    await Bun.sleep(IDLE.forMs);
    seconds = await cpuSeconds(deployment);
    if (seconds - earlier < IDLE.cpuSeconds * deployment.processIds().length) break;
  }
  return seconds;
}
