/**
 * Chooses the nodes that a fault may hit. The guarantees cover up to W nodes without data at a
 * time, including those that were never synced, so faults never exceed that. W is the lowest write
 * quorum that was ever requested. Spare and read-only machines do not count, and a removed one
 * counts until the others have heard of its removal.
 */

import type { Random } from "#base/random.ts";
import { defaultWriteQuorum } from "#core/contracts/protocol/default-quorum.ts";
import type { Member } from "../world/member.ts";
import type { World } from "../world/world.ts";
import { Victims } from "./victims.ts";

export class GroupVictims extends Victims<Member> {
  readonly #world: World;

  constructor(world: World, random: Random) {
    super(world, random);
    this.#world = world;
  }

  /** Records that this quorum will be requested. Returns false if too many nodes are empty. */
  allowsQuorum(writeQuorum: number): boolean {
    if (writeQuorum >= this.#world.votersMin - 1 && this.#hasOutdatedDisk) {
      return false;
    }
    this.#world.quorumMax = Math.max(this.#world.quorumMax, writeQuorum);
    if (writeQuorum >= this.#world.quorumMin) {
      return true;
    }
    if (this.#empty().length > writeQuorum) {
      return false;
    }
    this.#world.quorumMin = writeQuorum;
    return true;
  }

  /** Like `allowsQuorum`, for a change of members that may leave this many voters. */
  allowsVoters(voters: number, isDefault: boolean): boolean {
    const world = this.#world;
    const byDefault = defaultWriteQuorum(voters, world.parameters.failoverMs !== undefined);
    if (world.quorumMax >= voters - 1 && this.#hasOutdatedDisk) {
      return false;
    }
    world.votersMin = Math.min(world.votersMin, voters);
    return !isDefault || this.allowsQuorum(byDefault);
  }

  mayLoseData(member: Member): boolean {
    // Empty, it would not be recognized, or would take the place of the node whose name it has.
    if (member.moving || this.#world.isAliased(member)) return false;
    const others = this.#empty().filter((empty) => empty !== member);
    return !member.counts || others.length < this.#world.quorumMin;
  }

  get #hasOutdatedDisk(): boolean {
    return this.#world.machines.some(({ disk }) => disk?.outdated);
  }

  #empty(): Member[] {
    const { machines, parameters } = this.#world;
    const isEnding = ({ leaving }: Member) => leaving && !parameters.durable;
    return machines.filter((member) => member.counts && (member.empty || isEnding(member)));
  }
}

/**
 * During a first start, empty nodes have nothing to lose. If no client writes, the founder may lose
 * its data however many others are still empty, provided that it is the only one to do so.
 */
export class FirstStartVictims extends GroupVictims {
  losesFounder = false;

  override mayLoseData(member: Member): boolean {
    if (member.empty) return true;
    return this.losesFounder ? member.process?.name === "node0.0" : super.mayLoseData(member);
  }
}
