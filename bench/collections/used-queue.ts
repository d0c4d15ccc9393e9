/** Compares a list that many jobs have passed through with a new one, each in its own group. */
import { readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import { Redis } from "ioredis";
import { sum } from "simple-statistics";
import { BenchError } from "../runner/bench-error.ts";
import { inPart } from "../runner/figures.ts";
import type { Case, Session } from "../runner/session.ts";
import { count } from "../runner/words.ts";
import type { DeployOptions } from "../systems/deployment.ts";
import { type KvnodeDeployment, startKvnode } from "../systems/kvnode.ts";

export const USED_QUEUE = "used queue";

/** Jobs wait behind this many others, so that each is stored before it is removed. */
const BACKLOG = 10_000;
const BATCH = 500;
/** Every process grows during its first writes, so the new queue gets this share of the jobs. */
const NEW_SHARE = 0.01;
/** Deletes are cleaned up in the background. */
const SETTLE_MS = 5_000;
const POINT = { workload: "push-pop", connections: 4, valueBytes: 100 } as const;

export async function measureUsedQueue(session: Session, jobs: number, rounds: number) {
  const start = (at: DeployOptions) =>
    startKvnode({ ...at, followers: 1, quorum: 1, resp: true, onDisk: true });
  await using stack = new AsyncDisposableStack();
  const cases: (Case & { deployment: KvnodeDeployment })[] = [];
  for (const passed of [Math.ceil(jobs * NEW_SHARE), jobs]) {
    const system = `after ${count(passed)} jobs`;
    console.error(`${USED_QUEUE}: passing ${count(passed)} jobs`);
    const deployment = stack.use(await session.deploy(`queue ${system}`, start));
    const batches = { ...POINT, pipeline: BATCH };
    await session.fill({
      system,
      deployment,
      point: { ...batches, keys: BACKLOG, command: "LPUSH" },
    });
    const limits = { seconds: 86_400, requests: Math.ceil(passed / BATCH) };
    const { served, errorText } = await session.load(
      { system, deployment, point: batches },
      limits,
    );
    if (served < passed) throw new BenchError(`Only ${served} jobs passed: ${errorText}`);
    const point = { ...POINT, connections: 50 };
    cases.push({ system, deployment, point, label: "LPUSH + RPOP", baseline: cases[0]?.system });
  }
  await session.rounds(USED_QUEUE, cases, { rounds, seconds: 0.5, warmUpSeconds: 2 * rounds });
  await Bun.sleep(SETTLE_MS);
  const [fresh = {}, used = {}] = await Promise.all(cases.map((each) => sizesOf(each.deployment)));
  const figure = inPart(USED_QUEUE);
  for (const [name, bytes] of Object.entries(used)) {
    const before = fresh[name] ?? Number.NaN;
    session.results.figures.push(
      figure(`${name}, ${cases[0]?.system}`, before / 2 ** 20, "MiB", { digits: 1 }),
      figure(`${name}, ${cases[1]?.system}`, bytes / 2 ** 20, "MiB", { digits: 1 }),
      figure(`${name}, ratio`, bytes / before, "×", { digits: 2 }),
    );
  }
}

/** In bytes, at the leader. */
async function sizesOf(deployment: KvnodeDeployment): Promise<Record<string, number>> {
  const { hostname: host, port } = deployment.targets[0] ?? { hostname: "", port: 0 };
  const client = new Redis({ host, port });
  const info = await client.info("memory").finally(() => client.disconnect());
  const directory = deployment.group.directoryOf(0) ?? "";
  return {
    used_memory: Number(/^used_memory:(\d+)/m.exec(info)?.[1]),
    "resident memory": (await deployment.usage())[0]?.residentBytes ?? Number.NaN,
    disk: sum(readdirSync(directory).map((file) => statSync(join(directory, file)).size)),
  };
}
