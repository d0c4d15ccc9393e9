/**
 * Random faults end too soon, and overlap too much, to show whether clients find their way around
 * one. So after the recovery, one node fails until every connected client has been served.
 */

import { routesBetween } from "#playground/simulation/cuts.ts";
import { createStream } from "#playground/simulation/draw.ts";
import { chance, logUniform, pick } from "../draw.ts";
import { keepBusy } from "../faults/busy.ts";
import type { NodeMachine } from "../world/node-machine.ts";
import type { SimulatedWorld } from "../world/simulated-world.ts";
import type { ConnectedClients } from "./clients.ts";

/** The fraction of rounds in which some node is also busy with slow requests. */
const BUSY = 0.3;
const ROUNDS = 2;
/** The turns in which a node accepts, reads and answers a write. Each waits for slow requests. */
const TURNS = 3;

/** Each starts a fault, and returns the function that ends it. */
const FAULTS: Record<string, (world: SimulatedWorld, victim: NodeMachine) => () => void> = {
  "is frozen"(_world, { process }) {
    process?.gate.stop();
    return () => process?.gate.resume();
  },
  "is cut off"({ network, allMachines }, victim) {
    const slots = allMachines.map(({ slot }) => slot);
    return network.cuts.cut(routesBetween([victim.slot], slots));
  },
  "has a full disk"(_world, { disk }) {
    Object.assign(disk?.conditions ?? {}, { full: true });
    return () => Object.assign(disk?.conditions ?? {}, { full: false });
  },
};

export interface LastingFaultParts<M extends NodeMachine> {
  readonly connected: ConnectedClients<M>;
  /** Whether the other nodes can accept writes without this one, and without an operator. */
  canDoWithout(machine: M): boolean;
  /** Waits until all nodes have recovered. */
  recover(): void;
}

export function playLastingFaults<M extends NodeMachine>(
  world: SimulatedWorld<M>,
  { connected, canDoWithout, recover }: LastingFaultParts<M>,
): void {
  const random = createStream(world.parameters.seed, "lasting faults");
  if (connected.keys.length === 0) return;
  for (let round = 0; round < ROUNDS && !world.violation; round++) {
    connected.start();
    connected.expectServed("after all faults had healed");
    const victims = world.machines.filter((machine) => machine.process && canDoWithout(machine));
    if (victims.length > 0) {
      const victim = pick(random, victims);
      const [state, start] = pick(random, Object.entries(FAULTS));
      const sinceMs = world.clock.nowMs();
      world.trace.log(`${victim.id} ${state} until the clients are served`);
      const load = { commandMs: logUniform(random, 120, 250), clients: 2 };
      const other = pick(random, world.processes);
      const busy = chance(random, BUSY) ? keepBusy(world, other, load) : undefined;
      connected.allowFor(busy ? TURNS * load.clients * load.commandMs : 0);
      const heal = start(world, victim);
      world.runUntil(() => false, logUniform(random, 1_000, 6_000));
      connected.expectServed(`while only ${victim.id} ${state}`, { sinceMs });
      world.trace.log(`${victim.id} recovers`);
      heal();
      busy?.end();
    }
    connected.stop();
    recover();
  }
}
