/** Injects the faults of a group or cluster, each at its own rate, and heals them at the end. */

import type { Machine, Process } from "#playground/simulation/machine.ts";
import { startBulkFaults } from "../bulk/faults.ts";
import { untilNextMs } from "../draw.ts";
import type { NodeMachine } from "../world/node-machine.ts";
import { busyFault } from "./busy.ts";
import { halves, off, oneWay, pairs } from "./cut-patterns.ts";
import { FaultInjector, type InjectorOptions } from "./injector.ts";
import { startLinkFaults } from "./link-faults.ts";
import { TargetedFaults, type Targeting } from "./targeted.ts";

/** How often dead processes are restarted once the faults have healed. */
const REVIVE_EVERY_MS = 50;

export abstract class Faults<M extends NodeMachine = NodeMachine> {
  /** The machines that are not restarted although the faults have healed. */
  readonly keptDown = new Set<Machine>();
  protected readonly injector: FaultInjector<M>;
  protected readonly targeted: TargetedFaults<M>;
  /** One for each fault that has a rate in the run's parameters. */
  protected abstract readonly actions: Readonly<Record<string, () => void>>;
  readonly #loads = new Map<Process, { readonly isOver: boolean }>();
  #count = 0;

  constructor(options: InjectorOptions<M>, targeting: Targeting) {
    this.injector = new FaultInjector(options);
    this.targeted = new TargetedFaults(this.injector, targeting);
  }

  /** The number of faults injected so far. */
  get count(): number {
    return this.#count;
  }

  /** Whether a node still has slow commands to run, which healing cannot take back. */
  get keepsBusy(): boolean {
    return [...this.#loads].some(([{ gate }, { isOver }]) => gate.alive && !isOver);
  }

  start(): void {
    const { network, parameters, listeners, upgrades } = this.injector.world;
    network.noisy = true;
    for (const [name, rate] of Object.entries(parameters.rates)) {
      if (rate > 0) {
        this.#repeat(rate, this.actions[name] as () => void);
      }
    }
    listeners.push((message, from, to) => {
      if (this.injector.working) this.targeted.sent(message, from, to);
    });
    startBulkFaults(this.injector);
    startLinkFaults(this.injector);
    upgrades.start(this.injector);
  }

  /** See Upgrades.complete. */
  completeUpgrades(recover: () => void, levels: () => readonly number[]): void {
    this.injector.world.upgrades.complete(this.injector, { recover, levels });
  }

  /**
   * Ends all faults: restarts dead processes, repairs disks and reconnects the network. Processes
   * that die later are also restarted, until the returned function is called.
   */
  heal(): () => void {
    const { trace, clock, network, allMachines } = this.injector.world;
    trace.log("all faults heal");
    this.injector.endAll();
    network.noisy = false;
    // This repeats because a process that was stopped while paused exits only after it resumes.
    const stopReviving = clock.every(REVIVE_EVERY_MS, () => {
      for (const machine of allMachines.filter(({ process }) => process === undefined)) {
        if (!this.keptDown.has(machine)) machine.start();
      }
    });
    network.breakLinks(() => true, 0);
    return stopReviving;
  }

  /** The faults that groups and clusters share. */
  protected commonActions() {
    const { injector } = this;
    const { victims, random, world } = injector;
    const slots = world.allMachines.map(({ slot }) => slot);
    return {
      crash: () => injector.die(victims.anyThatMayDie(), "process"),
      powerCut: () => injector.die(victims.anyThatMayDie(), "machine"),
      crashAtCommit: () => injector.crashAtCommit(victims.anyThatMayDie()),
      diskLoss: () => injector.wipe(victims.anyThatMayLoseData()),
      diskFull: () => injector.fillDisk(victims.anyRunning()),
      slowDisk: () => injector.slowDisk(victims.anyRunning()),
      pause: () => injector.pause(victims.anyRunning()),
      busy: busyFault(injector, this.#loads),
      clockJump: () => injector.clockJump(victims.anyRunning()),
      breakLinks: () => injector.breakLinks(),
      cutHalves: () => injector.cut(halves(random, slots), "network split in two"),
      cutPairs: () => injector.cut(pairs(random, slots), "cut between pairs"),
      cutOneWay: () => injector.cut(oneWay(random, slots), "one-way cuts"),
      cutOff: () => injector.cut(off(random, slots), "one node cut off"),
    };
  }

  #repeat(perSecond: number, act: () => void): void {
    const { world, random } = this.injector;
    world.clock.after(untilNextMs(random, perSecond), () => {
      if (this.injector.working) {
        this.#count += 1;
        act();
        this.#repeat(perSecond, act);
      }
    });
  }
}
