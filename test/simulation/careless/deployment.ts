/** The machines of a careless run, with the settings and the commands that its operators have. */

import { KvError } from "#base/errors.ts";
import { defaultWriteQuorum } from "#core/contracts/protocol/default-quorum.ts";
import type { Group } from "#core/replication/group/group.ts";
import { routesBetween } from "#playground/simulation/cuts.ts";
import type { SimulatedProcess } from "#playground/simulation/group-machine.ts";
import type { GroupService } from "#playground/simulation/group-service.ts";
import { putAt } from "../../support/in-process/writes.ts";
import { SPREAD_MS } from "../rollback/restores.ts";
import type { InspectedDisk } from "../world/inspected-disk.ts";
import type { Member } from "../world/member.ts";
import type { World } from "../world/world.ts";
import { Decisions } from "./decisions.ts";
import { LastCopies } from "./last-copies.ts";

/** Longer than any command takes to succeed or to be refused. */
const COMMAND_MS = 20_000;
/** How long an operator waits for a group to elect a leader, or to add a member. */
export const PATIENCE_MS = 8_000;

export class Deployment {
  readonly world: World;
  readonly copies: LastCopies;
  /** How many machines MEMBERS lists, like the replicas of a StatefulSet. */
  size: number;
  readonly #decisions: Decisions;
  readonly #heals: (() => void)[] = [];
  #writes = 0;

  constructor(world: World, size: number) {
    this.world = world;
    this.size = size;
    this.copies = new LastCopies(world);
    this.#decisions = new Decisions(world);
  }

  get autoJoin(): boolean {
    return this.world.parameters.careless?.autoJoin === true;
  }

  get listed(): Member[] {
    return this.world.machines.slice(0, this.size);
  }

  get leaders(): SimulatedProcess[] {
    return this.world.processes.filter(({ node }) => node.group.leader !== undefined);
  }

  /** The leader to which the node on this machine forwards a command. */
  leaderOf(machine: Member | undefined): SimulatedProcess | undefined {
    const { leader } = machine?.process?.service.status() ?? {};
    return this.leaders.find(({ node }) => node.settings.address === leader);
  }

  machineAt(address: string): Member | undefined {
    return this.world.machines.find((machine) => machine.address === address);
  }

  /** Starts the machine unless it runs. By default, MEMBERS lists the deployment and itself. */
  start(machine: Member, listed?: readonly string[]): void {
    if (machine.process !== undefined) return;
    const { machines, parameters } = this.world;
    const all = machines.slice(0, Math.max(this.size, machine.slot + 1));
    const members = [
      ...new Set([...(listed ?? all.map(({ address }) => address)), machine.address]),
    ];
    const founds = members[0] === machine.address;
    machine.configured = {
      role: founds ? "leader" : "follower",
      followers: founds ? members.slice(1) : [],
      members,
      autoJoin: this.autoJoin,
      writeQuorum: defaultWriteQuorum(members.length, parameters.failoverMs !== undefined),
      defaultQuorum: true,
    };
    machine.start();
  }

  restart(machine: Member): void {
    machine.kill("process");
    this.start(machine);
  }

  /** Deletes the machine's volume, and gives it this one or an empty one. */
  mount(machine: Member, volume: InspectedDisk | undefined): void {
    machine.kill("process");
    this.copies.excuse(machine, () => (volume ? machine.restoreDisk(volume) : machine.loseDisk()));
  }

  /** Cuts these machines off from all others. The returned function heals only this cut. */
  cut(side: readonly Member[]): () => void {
    const { machines, network } = this.world;
    const slots = side.map(({ slot }) => slot);
    const rest = machines.map(({ slot }) => slot).filter((slot) => !slots.includes(slot));
    const heal = network.cuts.cut(routesBetween(slots, rest));
    this.#heals.push(heal);
    return heal;
  }

  heal(): void {
    for (const heal of this.#heals.splice(0)) heal();
  }

  wait(ms: number): void {
    this.world.runUntil(() => false, ms);
    this.copies.check();
  }

  /** Runs a command at a node. Returns true if it succeeds, or else its error, if there is one. */
  run(
    process: SimulatedProcess,
    command: (service: GroupService) => Promise<unknown>,
  ): true | KvError | undefined {
    let outcome: true | KvError | undefined;
    const attempt = async () => {
      try {
        await command(process.service);
        outcome = true;
      } catch (error) {
        if (!(error instanceof KvError)) return this.world.unexpectedError(process.name, error);
        this.world.trace.log(`${process.name} refuses a command: ${error.message}`);
        outcome = error;
      }
    };
    process.gate.run(() => void attempt());
    this.world.runUntil(() => outcome !== undefined || !process.gate.alive, COMMAND_MS);
    return outcome;
  }

  add(leader: SimulatedProcess, address: string): true | KvError | undefined {
    return this.#decisions.adding(address, () =>
      this.run(leader, ({ members }) => members.add(address, { readOnly: false })),
    );
  }

  remove(leader: SimulatedProcess, address: string): void {
    this.#decisions.removing(leader.node, address, () =>
      this.run(leader, ({ members }) => members.remove(address)),
    );
  }

  /** Forces the node to lead, and to take writes without any other. */
  goAlone(process: SimulatedProcess): void {
    this.run(process, (service) => service.promote({ force: true }));
    this.run(process, (service) => service.configure({ writeQuorum: 0 }, { force: true }));
  }

  /** Writes at every node that leads, and waits until the nodes know of the commit. */
  writeEverywhere(): void {
    for (const leader of this.leaders) this.write(leader);
    this.wait(SPREAD_MS);
  }

  /** Writes a new key, and returns whether that was acknowledged. */
  write(process: SimulatedProcess): boolean {
    const key = `written${this.#writes++}`;
    if (this.run(process, (service) => putAt(service, key, "1")) !== true) return false;
    this.copies.acknowledged(key, process.name);
    this.#decisions.acknowledged(key);
    return true;
  }
}

export function lists({ roster }: Group, address: string): boolean {
  return roster.members.some((member) => member.address === address);
}

export function keysOf({ reads }: Group): string[] {
  return [...reads.entries()].flatMap((entry) => entry?.key ?? []);
}

export function copyOf(disk: InspectedDisk | undefined): InspectedDisk {
  const original = disk as InspectedDisk;
  const copy = original.copy();
  for (const [name, text] of original.files) copy.files.set(name, text);
  return copy;
}
