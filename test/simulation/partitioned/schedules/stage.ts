/**
 * What a written schedule is played on: a cluster of one partition that has formed, with nothing
 * going wrong but what the schedule does. Its workers are called by letters, in the order in which
 * rendezvous hashing wants them: "A" leads, and the first REPLICAS of them are members. A step that
 * does not come to pass ends the play, and the run goes on as others do.
 */
import type { Assignment } from "../../../../src/api/assignment.ts";
import { Candidates } from "../../../../src/api/placement.ts";
import type { Group } from "../../../../src/replication/group.ts";
import { type Heal, PlayStage } from "../../schedules/play-stage.ts";
import { type LoggedOperation, nameOf } from "../../truth/operation-log.ts";
import { waysBetween } from "../../world/cuts.ts";
import type { Clients } from "../clients.ts";
import { drain } from "../misfortunes/operators.ts";
import type { ClusterWorld } from "../world/cluster-world.ts";
import type { ControllerPlace } from "../world/controller-place.ts";
import type { WorkerPlace } from "../world/worker-place.ts";

const STEP_MS_MAX = 6_000;
/** How often somebody writes, where somebody writes all the time. */
const WRITE_EVERY_MS = 5;
/** The one partition, and the controller among the letters. */
const PARTITION = 0;
const CONTROLLER = "*";

export class ClusterStage extends PlayStage<ClusterWorld> {
  readonly #clients: Clients;
  readonly #order: readonly WorkerPlace[];

  constructor(world: ClusterWorld, clients: Clients) {
    super(world, STEP_MS_MAX);
    this.#clients = clients;
    this.#order = inOrder(world.places);
  }

  protected override startAll(): void {
    const { places, controller } = this.world;
    for (const place of places.filter(({ process }) => process === undefined)) {
      place.start();
    }
    if (controller.process === undefined) {
      controller.start();
    }
  }

  /** The worker of this letter. */
  at(letter: string): WorkerPlace {
    const place = this.#order[letter.charCodeAt(0) - "A".charCodeAt(0)];
    if (place === undefined) {
      throw new Error(`there is no worker ${letter}`);
    }
    return place;
  }

  /** Its copy of the partition; undefined where it has none or does not run. */
  group(letter: string): Group | undefined {
    return this.at(letter).process?.worker.node.groups.get(PARTITION);
  }

  /** The newest decision that is stored. */
  get decided(): Assignment {
    const newest = this.world.decisions.newest.get(PARTITION);
    if (newest === undefined) {
      throw new Error("the partition is placed before a schedule begins");
    }
    return newest;
  }

  /** The controller has not heard it for too long. */
  isDown(letter: string): boolean {
    const { process } = this.world.controller;
    return process?.controller.state?.byId.get(this.at(letter).id)?.liveness === "down";
  }

  /** The newest generation holds all that earlier ones did, and nobody learns. */
  get isStable(): boolean {
    const { earlier, learners } = this.decided;
    return earlier.length === 0 && learners.length === 0;
  }

  /** It leads and is open. */
  leads(letter: string): boolean {
    return this.group(letter)?.leader?.open === true;
  }

  /** Whether these letters, and no others, are members by the newest decision. */
  membersAre(letters: string): boolean {
    const ids = [...letters].map((letter) => this.at(letter).id).sort();
    const members = this.decided.members.map(({ worker }) => worker).sort();
    return ids.join() === members.join();
  }

  /** Whether the leader at this letter holds these members up to date. */
  isFollowedBy(letter: string, followers: string): boolean {
    const seen = this.group(letter)?.report().leads?.followers ?? [];
    return [...followers].every((other) =>
      seen.some(({ worker, connected, synced }) => {
        return worker === this.at(other).id && connected && synced;
      }),
    );
  }

  /** These and those hear nothing of each other; "*" is the controller. */
  cut(these: string, those: string): Heal {
    return this.cutWays(waysBetween(this.#slots(these), this.#slots(those)));
  }

  /** Nothing comes through from one to the others; the other way is open. */
  cutOneWay(from: string, to: string): Heal {
    const [slot] = this.#slots(from) as [number];
    return this.cutWays(this.#slots(to).map((other) => ({ from: slot, to: other })));
  }

  /** What is under way between these and those is lost; all notice at once. */
  breakLinks(these: string, those: string): void {
    const [here, there] = [this.#slots(these), this.#slots(those)];
    this.world.network.breakLinks((one, other) => {
      return here.includes(one)
        ? there.includes(other)
        : here.includes(other) && there.includes(one);
    }, 0);
  }

  /** A lookup of this worker finds the other one, or nobody. */
  mislead(letter: string, to: string | undefined): Heal {
    const target = to === undefined ? undefined : this.at(to).address;
    return this.misleadTo(letter, this.at(letter).address, target);
  }

  kill(letter: string): void {
    this.#placeOf(letter).kill("process");
  }

  /** It dies, forgets everything, and is back. */
  forget(letter: string): void {
    const place = this.at(letter);
    place.kill("process");
    place.loseDisk();
    place.start();
  }

  start(letter: string): void {
    this.#placeOf(letter).start();
  }

  /** Somebody wants this worker emptied, or no longer. */
  drain(letter: string, draining = true): void {
    drain(this.world, this.at(letter).id, draining);
  }

  /** A client asks this; the returned function tells whether it was answered with success. */
  ask(letter: string, kind: LoggedOperation["kind"], key: string): () => boolean {
    const client = this.world.parameters.clients.count;
    const { slot } = this.at(letter);
    const operation = this.#clients.ask({ client, slot, kind, key });
    this.world.trace.tell(`a client asks ${letter}: ${kind} ${key} ${nameOf(operation.value)}`);
    return () => operation.outcome === "ok";
  }

  /** While this goes on clients write all the time, at these workers, and none of them may fail. */
  steadily(letters: string, act: () => void): void {
    const { world } = this;
    const client = world.parameters.clients.count;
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
        this.#clients.ask({ client, slot, kind: "write", key: this.key, done });
        world.clock.after(WRITE_EVERY_MS, next);
      }
    };
    next();
    try {
      act();
    } finally {
      going = false;
      world.runUntil(() => this.#clients.underWay === 0, STEP_MS_MAX);
    }
  }

  /** It is told to stop, as by a person. */
  leave(letter: string): void {
    this.at(letter).leave();
  }

  get key(): string {
    return this.world.keys.staged;
  }

  #placeOf(letter: string): WorkerPlace | ControllerPlace {
    return letter === CONTROLLER ? this.world.controller : this.at(letter);
  }

  #slots(letters: string): number[] {
    return [...letters].map((letter) => this.slotOf(letter));
  }

  protected slotOf(letter: string): number {
    return this.#placeOf(letter).slot;
  }
}

function inOrder(places: readonly WorkerPlace[]): readonly WorkerPlace[] {
  const slots = new Int32Array(places.length);
  const scores = new Float64Array(places.length);
  new Candidates(places).best(PARTITION, places.length, { slots, scores, at: 0 });
  return [...slots].map((slot) => places[slot] as WorkerPlace);
}
