/**
 * Injects faults at the worst moment. Just after a worker sends a message that others will rely on,
 * it is killed, wiped, paused or cut off. The controller is killed just after a decision.
 */
import type { Random } from "../../../../src/base/random.ts";
import { chance, createStream, pick } from "../../draw.ts";
import { type Route, routesBetween } from "../../world/cuts.ts";
import type { Death } from "../../world/member.ts";
import type { ClusterWorld } from "../world/cluster-world.ts";
import type { WorkerMachine } from "../world/worker-machine.ts";
import type { Victims } from "./victims.ts";

export interface FaultActions {
  readonly victims: Victims;
  die(machine: WorkerMachine, death: Death): void;
  wipe(machine: WorkerMachine): void;
  pause(machine: WorkerMachine): void;
  cut(routes: readonly Route[], what: string): void;
  killController(death: Death): void;
}

/** The election and admission messages that trigger a fault, each with a weight on `targeting`. */
const TRIGGERS: Readonly<Record<string, number>> = {
  vote: 0.4,
  requestVote: 0.1,
  fetched: 0.2,
  incarnationRecorded: 0.2,
  recordIncarnation: 0.1,
  compared: 0.1,
  state: 0.03,
  lead: 0.05,
  page: 0.1,
};
/** The weight on `targeting` of a controller response that carries new assignments. */
const DECIDED = 0.2;

export class TargetedFaults {
  readonly #world: ClusterWorld;
  readonly #actions: FaultActions;
  readonly #random: Random;

  constructor(world: ClusterWorld, actions: FaultActions) {
    this.#world = world;
    this.#actions = actions;
    this.#random = createStream(world.parameters.seed, "ambush");
  }

  /** Called when a message of this type is sent. */
  sent(type: string, from: number, to: number): void {
    const weight = TRIGGERS[type];
    if (weight === undefined) {
      return;
    }
    if (type === "vote" || type === "lead") {
      this.#actions.victims.note(from);
    }
    // The fault comes after the sending step, so that the message is already in flight.
    this.#perhaps(weight, () => this.#inject(from, to));
  }

  /** Called when the controller sends new assignments to a worker. */
  decided(): void {
    this.#perhaps(DECIDED, () => {
      this.#actions.killController(chance(this.#random, 0.5) ? "process" : "machine");
    });
  }

  #perhaps(weight: number, inject: () => void): void {
    const { clock, parameters } = this.#world;
    if (chance(this.#random, weight * parameters.targeting)) {
      clock.after(this.#random.next() * 5, inject);
    }
  }

  #inject(from: number, to: number): void {
    const { die, wipe, pause, cut } = this.#actions;
    const sender = this.#world.machine(from);
    const action = pick(this.#random, ["die", "die", "wipe", "wipe", "pause", "cut"] as const);
    switch (action) {
      case "die":
        die(sender, "process");
        return;
      case "wipe":
        wipe(sender);
        return;
      case "pause":
        pause(sender);
        return;
      case "cut":
        cut(routesBetween([from], [to]), "cut right after a message");
    }
  }
}
