/**
 * An operator who does exactly what the nodes advise, one step at a time. It reads no prose, only
 * fields and commands: each node's `cause` and `refusals`, the details of an error, and the
 * commands of `kvnode status`. It takes a last resort only if that stays advised. Where the advice
 * offers two sides, it joins the reporter's, unless `keepSide` is called first.
 */

import { KvError } from "#base/errors.ts";
import type { Cause, StatusAnswer } from "#core/contracts/api/status.ts";
import { explanationOf } from "#core/replication/membership/advice.ts";
import type { Group } from "#server/diagnosis/group.ts";
import { notesOf } from "#server/diagnosis/group-advice.ts";
import { votersOf } from "#server/diagnosis/recovery.ts";
import type { Member } from "../world/member.ts";
import { type Deployment, lists } from "./deployment.ts";
import { isReady, statusesOf, statusOf, surveyOf, surveysOf } from "./status.ts";

const LOOK_EVERY_MS = 4_000;
const LOOKS_MAX = 100;
/** How often a last resort must have been advised in a row before the operator takes it. */
const PATIENCE_LOOKS = 3;

interface Step {
  readonly name: string;
  readonly isLastResort?: boolean;
  /** The nodes whose data it replaces. */
  readonly replaces?: readonly string[];
  take(): void;
}

export class CarefulOperator {
  readonly #deployment: Deployment;
  /** For each step, in how many looks in a row it was advised and not taken. */
  #advised = new Map<string, number>();
  /** The advice in the refusals of this operator's commands. */
  #refusals: Cause[] = [];
  /** The nodes of the sides that it has decided against. It starts none of them. */
  readonly #switchedOff = new Set<string>();

  constructor(deployment: Deployment) {
    this.#deployment = deployment;
  }

