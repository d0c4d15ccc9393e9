/**
 * An operator who does exactly what the nodes advise, one step at a time. It reads no prose, only
 * fields and commands: each node's `cause` and `refusals`, the details of an error, and the
 * commands of `kvnode status`. It takes a last resort only if that stays advised.
 */

import { KvError } from "#base/errors.ts";
import type { Cause, StatusAnswer } from "#core/contracts/api/status.ts";
import { explanationOf } from "#core/replication/membership/advice.ts";
import type { Group } from "#server/diagnosis/group.ts";
import { notesOf } from "#server/diagnosis/group-advice.ts";
import type { Member } from "../world/member.ts";
import type { Deployment } from "./deployment.ts";
import { isReady, statusOf, surveysOf } from "./status.ts";

const LOOK_EVERY_MS = 4_000;
const LOOKS_MAX = 100;
/** How often a last resort must have been advised in a row before the operator takes it. */
const PATIENCE_LOOKS = 3;

interface Step {
  readonly name: string;
  readonly isLastResort?: boolean;
  take(): void;
}

export class CarefulOperator {
  /** How many steps it has taken. */
  count = 0;
  readonly #deployment: Deployment;
  /** For each step, in how many looks in a row it was advised and not taken. */
  #advised = new Map<string, number>();
  /** The advice in the refusals of this operator's commands. */
  #refusals: Cause[] = [];

  constructor(deployment: Deployment) {
    this.#deployment = deployment;
  }

