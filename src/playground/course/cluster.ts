/** The controller and the workers of a simulated cluster whose messages the learner steers. */

import { silentLogger } from "#base/logging/log.ts";
import type { ForwardPort } from "#core/contracts/interfaces/forward-port.ts";
import type { AssignedReplica, Assignment } from "#core/contracts/protocol/assignment.ts";
import type { HeartbeatAnswer } from "#core/contracts/protocol/heartbeat.ts";
import { linkedForward } from "#core/routing/calls/caller.ts";
import {
  ClusterMachine,
  type ClusterProcess,
  type WorkerProgram,
  type WorkerWorld,
} from "../simulation/cluster-machine.ts";
import { ControllerMachine } from "../simulation/controller-machine.ts";
import type { Host } from "../simulation/faulty-link.ts";
import { serveCalls } from "../simulation/forwarding.ts";
import { ReliableCalls, type Returned } from "../simulation/http-calls.ts";
import type { Process } from "../simulation/machine.ts";
import { LETTERS, type MemberSettings, type MemberWorld, NODE_DEFAULTS } from "./member.ts";
import { type Crowd, countLoad } from "./population.ts";
import { type Change, CONTROLLER, type Lane, type Timeline } from "./timeline.ts";
import type { Leg, Traffic } from "./traffic.ts";

/**
 * The workers' IDs, picked for an even placement, because rendezvous hashing spreads a few
 * partitions unevenly. With these IDs, partition 0 prefers the workers in alphabetical order, A to
 * D lead the other partitions in turn, and E wins two of the eight.
 */
const IDS = ["A-63765", "B-42545", "C-94459", "D-46580", "E-984"];
const TIMING = { heartbeatIntervalMs: 250, heartbeatTimeoutMs: 2_000, checkIntervalMs: 250 };
const DEFAULTS = { ...NODE_DEFAULTS, ...TIMING, rebalancePartitions: 1 };

export interface ClusterSettings {
  readonly replicas: number;
  /** The number of partitions. The default is 1. */
  readonly partitions?: number;
  /** Gives the clients' keys the hash tag `{chat}`, which puts them in the partition of x. */
  readonly hasTag?: boolean;
}

/** Four workers, and a fifth that can be added. */
export const CLUSTER = {
  nodes: 5,
  spares: 1,
  writeQuorum: 1,
  hasDelay: true,
  cluster: { replicas: 3, partitions: 8 },
};

interface World extends MemberWorld {
  readonly traffic: Traffic;
  readonly timeline: Timeline;
  readonly isPartitioned: boolean;
  stepped(process: Process): void;
  watches(partition: number): boolean;
}

export class SteeredCluster {
  readonly controller: ControllerMachine;
  readonly workers: readonly PlaygroundWorker[];
  /** The controller's latest assignment for each partition, kept here even if it crashes. */
  readonly assignments: Assignment[] = [];
  /** By partition, the worker that led it at the start. */
  readonly firstLeaders: string[] = [];
  /** The status that the controller last gave each worker that it knows. */
  readonly statuses = new Map<Lane, "up" | "draining" | "down">();
  /** The bursts of writes (crowds) that have been sent so far. */
  readonly crowds: Crowd[] = [];
  readonly #draining = new Set<Lane>();
  readonly #world: World;

  constructor(world: World, member: MemberSettings & { spares: number }, own: ClusterSettings) {
    const { parameters, clock, skippedMs, network } = world;
    const { replicas, partitions = 1 } = own;
    const unexpectedError = world.unexpectedError.bind(world);
    const calls = new SteeredHeartbeats(world);
    const shared = { parameters, clock, skippedMs, network, calls, unexpectedError };
    const lanes = LETTERS.slice(0, member.nodes + member.spares);
    const workers = lanes.slice(0, member.nodes).map((lane) => `http://${lane}`);
    // The playground's quorum counts only followers, but a cluster's also counts the primary.
    const writeQuorum = member.writeQuorum + 1;
    const settings = { ...DEFAULTS, ...member, replicas, partitions, writeQuorum };
    const controllerStepped = (process: Process) => {
      world.stepped(process);
      this.#noteDecisions();
    };
    this.#world = world;
    this.controller = new ControllerMachine({ ...shared, controllerStepped }, lanes.length, {
      ...settings,
      workers,
      nodeId: CONTROLLER,
    });
    const parts = {
      ...shared,
      controller: this.controller,
      stepped: world.stepped.bind(world),
      world,
      settings,
      crowds: this.crowds,
    };
    this.workers = lanes.map((_, slot) => new PlaygroundWorker(parts, slot));
  }

  workerAt(slot: number) {
    return this.workers[slot]?.process?.worker;
  }

  isDraining(lane: Lane): boolean {
    return this.#draining.has(lane);
  }

  async drain(lane: Lane, isDraining: boolean): Promise<void> {
    await this.controller.process?.controller.drain(IDS[LETTERS.indexOf(lane)] ?? "", isDraining);
  }

