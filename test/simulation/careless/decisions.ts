/**
 * Checks that no side's writes are replaced without a person's decision. It judges by the true
 * times of the operators' commands and of the writes, which no node knows.
 */

import { KvError } from "#base/errors.ts";
import type { GroupRecord } from "#core/contracts/protocol/group-record.ts";
import type { Node } from "#core/replication/node/node.ts";
import type { Member } from "../world/member.ts";
import type { World } from "../world/world.ts";

export class Decisions {
  readonly #world: World;
  readonly #acknowledgedAtMs = new Map<string, number>();
  /** By `placeOf`, when any side has last removed that member. */
  readonly #removedAtMs = new Map<string, number>();
  /** Addresses that an operator has added, and whose nodes have not dropped their data since. */
  readonly #added = new Set<string>();

  constructor(world: World) {
    this.#world = world;
    world.logListeners.push((event, machine) => {
      if (event === "member.returned" && !this.#added.delete(machine.address)) this.#check(machine);
    });
  }

  acknowledged(key: string): void {
    this.#acknowledgedAtMs.set(key, this.#world.clock.nowMs());
  }

  /** Runs an operator's `member add`, which is a decision unless it is refused. */
  adding<Outcome>(address: string, command: () => Outcome): Outcome {
    const wasAdded = this.#added.has(address);
    this.#added.add(address);
    const outcome = command();
    const isRefused = outcome instanceof KvError && outcome.code === "cannot_join";
    if (isRefused && !wasAdded) this.#added.delete(address);
    return outcome;
  }

  /** Runs an operator's `member remove` at this node. */
  removing({ group }: Node, address: string, command: () => void): void {
    const member = group.roster.members.find((one) => one.address === address);
    command();
    if (member === undefined) return;
    this.#removedAtMs.set(placeOf(group.record, member.slot), this.#world.clock.nowMs());
  }

  /** The node is dropping its data to join a leader. Its disk has that data until the turn ends. */
  #check({ id, address, disk }: Member): void {
    const record = disk?.recordOf(0);
    const removedAtMs = record && this.#removedAtMs.get(placeOf(record, record.slot));
    if (removedAtMs === undefined) return;
    const joined = this.#world.processes
      .map(({ node }) => node.group)
      .filter(({ leader, roster }) => {
        return (
          leader &&
          roster.members.some((one) => one.address === address && one.slot !== record?.slot)
        );
      });
    for (const [key, atMs] of this.#acknowledgedAtMs) {
      if (atMs <= removedAtMs || disk?.read(key) === undefined) continue;
      if (joined.every(({ replica }) => replica.storedHeader(key) !== undefined)) continue;
      const write = `${key}, which was acknowledged after its removal`;
      this.#world.broken("decided", `${id} has joined by itself, and has given up ${write}`);
    }
  }
}

function placeOf({ identity }: GroupRecord, slot: number): string {
  return `${identity?.groupId} ${slot}`;
}