  /** Returns whether all nodes of the deployment have become ready, and a write has succeeded. */
  repair(): boolean {
    const deployment = this.#deployment;
    const works = () => deployment.leaders.some((leader) => deployment.write(leader));
    return this.#follow(
      () => this.#steps(),
      () => deployment.listed.every(isReady) && works(),
    );
  }

  /** Like `repair`, but only with the advice that keeps the data of the running nodes. */
  resume(isDone: () => boolean): boolean {
    const isPlainPromotion = (command: string) => / promote (?!.*--force)/.test(command);
    const promotions = () => commandsOf(surveysOf(this.#deployment)).filter(isPlainPromotion);
    return this.#follow(() => promotions().flatMap((command) => this.#toRun(command)), isDone);
  }

  #follow(advice: () => Step[], isDone: () => boolean): boolean {
    const deployment = this.#deployment;
    const { world } = deployment;
    for (let look = 0; look < LOOKS_MAX && world.violation === undefined; look++) {
      if (isDone()) return true;
      const steps = advice();
      const advised = this.#advised;
      this.#advised = new Map(steps.map(({ name }) => [name, (advised.get(name) ?? 0) + 1]));
      const looksOf = ({ name }: Step) => this.#advised.get(name) ?? 0;
      // Take the step that has waited longest, so that one that does not help starves no other.
      const [step] = steps
        .filter((one) => !one.isLastResort || looksOf(one) >= PATIENCE_LOOKS)
        .sort((one, other) => looksOf(other) - looksOf(one));
      if (step !== undefined) {
        world.trace.log(`ADVICE ${step.name}`);
        this.#advised.delete(step.name);
        this.count += 1;
        step.take();
      }
      deployment.wait(LOOK_EVERY_MS);
    }
    return false;
  }

  #steps(): Step[] {
    const { world } = this.#deployment;
    const statuses = world.machines.flatMap((machine) => statusOf(machine) ?? []);
    const causes = [...statuses.flatMap(({ cause }) => cause ?? []), ...this.#refusals];
    const groups = surveysOf(this.#deployment);
    const silent = groups.flatMap(({ members }) => members).filter(({ status }) => !status);
    const awaited = [
      ...causes.flatMap(({ waitsFor = [] }) => waitsFor),
      ...silent.map((one) => one.address),
    ];
    return [
      ...awaited.flatMap((address) => this.#toStart(address)),
      ...world.machines.flatMap((machine) => this.#toRescue(machine)),
      ...statuses.flatMap((status) => this.#toAdd(status)),
      ...causes.flatMap((cause) => this.#toEmpty(cause)),
      ...statuses.flatMap(rejectedBy).flatMap((cause) => this.#toEmpty(cause)),
      ...commandsOf(groups).flatMap((command) => this.#toRun(command)),
    ];
  }

  #toStart(address: string): Step[] {
    const machine = this.#deployment.machineAt(address);
    if (machine === undefined || machine.process || machine.startRefusal) return [];
    return [{ name: `start ${address}`, take: () => this.#deployment.start(machine) }];
  }

  /** A node that refuses to start advises to run it alone for its backup. */
  #toRescue(machine: Member): Step[] {
    const { startRefusal: advice, address } = machine;
    if (advice === undefined) return [];
    const take = () => {
      this.#deployment.start(machine, [address]);
      this.#empty(advice);
    };
    return [{ name: `start ${address} alone, and empty it`, take }];
  }

  #toAdd({ cause, removed, address }: StatusAnswer): Step[] {
    const deployment = this.#deployment;
    const machine = deployment.machineAt(address ?? "");
    if (machine === undefined || cause?.empty !== undefined) return [];
    if (cause?.joinAt) return [this.#addition(machine.address, cause.joinAt)];
    // Without a leader, a removed node advises to save its data, as `kvnode status` does.
    if (!removed || deployment.leaders.length === 0) return [];
    // The advice is to stop it or to add it again. Any leader's group may be the one that it left.
    if (!deployment.listed.includes(machine)) {
      return [{ name: `stop ${address}`, isLastResort: true, take: () => machine.kill("process") }];
    }
    return deployment.leaders.map(({ node }) =>
      this.#addition(machine.address, node.settings.address),
    );
  }

  #addition(address: string, leader: string): Step {
    const deployment = this.#deployment;
    const take = () => {
      const process = deployment.machineAt(leader)?.process;
      const outcome = process && deployment.add(process, address);
      if (outcome instanceof KvError && outcome.details.empty)
        this.#refusals.push(explanationOf(outcome));
    };
    return { name: `add ${address} at ${leader}`, take };
  }

  #toEmpty(cause: Cause): Step[] {
    if (cause.empty === undefined) return [];
    return [{ name: `empty ${cause.empty}`, isLastResort: true, take: () => this.#empty(cause) }];
  }

  #empty({ backUp = "", empty = "", members }: Cause): void {
    const deployment = this.#deployment;
    const [saved, machine] = [deployment.machineAt(backUp), deployment.machineAt(empty)];
    this.#refusals = this.#refusals.filter((cause) => cause.empty !== empty);
    // The backup fails at a node that is down, and the operator then goes no further.
    if (machine?.process === undefined) return;
    // The advice of a second group is for all nodes with that group's data.
    const { storeId } = machine.process.node;
    const isAlike = ({ process }: Member) => process?.node.storeId === storeId;
    const all = members === undefined ? [machine] : deployment.world.machines.filter(isAlike);
    for (const one of saved === undefined ? [] : all) deployment.copies.backUp(one);
    for (const one of all) one.kill("process");
    for (const one of all) {
      one.loseDisk();
      deployment.start(one, members);
    }
  }

  #toRun(command: string): Step[] {
    const deployment = this.#deployment;
    const [, name, argument = "", target = ""] = command.split(" ");
    const node = /--node (\S+)/.exec(command)?.[1] ?? "";
    const force = command.includes("--force");
    if (name === "member") return argument === "add" ? [this.#addition(target, node)] : [];
    // A backup is only ever advised as the first step of emptying that node.
    if (name === "backup") return this.#toEmpty({ backUp: node, empty: node });
    const take = () => {
      const process = deployment.machineAt(node)?.process;
      if (process === undefined) return;
      const outcome = deployment.run(process, (service) =>
        name === "promote"
          ? service.promote({ force })
          : service.configure({ writeQuorum: Number(argument) }, { force }),
      );
      if (outcome instanceof KvError && outcome.details.forceHelps === true) {
        deployment.run(process, (service) => service.promote({ force: true }));
      }
    };
    return [{ name: command, isLastResort: true, take }];
  }
}

function commandsOf(groups: readonly Group[]): string[] {
  return groups.flatMap((group) => notesOf(group, {}).flatMap((note) => note.commands));
}

/** A leader's reason for rejecting a member includes the command that saves that member's data. */
function rejectedBy({ refusals = {} }: StatusAnswer): Cause[] {
  return Object.entries(refusals)
    .filter(([address, reason]) => reason.includes(`backup --stale --node ${address} `))
    .map(([address]) => ({ backUp: address, empty: address }));
}