  /** Adds the controller's new decisions to the timeline, so that playback pauses at each one. */
  #noteDecisions(): void {
    const { timeline, isPartitioned } = this.#world;
    const state = this.controller.process?.controller.state;
    const usual = { kind: "state", lane: CONTROLLER, tone: "election" } as const;
    const note = (text: string, sentence: string, other?: Partial<Change>) =>
      isPartitioned && timeline.add({ ...usual, text, sentence, ...other });
    for (const { record, liveness } of state?.workers ?? []) {
      const lane = laneOf(record.id);
      this.#draining[record.draining ? "add" : "delete"](lane);
      const status = liveness === "down" ? "down" : record.draining ? "draining" : "up";
      if (liveness === "unheard" || status === this.statuses.get(lane)) continue;
      this.statuses.set(lane, status);
      const text = status === "down" ? `gives up on ${lane}` : `${lane} is ${status}`;
      note(text, `The controller counts ${lane} as ${status}.`);
    }
    for (const { partition, assignment } of state?.partitions ?? []) {
      const last = this.assignments[partition];
      if (assignment === undefined || assignment === last) continue;
      this.assignments[partition] = assignment;
      this.firstLeaders[partition] ??= assignment.primary;
      const name = `P${partition}`;
      const leader = laneOf(assignment.primary);
      const old = laneOf(last?.primary ?? "");
      if (leader !== old) {
        // A crashed leader is replaced before its heartbeats time out, and so before the timeline
        // reports it as down. Add a note that explains the change.
        const loss = `${name} has lost its leader ${old}`;
        if (last && !this.workerAt(LETTERS.indexOf(old)))
          note(loss, `${loss}.`, { kind: "detail" });
        const sentence = `The controller makes ${leader} the leader of ${name}.`;
        note(`${leader} leads ${name}`, sentence, { lane: leader, from: CONTROLLER });
      }
      for (const { worker } of assignment.learners) {
        if (last?.learners.some((it) => it.worker === worker)) continue;
        const lane = laneOf(worker);
        const sentence = `The controller tells ${lane} to copy ${name}.`;
        note(`${lane} copies ${name}`, sentence, { lane, from: leader, tone: "data" });
      }
    }
  }
}

export function laneOf(worker: string): Lane {
  return worker.charAt(0);
}

interface PlaygroundWorkerParts extends WorkerWorld {
  readonly world: World;
  readonly settings: Omit<WorkerProgram["settings"], "nodeId" | "address" | "controller">;
  readonly crowds: readonly Crowd[];
}

class PlaygroundWorker extends ClusterMachine<ClusterProcess> {
  readonly #parts: PlaygroundWorkerParts;

  constructor(parts: PlaygroundWorkerParts, slot: number) {
    super(parts, slot, LETTERS[slot] as Lane);
    this.#parts = parts;
  }

  protected programOf(process: ClusterProcess): WorkerProgram {
    const { settings, world, crowds, network, unexpectedError } = this.#parts;
    const names = { nodeId: IDS[this.slot] ?? "", address: this.address, controller: CONTROLLER };
    const caller = { network: network.endpoint(process), clock: process.clock, timeoutMs: 2_500 };
    const failed = (stack: unknown) => unexpectedError(this.id, stack);
    return {
      settings: { ...settings, ...names },
      heartbeatCallTimeoutMs: 2 * TIMING.heartbeatIntervalMs,
      logger: silentLogger,
      createEngine: (leader) => {
        countLoad(leader, this.id, crowds);
        return world.createEngine(leader);
      },
      createDelayLine: world.delayLineOf?.(process),
      // The cast is safe: requests on keys use only the link, never the port's HTTP methods.
      forward: (node) => linkedForward({ ...caller, node }) as ForwardPort,
      createCallee: () =>
        serveCalls(process.worker.node, process.worker.service.partitioned.here, failed),
    };
  }
}

/**
 * Carries the workers' heartbeats to the controller. A response becomes a visible message only if
 * it has a new assignment for a partition that the diagram shows.
 */
class SteeredHeartbeats extends ReliableCalls {
  readonly #world: World;
  readonly #lastHeard = new WeakMap<Host, string>();

  constructor(world: World) {
    const { clock, network } = world;
    const delayMs = network.delayMs.bind(network);
    super({ clock, cuts: network.cuts, delayMs });
    this.#world = world;
  }

  protected override respond(from: Host, to: Host, result: Returned<unknown>, arrive: () => void) {
    const { clock, network, traffic } = this.#world;
    const all = result.kind === "answer" ? (result.answer as HeartbeatAnswer).assignments : [];
    const { isPartitioned } = this.#world;
    // All workers get every assignment. With several partitions, show an assignment only on its way
    // to the leader, which acts on it.
    const matters = ({ partition, primary }: Assignment) =>
      !isPartitioned || (this.#world.watches(partition) && primary === IDS[to.slot]);
    const frame = all.filter(matters);
    const prefix = (it: Assignment) => (isPartitioned ? `P${it.partition}, ` : "");
    const text = frame.map((it) => prefix(it) + describeAssignment(it)).join(". ");
    if (!text || this.#lastHeard.get(to) === text) return super.respond(from, to, result, arrive);
    let isDropped = false;
    const leg: Leg = {
      queue: result,
      dueMs: clock.nowMs() + network.delayMs(from.slot, to.slot),
      obstacle: () => undefined,
      isLost: () => isDropped || !to.gate.alive || network.cuts.isCut(from.slot, to.slot),
      drop: () => (isDropped = true),
      land: () => {
        this.#lastHeard.set(to, text);
        arrive();
      },
    };
    const route = { from: CONTROLLER, to: LETTERS[to.slot] as Lane };
    traffic.send("assignment", { ...route, text, tone: "election", frame, leg });
  }
}

function describeAssignment({ generation, primary, members, learners, earlier }: Assignment) {
  const lanesOf = (replicas: readonly AssignedReplica[]) =>
    replicas
      .map((it) => laneOf(it.worker))
      .sort()
      .join(", ");
  const learns = learners.length > 0 ? `; ${lanesOf(learners)} catches up` : "";
  const before = earlier[0] ? `; before: ${lanesOf(earlier[0].members)}` : "";
  const copies = `copies on ${lanesOf(members)}`;
  return `epoch ${generation}: leader ${primary[0]}; ${copies}${learns}${before}`;
}
