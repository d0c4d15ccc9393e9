/**
 * One member of the simulated group: its address, its optional disk, and its current process. The
 * process is the real node with simulated dependencies, so the node's code is unaware of the
 * simulation. `slot` numbers the machine, and differs from the node's slot once members change.
 */

import { MembershipCheck } from "../../../src/replication/membership-check.ts";
import { Node } from "../../../src/replication/node.ts";
import type { NodeSettings } from "../../../src/replication/options.ts";
import { FrameEncoder } from "../../../src/transport/frames.ts";
import { type GroupService, groupServiceOf } from "../../support/group-service.ts";
import type { VirtualClock } from "../../support/virtual-clock.ts";
import type { CollectionChecks } from "../collections/checks.ts";
import { createStream } from "../draw.ts";
import type { Candidates } from "../invariants/candidates.ts";
import type { Proposals } from "../invariants/proposals.ts";
import type { Parameters } from "../parameters.ts";
import type { Trace } from "../trace.ts";
import { Disk, openStorage } from "./disk.ts";
import type { Host } from "./faulty-link.ts";
import type { FaultyNetwork } from "./faulty-network.ts";
import { memorySettingsOf } from "./memory-limits.ts";
import { NodeClock } from "./node-clock.ts";
import { ProcessGate } from "./process-gate.ts";
import { createTraceLogger } from "./trace-logger.ts";

/** What fails: only the process, so that peers see a reset, or the whole machine, silently. */
export type Death = "process" | "machine";

export interface SimulatedProcess extends Host {
  /** For example `node2.1`, the second start of node 2. */
  readonly name: string;
  readonly clock: NodeClock;
  readonly node: Node;
  readonly service: GroupService;
  /** Callbacks for pending client requests. They are called if the process dies. */
  readonly unanswered: Set<() => void>;
}

/** The parts of the world that a member uses. */
export interface Surroundings {
  readonly parameters: Parameters;
  readonly clock: VirtualClock;
  readonly trace: Trace;
  readonly network: FaultyNetwork;
  readonly proposals: Proposals;
  readonly collections: CollectionChecks;
  readonly candidates: Candidates;
  /** See World. */
  readonly skippedMs: number;
  readonly hasLostFounder: boolean;
  stepped(process: SimulatedProcess): void;
  died(member: Member): void;
  logged(event: string): void;
  /** Reports an exception in a node that no client request can legitimately cause. */
  unexpectedError(name: string, error: unknown): void;
}

export class Member {
  readonly slot: number;
  address: string;
  readonly #world: Surroundings;
  #disk: Disk | undefined;
  #process: SimulatedProcess | undefined;
  #starts = 0;
  /** When it last lost its disk, on the shared clock. */
  diskLostAtMs = Number.NEGATIVE_INFINITY;
  /** How far this machine's wall clock is from the true time. */
  wallErrorMs = 0;
  /** Whether some node may rely on its data or its votes. */
  counts: boolean;
  /** Whether it was ever erased after a removal. */
  recycled = false;
  /** Set once it is switched off for good. */
  retired = false;
  /** Set while only its data directory says who it is, because the group has its old address. */
  moving = false;
  /** How many names of other nodes resolve to it. */
  aliases = 0;

  constructor(world: Surroundings, slot: number) {
    this.#world = world;
    this.slot = slot;
    this.address = addressOf(slot);
    this.counts = slot < world.parameters.nodes;
    this.#disk = world.parameters.durable ? new Disk() : undefined;
  }

  get disk(): Disk | undefined {
    return this.#disk;
  }

  /** The running process, if there is one. */
  get process(): SimulatedProcess | undefined {
    return this.#process;
  }

