/** The controller and the workers of a steered cluster with one partition. */
import type { AssignedReplica, Assignment } from "../api/assignment.ts";
import type { ForwardPort } from "../api/forward-port.ts";
import type { HeartbeatAnswer } from "../api/heartbeat.ts";
import { silentLogger } from "../logging/log.ts";
import { Calls, type Returned } from "../simulation/calls.ts";
import {
  ClusterMachine,
  type ClusterProcess,
  type WorkerProgram,
  type WorkerWorld,
} from "../simulation/cluster-machine.ts";
import { ControllerMachine } from "../simulation/controller-machine.ts";
import { createStream } from "../simulation/draw.ts";
import type { Host } from "../simulation/faulty-link.ts";
import { serveCalls } from "../simulation/forwarding.ts";
import { linkedForward } from "../simulation/linked-forward.ts";
import type { Process } from "../simulation/machine.ts";
import { LETTERS, type MemberWorld, NODE_DEFAULTS } from "./member.ts";
import { CONTROLLER, type Lane } from "./timeline.ts";
import type { Leg, Traffic } from "./traffic.ts";

/** With this after each letter, rendezvous hashing prefers the workers in alphabetical order. */
const ID_SUFFIX = "-178";
const TIMING = { heartbeatIntervalMs: 250, heartbeatTimeoutMs: 2_000, checkIntervalMs: 250 };
const DEFAULTS = { ...NODE_DEFAULTS, ...TIMING, partitions: 1, rebalancePartitions: 1 };

interface World extends MemberWorld {
  readonly traffic: Traffic;
  stepped(process: Process): void;
}

type Size = Readonly<Record<"nodes" | "replicas" | "writeQuorum", number>>;

export class SteeredCluster {
  readonly controller: ControllerMachine;
  readonly workers: readonly PlaygroundWorker[];

  constructor(world: World, { nodes, replicas, writeQuorum }: Size) {
    const { parameters, clock, trace, skippedMs, network } = world;
    const stepped = world.stepped.bind(world);
    const unexpectedError = world.unexpectedError.bind(world);
    const calls = new SteeredHeartbeats(world);
    const shared = { parameters, clock, trace, skippedMs, network, calls, unexpectedError };
    const workers = LETTERS.slice(0, nodes).map((lane) => `http://${lane}`);
    // A cluster's quorum counts the primary too.
    const size = { nodes, replicas, writeQuorum: writeQuorum + 1 };
    const settings = { ...DEFAULTS, ...size, workers, nodeId: CONTROLLER };
    this.controller = new ControllerMachine(
      { ...shared, controllerStepped: stepped },
      nodes,
      settings,
    );
    const createEngine = world.createEngine.bind(world);
    const parts = { ...shared, controller: this.controller, stepped, createEngine, size };
    this.workers = workers.map((_, slot) => new PlaygroundWorker(parts, slot));
  }

  workerAt(slot: number) {
    return this.workers[slot]?.process?.worker;
  }

  async drain(lane: Lane, isDraining: boolean): Promise<void> {
    await this.controller.process?.controller.drain(lane + ID_SUFFIX, isDraining);
  }
}

type WorkerParts = WorkerWorld & Pick<World, "createEngine"> & { readonly size: Size };

class PlaygroundWorker extends ClusterMachine<ClusterProcess> {
  readonly #parts: WorkerParts;

  constructor(parts: WorkerParts, slot: number) {
    super(parts, slot, LETTERS[slot] as Lane);
    this.#parts = parts;
  }

  protected programOf(process: ClusterProcess): WorkerProgram {
    const { size, createEngine, network, unexpectedError } = this.#parts;
    const names = { nodeId: this.id + ID_SUFFIX, address: this.address, controller: CONTROLLER };
    const caller = { network: network.endpoint(process), clock: process.clock, timeoutMs: 2_500 };
    const failed = (stack: unknown) => unexpectedError(this.id, stack);
    return {
      settings: { ...DEFAULTS, ...size, ...names },
      heartbeatCallTimeoutMs: 2 * TIMING.heartbeatIntervalMs,
      logger: silentLogger,
      createEngine,
      // Requests on keys need none of the methods that use HTTP.
      forward: (node) => linkedForward({ ...caller, node }) as ForwardPort,
      createCallee: () =>
        serveCalls(process.worker.node, process.worker.service.partitioned.here, failed),
    };
  }
}

/** Shows the response to a heartbeat as a message if it brings a new assignment. */
class SteeredHeartbeats extends Calls {
  readonly #world: World;
  readonly #lastHeard = new WeakMap<Host, string>();

  constructor(world: World) {
    const { clock, network } = world;
    const parameters = { loss: 0, late: 0, duplication: 0 };
    const delayMs = network.delayMs.bind(network);
    super({ clock, cuts: network.cuts, random: createStream(0, "calls"), parameters, delayMs });
    this.#world = world;
  }

  protected override respond(from: Host, to: Host, result: Returned<unknown>, arrive: () => void) {
    const { clock, network, traffic } = this.#world;
    const frame = result.kind === "answer" && (result.answer as HeartbeatAnswer).assignments[0];
    const text = frame ? describeAssignment(frame) : "";
    if (!frame || this.#lastHeard.get(to) === text) return super.respond(from, to, result, arrive);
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
      .map((it) => it.worker[0])
      .sort()
      .join("");
  const learns = learners.length > 0 ? `, ${lanesOf(learners)} learns` : "";
  const before = earlier[0] ? `, was ${lanesOf(earlier[0].members)}` : "";
  return `epoch ${generation}: ${primary[0]} leads ${lanesOf(members)}${learns}${before}`;
}
