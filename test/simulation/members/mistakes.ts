/**
 * Ends some runs with an operator's mistake: a copied or swapped directory, or an outdated list of
 * members. The checkers of a run know each disk by its machine, so this phase follows the final
 * checks. Writes go to every node that claims to lead, and one group must end up with all of them.
 */

import type { Random } from "#base/random.ts";
import { routesBetween } from "#playground/simulation/cuts.ts";
import { createStream } from "#playground/simulation/draw.ts";
import { between, chance, logUniform, pick } from "../draw.ts";
import { SPREAD_MS } from "../rollback/restores.ts";
import type { InspectedDisk } from "../world/inspected-disk.ts";
import { type LateStage, LateWriter } from "../world/late-writer.ts";
import { ALONE, type Member } from "../world/member.ts";
import type { World } from "../world/world.ts";

/** The fraction of the runs with disks, and without restored ones, that end this way. */
const SHARE = 0.6;
/** A leader dials a member that has restarted within this time. */
const REDIAL_MS = 10_000;

export function makeMistake(world: World, stage: LateStage<Member>): void {
  const random = createStream(world.parameters.seed, "mistakes");
  const isPossible = world.parameters.durable && !world.restoring && world.violation === undefined;
  if (isPossible && chance(random, SHARE)) new Mistakes(world, stage, random).play();
}

class Mistakes {
  readonly #world: World;
  readonly #stage: LateStage<Member>;
  readonly #random: Random;
  readonly #writer: LateWriter<Member>;
  /** By key, the process that has acknowledged its write. */
  readonly #acknowledged = new Map<string, string>();
  #attempts = 0;
  #hasCopy = false;

  constructor(world: World, stage: LateStage<Member>, random: Random) {
    this.#world = world;
    this.#stage = stage;
    this.#random = random;
    this.#writer = new LateWriter({ ...stage, sites: world.machines }, random);
  }

  play(): void {
    const { sites } = this.#stage;
    this.#world.restoring = true;
    this.#recover();
    this.#world.clock.advanceNow(SPREAD_MS);
    const quorum = this.#world.leader?.node.group.quorum;
    if (!quorum || quorum.elections === 0 || quorum.writes !== quorum.elections) return;
    const one = pick(this.#random, sites);
    const others = sites.filter((site) => site !== one);
    const other = pick(this.#random, others);
    const spare = this.#world.machines.find(({ retired }) => retired);
    pick(this.#random, [
      () => this.#swap(one, other),
      () => this.#copyOver(one, other),
      () => this.#wipeFounder(one),
      ...(spare ? [() => this.#copyToNew(one, spare)] : []),
    ])();
    this.#recover();
    const { leader } = this.#world;
    for (const [key, name] of this.#acknowledged) {
      if (leader?.node.group.reads.read(key)?.value !== undefined || this.#isSaved(key)) continue;
      this.#world.broken("one", `the group lacks ${key}, which ${name} has acknowledged`);
    }
  }

  /**
   * A copy is a rolled-back directory as soon as its original confirms a write. If the copy votes
   * before the positions show that, the guarantee is only that the write is saved.
   */
  #isSaved(key: string): boolean {
    const files = this.#world.machines.flatMap(({ disk }) => [...(disk?.files.values() ?? [])]);
    return this.#hasCopy && files.some((text) => text.includes(`"${key}"`));
  }

  /** Two members start with each other's directories, until the operator swaps them back. */
  #swap(one: Member, other: Member): void {
    const swap = () => {
      this.#world.trace.log(`mistake: ${one.id} and ${other.id} swap their directories`);
      const disks = [this.#stopAndCopy(one), this.#stopAndCopy(other)] as const;
      this.#startWith(one, disks[1]);
      this.#startWith(other, disks[0]);
    };
    swap();
    this.#writeEverywhere(true);
    swap();
  }

  /** A member that has lost its disk gets a copy of another's, until the operator empties it. */
  #copyOver(original: Member, copy: Member): void {
    this.#clone(original, copy);
    this.#writeEverywhere(true);
    this.#wipe(copy);
  }

  /** A new node gets a copy of a member's directory, until the operator stops the unused one. */
  #copyToNew(original: Member, copy: Member): void {
    copy.retired = false;
    this.#clone(original, copy);
    this.#writeEverywhere(true);
    // If the copy was heard first, the group takes it for the original at a new address.
    this.#world.clock.advanceNow(REDIAL_MS);
    const unused = original.process?.node.group.rolledBack ? original : copy;
    unused.kill("process");
    unused.retired = true;
  }

  /** A member that lists only itself loses its disk, and is cut off while it is refilled. */
  #wipeFounder(founder: Member): void {
    const world = this.#world;
    if (founder === this.#writer.leader()) return;
    world.trace.log(`mistake: ${founder.id} lists only itself`);
    founder.configured = ALONE;
    this.#wipe(founder);
    let hasAnswered = false;
    world.listeners.push((message, from) => {
      hasAnswered ||= from === founder.slot && message.type === "state" && message.epoch > 0;
    });
    world.runUntil(() => hasAnswered, REDIAL_MS);
    const others = world.machines.filter((one) => one !== founder).map(({ slot }) => slot);
    const heal = world.network.cuts.cut(routesBetween([founder.slot], others));
    if (chance(this.#random, 0.5)) this.#restart(founder);
    this.#writeEverywhere(false);
    heal();
  }

  #writeEverywhere(restarts: boolean): void {
    const world = this.#world;
    for (let round = between(this.#random, 2, 8); round > 0; round--) {
      world.clock.advanceNow(logUniform(this.#random, 50, 5_000));
      for (const machine of world.machines) {
        const running = this.#stage.running(machine);
        if (running?.group?.leader === undefined) continue;
        const key = `mistake${this.#attempts++}`;
        const sequence = this.#writer.attempt(running, key, "1");
        if (sequence !== undefined) this.#acknowledged.set(key, machine.id);
      }
      if (!restarts) continue;
      if (chance(this.#random, 0.3)) this.#restart(pick(this.#random, this.#stage.sites));
      if (chance(this.#random, 0.3)) this.#stage.nudge(this.#random);
    }
  }

  #recover(): void {
    const [write] = this.#writer.write(1);
    if (write === undefined) this.#world.broken("one", "no write succeeds after the correction");
    else this.#acknowledged.set(write.key, "the leader");
    this.#stage.converge();
  }

  #clone(original: Member, copy: Member): void {
    this.#world.trace.log(`mistake: ${copy.id} gets a copy of the directory of ${original.id}`);
    this.#hasCopy = true;
    copy.kill("process");
    const disk = this.#stopAndCopy(original);
    this.#startWith(copy, disk.copy());
    this.#startWith(original, disk);
  }

  #stopAndCopy(machine: Member): InspectedDisk {
    machine.kill("process");
    return (machine.disk as InspectedDisk).copy();
  }

  #startWith(machine: Member, disk: InspectedDisk): void {
    machine.restoreDisk(disk);
    machine.configured ??= {};
    machine.start();
  }

  #wipe(machine: Member): void {
    machine.kill("process");
    machine.loseDisk();
    machine.start();
  }

  #restart(machine: Member): void {
    machine.kill("process");
    machine.start();
  }
}