  /** Whether the node is empty, or would be if it were started now. A rollback counts too. */
  get blank(): boolean {
    if (this.#disk?.outdated) return true;
    return this.#process?.service.status().blank ?? this.#disk?.blank ?? true;
  }

  /** Starts a process, which recovers from the disk if there is one. */
  start(): void {
    if (this.retired) return;
    const world = this.#world;
    const startNumber = this.#starts++;
    const name = `node${this.slot}.${startNumber}`;
    const random = createStream(world.parameters.seed, name);
    const gate = new ProcessGate(world.clock, {
      stepped: () => world.stepped(started),
      threw: (error) => world.unexpectedError(name, error),
    });
    const host = { slot: this.slot, gate, encoder: new FrameEncoder() };
    const clock = new NodeClock({
      shared: world.clock,
      gate,
      offsetMs: random.next() * 1_000_000,
      rate: 1 + (random.next() * 2 - 1) * world.parameters.clockDrift,
      wallAheadMs: () => world.skippedMs + this.wallErrorMs,
    });
    const started = { ...host, name, clock, ...placeholder() } as SimulatedProcess;
    const network = world.network.endpoint(started);
    const logger = createTraceLogger(world.trace, name, (event) => world.logged(event));
    const node = new Node({
      createEngine(leader) {
        world.proposals.observe(leader);
        return world.collections.createEngine(leader, gate);
      },
      settings: settingsOf(world, this),
      clock,
      random,
      network,
      logger,
      storage: openStorage(this.#disk, gate, () => this.kill("process")),
      createFile: this.#disk?.createFile,
    });
    Object.assign(started, { node, service: groupServiceOf(node) });
    started.received = (message) => world.candidates.received(started, message);
    this.#process = started;
    world.trace.log(`${name} starts`);
    world.network.listen(this.address, started, node.accept);
    gate.run(() => {
      node.start();
      if (world.parameters.membership)
        new MembershipCheck({ node, network, clock, logger }).start();
    });
  }

  /** Kills the process immediately. */
  kill(death: Death): void {
    const process = this.#process;
    if (process === undefined) {
      return;
    }
    this.#process = undefined;
    process.diedAtMs = this.#world.clock.nowMs();
    process.machineUp = death === "process";
    process.gate.kill();
    this.#world.trace.log(`${process.name} dies${death === "machine" ? " with its machine" : ""}`);
    this.#world.network.died(process);
    this.#world.died(this);
    for (const notify of [...process.unanswered]) {
      notify();
    }
  }

  /** Shuts the process down gracefully. */
  stopGracefully(): void {
    const process = this.#process;
    process?.gate.run(() => {
      process.node.stop();
      this.#world.clock.endOfTurn(() => this.#process === process && this.kill("process"));
    });
  }

  /** Replaces the disk with an earlier copy of it. The process must not be running. */
  restoreDisk(copy: Disk): void {
    this.#disk = copy;
    this.diskLostAtMs = this.#world.clock.nowMs();
    this.#world.trace.log(`node${this.slot} is rolled back`);
  }

  /** Replaces the disk with an empty one. The process must not be running. */
  loseDisk(): void {
    this.#disk = new Disk();
    this.diskLostAtMs = this.#world.clock.nowMs();
    this.#world.trace.log(`node${this.slot} loses its disk`);
  }
}

export function addressOf(slot: number): string {
  return `http://node${slot}`;
}

/** The initial state of a process. Its node is added later, because the node needs the host. */
function placeholder() {
  return { machineUp: true, diedAtMs: Number.POSITIVE_INFINITY, unanswered: new Set<() => void>() };
}

function settingsOf(world: Surroundings, { slot, address }: Member): NodeSettings {
  const { parameters } = world;
  // With outdated FOLLOWERS, an empty ROLE=leader would create a second group from erased nodes.
  const bootstraps = slot === 0 && !world.hasLostFounder;
  const others = Array.from({ length: parameters.nodes - 1 }, (_, index) => addressOf(index + 1));
  const { writeQuorum, minDelayMs, maxDelayMs, replicationTimeoutMs } = parameters;
  const { linkQueueBytes, pendingBytes, failoverMs } = parameters;
  return {
    nodeId: `node${slot}`,
    address,
    cluster: "simulation",
    role: bootstraps ? "leader" : "follower",
    followers: bootstraps ? others : [],
    defaultQuorum: parameters.membership?.defaultQuorum,
    writeQuorum,
    minDelayMs,
    maxDelayMs,
    replicationTimeoutMs,
    linkQueueBytes,
    pendingBytes,
    ...parameters.limits,
    thriftAfterTurns: 0,
    ...memorySettingsOf(parameters, slot),
    failoverMs,
  };
}
