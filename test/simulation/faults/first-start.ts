/**
 * Interrupts the first start of a group or cluster. It takes only a few messages, so faults at
 * random times would miss it. They follow those messages instead, and often hit several nodes.
 */

import type { Random } from "#base/random.ts";
import type { PeerMessage } from "#core/contracts/protocol/messages.ts";
import { routesBetween } from "#playground/simulation/cuts.ts";
import { createStream } from "#playground/simulation/draw.ts";
import type { Machine } from "#playground/simulation/machine.ts";
import type { Clients } from "../clients.ts";
import { between, chance, logUniform, pick } from "../draw.ts";
import type { NodeMachine } from "../world/node-machine.ts";
import type { SimulatedWorld } from "../world/simulated-world.ts";
import { FaultInjector } from "./injector.ts";
import type { Victims } from "./victims.ts";

/** The fraction of the runs without a schedule whose first start is interrupted. */
const INTERRUPTED = 0.3;
const LASTS_MS = 12_000;
const WRITE_EVERY_MS = 100;

const TRIGGERS: readonly PeerMessage["type"][] = [
  "preVote",
  "state",
  "lead",
  "page",
  "acknowledge",
  "recordIncarnation",
  "requestVote",
  "vote",
];

export interface FirstStart<M extends NodeMachine> {
  readonly world: SimulatedWorld<M>;
  readonly victims: Victims<M>;
  /** The machines to start, including a controller. */
  readonly machines: readonly Machine[];
  /** If set, they write all the time, so that the first write races with the faults. */
  readonly clients: Clients | undefined;
}

/** Returns the random stream of the faults, or undefined if this run starts without any. */
export function drawFirstStart({ parameters }: SimulatedWorld): Random | undefined {
  const random = createStream(parameters.seed, "first start");
  return parameters.schedule === "none" && chance(random, INTERRUPTED) ? random : undefined;
}

/** Starts the machines under faults. All of them are running again when it returns. */
export function interruptFirstStart<M extends NodeMachine>(
  { world, victims, machines, clients }: FirstStart<M>,
  random: Random,
): void {
  const injector = new FaultInjector({ world, random, victims, downMsMax: 6_000 });
  const nodes = world.machines.filter((node) => machines.includes(node));
  const share = logUniform(random, 0.03, 0.5);
  let left = between(random, 1, 5);
  world.listeners.push(({ type }, from, to) => {
    if (left === 0 || !TRIGGERS.includes(type) || !chance(random, share)) return;
    left -= 1;
    const others = machines.filter(({ slot }) => slot !== from);
    const some = machines.filter(() => chance(random, 0.5));
    const hit = pick(random, [[world.machine(from)], [world.machine(to)], others, others, some]);
    const afterMs = pick(random, [0, world.network.delayMs(from, to)]);
    world.clock.after(afterMs, () => injector.working && inject(injector, hit));
  });
  for (const machine of machines) {
    if (chance(random, 0.8)) machine.start();
    else injector.startLater(machine);
  }
  const stopWriting = world.clock.every(WRITE_EVERY_MS, () => {
    const key = pick(random, world.clientKeys);
    clients?.ask({ slot: pick(random, nodes).slot, kind: "write", key });
  });
  world.runUntil(() => false, LASTS_MS);
  stopWriting();
  injector.endAll();
  left = 0;
  for (const machine of machines) {
    if (machine.process === undefined) machine.start();
  }
}

function inject<M extends NodeMachine>(injector: FaultInjector<M>, hit: readonly Machine[]): void {
  const { world, random } = injector;
  const nodes = world.machines.filter((node) => hit.includes(node));
  // Only a long fault makes a leader give up, or a controller replace it.
  const forMs = chance(random, 0.5) ? between(random, 3_000, 9_000) : undefined;
  const actions = [
    () => hit.map((machine) => injector.pause(machine, forMs)),
    () => nodes.map((node) => injector.die(node, pick(random, ["process", "machine"]), forMs)),
    () => nodes.map((node) => injector.crashAtCommit(node)),
    () => injector.wipe(nodes[0]),
    () => {
      const here = hit.map(({ slot }) => slot);
      const there = world.allMachines.map(({ slot }) => slot).filter((at) => !here.includes(at));
      injector.cut(routesBetween(here, there), "cut during the first start", forMs);
    },
  ];
  pick(random, actions)();
}
