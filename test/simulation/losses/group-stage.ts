/** How a loss is played in a group. */
import { createStream } from "#playground/simulation/draw.ts";
import type { Clients } from "../clients.ts";
import { GroupVictims } from "../faults/group-victims.ts";
import { Operators } from "../faults/operators.ts";
import { Recovery } from "../recovery.ts";
import type { World } from "../world/world.ts";
import type { LossStage } from "./loss.ts";

export function groupStageOf(world: World, clients: Clients): LossStage {
  const random = createStream(world.parameters.seed, "loss operators");
  const operators = new Operators(world, random, new GroupVictims(world, random));
  const recovery = new Recovery(world, clients);
  return {
    world,
    clients,
    plainKeys: world.clientKeys,
    labOf: ({ slot }) => world.machine(slot).process?.node.lab,
    toleratesWiped: world.parameters.writeQuorum,
    groupsOf({ slot }) {
      const { process } = world.machine(slot);
      return new Map(process && [[0, process.node.group]]);
    },
    promote({ slot }, force) {
      const { process } = world.machine(slot);
      const what = force ? "force a promotion" : "promote";
      if (process) operators.request(process, what, (service) => service.promote({ force }));
    },
    converge() {
      recovery.untilWritable();
      recovery.untilEqual();
    },
  };
}
