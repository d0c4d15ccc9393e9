/**
 * Chooses the nodes that a fault may hit. The guarantees cover up to W nodes without data at a
 * time, including those that were never synced, so faults never exceed that. W is the lowest write
 * quorum that was ever requested. Spare and read-only machines do not count, and a removed one
 * counts until the others have heard of its removal.
 */
import { defaultWriteQuorum } from "../../../src/base/default-quorum.ts";
import type { Random } from "../../../src/base/random.ts";
import { chance, pick } from "../draw.ts";
import { FEATURES } from "../features.ts";
import type { Member } from "../world/member.ts";
import type { World } from "../world/world.ts";

/** How many recent voters are tracked. */
const RECENT_VOTERS = 4;

export class Victims {
  readonly #world: World;
  readonly #random: Random;
  readonly #voters: number[] = [];

  constructor(world: World, random: Random) {
    this.#world = world;
    this.#random = random;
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
    if (this.#blank().length > writeQuorum) {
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

  /** Records that this node has just voted. */
  voted(slot: number): void {
    this.#voters.push(slot);
    this.#voters.splice(0, this.#voters.length - RECENT_VOTERS);
  }

  /** A running node that may be stopped. Recent voters are preferred. */
  anyRunning(): Member | undefined {
    return this.#pick(({ process, slot }) => process !== undefined && this.#mayStop(slot));
  }

  /** Whether the guarantees cover this node's crash, including any data that it loses. */
  mayDie(member: Member): boolean {
    const { process, slot } = member;
    return (
      process !== undefined && this.#mayStop(slot) && (this.#hasDisk || this.mayLoseData(member))
    );
  }

  anyThatMayDie(): Member | undefined {
    return this.#pick((member) => this.mayDie(member));
  }

  /** Whether this node may lose all its data now. */
  mayLoseData(member: Member): boolean {
    // Empty, it would not be recognized, or would take the place of the node whose name it has.
    if (member.moving || member.aliases > 0) return false;
    const others = this.#blank().filter((blank) => blank !== member);
    return this.#mayStop(member.slot) && (!member.counts || others.length < this.#world.quorumMin);
  }

  anyThatMayLoseData(): Member | undefined {
    return this.#pick((member) => this.mayLoseData(member));
  }

  get #hasOutdatedDisk(): boolean {
    return this.#world.members.some(({ disk }) => disk?.outdated);
  }

  get #hasDisk(): boolean {
    return this.#world.parameters.durable;
  }

  /** Without elections, the first leader could not be replaced. */
  #mayStop(slot: number): boolean {
    return FEATURES.election || slot > 0;
  }

  #blank(): Member[] {
    return this.#world.members.filter(({ blank, counts }) => blank && counts);
  }

  #pick(may: (member: Member) => boolean): Member | undefined {
    const random = this.#random;
    if (this.#voters.length > 0 && chance(random, 0.5)) {
      const voter = this.#world.member(pick(random, this.#voters));
      if (may(voter)) {
        return voter;
      }
    }
    const possible = this.#world.members.filter(may);
    return possible.length === 0 ? undefined : pick(random, possible);
  }
}
