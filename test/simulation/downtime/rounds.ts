/**
 * Ends some runs with a series of outages. Random faults have them too, but rarely leave the group
 * enough time between two of them to elect a leader and give out new TTLs.
 */
import { createStream } from "#playground/simulation/draw.ts";
import { between, chance, logUniform } from "../draw.ts";
import type { Faults } from "../faults/faults.ts";
import { checksDowntime } from "../parameters.ts";
import type { Recovery } from "../recovery.ts";
import type { World } from "../world/world.ts";
import { HOUR_MS, stepWallClock, switchOff, WRONG_CLOCK } from "./outage.ts";
import { Sessions } from "./sessions.ts";

/** How long the nodes that are up get to elect a leader that accepts writes. */
const ELECTION_MS = 4_000;

/** Call it after the group has recovered. */
export function playOutages(world: World, parts: { recovery: Recovery; faults: Faults }): void {
  if (!checksDowntime(world.parameters)) return;
  const random = createStream(world.parameters.seed, "outages");

  const { recovery, faults } = parts;
  using sessions = new Sessions(world);
  const write = () => sessions.write(Math.round(logUniform(random, 10_000, 2 * HOUR_MS)));
  // A single voter has no second opinion on the time, and trusts its own clock.
  const voters = world.leader?.node.group.roster.voterAddresses.length ?? 0;
  const hasWrongClock = chance(random, 0.6) && voters !== 1;
  for (const member of world.machines) member.wallErrorMs = 0;
  world.events.delete(WRONG_CLOCK);
  world.events.delete("clock.unconfirmed");
  for (let round = between(random, 2, 4); round > 0 && !world.violation; round--) {
    for (let count = 0; count < 3; count++) write();
    world.runUntil(() => false, logUniform(random, 10, 2_000));
    switchOff(world, random);
    if (hasWrongClock) stepWallClock(world, random);
    // Some nodes miss the election, and stay away for the round if the others can write.
    faults.keptDown.clear();
    for (const member of world.machines) {
      if (chance(random, 0.35)) faults.keptDown.add(member);
    }
    if (!world.pollUntil(() => world.leader?.node.group.leader?.open === true, ELECTION_MS)) {
      faults.keptDown.clear();
      recovery.untilWritable();
    }
  }
  faults.keptDown.clear();
  recovery.untilWritable();
  recovery.untilEqual();
}
