/** Injects the faults listed in names.ts, each at its own rate, and heals them all at the end. */
import type { Random } from "../../../../src/base/random.ts";
import { chance, createStream, pick, untilNextMs } from "../../draw.ts";
import { halves, off, oneWay, pairs } from "../../faults/cut-patterns.ts";
import { routesBetween } from "../../world/cuts.ts";
import type { ClusterWorld } from "../world/cluster-world.ts";
import { FaultInjector } from "./injector.ts";
import { FAULTS, type FaultName } from "./names.ts";
import { drainWorker, undrainAll } from "./operators.ts";
import { TargetedFaults } from "./targeted.ts";
import { Victims } from "./victims.ts";

/** How often dead processes are restarted once the faults have healed. */
const REVIVE_EVERY_MS = 50;

export class Faults {
  readonly #world: ClusterWorld;
  readonly #random: Random;
  readonly #victims: Victims;
  readonly #injector: FaultInjector;
  readonly #actions: Record<FaultName, () => void>;
  #count = 0;

  /** `woken` is called when a paused worker resumes, so that a client can send it a request. */
  constructor(world: ClusterWorld, woken: (slot: number) => void) {
    this.#world = world;
    this.#random = createStream(world.parameters.seed, "misfortunes");
    this.#victims = new Victims(world, this.#random);
    this.#injector = new FaultInjector({
      world,
      random: this.#random,
      victims: this.#victims,
      woken,
    });
    this.#actions = { ...this.#toProcesses(), ...this.#toNetwork(), ...this.#toController() };
  }

  /** The number of faults injected so far. */
  get count(): number {
    return this.#count;
  }

  start(): void {
    const { network, calls, parameters, listeners, answerListeners } = this.#world;
    network.noisy = true;
    calls.rough = true;
    for (const name of Object.keys(FAULTS) as FaultName[]) {
      if (parameters.rates[name] > 0) {
        this.#later(name);
      }
    }
    this.#addLateWorkers();
    const targeting = new TargetedFaults(this.#world, {
      victims: this.#victims,
      die: (machine, death) => this.#injector.die(machine, death),
      wipe: (machine) => this.#injector.wipe(machine),
      pause: (machine) => this.#injector.pause(machine),
      cut: (routes, what) => this.#injector.cut(routes, what),
      killController: (death) => this.#injector.killController(death),
    });
    listeners.push((message, from, to) => {
      if (this.#injector.working) {
        targeting.sent(message.type, from, to);
      }
    });
    answerListeners.push(({ assignments }) => {
      if (this.#injector.working && assignments.length > 0) {
        targeting.decided();
      }
    });
  }

  /**
   * Ends all faults: restarts dead processes, repairs disks and reconnects the network. Processes
   * that die later are also restarted, until the returned function is called.
   */
  heal(): () => void {
    const { trace, clock, network, calls, machines, controller } = this.#world;
    trace.log("all faults heal");
    this.#injector.endAll();
    network.noisy = false;
    calls.rough = false;
    const revive = () => {
      // A worker that was stopped while paused exits only after it resumes.
      for (const machine of machines.filter(({ process }) => process === undefined)) {
        machine.start();
      }
      if (controller.process === undefined) {
        controller.start();
      }
    };
    const stopReviving = clock.every(REVIVE_EVERY_MS, revive);
    network.breakLinks(() => true, 0);
    undrainAll(this.#world, this.#random);
    return stopReviving;
  }

  #later(name: FaultName): void {
    const { clock, parameters } = this.#world;
    clock.after(untilNextMs(this.#random, parameters.rates[name]), () => {
      if (this.#injector.working) {
        this.#count += 1;
        this.#actions[name]();
        this.#later(name);
      }
    });
  }

  #addLateWorkers(): void {
    const { clock, machines, parameters } = this.#world;
    for (const machine of machines.filter(({ added }) => !added)) {
      clock.after(this.#random.next() * parameters.faultsMs, () => {
        if (this.#injector.working && machine.process === undefined) {
          machine.start();
        }
      });
    }
  }

  #toProcesses() {
    const victims = this.#victims;
    return {
      crash: () => this.#injector.die(victims.anyThatMayDie(), "process"),
      powerCut: () => this.#injector.die(victims.anyThatMayDie(), "machine"),
      crashTwo: () => {
        this.#injector.die(victims.anyThatMayDie(), "process");
        this.#injector.die(victims.anyThatMayDie(), "process");
      },
      blackout: () => this.#injector.blackout(),
      leave: () => this.#injector.leave(victims.anyThatMayLeave()),
      absence: () => this.#injector.absence(),
      crashAtCommit: () => this.#injector.crashAtCommit(victims.anyThatMayDie()),
      diskLoss: () => this.#injector.wipe(victims.anyThatMayLoseData()),
      diskFull: () => this.#injector.fillDisk(victims.anyRunning()?.disk?.conditions, "a worker's"),
      slowDisk: () => this.#injector.slowDisk(victims.anyRunning()?.disk?.conditions, "a worker's"),
      pause: () => this.#injector.pause(victims.anyRunning()),
      clockJump: () => this.#injector.clockJump(victims.anyRunning()?.process),
      drain: () => drainWorker(this.#world, this.#random),
      isolatePrimary: () => this.#injector.isolatePrimary(),
    };
  }

  #toNetwork() {
    const random = this.#random;
    const { slot: controller } = this.#world.controller;
    const workers = this.#world.machines.map(({ slot }) => slot);
    const everybody = [...workers, controller];
    const fromPeers = () => {
      const alone = this.#injector.anyPrimary();
      return routesBetween(
        [alone],
        workers.filter((slot) => slot !== alone),
      );
    };
    return {
      breakLinks: () => this.#injector.breakLinks(),
      wrongAddress: () => this.#injector.wrongAddress(),
      slowLinks: () => this.#injector.slowLinks(pick(random, everybody)),
      cutHalves: () => this.#injector.cut(halves(random, everybody), "network split in two"),
      cutPairs: () => this.#injector.cut(pairs(random, everybody), "cut between pairs"),
      cutOneWay: () => this.#injector.cut(oneWay(random, everybody), "one-way cuts"),
      cutOff: () => this.#injector.cut(off(random, everybody), "one node cut off"),
      cutFromController: () => {
        this.#injector.cut(
          routesBetween([this.#injector.anyPrimary()], [controller]),
          "cut from the controller",
        );
      },
      cutFromPeers: () => this.#injector.cut(fromPeers(), "cut from its peers"),
      dropLargeMessages: () =>
        this.#injector.narrow(chance(random, 0.7) ? fromPeers() : off(random, workers)),
    };
  }

  #toController() {
    const { controller } = this.#world;
    return {
      controllerCrash: () => {
        this.#injector.killController(chance(this.#random, 0.7) ? "process" : "machine");
      },
      controllerCrashAtCommit: () => {
        controller.conditions.crash = pick(this.#random, ["before", "after"]);
        this.#injector.startController();
      },
      controllerDiskFull: () => this.#injector.fillDisk(controller.conditions, "the controller's"),
      controllerSlowDisk: () => this.#injector.slowDisk(controller.conditions, "the controller's"),
      controllerPause: () => {
        const { process } = controller;
        if (process !== undefined) {
          this.#injector.stop(process.gate, process.name);
        }
      },
      controllerClockJump: () => this.#injector.jumpOfController(),
    };
  }
}
