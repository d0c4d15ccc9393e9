/**
 * Chooses the workers that a fault may hit. The guarantees cover data loss on WRITE_QUORUM − 1
 * workers. Faults never wipe more than that at a time among the replicas of a partition that count
 * toward its quorum, or soon will.
 */

import type { Random } from "#base/random.ts";
import type { Assignment } from "#core/contracts/protocol/assignment.ts";
import { Victims } from "../../faults/victims.ts";
import type { ClusterWorld } from "../world/cluster-world.ts";
import type { WorkerMachine } from "../world/worker-machine.ts";

export class ClusterVictims extends Victims<WorkerMachine> {
  readonly #world: ClusterWorld;

  constructor(world: ClusterWorld, random: Random) {
    super(world, random);
    this.#world = world;
  }

  mayLoseData(machine: WorkerMachine): boolean {
    if (!machine.added) return false;
    return this.#assignments.every((assignment) => {
      const { partition } = assignment;
      const counting = this.#countingIn(assignment, machine);
      const own = counting.get(machine.id);
      const forgets = own !== undefined && machine.remembers(partition) === own;
      // A founder that no other member has ever synced with cannot have acknowledged a write.
      const isAlone =
        !assignment.begun &&
        this.#world.parameters.writeQuorum > 1 &&
        [...counting].every(([id, copy]) => {
          return id === machine.id || !this.#world.hasHeld(id, partition, copy);
        });
      return !forgets || isAlone || this.#allowsOneMore(partition, counting, machine);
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
    return this.pick((machine) => this.mayLeave(machine));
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
}
