/** Plays a loss whose steps are all drawn from the seed. The run's random faults follow it. */

import type { Random } from "#base/random.ts";
import type { Operation } from "#core/contracts/requests/operations.ts";
import { createStream } from "#playground/simulation/draw.ts";
import type { CollectionWorld } from "../collections/sites.ts";
import { between, chance, logUniform, pick } from "../draw.ts";
import { SPREAD_MS } from "../rollback/restores.ts";
import type { InspectedDisk } from "../world/inspected-disk.ts";
import type { NodeMachine } from "../world/node-machine.ts";
import { Loss, type LossStage, STEP_MS } from "./loss.ts";
import { LossWorkload } from "./workload.ts";

export function playLoss(stage: LossStage): void {
  if (stage.world.parameters.losesWrites) new RandomLoss(stage).play();
}

class RandomLoss {
  readonly #stage: LossStage;
  readonly #world: CollectionWorld;
  readonly #random: Random;
  readonly #loss: Loss;
  readonly #workload: LossWorkload;
  /** A partition with disks waits for empty members, but goes on if they were rolled back. */
  readonly #copies = new Map<NodeMachine, InspectedDisk>();

  constructor(stage: LossStage) {
    this.#stage = stage;
    this.#world = stage.world;
    this.#random = createStream(stage.world.parameters.seed, "loss");
    this.#loss = new Loss(stage);
    this.#workload = new LossWorkload(this.#random, stage.world.collections.history.keys);
  }

