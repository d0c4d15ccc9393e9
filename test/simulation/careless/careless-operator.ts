/** An operator who puts any volume under any node, and scales, reinstalls and forces at will. */

import type { Random } from "#base/random.ts";
import { EPOCHS_KEPT } from "#core/contracts/protocol/group-record.ts";
import { between, chance, logUniform, pick } from "../draw.ts";
import { SPREAD_MS } from "../rollback/restores.ts";
import type { InspectedDisk } from "../world/inspected-disk.ts";
import type { Member } from "../world/member.ts";
import { startBesideGroup } from "./bystanders.ts";
import { copyOf, type Deployment, PATIENCE_MS } from "./deployment.ts";
import { splittingActs } from "./splits.ts";

/** The volumes of a deployment at one moment. */
interface Snapshot {
  readonly size: number;
  readonly volumes: readonly InspectedDisk[];
}

/** These acts are more frequent in every run, because they leave old volumes behind. */
const USUAL_ACTS = ["scales up", "scales up", "scales down", "scales down", "restores a snapshot"];

export class CarelessOperator {
  /** How many acts have been done. */
  count = 0;
  readonly #deployment: Deployment;
  readonly #random: Random;
  readonly #snapshots: Snapshot[] = [];
  readonly #acts: Record<string, () => void> = {
    "takes a snapshot": () => this.#takeSnapshot(),
    "restores a snapshot": () => this.#restoreSnapshot(),
    "replaces a volume": () => this.#replaceVolume(),
    "swaps two volumes": () => this.#swapVolumes(),
    "scales up": () => this.#scaleUp(),
    "scales down": () => this.#scaleDown(),
    reinstalls: () => this.#reinstall(),
    "forces a promotion": () => this.#force(),
    "stops nodes": () => this.#stopSome(),
    "starts a node": () => this.#startOne(),
    "restarts the leader": () => this.#elect(),
    "cuts links": () => this.#deployment.cut(this.#some(this.#deployment.world.machines)),
    "repairs the links": () => this.#deployment.heal(),
    "fills a disk": () => this.#fillDisk(),
  };

  constructor(deployment: Deployment, random: Random) {
    this.#deployment = deployment;
    this.#random = random;
  }

  work(): void {
    const random = this.#random;
    const deployment = this.#deployment;
    const { world } = deployment;
    // Splits last long and stop many nodes, so every other run leaves the other acts undisturbed.
    const splits = world.parameters.seed % 2 === 0 ? splittingActs(deployment, random) : {};
    const acts = { ...this.#acts, ...splits };
    // Each run favors a few acts, so that they also occur in long combinations.
    const all = Object.keys(acts);
    const favored = all.filter(() => chance(random, 0.35));
    const names = [...all, ...favored, ...favored, ...favored, ...USUAL_ACTS];
    names.push(...Object.keys(splits), ...Object.keys(splits));
    deployment.writeEverywhere();
    this.#takeSnapshot();
    for (let left = between(random, 3, 14); left > 0 && !world.violation; left--) {
      const name = pick(random, names);
      world.trace.log(`OPERATOR ${name}`);
      acts[name]?.();
      this.count += 1;
      deployment.wait(logUniform(random, 500, PATIENCE_MS));
      deployment.writeEverywhere();
    }
    if (chance(random, 0.6)) this.#startForgotten();
  }

  #takeSnapshot(): void {
    const { size, world } = this.#deployment;
    this.#snapshots.push({ size, volumes: world.machines.map(({ disk }) => copyOf(disk)) });
  }

  /** Goes back to a snapshot. The machines that it does not cover keep their volumes. */
  #restoreSnapshot(): void {
    const deployment = this.#deployment;
    const { size, volumes } = pick(this.#random, this.#snapshots);
    this.#stopAll();
    deployment.size = size;
    const restored = chance(this.#random, 0.7) ? deployment.listed : this.#some(deployment.listed);
    for (const machine of restored) deployment.mount(machine, copyOf(volumes[machine.slot]));
    for (const machine of deployment.listed) deployment.start(machine);
  }

  #replaceVolume(): void {
    const random = this.#random;
    const { machines } = this.#deployment.world;
    const machine = pick(random, machines);
    const { volumes } = pick(random, this.#snapshots);
    const sources = [volumes[machine.slot], pick(random, volumes), pick(random, machines).disk];
    const source = sources[between(random, 0, sources.length)];
    this.#deployment.mount(machine, source && copyOf(source));
    startBesideGroup(this.#deployment, machine);
  }

  #swapVolumes(): void {
    const { listed, world } = this.#deployment;
    const [one, other] = [pick(this.#random, listed), pick(this.#random, world.machines)];
    for (const machine of [one, other]) machine.kill("process");
    const [first, second] = [copyOf(one.disk), copyOf(other.disk)];
    one.restoreDisk(second);
    other.restoreDisk(first);
    for (const machine of listed) this.#deployment.start(machine);
  }

  #scaleUp(): void {
    const deployment = this.#deployment;
    const { machines } = deployment.world;
    const from = deployment.size;
    deployment.size = Math.min(machines.length, from + between(this.#random, 1, 2));
    for (const machine of deployment.listed.slice(from)) {
      startBesideGroup(deployment, machine);
      const [leader] = deployment.leaders;
      if (leader === undefined || deployment.autoJoin) continue;
      deployment.add(leader, machine.address);
      deployment.wait(PATIENCE_MS / 4);
    }
  }

  /** Removes the surplus members, before or after they stop. Their volumes stay. */
  #scaleDown(): void {
    const deployment = this.#deployment;
    const size = Math.max(1, deployment.size - between(this.#random, 1, 2));
    const surplus = deployment.world.machines.slice(size).toReversed();
    deployment.size = size;
    for (const machine of surplus) {
      if (chance(this.#random, 0.3)) machine.kill("process");
      const [leader] = deployment.leaders;
      if (leader) deployment.remove(leader, machine.address);
      deployment.wait(SPREAD_MS);
      machine.kill("process");
    }
  }

  /** Starts again after some or all volumes were deleted. The nodes that kept theirs are late. */
  #reinstall(): void {
    const deployment = this.#deployment;
    this.#stopAll();
    if (chance(this.#random, 0.4)) deployment.size = between(this.#random, 1, deployment.size);
    const erased = deployment.listed.slice(0, between(this.#random, 1, 2 * deployment.size));
    for (const machine of erased) deployment.mount(machine, undefined);
    for (const machine of erased) deployment.start(machine);
    deployment.wait(PATIENCE_MS);
    deployment.writeEverywhere();
    for (const machine of deployment.listed) deployment.start(machine);
  }

  /** Lets one node go on alone, right after a write. The others may come back behind a cut. */
  #force(): void {
    const random = this.#random;
    const deployment = this.#deployment;
    const survivor = pick(random, deployment.listed);
    const others = deployment.listed.filter((machine) => machine !== survivor);
    deployment.cut([survivor]);
    for (const leader of deployment.leaders) deployment.write(leader);
    for (const machine of others) machine.kill("process");
    const { process } = survivor;
    if (process === undefined) return;
    deployment.goAlone(process);
    for (const { address } of chance(random, 0.7) ? others : [])
      deployment.remove(process, address);
    deployment.writeEverywhere();
    if (chance(random, 0.6)) for (const machine of others) deployment.start(machine);
  }

  #stopSome(): void {
    for (const machine of this.#some(this.#deployment.listed)) machine.kill("process");
  }

  #startOne(): void {
    const stopped = this.#deployment.world.machines.filter(({ process }) => !process);
    if (stopped.length > 0) startBesideGroup(this.#deployment, pick(this.#random, stopped));
  }

  /** Starts each machine outside the deployment for a while, on whatever volume it has. */
  #startForgotten(): void {
    const deployment = this.#deployment;
    const { world, size } = deployment;
    world.trace.log("OPERATOR starts the forgotten machines");
    for (const machine of world.machines.slice(size).filter(({ disk }) => !disk?.empty)) {
      startBesideGroup(deployment, machine);
      if (chance(this.#random, 0.7)) machine.kill("process");
    }
  }

  /** Holds an election or two, or more than a node's history covers. */
  #elect(): void {
    const deployment = this.#deployment;
    const { world } = deployment;
    for (let left = pick(this.#random, [1, 2, EPOCHS_KEPT + 2]); left > 0; left--) {
      const [leader] = deployment.leaders;
      if (leader === undefined) return;
      const machine = world.machine(leader.slot);
      deployment.restart(machine);
      world.pollUntil(
        () => deployment.leaders.some(({ service }) => service.readiness().ready),
        PATIENCE_MS,
      );
    }
  }

  /** The volume has no room for a file of lost writes any more, as long as it is used. */
  #fillDisk(): void {
    const { disk } = pick(this.#random, this.#deployment.world.machines);
    if (disk !== undefined) disk.refusesFiles = true;
  }

  #stopAll(): void {
    for (const machine of this.#deployment.world.machines) machine.kill("process");
  }

  #some(machines: readonly Member[]): Member[] {
    return machines.filter(() => chance(this.#random, 0.5));
  }
}