  /** Returns whether all nodes of the deployment have become ready, and a write has succeeded. */
  repair(): boolean {
    const deployment = this.#deployment;
    const works = () => deployment.leaders.some((leader) => deployment.write(leader));
    return this.#follow(
      () => this.#steps(statusesOf(deployment), surveysOf(deployment)),
      () => deployment.listed.every(isReady) && works(),
    );
  }

  /** Like `repair`, but only with the advice that keeps the data of the running nodes. */
  resume(isDone: () => boolean): boolean {
    const isPlainPromotion = (command: string) => / promote (?!.*--force)/.test(command);
    const promotions = () => commandsOf(surveysOf(this.#deployment)).filter(isPlainPromotion);
    const steps = () => [
      ...this.#toRestart(statusesOf(this.#deployment)),
      ...promotions().flatMap((one) => this.#toRun(one)),
    ];
    return this.#follow(steps, isDone);
  }

  /**
   * Keeps the data of this node, which has heard of its removal. Returns whether its side has
   * elected a leader, and removed the other side. `meanwhile` runs after the restarts.
   */
  keepSide(machine: Member, meanwhile = () => {}): boolean {
    const deployment = this.#deployment;
    this.#restart(statusOf(machine)?.cause?.otherSide ?? []);
    meanwhile();
    const steps = () => {
      const group = surveyOf(deployment, machine);
      const statuses = [group.removed, ...group.members].flatMap((one) => one?.status ?? []);
      const restarts = this.#toRestart(statuses);
      if (restarts.length > 0) return restarts;
      return this.#steps(statuses, [group]).filter(
        (one) => !one.replaces?.includes(machine.address),
      );
    };
    const removesOthers = () => {
      const leader = deployment.leaderOf(machine);
      if (leader?.service.readiness().ready !== true) return false;
      const listed = () => [...this.#switchedOff].filter((one) => lists(leader.node.group, one));
      for (const address of listed()) deployment.remove(leader, address);
      return listed().length === 0;
    };
    return this.#follow(steps, removesOthers);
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
        step.take();
      }
      deployment.wait(LOOK_EVERY_MS);
    }
    return false;
  }

  #steps(statuses: readonly StatusAnswer[], groups: readonly Group[]): Step[] {
    const { world } = this.#deployment;
    const causes = [...statuses.flatMap(({ cause }) => cause ?? []), ...this.#refusals];
    const silent = groups.flatMap(({ members }) => members).filter(({ status }) => !status);
    const awaited = [
      ...causes.flatMap(({ waitsFor = [] }) => waitsFor),
      ...silent.map((one) => one.address),
    ].filter((address) => !this.#switchedOff.has(address));
    return [
      ...awaited.flatMap((address) => this.#toStart(address)),
      ...world.machines.flatMap((machine) => this.#toRescue(machine)),
      ...statuses.flatMap((status) => this.#toAdd(status)),
      ...statuses.flatMap((status) => this.#toGiveUpOnReporter(status)),
      ...statuses.flatMap((status) => this.#toJoinIgnored(status)),
      ...causes.flatMap((cause) => this.#toEmpty(cause)),
      ...statuses.flatMap(rejectedBy).flatMap((cause) => this.#toEmpty(cause)),
      ...commandsOf(groups).flatMap((command) => this.#toRun(command)),
    ];
  }

  #toRestart(statuses: readonly StatusAnswer[]): Step[] {
    return statuses.flatMap(({ address, cause: { otherSide } = {} }) => {
      if (otherSide === undefined) return [];
      return { name: `keep the side of ${address}`, take: () => this.#restart(otherSide) };
    });
  }

  /** Switches the other side off, and restarts the nodes that have heard of their removal. */
  #restart(otherSide: readonly string[]): void {
    const deployment = this.#deployment;
    for (const address of otherSide) {
      this.#switchedOff.add(address);
      deployment.machineAt(address)?.kill("process");
    }
    for (const machine of deployment.world.machines) {
      if (statusOf(machine)?.cause?.reporter !== undefined) deployment.restart(machine);
    }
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

  /**
   * The reporter's side has no leader to join, perhaps because it has lost its volumes since. A
   * restart shows whether it still reports. If none of its nodes can lead, only this side is left.
   */
  #toGiveUpOnReporter({ address, cause }: StatusAnswer): Step[] {
    const deployment = this.#deployment;
    const machine = deployment.machineAt(address ?? "");
    const others = cause?.otherSide?.flatMap((other) => deployment.machineAt(other) ?? []);
    if (machine === undefined || others === undefined) return [];
    if (others.some(({ process }) => process?.node.group.leader)) return [];
    const surveyed = others.map((one) => ({
      address: one.address,
      url: one.address,
      status: statusOf(one),
    }));
    const take = () => {
      if (votersOf(surveyed).length > 0) return deployment.restart(machine);
      new CarefulOperator(deployment).keepSide(machine);
      for (const listed of deployment.listed) deployment.start(listed);
    };
    return [{ name: `give up on the reporter of ${address}`, isLastResort: true, take }];
  }

  /** A node that ignores a report, and has no working group of its own, can join the reporter. */
  #toJoinIgnored({ ignoredReports = {}, ready, address }: StatusAnswer): Step[] {
    const deployment = this.#deployment;
    if (ready || address === null) return [];
    return Object.keys(ignoredReports).flatMap((reporter) => {
      const leader = deployment.leaderOf(deployment.machineAt(reporter))?.node.settings.address;
      return leader === undefined ? [] : { ...this.#addition(address, leader), isLastResort: true };
    });
  }

  #addition(address: string, leader: string): Step {
    const deployment = this.#deployment;
    const take = () => {
      const process = deployment.machineAt(leader)?.process;
      const outcome = process && deployment.add(process, address);
      if (outcome instanceof KvError && outcome.details.empty)
        this.#refusals.push(explanationOf(outcome));
    };
    return { name: `add ${address} at ${leader}`, replaces: [address], take };
  }

  #toEmpty(cause: Cause): Step[] {
    if (cause.empty === undefined) return [];
    const replaces = this.#emptiedFor(cause).map(({ address }) => address);
    const take = () => this.#empty(cause);
    return [{ name: `empty ${cause.empty}`, isLastResort: true, replaces, take }];
  }

  #emptiedFor({ empty = "", members }: Cause): Member[] {
    const machine = this.#deployment.machineAt(empty);
    // The backup fails at a node that is down, and the operator then goes no further.
    if (machine?.process === undefined) return [];
    if (members === undefined) return [machine];
    // The advice of a second group is for all nodes with its data. Two rivals share one store ID.
    const { storeId, group } = machine.process.node;
    const isRival = (address: string) => members.includes(address) && !lists(group, address);
    return this.#deployment.world.machines.filter(
      (one) => one === machine || (one.process?.node.storeId === storeId && !isRival(one.address)),
    );
  }

  #empty(cause: Cause): void {
    const deployment = this.#deployment;
    const { backUp = "", empty, members } = cause;
    const [saved, all] = [deployment.machineAt(backUp), this.#emptiedFor(cause)];
    this.#refusals = this.#refusals.filter((refusal) => refusal.empty !== empty);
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
    // Leaders that lack followers take turns, so this advice stays while its node changes.
    const step = name === "quorum" ? `quorum ${argument}` : command;
    return [{ name: step, isLastResort: true, take }];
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
