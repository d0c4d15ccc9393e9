/**
 * Injects faults at the worst moment, because uniformly random faults rarely expose some bugs. Just
 * after a node sends a message that others will rely on, it is killed, wiped, paused or cut off.
 */

import type { Random } from "#base/random.ts";
import type { PeerMessage } from "#core/contracts/protocol/messages.ts";
import { routesBetween } from "#playground/simulation/cuts.ts";
import { createStream } from "#playground/simulation/draw.ts";
import { chance, pick } from "../draw.ts";
import type { NodeMachine } from "../world/node-machine.ts";
import type { FaultInjector } from "./injector.ts";

export interface Targeting {
  /** The election and admission messages that trigger a fault, with a weight on `targeting`. */
  readonly triggers: Readonly<Partial<Record<PeerMessage["type"], number>>>;
  /** The triggers whose sender also becomes a likelier victim of the random faults. */
  readonly noted: readonly PeerMessage["type"][];
  /** What happens to the sender. An action that is listed twice is twice as likely. */
  readonly actions: readonly ("die" | "wipe" | "pause" | "cut")[];
}

export class TargetedFaults<M extends NodeMachine> {
  readonly #injector: FaultInjector<M>;
  readonly #targeting: Targeting;
  readonly #random: Random;

  constructor(injector: FaultInjector<M>, targeting: Targeting) {
    this.#injector = injector;
    this.#targeting = targeting;
    this.#random = createStream(injector.world.parameters.seed, "ambush");
  }

  sent({ type }: PeerMessage, from: number, to: number): void {
    const { triggers, noted } = this.#targeting;
    const weight = triggers[type];
    if (weight === undefined) {
      return;
    }
    if (noted.includes(type)) {
      this.#injector.victims.note(from);
    }
    this.perhaps(weight, () => this.#inject(from, to));
  }

  /** The fault comes after the current step, so that what it has sent is already in flight. */
  perhaps(weight: number, inject: (random: Random) => void): void {
    const { clock, parameters } = this.#injector.world;
    if (this.#injector.working && chance(this.#random, weight * parameters.targeting)) {
      clock.after(this.#random.next() * 5, () => inject(this.#random));
    }
  }

  #inject(from: number, to: number): void {
    const injector = this.#injector;
    const sender = injector.world.machine(from);
    const actions = {
      die: () => injector.die(sender, "process"),
      wipe: () => injector.wipe(sender),
      pause: () => injector.pause(sender),
      cut: () => injector.cut(routesBetween([from], [to]), "cut right after a message"),
    };
    actions[pick(this.#random, this.#targeting.actions)]();
  }
}
