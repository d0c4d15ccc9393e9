/**
 * Injects individual faults into workers, the controller and the network. A lasting fault ends
 * after a random time, or when all faults heal.
 */
import type { Random } from "../../../../src/base/random.ts";
import { between, chance, logUniform, pick } from "../../draw.ts";
import { type Route, routesBetween } from "../../world/cuts.ts";
import type { Death } from "../../world/member.ts";
import type { NodeClock } from "../../world/node-clock.ts";
import type { ProcessGate } from "../../world/process-gate.ts";
import type { ClusterWorld } from "../world/cluster-world.ts";
import type { WorkerMachine } from "../world/worker-machine.ts";
import { isolatePrimary } from "./scenarios.ts";
import type { Victims } from "./victims.ts";

export class FaultInjector {
  readonly #world: ClusterWorld;
  readonly #random: Random;
  readonly #victims: Victims;
  /** Called when a paused worker resumes, so that a client can send it a request at once. */
  readonly #woken: (slot: number) => void;
  /** Functions that end the faults that are still active. */
  readonly #ends = new Set<() => void>();
  /** False once all faults have healed. No more are injected after that. */
  working = true;

  constructor(options: {
    readonly world: ClusterWorld;
    readonly random: Random;
    readonly victims: Victims;
    readonly woken: (slot: number) => void;
  }) {
    this.#world = options.world;
    this.#random = options.random;
    this.#victims = options.victims;
    this.#woken = options.woken;
  }

  /** Ends all active faults and prevents new ones. */
  endAll(): void {
    this.working = false;
    for (const end of [...this.#ends]) {
      end();
    }
  }

  /** The slot of a random worker, usually one that leads a partition. */
  anyPrimary(): number {
    const random = this.#random;
    const { processes, machines } = this.#world;
    const leading = processes.filter(({ worker }) =>
      [...worker.node.groups.values()].some(({ leader }) => leader !== undefined),
    );
    return leading.length > 0 && chance(random, 0.7)
      ? pick(random, leading).slot
      : pick(random, machines).slot;
  }

  /** Calls `end` after `forMs`, or earlier if all faults heal. */
  #lasting(forMs: number, end: () => void): void {
    const once = () => {
      if (this.#ends.delete(once)) {
        end();
      }
    };
    this.#ends.add(once);
    this.#world.clock.after(forMs, once);
  }

  die(machine: WorkerMachine | undefined, death: Death, downMs = this.#downMs()): void {
    if (machine !== undefined && this.#victims.mayDie(machine)) {
      machine.kill(death);
      this.#startLater(machine, downMs);
    }
  }

  wipe(machine: WorkerMachine | undefined): void {
    if (machine === undefined || !machine.added || !this.#victims.mayLoseData(machine)) {
      return;
    }
    machine.kill(chance(this.#random, 0.5) ? "process" : "machine");
    if (machine.disk !== undefined) {
      machine.loseDisk();
    }
    this.#startLater(machine, this.#downMs());
  }

  /** A paused process cannot shut down gracefully, so it is killed. */
  leave(machine: WorkerMachine | undefined): void {
    if (machine?.process?.gate.running === true) {
      machine.leave();
      this.#startLater(machine, this.#downMs());
    } else {
      this.die(machine, "process");
    }
  }

  /** Kills or cuts off a worker for long enough that it is replaced, if that is possible. */
  absence(): void {
    const { heartbeatTimeoutMs } = this.#world.parameters.calls;
    const awayMs = heartbeatTimeoutMs * logUniform(this.#random, 1.5, 8);
    const machine = this.#victims.anyThatMayDie();
    if (chance(this.#random, 0.6)) {
      this.die(machine, chance(this.#random, 0.5) ? "process" : "machine", awayMs);
    } else if (machine !== undefined) {
      const { machines, controller } = this.#world;
      const others = [...machines.map(({ slot }) => slot), controller.slot];
      this.cut(routesBetween([machine.slot], others), "one worker cut off for long", awayMs);
    }
  }

  isolatePrimary(): void {
    const ifWorking = (act: (machine: WorkerMachine) => void) => (machine: WorkerMachine) => {
      if (this.working) {
        act(machine);
      }
    };
    isolatePrimary({
      world: this.#world,
      random: this.#random,
      die: ifWorking((machine) => this.die(machine, "process")),
      wipe: ifWorking((machine) => this.wipe(machine)),
      cut: (routes, what, forMs) => this.cut(routes, what, forMs),
    });
  }

  blackout(): void {
    this.#world.trace.log("blackout");
    for (const machine of this.#world.machines) {
      this.die(machine, "machine");
    }
    this.killController("machine");
  }

  /** The worker survives if it does not commit in time. */
  crashAtCommit(machine: WorkerMachine | undefined): void {
    const conditions = machine?.disk?.conditions;
    if (machine !== undefined && conditions !== undefined) {
      conditions.crash = pick(this.#random, ["before", "after"]);
      this.#world.trace.log(`${machine.id} will crash ${conditions.crash} its next commit`);
      this.#startLater(machine, this.#downMs());
      this.#lasting(logUniform(this.#random, 10, 1_000), () => {
        conditions.crash = undefined;
      });
    }
  }

  /** Half of the downtimes are very short. The others may be long enough for a replacement. */
  #downMs(): number {
    const random = this.#random;
    return chance(random, 0.5) ? logUniform(random, 1, 50) : logUniform(random, 50, 6_000);
  }

  #startLater(machine: WorkerMachine, downMs: number): void {
    this.#world.clock.after(downMs, () => {
      if (this.working && machine.process === undefined) {
        machine.start();
      } else if (this.working && machine.leaving) {
        this.#startLater(machine, downMs);
      }
    });
  }

  killController(death: Death): void {
    if (this.working) {
      this.#world.controller.kill(death);
      this.startController();
    }
  }

  startController(): void {
    const { clock, controller } = this.#world;
    clock.after(this.#downMs(), () => {
      if (this.working && controller.process === undefined) {
        controller.start();
      }
    });
  }

