/** Parts of `bench:backup`: what one costs its leader, and what its commands cost. */
import { join } from "node:path";
import { median } from "simple-statistics";
import { runCommand } from "../cluster/command.ts";
import { peakResidentBytes } from "../cluster/process-use.ts";
import { inPart } from "../runner/figures.ts";
import type { Case, Session } from "../runner/session.ts";
import { type KvnodeDeployment, startKvnode } from "../systems/kvnode.ts";
import type { Point } from "../workloads.ts";
import { followed } from "./followed.ts";

const MIB = 2 ** 20;
const SPOILED_KEYS = 5_000;
const WRITES = { workload: "pipelined-writes", connections: 20, valueBytes: 100 } as const;
const LOADS: Record<string, Point> = {
  SET: { workload: "writes", connections: 50 },
  "HSET on 500 fields": { workload: "hset", connections: 50, keys: 500, valueBytes: 16 },
  "SETBIT on 1 MB": { workload: "setbit", connections: 1 },
};

export interface Options {
  readonly keys: number;
  readonly rounds: number;
}

function deploy(session: Session, name: string, followers = 0): Promise<KvnodeDeployment> {
  const group = { followers, quorum: followers / 2, resp: true };
  return session.deploy(name, (at) => startKvnode({ ...at, ...group }));
}

/** Two groups of three take turns under each load, and one of them is followed. */
export async function measureLeader(session: Session, { rounds }: Options): Promise<void> {
  const part = "the leader's CPU time, followed / not followed";
  await using alone = await deploy(session, "not followed", 2);
  await using archived = await deploy(session, "followed", 2);
  await using _ = await followed(session, archived);
  for (const [label, point] of Object.entries(LOADS)) {
    const cases: Case[] = [
      { system: "not followed", deployment: alone, point, label },
      { system: "followed", baseline: "not followed", deployment: archived, point, label },
    ];
    for (const each of cases) await session.fill(each);
    await session.rounds(part, cases, { rounds: 3 * rounds, seconds: 1, warmUpSeconds: 10 });
    const [without = 0, withArchive = 0] = cases.map(({ system }) => {
      const own = session.results.samples.filter(
        (it) => it.point === label && it.system === system,
      );
      return median(own.map(({ leaderMicros }) => leaderMicros));
    });
    session.results.figures.push(inPart(part)(label, withArchive / without, "", { digits: 2 }));
  }
}

export async function measureCommands(session: Session, { keys }: Options): Promise<void> {
  const figure = inPart(`an archive of ${keys} keys`);
  const { figures } = session.results;
  async function measure(name: string, line: string, { group }: KvnodeDeployment) {
    const used = await runCommand(`${line} --node ${group.leader}`, session);
    figures.push(figure(`${name}, CPU time`, used.cpuSeconds, "s", { digits: 1 }));
    figures.push(figure(`${name}, peak memory`, used.peakBytes / MIB, "MiB"));
    return used.seconds;
  }
  async function restore(name: string, source: string) {
    await using target = await deploy(session, name);
    return await measure(name, `restore ${source}`, target);
  }

  await using deployment = await deploy(session, "archived");
  await session.fill({ system: "archived", deployment, point: { ...WRITES, keys } });
  const file = join(await session.makeDirectory(), "all.kvbackup.zst");
  await runCommand(`backup ${file} --node ${deployment.group.leader}`, session);
  await using archive = await followed(session, deployment);
  const from = await archive.caughtUp();
  const point = { ...WRITES, keys: Math.min(keys, SPOILED_KEYS), valueBytes: 10 };
  await session.fill({ system: "archived", deployment, point });
  const to = await archive.caughtUp();
  figures.push(figure("backup --follow, peak memory", peakResidentBytes(archive.pid) / MIB, "MiB"));

  const ofBackup = await restore("restore", file);
  const ofArchive = await restore("restore --at", `${archive.place} --at ${to}`);
  figures.push(figure("duration, restore --at / restore", ofArchive / ofBackup, "", { digits: 2 }));
  const undo = `undo ${archive.place} --from ${from} --to ${to} --apply`;
  await measure(`undo of ${point.keys} keys`, undo, deployment);
}
