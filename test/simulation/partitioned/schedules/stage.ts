/**
 * The operations of a scripted schedule on a cluster with one partition. The cluster has already
 * formed, and its only faults are those that the schedule injects. Workers are named by letters in
 * rendezvous-hashing order: "A" is the primary, and the first REPLICAS workers are members. If a
 * step times out, the schedule is abandoned and the run continues normally.
 */

import type { Assignment } from "#core/contracts/protocol/assignment.ts";
import { Candidates } from "#core/contracts/protocol/placement.ts";
import type { Group } from "#core/replication/group/group.ts";
import { routesBetween } from "#playground/simulation/cuts.ts";
import type { Machine } from "#playground/simulation/machine.ts";
import type { Clients } from "../../clients.ts";
import { type LoggedOperation, nameOf } from "../../invariants/operation-log.ts";
import { type Heal, PlayStage } from "../../schedules/play-stage.ts";
import { drain } from "../faults/operators.ts";
import type { ClusterWorld } from "../world/cluster-world.ts";
import type { WorkerMachine } from "../world/worker-machine.ts";

const STEP_MS_MAX = 6_000;
/** The interval between the writes of `whileWriting`. */
const WRITE_EVERY_MS = 5;
/** The only partition, and the name of the controller in a string of letters. */
const PARTITION = 0;
const CONTROLLER = "*";

export class ClusterStage extends PlayStage<ClusterWorld, string> {
  readonly #order: readonly WorkerMachine[];

  constructor(world: ClusterWorld, clients: Clients) {
    super(world, clients, STEP_MS_MAX);
    this.#order = inOrder(world.machines);
  }

  /** The worker with this letter. */
  at(letter: string): WorkerMachine {
    const machine = this.#order[letter.charCodeAt(0) - "A".charCodeAt(0)];
    if (machine === undefined) {
      throw new Error(`there is no worker ${letter}`);
    }
    return machine;
  }

  /** The worker's replica of the partition. Undefined if it has none or is not running. */
  group(letter: string): Group | undefined {
    return this.at(letter).process?.worker.node.groups.get(PARTITION);
  }

  /** The newest stored assignment. */
  get decided(): Assignment {
    const newest = this.world.decisions.newest.get(PARTITION);
    if (newest === undefined) {
      throw new Error("the partition must be assigned before a schedule starts");
    }
    return newest;
  }

  /** Whether the controller considers this worker down. */
  isDown(letter: string): boolean {
    const { process } = this.world.controller;
    return process?.controller.state?.byId.get(this.at(letter).id)?.liveness === "down";
  }

  /** Whether the newest generation holds all data of earlier ones, and there are no learners. */
  get isStable(): boolean {
    const { earlier, learners } = this.decided;
    return earlier.length === 0 && learners.length === 0;
  }

  /** Whether this worker leads the partition and accepts writes. */
  leads(letter: string): boolean {
    return this.group(letter)?.leader?.open === true;
  }

  /** Whether exactly these workers are members in the newest assignment. */
  membersAre(letters: string): boolean {
    const ids = [...letters].map((letter) => this.at(letter).id).sort();
    const members = this.decided.members.map(({ worker }) => worker).sort();
    return ids.join() === members.join();
  }

  /** Whether these followers are connected to this leader and synced. */
  isFollowedBy(letter: string, followers: string): boolean {
    const seen = this.group(letter)?.report().leads?.followers ?? [];
    return [...followers].every((other) =>
      seen.some(({ worker, connected, synced }) => {
        return worker === this.at(other).id && connected && synced;
      }),
    );
  }

  /** Cuts both directions between two sets of workers. "*" is the controller. */
  cut(these: string, those: string): Heal {
    return this.cutRoutes(routesBetween(this.#slots(these), this.#slots(those)));
  }

  /** Blocks messages from one worker to the others, in that direction only. */
  cutOneWay(from: string, to: string): Heal {
    const [slot] = this.#slots(from) as [number];
    return this.cutRoutes(this.#slots(to).map((other) => ({ from: slot, to: other })));
  }

  /** Closes the links between two sets. Messages in flight are lost, and all notice at once. */
  breakLinks(these: string, those: string): void {
    const [here, there] = [this.#slots(these), this.#slots(those)];
    this.world.network.breakLinks((one, other) => {
      return here.includes(one)
        ? there.includes(other)
        : here.includes(other) && there.includes(one);
    }, 0);
  }

  /** Starts or cancels draining this worker. */
  drain(letter: string, draining = true): void {
    drain(this.world, this.at(letter).id, draining);
  }

  /** Runs `act` while clients write continuously to these workers. No write may fail. */
  whileWriting(letters: string, act: () => void, everyMs = WRITE_EVERY_MS): void {
    const { world } = this;
    let going = true;
    let asked = 0;
    const done = (operation: LoggedOperation) => {
      if (operation.outcome !== "ok") {
        const { returnedAtMs, outcome } = operation;
        const what = `${nameOf(operation.value)} was ${outcome} at ${returnedAtMs?.toFixed(0)} ms`;
        world.broken("moves", what, operation.key);
      }
    };
    const next = () => {
      if (going) {
        const { slot } = this.at(letters[asked++ % letters.length] as string);
        this.clients.ask({ slot, kind: "write", key: this.key, done });
        world.clock.after(everyMs, next);
      }
    };
    next();
    try {
      act();
    } finally {
      going = false;
      world.runUntil(() => this.clients.inFlight === 0, STEP_MS_MAX);
    }
  }

  /** Shuts this worker down gracefully. */
  leave(letter: string): void {
    this.at(letter).leave();
  }

  get key(): string {
    return this.world.keys.staged;
  }

  protected override machineOf(letter: string): Machine {
    return letter === CONTROLLER ? this.world.controller : this.at(letter);
  }

  #slots(letters: string): number[] {
    return [...letters].map((letter) => this.machineOf(letter).slot);
  }
}

function inOrder(machines: readonly WorkerMachine[]): readonly WorkerMachine[] {
  const slots = new Int32Array(machines.length);
  const scores = new Float64Array(machines.length);
  new Candidates(machines).best(PARTITION, machines.length, { slots, scores, at: 0 });
  return [...slots].map((slot) => machines[slot] as WorkerMachine);
}