  fillDisk(conditions: { full: boolean } | undefined, whose: string): void {
    if (conditions !== undefined) {
      conditions.full = true;
      this.#world.trace.log(`${whose} disk is full`);
      this.#lasting(logUniform(this.#random, 10, 3_000), () => {
        conditions.full = false;
      });
    }
  }

  slowDisk(conditions: { syncMs: number } | undefined, whose: string): void {
    if (conditions !== undefined) {
      conditions.syncMs = logUniform(this.#random, 1, 300);
      this.#world.trace.log(`${whose} disk takes ${conditions.syncMs.toFixed(0)} ms per commit`);
      this.#lasting(logUniform(this.#random, 50, 3_000), () => {
        conditions.syncMs = 0;
      });
    }
  }

  pause(machine: WorkerMachine | undefined): void {
    const process = machine?.process;
    if (process !== undefined) {
      this.stop(process.gate, process.name, () => this.#woken(process.slot));
    }
  }

  stop(gate: ProcessGate, name: string, woken = () => {}): void {
    const { trace } = this.#world;
    gate.stop();
    trace.log(`${name} is paused`);
    this.#lasting(logUniform(this.#random, 5, 5_000), () => {
      trace.log(`${name} resumes`);
      gate.resume();
      woken();
    });
  }

  clockJump(process: { readonly name: string; readonly clock: NodeClock } | undefined): void {
    if (process === undefined) {
      return;
    }
    if (chance(this.#random, 0.5)) {
      process.clock.jump(logUniform(this.#random, 1, 20_000));
    } else {
      process.clock.changeRate(logUniform(this.#random, 0.5, 2));
    }
    this.#world.trace.log(`${process.name}'s clock jumps or changes speed`);
  }

  /** The controller's monotonic clock jumps forward, or its wall clock jumps either way. */
  jumpOfController(): void {
    const { controller, trace } = this.#world;
    if (chance(this.#random, 0.5)) {
      this.clockJump(controller.process);
    } else {
      controller.wallAheadMs = between(this.#random, -1e9, 1e9);
      trace.log("the controller's wall clock jumps");
    }
  }

  breakLinks(): void {
    const random = this.#random;
    const { slot } = pick(random, this.#world.machines);
    const share = chance(random, 0.5) ? 1 : 0.3;
    const lateMs = chance(random, 0.5) ? 0 : logUniform(random, 1, 6_000);
    this.#world.trace.log(`links of w${slot} break`);
    const picks = (one: number, other: number) =>
      (one === slot || other === slot) && chance(random, share);
    this.#world.network.breakLinks(picks, lateMs);
  }

  /** Makes one worker's hostname resolve to another worker, as with a reused IP address. */
  wrongAddress(): void {
    const { machines, network, trace } = this.#world;
    const missed = pick(this.#random, machines);
    const found = pick(this.#random, machines);
    const redial = () => {
      network.breakLinks((one, other) => one === missed.slot || other === missed.slot, 0);
    };
    const correct = network.names.misroute(missed.address, found.address);
    trace.log(`the hostname of ${missed.id} resolves to ${found.id}`);
    if (chance(this.#random, 0.5)) {
      this.die(missed, "machine");
    }
    redial();
    this.#lasting(logUniform(this.#random, 50, 8_000), () => {
      correct();
      trace.log(`the hostname of ${missed.id} resolves correctly again`);
    });
  }

  slowLinks(slot: number): void {
    const factor = logUniform(this.#random, 5, 500);
    this.#world.trace.log(`delays to and from ${slot} are ${factor.toFixed(0)} times as long`);
    const end = this.#world.network.slowDown(slot, factor);
    this.#lasting(logUniform(this.#random, 50, 3_000), end);
  }

  cut(routes: readonly Route[], what: string, forMs = logUniform(this.#random, 5, 5_000)): void {
    if (routes.length === 0) {
      return;
    }
    const text = routes.map(({ from, to }) => `${from}→${to}`).join(" ");
    this.#world.trace.log(`${what}: ${text}`);
    const heal = this.#world.network.cuts.cut(routes);
    this.#lasting(forMs, () => {
      heal();
      this.#world.trace.log(`healed: ${text}`);
    });
  }

  /** Blocks large messages on these routes. */
  narrow(routes: readonly Route[]): void {
    const bytesMax = logUniform(this.#random, 50, 2_000);
    const text = routes.map(({ from, to }) => `${from}→${to}`).join(" ");
    this.#world.trace.log(`messages over ${bytesMax.toFixed(0)} bytes are dropped: ${text}`);
    const heal = this.#world.network.narrow(routes, bytesMax);
    this.#lasting(logUniform(this.#random, 50, 8_000), () => {
      heal();
      this.#world.trace.log(`large messages pass again: ${text}`);
    });
  }
}
