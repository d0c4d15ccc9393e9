/**
 * Rolling upgrades. In some runs, machines start with an older release, which is this build
 * with a lower limit on the feature level, and are upgraded one by one.
 */
import { FEATURE_LEVEL_MAX } from "#core/contracts/protocol/protocol.ts";
import { createStream } from "#playground/simulation/draw.ts";
import type { Machine, Process } from "#playground/simulation/machine.ts";
import type { VirtualClock } from "#playground/simulation/virtual-clock.ts";
import { between, chance, shuffled } from "./draw.ts";
import type { InspectedDisk } from "./world/inspected-disk.ts";
import type { Trace } from "./world/trace.ts";

export const PREVIOUS_LEVEL = FEATURE_LEVEL_MAX - 1;
/** How often an upgrade is tried while the guarantees do not cover the restart. */
const RETRY_EVERY_MS = 200;
/** The time limit for the level to reach all nodes after the last upgrade. */
const RAISED_WITHIN_MS = 30_000;

/** The slots of the machines that start with the older release: some, in 15% of the runs. */
export function drawOldSlots(seed: number, machines: number): number[] {
  const random = createStream(seed, "previous release");
  if (chance(random, 0.85)) return [];
  const slots = shuffled(random, [...new Array(machines).keys()]);
  return slots.slice(0, between(random, 1, machines));
}

interface UpgradedWorld {
  readonly parameters: { seed: number; faultsMs: number; oldSlots: readonly number[] };
  readonly clock: VirtualClock;
  readonly trace: Trace;
  readonly allMachines: readonly Machine[];
  broken(rule: "level", message: string): void;
  pollUntil(holds: () => boolean, timeoutMs: number): boolean;
}

/** See FaultInjector. */
interface Restarts {
  readonly working: boolean;
  mayRestart(machine: Machine): boolean;
  startLater(machine: Machine): void;
}

export class Upgrades {
  readonly #world: UpgradedWorld;
  readonly #isMember: (machine: Machine) => boolean;
  /** The slots whose next process runs the older release. */
  readonly #old: Set<number>;
  /** The slots that have not run this release yet. */
  readonly #awaited: Set<number>;
  readonly #levels = new WeakMap<object, number>();
  #isRaised = false;

  /** The level must wait for the machines for which `isMember` holds. */
  constructor(world: UpgradedWorld, isMember: (machine: Machine) => boolean) {
    this.#world = world;
    this.#isMember = isMember;
    this.#old = new Set(world.parameters.oldSlots);
    this.#awaited = new Set(this.#old);
  }

  /** The setting `featureLevelMax` of this machine. */
  levelMaxAt(slot: number): number {
    return this.#old.has(slot) ? PREVIOUS_LEVEL : FEATURE_LEVEL_MAX;
  }

  /** Called after each step of a node or worker. */
  stepped({ name, slot, gate }: Process, level: number, disk: InspectedDisk | undefined): void {
    if (gate.alive) this.ran(slot);
    this.observe(gate, name, level);
    if (disk === undefined) return;
    this.observe(disk, `the disk of ${name}`, disk.featureLevel);
    if (level < disk.featureLevel) {
      this.#world.broken("level", `${name} has level ${level}, but stored ${disk.featureLevel}`);
    }
  }

  /** Called after each step of any process. */
  ran(slot: number): void {
    if (!this.#old.has(slot)) this.#awaited.delete(slot);
  }

  /** Checks the level that a process or a disk has now. */
  observe(holder: object, name: string, level: number): void {
    const before = this.#levels.get(holder) ?? 0;
    if (level === before) return;
    this.#levels.set(holder, level);
    if (level < before)
      this.#world.broken("level", `${name} fell from level ${before} to ${level}`);
    else if (level > PREVIOUS_LEVEL && !this.#isRaised) this.#raised(name, level);
  }

  #raised(name: string, level: number): void {
    const world = this.#world;
    this.#isRaised = true;
    for (const machine of world.allMachines.filter(({ slot }) => this.#awaited.has(slot))) {
      if (this.#isMember(machine)) {
        const limit = `the member ${machine.id} supports only ${PREVIOUS_LEVEL}`;
        world.broken("level", `${name} has level ${level}, although ${limit}`);
      }
      // The others reject it from now on, so its operator upgrades it.
      world.clock.endOfTurn(() => {
        const wasRunning = machine.process !== undefined;
        this.#install(machine);
        if (wasRunning) machine.start();
      });
    }
  }

  /** Upgrades most machines at random times among the faults. `complete` upgrades the others. */
  start(injector: Restarts): void {
    const { clock, parameters, allMachines } = this.#world;
    const random = createStream(parameters.seed, "upgrades");
    for (const machine of allMachines.filter(({ slot }) => this.#old.has(slot))) {
      const upgrade = () => {
        if (!injector.working || !this.#old.has(machine.slot)) return;
        const wasRunning = machine.process !== undefined;
        if (wasRunning && !injector.mayRestart(machine)) clock.after(RETRY_EVERY_MS, upgrade);
        else this.#install(machine);
        if (wasRunning && machine.process === undefined) injector.startLater(machine);
      };
      clock.after(1.2 * random.next() * parameters.faultsMs, upgrade);
    }
  }

  /** Call it after the recovery. The level must then rise, unless a machine could not restart. */
  complete(injector: Restarts, parts: { recover(): void; levels(): readonly number[] }): void {
    const world = this.#world;
    if (world.parameters.oldSlots.length === 0) return;
    for (const machine of world.allMachines) {
      if (!this.#old.has(machine.slot) || !injector.mayRestart(machine)) continue;
      this.#install(machine);
      machine.start();
      parts.recover();
    }
    const isRaised = () => parts.levels().every((level) => level === FEATURE_LEVEL_MAX);
    if (this.#old.size > 0 || world.pollUntil(isRaised, RAISED_WITHIN_MS)) return;
    world.broken("level", `all machines are upgraded, but the levels are ${parts.levels().join()}`);
  }

  #install(machine: Machine): void {
    machine.kill("process");
    this.#world.trace.log(`${machine.id} is upgraded`);
    this.#old.delete(machine.slot);
  }
}
