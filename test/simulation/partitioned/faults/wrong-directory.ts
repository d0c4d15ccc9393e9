/** After the recovery, an operator starts one worker on a copy of another worker's directory. */
import { OtherWorkerError } from "#core/worker/directory-owner.ts";
import { createStream } from "#playground/simulation/draw.ts";
import { chance, pick } from "../../draw.ts";
import type { ClusterWorld } from "../world/cluster-world.ts";

/** The fraction of the runs with disks that have this phase. */
const SHARE = 0.2;

export function playWrongDirectory(world: ClusterWorld, recover: () => void): void {
  const { seed, durable } = world.parameters;
  const random = createStream(seed, "mistakes");
  if (!chance(random, SHARE) || !durable || world.violation) return;
  const owner = pick(
    random,
    world.machines.filter((one) => one.remembers(0) !== undefined),
  );
  const mistaken = pick(
    random,
    world.machines.filter((one) => one !== owner),
  );
  const { disk } = mistaken;
  world.trace.log(`${mistaken.id} gets a copy of the directory of ${owner.id}`);
  mistaken.kill("process");
  mistaken.disk = owner.disk?.copy();
  try {
    mistaken.start();
    world.broken("directory", `${mistaken.id} has started with the directory of ${owner.id}`);
  } catch (error) {
    if (!(error instanceof OtherWorkerError)) throw error;
    mistaken.disk = disk;
    mistaken.start();
    recover();
  }
}
