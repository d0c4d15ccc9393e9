/**
 * The careless acts that give one group two histories, switch one of them off, and bring it back
 * when the other has gone on: a restore drill, and a forced promotion that the operator regrets.
 */

import type { Random } from "#base/random.ts";
import { chance, logUniform, pick } from "../draw.ts";
import type { Member } from "../world/member.ts";
import { startBesideGroup } from "./bystanders.ts";
import { copyOf, type Deployment, PATIENCE_MS } from "./deployment.ts";
import { ServingGroup } from "./serving-group.ts";

/** A leader asks the nodes in its MEMBERS that its group does not list at least this often. */
const VISIT_MS_MAX = 35_000;

export function splittingActs(deployment: Deployment, random: Random): Record<string, () => void> {
  const splits = new Splits(deployment, random);
  return {
    "runs a copy alone": () => splits.drill(),
    "switches one side of a forced promotion off": () => splits.forceAndChoose(),
    "switches a side on again": () => splits.switchOn(),
  };
}

class Splits {
  readonly #deployment: Deployment;
  readonly #random: Random;
  /** The sides that were switched off. Other acts may start them, or replace their volumes. */
  readonly #off: (readonly Member[])[] = [];

  constructor(deployment: Deployment, random: Random) {
    this.#deployment = deployment;
    this.#random = random;
  }

  /** Lets a copy of a member's volume go on alone, on a spare machine that reaches no other. */
  drill(): void {
    const deployment = this.#deployment;
    const spares = deployment.world.machines.slice(deployment.size);
    if (spares.length === 0) return;
    const machine = pick(this.#random, spares);
    deployment.mount(machine, copyOf(pick(this.#random, deployment.listed).disk));
    const heal = deployment.cut([machine]);
    deployment.start(machine, [machine.address]);
    this.#splitOff(machine);
    this.#switchOff([machine], heal);
  }

  /** Lets one node go on alone, and the others too, behind a cut. Then keeps one of the sides. */
  forceAndChoose(): void {
    const deployment = this.#deployment;
    const survivor = pick(this.#random, deployment.listed);
    const others = deployment.listed.filter((machine) => machine !== survivor);
    const heal = deployment.cut([survivor]);
    for (const machine of others) machine.kill("process");
    this.#splitOff(survivor);
    const keepsSurvivor = chance(this.#random, 0.3);
    if (!keepsSurvivor && chance(this.#random, 0.5)) survivor.kill("process");
    for (const machine of others) deployment.start(machine);
    deployment.wait(PATIENCE_MS);
    deployment.writeEverywhere();
    this.#switchOff(keepsSurvivor ? others : [survivor], heal);
  }

  /** Starts the side that was switched off last. The operator may notice, and stop it again. */
  switchOn(): void {
    const random = this.#random;
    const deployment = this.#deployment;
    const side = this.#off.pop()?.filter(({ process }) => process === undefined) ?? [];
    if (side.length === 0) return;
    deployment.heal();
    const serving = ServingGroup.find(deployment);
    if (chance(random, 0.3)) this.#bootAll(side);
    else for (const machine of side) startBesideGroup(deployment, machine);
    const checkResumes = serving?.meet(side);
    deployment.wait(logUniform(random, 2_000, VISIT_MS_MAX));
    deployment.writeEverywhere();
    if (chance(random, 0.4)) return;
    deployment.world.trace.log("OPERATOR switches that side off again");
    for (const machine of side) machine.kill("process");
    this.#off.push(side);
    checkResumes?.();
  }

  /** Forces the node to lead, and removes all other members that it knows. */
  #splitOff({ process, address }: Member): void {
    const deployment = this.#deployment;
    if (process === undefined) return;
    deployment.wait(logUniform(this.#random, 100, PATIENCE_MS));
    deployment.goAlone(process);
    const { members, own } = process.node.group.roster;
    const others = members.filter((one) => one.address !== address && one.slot !== own?.slot);
    for (const other of others) deployment.remove(process, other.address);
    deployment.writeEverywhere();
  }

  #switchOff(side: readonly Member[], heal: () => void): void {
    for (const machine of side) machine.kill("process");
    heal();
    this.#off.push(side);
    this.#deployment.wait(logUniform(this.#random, 500, PATIENCE_MS));
    this.#deployment.writeEverywhere();
    if (chance(this.#random, 0.4)) return;
    this.#deployment.world.trace.log("OPERATOR switches that side on again");
    this.switchOn();
  }

  /** After a power cut all machines boot, and those of the side may be the first. */
  #bootAll(side: readonly Member[]): void {
    const deployment = this.#deployment;
    const running = deployment.world.machines.filter(({ process }) => process);
    for (const machine of running) machine.kill("machine");
    for (const machine of side) deployment.start(machine);
    deployment.wait(logUniform(this.#random, 10, PATIENCE_MS));
    for (const machine of running) deployment.start(machine);
  }
}