  play(): void {
    const [world, loss, random] = [this.#world, this.#loss, this.#random];
    // A new cluster may still be placing replicas. Restoring a copy without one would be a wipe.
    if (this.#stage.promote === undefined) this.#stage.converge();
    for (const machine of this.#stage.promote ? [] : world.machines) {
      if (machine.disk !== undefined) this.#copies.set(machine, machine.disk.copy());
    }
    loss.run(this.#workload.creations());
    this.#write(between(random, 0, 3));
    this.#stage.converge();
    if (this.#copies.size > 0) world.runUntil(() => false, SPREAD_MS);
    const laggards = this.#chooseLaggards();
    if (world.violation !== undefined) return;
    for (let left = pick(random, [1, 1, 2, 3]); left > 0; left--) this.#fallBehind(laggards);
    if (chance(random, 0.5)) this.#writeOutOfOrder();
    const victims = loss.strike();
    this.#elect(pick(random, laggards), victims);
    // A leader that has a quorum may serve clients before the other nodes return.
    if (chance(random, 0.3)) this.#replaceWinner(victims);
    else if (world.runUntil(() => this.#hasQuorum(), logUniform(random, 1, 1_000))) this.#serve();
    loss.recover();
    this.#serve();
    loss.end();
  }

  /** The others must still be able to commit. */
  #chooseLaggards(): NodeMachine[] {
    const { members, leader } = this.#loss;
    const followers = members.filter((member) => member !== leader);
    const spare = followers.length - (this.#loss.groupOf(leader)?.quorum?.writes ?? 0);
    const count = spare > 1 && chance(this.#random, 0.3) ? 2 : 1;
    const first = between(this.#random, 0, followers.length - count);
    return followers.slice(first, first + count);
  }

  #fallBehind(laggards: readonly NodeMachine[]): void {
    const [world, loss, random] = [this.#world, this.#loss, this.#random];
    loss.isolate(laggards);
    this.#write(between(random, 2, 10));
    if (chance(random, 0.2)) {
      this.#failOver(laggards);
      this.#write(between(random, 1, 5));
    }
    loss.catchUp(() => 0.9 * random.next());
    world.clock.advanceNow(10 * world.parameters.network.delayMs);
    this.#write(pick(random, [0, 0, 1, 3]));
    if (world.parameters.durable && chance(random, 0.25)) restart(pick(random, laggards));
  }

  /** After an ordinary election, the laggards catch up with an overlay. */
  #failOver(laggards: readonly NodeMachine[]): void {
    const loss = this.#loss;
    const { leader, members } = loss;
    const other = members.find((member) => member !== leader && !laggards.includes(member));
    if (leader === undefined) return;
    if (this.#world.parameters.durable) restart(leader);
    else if (other !== undefined && loss.groupOf(leader)?.quorum?.writes) {
      this.#stage.promote?.(other, false);
    } else return;
    const epoch = loss.groupOf(leader)?.leader?.epoch;
    const isReplaced = () => (loss.groupOf(loss.leader)?.leader?.epoch ?? epoch) !== epoch;
    this.#world.pollUntil(isReplaced, STEP_MS);
  }

  /** Batches overtake each other, so the laggards have gaps when the leader fails. */
  #writeOutOfOrder(): void {
    const [loss, random] = [this.#loss, this.#random];
    const lab = loss.leader && this.#stage.labOf(loss.leader);
    if (lab === undefined) return;
    const before = { ...lab };
    const maxDelayMs = 20 * this.#world.parameters.network.delayMs;
    Object.assign(lab, { minDelayMs: 0, maxDelayMs });
    for (let left = between(random, 2, 12); left > 0; left--) {
      loss.send(this.#draw());
      this.#world.clock.advanceNow((random.next() * maxDelayMs) / 3);
    }
    Object.assign(lab, before);
  }

  /** Nodes that lost their data return before or after the election, and others only after it. */
  #elect(laggard: NodeMachine, victims: readonly NodeMachine[]): void {
    const [world, random] = [this.#world, this.#random];
    const { durable } = world.parameters;
    const hasOperator = this.#stage.promote !== undefined;
    const isWiped = !durable || !hasOperator || chance(random, 0.4);
    for (const victim of durable && isWiped ? victims : []) {
      const copy = this.#copies.get(victim);
      if (copy === undefined) victim.loseDisk();
      else victim.restoreDisk(copy);
    }
    world.clock.advanceNow(logUniform(random, 1, 1_000));
    const returnsFirst = isWiped && (!hasOperator || chance(random, 0.7));
    for (const victim of returnsFirst ? victims : []) {
      victim.start();
      // Together, they could elect each other before a laggard tells them of their rollback.
      const hasNoticed = () => this.#loss.groupOf(victim)?.rolledBack === true;
      if (this.#copies.has(victim)) world.runUntil(hasNoticed, 5 * STEP_MS);
    }
    const candidate = returnsFirst && chance(random, 0.3) ? pick(random, victims) : laggard;
    // In memory, the group needs no operator once all members have replied.
    if (returnsFirst && !durable) world.runUntil(() => this.#loss.leader !== undefined, STEP_MS);
    if (!this.#loss.elect(candidate, durable || !returnsFirst)) this.#loss.elect(laggard, true);
  }

  #hasQuorum(): boolean {
    const { leader, quorum } = this.#loss.groupOf(this.#loss.leader) ?? {};
    if (leader === undefined || leader.commitWatermark < leader.sequence) return false;
    const synced = leader.followerSlots.filter(({ index }) => leader.followerView(index).synced);
    return synced.length >= (quorum?.writes ?? 0);
  }

  /** An ordinary election follows, often before the winner has committed anything. */
  #replaceWinner(victims: readonly NodeMachine[]): void {
    const [world, random] = [this.#world, this.#random];
    const winner = this.#loss.leader;
    world.clock.advanceNow(logUniform(random, 0.01, 20));
    if (winner?.disk !== undefined && chance(random, 0.6)) restart(winner);
    for (const victim of victims.filter(({ process }) => !process)) victim.start();
    const areEmpty = victims.every(({ disk }) => disk?.empty);
    this.#stage.promote?.(pick(random, victims), false);
    if (winner === undefined || !areEmpty) return;
    // Until the empty disks have data, no election is safe.
    world.clock.advanceNow(STEP_MS);
    this.#loss.elect(winner, true);
  }

  /** Reads everything, and then goes on writing. The model judges every reply. */
  #serve(): void {
    const [loss, workload] = [this.#loss, this.#workload];
    if (!workload.isJudged) loss.restartModel(workload.reads());
    workload.isJudged = true;
    for (let left = between(this.#random, 1, 4); left > 0; left--) loss.run(this.#draw());
    const replica = loss.groupOf(loss.leader)?.replica;
    loss.run([workload.reads(), ...(replica ? workload.drain(replica) : []), workload.reads()]);
  }

  #write(bursts: number): void {
    const random = this.#random;
    for (let left = bursts; left > 0 && !this.#world.violation; left--) {
      const kind = chance(random, 0.2) ? "delete" : "write";
      if (chance(random, 0.5)) this.#loss.change(kind, pick(random, this.#stage.plainKeys));
      this.#loss.run(this.#draw());
    }
  }

  #draw(): Operation[][] {
    const replica = this.#loss.groupOf(this.#loss.leader)?.replica;
    if (replica === undefined || this.#world.violation !== undefined) return [];
    return Array.from({ length: between(this.#random, 1, 3) }, () => this.#workload.draw(replica));
  }
}

function restart(machine: NodeMachine): void {
  machine.kill("process");
  machine.start();
}
