/**
 * Injects faults at the worst moment, because uniformly random faults rarely expose some bugs. Just
 * after a node sends a message that others will rely on, it is killed, wiped, paused or cut off.
 */
import type { Random } from "../../../src/base/random.ts";
import { chance, createStream, pick } from "../draw.ts";
import { type Route, routesBetween } from "../world/cuts.ts";
import type { Death, Member } from "../world/member.ts";
import type { World } from "../world/world.ts";
import type { Victims } from "./victims.ts";

export interface FaultActions {
  readonly victims: Victims;
  die(member: Member, death: Death): void;
  wipe(member: Member): void;
  pause(member: Member): void;
  cut(routes: readonly Route[], what: string): void;
}

/** The election and admission messages that trigger a fault, each with a weight on `targeting`. */
const TRIGGERS: Readonly<Record<string, number>> = {
  vote: 0.5,
  requestVote: 0.1,
  fetched: 0.2,
  incarnationRecorded: 0.2,
  recordIncarnation: 0.1,
  campaign: 0.5,
  announce: 0.2,
  compared: 0.1,
  state: 0.05,
  lead: 0.05,
  page: 0.05,
};

export class TargetedFaults {
  readonly #world: World;
  readonly #actions: FaultActions;
  readonly #random: Random;

  constructor(world: World, actions: FaultActions) {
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
    if (type === "vote") {
      this.#actions.victims.voted(from);
    }
    if (chance(this.#random, weight * this.#world.parameters.targeting)) {
      // Wait until after the sending step, so that the message itself is already in flight.
      this.#world.clock.after(this.#random.next() * 5, () => this.#inject(from, to));
    }
  }

  #inject(from: number, to: number): void {
    const { die, wipe, pause, cut } = this.#actions;
    const sender = this.#world.member(from);
    const action = pick(this.#random, ["die", "wipe", "wipe", "wipe", "pause", "cut"] as const);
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
