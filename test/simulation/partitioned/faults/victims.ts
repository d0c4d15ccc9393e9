/**
 * Chooses the workers that a fault may hit. The guarantees cover data loss on WRITE_QUORUM − 1
 * workers. Faults never wipe more than that at a time among the replicas of a partition that count
 * toward its quorum, or soon will.
 */

import type { Assignment } from "../../../../src/api/assignment.ts";
import type { Random } from "../../../../src/base/random.ts";
import { chance, pick } from "../../draw.ts";
import type { ClusterWorld } from "../world/cluster-world.ts";
import type { WorkerMachine } from "../world/worker-machine.ts";

/** How many recent voters and new leaders are tracked. */
const NOTED = 4;

export class Victims {
  readonly #world: ClusterWorld;
  readonly #random: Random;
  /** The slots of workers that recently sent a message that others rely on. */
  readonly #noted: number[] = [];

  constructor(world: ClusterWorld, random: Random) {
    this.#world = world;
    this.#random = random;
  }

  /** Records that this worker has just sent a message that others rely on. */
  note(slot: number): void {
    this.#noted.push(slot);
    this.#noted.splice(0, this.#noted.length - NOTED);
  }

  anyRunning(): WorkerMachine | undefined {
    return this.#pick(({ process }) => process !== undefined);
  }

  /** Whether the guarantees cover this worker's crash, including any data that it loses. */
  mayDie(machine: WorkerMachine): boolean {
    const { durable } = this.#world.parameters;
    return machine.process !== undefined && (durable || this.mayLoseData(machine));
  }

  anyThatMayDie(): WorkerMachine | undefined {
    return this.#pick((machine) => this.mayDie(machine));
  }

  anyThatMayLoseData(): WorkerMachine | undefined {
    return this.#pick((machine) => machine.added && this.mayLoseData(machine));
  }

  /** Whether this worker may lose all its data now. */
  mayLoseData(machine: WorkerMachine): boolean {
    return this.#assignments.every((assignment) => {
      const { partition } = assignment;
      const counting = this.#countingIn(assignment, machine);
      const own = counting.get(machine.id);
      const forgets = own !== undefined && machine.remembers(partition) === own;
      return !forgets || this.#allowsOneMore(partition, counting, machine);
    });
  }

  /** Whether it may shut down. That takes seconds, and it may lose whatever it holds by then. */
  mayLeave(machine: WorkerMachine): boolean {
    const { durable } = this.#world.parameters;
    const mayLoseAnything = () =>
      this.#assignments.every((assignment) => {
        const counting = this.#countingIn(assignment, machine);
        return this.#allowsOneMore(assignment.partition, counting, machine);
      });
    return machine.process !== undefined && (durable || mayLoseAnything());
  }

  anyThatMayLeave(): WorkerMachine | undefined {
    return this.#pick((machine) => this.mayLeave(machine));
  }

  get #assignments(): Assignment[] {
    return [...this.#world.decisions.newest.values()];
  }

  /** The replicas that count toward the quorum or are about to, by worker. */
  #countingIn(assignment: Assignment, machine: WorkerMachine): Map<string, number> {
    const { partition, members, earlier, learners } = assignment;
    const counting = new Map<string, number>();
    for (const { worker, copy } of [...earlier.map((one) => one.members), members].flat()) {
      counting.set(worker, copy);
    }
    for (const { worker, copy } of learners) {
      // The primary may promote this learner based on its earlier progress.
      if (worker === machine.id || this.#world.hasHeld(worker, partition, copy)) {
        counting.set(worker, copy);
      }
    }
    return counting;
  }

  #allowsOneMore(
    partition: number,
    counting: ReadonlyMap<string, number>,
    machine: WorkerMachine,
  ): boolean {
    const { parameters, machines } = this.#world;
    const others = [...counting].filter(
      ([id, copy]) => id !== machine.id && this.#isLost(id, partition, copy),
    );
    // A worker that is shutting down may become a member before it exits.
    const ending = machines.filter(
      ({ id, leaving }) => !parameters.durable && leaving && id !== machine.id && !counting.has(id),
    );
    return others.length + ending.length + 1 < parameters.writeQuorum;
  }

  #isLost(id: string, partition: number, copy: number): boolean {
    const { machines, parameters } = this.#world;
    const machine = machines.find((each) => each.id === id);
    const isEnding = !parameters.durable && machine?.leaving === true;
    return machine?.remembers(partition) !== copy || isEnding;
  }

  #pick(may: (machine: WorkerMachine) => boolean): WorkerMachine | undefined {
    const random = this.#random;
    if (this.#noted.length > 0 && chance(random, 0.5)) {
      const noted = this.#world.machine(pick(random, this.#noted));
      if (may(noted)) {
        return noted;
      }
    }
    const possible = this.#world.machines.filter(may);
    return possible.length === 0 ? undefined : pick(random, possible);
  }
}
