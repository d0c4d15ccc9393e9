/** The faults that TTLs must survive: the whole group is off, and one wall clock is wrong. */
import type { Random } from "#base/random.ts";
import { createStream } from "#playground/simulation/draw.ts";
import { between, chance, logUniform, pick } from "../draw.ts";
import type { Member } from "../world/member.ts";
import type { World } from "../world/world.ts";

export const HOUR_MS = 3_600_000;
export const YEAR_MS = 365 * 24 * HOUR_MS;

/** Kills every node and skips up to an hour. Returns the members that were running. */
export function switchOff(world: World, random: Random): Member[] {
  const running = world.machines.filter(({ process }) => process !== undefined);
  const downMs = Math.round(logUniform(random, chance(random, 0.5) ? 100 : 100_000, HOUR_MS));
  for (const member of running) member.kill("machine");
  world.skippedMs += downMs;
  world.trace.log(`the whole group is off for ${downMs} ms`);
  return running;
}

/** Sets a wall clock ahead, back, or right. It is the same machine's throughout a run. */
export function stepWallClock(world: World, random: Random): void {
  const { seed, nodes } = world.parameters;
  const member = world.machine(between(createStream(seed, "wrong wall clock"), 0, nodes - 1));
  const errorMs = Math.round(logUniform(random, 1_000, 10 * YEAR_MS));
  const to1970Ms = -Math.floor(world.clock.timeOfDayMs() + world.skippedMs);
  member.wallErrorMs = pick(random, [errorMs, errorMs, errorMs, -errorMs, to1970Ms, 0]);
  member.wallErrorsMs.push(member.wallErrorMs);
  world.events.add(WRONG_CLOCK);
  world.trace.log(`node${member.slot}'s wall clock is off by ${member.wallErrorMs} ms`);
}

/**
 * A node keeps a reading from a clock that was ahead. Once the true time has reached that reading,
 * the node reports too little downtime by that error. Until then it reports none.
 */
export function keptErrorMs(world: World): number {
  const passedMs = world.clock.nowMs() + world.skippedMs;
  const errorsMs = world.machines.flatMap(({ wallErrorsMs }) => wallErrorsMs);
  return Math.max(0, ...errorsMs.filter((errorMs) => errorMs <= passedMs));
}

/** Added to `World.events` once a wall clock has been wrong. */
export const WRONG_CLOCK = "wrong wall clock";
