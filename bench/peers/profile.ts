/** `bench:peers --profile`: records a CPU profile of each warm node under one workload. */
import { join, resolve } from "node:path";
import { type Session, WARM_OPERATIONS } from "../runner/session.ts";
import { startKvnode } from "../systems/kvnode.ts";
import { type PeersOptions, pointsOf } from "./plan.ts";

const PRELOAD = join(import.meta.dir, "restart-profile.ts");
const PROFILE_SECONDS = 8;

export async function profile(session: Session, options: PeersOptions): Promise<void> {
  const { followers, systems } = options;
  const [system = ""] = systems;
  const directory = resolve(options.out);
  const flags = `--preload=${PRELOAD} --cpu-prof --cpu-prof-md --cpu-prof-dir=${directory}`;
  const settingsOf = (slot: number) => ({
    BUN_OPTIONS: `${flags} --cpu-prof-name=${slot === 0 ? "leader" : `follower${slot}`}`,
  });
  const kind = { resp: system.includes("resp"), onDisk: system.includes("disk"), failover: true };
  const group = { ...kind, followers, quorum: Math.ceil(followers / 2), settingsOf };
  await using deployment = await session.deploy(system, (at) => startKvnode({ ...at, ...group }));
  for (const each of pointsOf(options).slice(0, 1)) {
    await session.warmUp({ ...each, system, deployment }, options.warmUp ?? WARM_OPERATIONS);
    for (const processId of deployment.processIds()) process.kill(processId, "SIGUSR2");
    const limits = { part: "profile", round: 1, seconds: PROFILE_SECONDS };
    await session.measure({ ...each, system, deployment }, limits);
  }
  // The runtime writes the profile when the node exits.
  await deployment.group.end(deployment.group.running);
}
