/**
 * The liveness checks for a cluster. It must form at the start. After the faults heal it must
 * accept writes, move every replica to its preferred worker, converge, and keep working without the
 * controller.
 */

import { createStream } from "#playground/simulation/draw.ts";
import type { Clients } from "../clients.ts";
import { pick } from "../draw.ts";
import type { Rule } from "../invariants/violation.ts";
import { findMisplaced } from "./invariants/placement.ts";
import type { ClusterWorld } from "./world/cluster-world.ts";

/**
 * The time limits after the faults heal: for each partition to accept a write, and then for all
 * replicas to be in place.
 */
const PROGRESS_MS = 60_000;
const IN_PLACE_MS = 120_000;
/** The time limit without a controller. The workers have to reconnect to each other first. */
const WITHOUT_CONTROLLER_MS = 20_000;

export class Recovery {
  readonly #world: ClusterWorld;
  readonly #clients: Clients;
  readonly #random;

  constructor(world: ClusterWorld, clients: Clients) {
    this.#world = world;
    this.#clients = clients;
    this.#random = createStream(world.parameters.seed, "recovery");
  }

  /** Waits until every partition has a primary whose followers are synced, and none warns. */
  untilFormed(timeoutMs: number): boolean {
    return this.#world.pollUntil(() => {
      const { parameters, processes } = this.#world;
      const groups = processes.flatMap(({ worker }) => [...worker.node.groups.values()]);
      if (groups.some(({ counters }) => counters.pendingLosses > 0)) return false;
      const leads = groups.flatMap((group) => group.report().leads ?? []);
      const complete = leads.filter(
        ({ open, followers }) => open && followers.every(({ synced }) => synced),
      );
      return complete.length === parameters.partitions;
    }, timeoutMs);
  }

  /** Waits until a write to each partition succeeds, through any worker. */
  untilWritable(): void {
    this.#untilAnswered("write", this.#world.keys.probes, "progress", PROGRESS_MS);
  }

  /** Waits until all replicas are in place and equal, and no extra ones remain. */
  untilInPlace(): void {
    const timeoutMs = IN_PLACE_MS + this.#copyingMs();
    let wrong: string | undefined;
    const inPlace = this.#world.pollUntil(() => {
      wrong = findMisplaced(this.#world);
      return wrong === undefined;
    }, timeoutMs);
    if (!inPlace) {
      this.#world.broken("placement", `after ${timeoutMs} ms: ${wrong}`);
    }
  }

  /** How long the run's limit on rebalancing takes to let one copy of each partition through. */
  #copyingMs(): number {
    const { parameters, processes } = this.#world;
    const groups = processes.flatMap(({ worker }) => [...worker.node.groups.values()]);
    const bytes = groups.reduce((sum, it) => sum + (it.leader ? it.replica.bytes : 0), 0);
    return Math.ceil((1_000 * bytes) / parameters.rebalanceBytesPerSecond);
  }

  /** Checks that no primary is replaced any more, for longer than it takes to miss a worker. */
  staysSettled(): void {
    const world = this.#world;
    const generations = () =>
      Array.from(world.decisions.newest.values(), ({ generation }) => generation).join();
    const before = generations();
    if (
      world.pollUntil(() => generations() !== before, world.parameters.calls.heartbeatTimeoutMs)
    ) {
      world.broken("settled", "a partition changed its generation after the cluster had recovered");
    }
  }

  /** Reads every key as a client would, with retries, and adds the reads to the history. */
  readAll(): ReadonlyMap<string, string | undefined> {
    const { keys } = this.#world;
    return this.#untilAnswered("read", keys.all, "progress", PROGRESS_MS);
  }

  /**
   * Kills the controller and checks that reads and writes continue. In some runs with disks, all
   * workers also restart and must continue with their stored assignments. In others, one worker is
   * killed, and the partitions that it did not lead must continue if enough members remain.
   */
  untilServingWithoutController(): void {
    if (this.#world.violation !== undefined) {
      return;
    }
    const { controller, machines, parameters, trace, keys } = this.#world;
    trace.log("continuing without the controller");
    controller.kill("machine");
    const { probes } = keys;
    const lone = pick(this.#random, machines);
    const what = this.#random.next();
    let served = probes;
    if (parameters.durable && what < 0.4) {
      for (const machine of machines) {
        machine.kill("process");
        machine.start();
      }
    } else if (parameters.durable && what < 0.8) {
      served = probes.filter((_, partition) => this.#canDoWithout(lone.id, partition));
      lone.kill("process");
    }
    this.#untilAnswered("write", served, "alone", WITHOUT_CONTROLLER_MS);
    this.#untilAnswered("read", served, "alone", WITHOUT_CONTROLLER_MS);
    if (lone.process === undefined) {
      lone.start();
    }
    controller.start();
  }

  #canDoWithout(worker: string, partition: number): boolean {
    const assignment = this.#world.decisions.newest.get(partition);
    const others = assignment?.members.filter((copy) => copy.worker !== worker) ?? [];
    return assignment?.primary !== worker && others.length >= this.#world.parameters.writeQuorum;
  }

  /** Sends this request for each key to random workers until each one has succeeded. */
  #untilAnswered(
    kind: "write" | "read",
    keys: readonly string[],
    rule: Rule,
    timeoutMs: number,
  ): ReadonlyMap<string, string | undefined> {
    const slot = () => {
      const { machines, processes } = this.#world;
      return pick<{ slot: number }>(this.#random, processes.length > 0 ? processes : machines).slot;
    };
    return this.#clients.untilAnswered({ kind, keys, slot, rule, timeoutMs });
  }
}
