/** Sets the wall clocks of a run up to a day apart. They keep that distance throughout. */
import { createStream } from "#playground/simulation/draw.ts";
import { chance, logUniform } from "../draw.ts";
import type { SimulatedWorld } from "./simulated-world.ts";

export const DAY_MS = 86_400_000;
/** The fraction of the eligible runs that have offsets. */
const SHARE = 0.5;

/** No clock is behind the simulated time, which starts at the earliest time that nodes expect. */
export function offsetWallClocks({ parameters, allMachines }: SimulatedWorld): void {
  const random = createStream(parameters.seed, "wall offsets");
  if (parameters.schedule !== "none" || !chance(random, SHARE)) return;
  const spreadMs = chance(random, 0.5) ? DAY_MS : logUniform(random, 1_000, DAY_MS);
  for (const machine of allMachines) machine.wallOffsetMs = Math.round(random.next() * spreadMs);
}
