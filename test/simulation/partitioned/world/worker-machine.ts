/**
 * A worker's machine: its address, its optional disk and its current process. The process is the
 * real worker with simulated dependencies.
 */
import type { ControllerPort, Heartbeat, HeartbeatAnswer } from "../../../../src/api/heartbeat.ts";
import { FrameEncoder } from "../../../../src/transport/frames.ts";
import { Worker, type WorkerSettings } from "../../../../src/worker/worker.ts";
import { createStream } from "../../draw.ts";
import { Disk, openStorage } from "../../world/disk.ts";
import type { Death } from "../../world/member.ts";
import { NodeClock } from "../../world/node-clock.ts";
import { ProcessGate } from "../../world/process-gate.ts";
import { createTraceLogger } from "../../world/trace-logger.ts";
import { DroppedReplicas } from "../invariants/dropped-replicas.ts";
import type { ClusterParameters } from "../parameters.ts";
import { createCallee, createForwardPort } from "./forward-port.ts";
import type { ControllerProcess, Surroundings, WorkerProcess, WorkerSite } from "./surroundings.ts";

/** How long a stopping worker waits for its handovers, and then for its pending writes. */
const LEAVE_MS = 3_000;
const LAST_REPLIES_MS = 500;

export class WorkerMachine implements WorkerSite {
  readonly slot: number;
  readonly id: string;
  readonly address: string;
  readonly #world: Surroundings;
  #disk: Disk | undefined;
  #process: WorkerProcess | undefined;
  #machineUp = true;
  #starts = 0;
  /** When it last lost its disk, on the shared clock. */
  diskLostAtMs = Number.NEGATIVE_INFINITY;
  readonly dropped: DroppedReplicas;
  /** Whether it has been started at least once, and so belongs to the cluster. */
  added = false;
  /** Whether it is shutting down. */
  leaving = false;

  constructor(world: Surroundings, slot: number) {
    this.#world = world;
    this.slot = slot;
    this.id = `w${slot}`;
    this.address = `http://${this.id}`;
    this.#disk = world.parameters.durable ? new Disk() : undefined;
    this.dropped = new DroppedReplicas(this.id, world.parameters.partitions);
  }

  get disk(): Disk | undefined {
    return this.#disk;
  }

  get process(): WorkerProcess | undefined {
    return this.#process;
  }

  /** What a call to this machine reaches. */
  get target(): WorkerProcess | "no process" | "no machine" {
    return this.#process ?? (this.#machineUp ? "no process" : "no machine");
  }

  /** The number of the synced replica of this partition that the worker has, if any. */
  remembers(partition: number): number | undefined {
    if (this.#disk !== undefined || this.#process === undefined) {
      return this.#disk?.recordOf(partition)?.copy;
    }
    const group = this.#process.worker.node.groups.get(partition);
    return group === undefined || group.blank ? undefined : group.record.copy;
  }

  /** Starts a process, which recovers from the disk if there is one. */
  start(): void {
    const world = this.#world;
    const { parameters, trace } = world;
    const name = `${this.id}.${this.#starts++}`;
    const random = createStream(parameters.seed, name);
    const gate = new ProcessGate(world.clock, {
      stepped: () => world.stepped(started),
      threw: (error) => world.unexpectedError(name, error),
    });
    const host = { slot: this.slot, gate, encoder: new FrameEncoder() };
    const clock = new NodeClock({
      shared: world.clock,
      gate,
      offsetMs: random.next() * 1_000_000,
      rate: 1 + (random.next() * 2 - 1) * parameters.clockDrift,
    });
    const liveness = {
      machineUp: true,
      diedAtMs: Number.POSITIVE_INFINITY,
      unanswered: new Set<() => void>(),
    };
    const started = {
      ...host,
      kind: "worker",
      name,
      machine: this,
      clock,
      ...liveness,
    } as unknown as WorkerProcess;
    const worker = new Worker({
      settings: settingsOf(this, parameters),
      clock,
      random,
      network: world.network.endpoint(started),
      storage: openStorage(this.#disk, gate, () => this.kill("process")),
      createFile: this.#disk?.createFile,
      logger: createTraceLogger(trace, name),
      createEngine: (leader) => world.collections.createEngine(leader, gate),
      controller: controllerOf(world, started),
      forward: (node) => createForwardPort(world, started, node),
    });
    Object.assign(started, { worker });
    Object.assign(started, { callee: createCallee(world, started) });
    this.#process = started;
    this.#machineUp = true;
    this.added = true;
    this.leaving = false;
    trace.log(`${name} starts`);
    world.network.listen(this.address, started, worker.accept);
    gate.run(() => worker.start());
  }

  /** Kills the process immediately. */
  kill(death: Death): void {
    const process = this.#process;
    if (process === undefined) {
      return;
    }
    const world = this.#world;
    this.#process = undefined;
    this.#machineUp = death === "process";
    process.diedAtMs = world.clock.nowMs();
    process.machineUp = this.#machineUp;
    process.gate.kill();
    world.trace.log(`${process.name} dies${this.#machineUp ? "" : " with its machine"}`);
    world.network.died(process);
    world.calls.died(process);
    world.died(this);
    for (const notify of [...process.unanswered]) {
      notify();
    }
  }

  /** Shuts the process down gracefully, as on SIGTERM. */
  leave(): void {
    const process = this.#process;
    if (process === undefined || this.leaving) {
      return;
    }
    const { worker, callee, gate } = process;
    this.leaving = true;
    this.#world.trace.log(`${process.name} is shutting down`);
    const end = async () => {
      await worker.leave(LEAVE_MS);
      await worker.drain(LEAVE_MS);
      worker.stop();
      await callee.stop(LAST_REPLIES_MS);
      this.#world.clock.endOfTurn(() => this.#process === process && this.kill("process"));
    };
    gate.run(() => void end());
  }

  /** Replaces the disk with an earlier copy of it. The process must not be running. */
  restoreDisk(copy: Disk): void {
    this.#disk = copy;
    this.diskLostAtMs = this.#world.clock.nowMs();
    this.#world.trace.log(`${this.id} is rolled back`);
  }

  /** Replaces the disk with an empty one. The process must not be running. */
  loseDisk(): void {
    this.#disk = new Disk();
    this.diskLostAtMs = this.#world.clock.nowMs();
    this.#world.trace.log(`${this.id} loses its disk`);
  }
}

/** Creates the port through which this process sends heartbeats. */
function controllerOf(world: Surroundings, from: WorkerProcess): ControllerPort {
  const { heartbeatCallTimeoutMs } = world.parameters.calls;
  return {
    heartbeat(heartbeat: Heartbeat): Promise<HeartbeatAnswer> {
      return new Promise((resolve, reject) => {
        const giveUp = from.clock.after(heartbeatCallTimeoutMs, () =>
          reject(new Error("the controller did not respond in time")),
        );
        world.calls.make({
          from,
          to: world.controller.slot,
          mayComeTwice: true,
          target: () => world.controller.target,
          perform: async ({ controller }: ControllerProcess) => {
            const answer = await controller.heartbeat(heartbeat);
            world.told(answer, from.slot);
            return answer;
          },
          returned: (returned) => {
            giveUp();
            if (returned.kind === "answer") {
              world.heard(returned.answer, from.slot);
              resolve(returned.answer);
            } else {
              reject(returned.kind === "threw" ? returned.error : new Error("connection failed"));
            }
          },
        });
      });
    },
  };
}

function settingsOf(machine: WorkerMachine, parameters: ClusterParameters): WorkerSettings {
  const { partitions, replicas, writeQuorum, replicationTimeoutMs } = parameters;
  const { linkQueueBytes, pendingBytes, calls } = parameters;
  return {
    nodeId: machine.id,
    address: machine.address,
    cluster: "simulation",
    controller: "http://controller",
    partitions,
    replicas,
    writeQuorum,
    minDelayMs: 0,
    maxDelayMs: 0,
    replicationTimeoutMs,
    linkQueueBytes,
    pendingBytes,
    ...parameters.limits,
    heartbeatIntervalMs: calls.heartbeatIntervalMs,
    rebalanceBytesPerSecond: parameters.rebalanceBytesPerSecond,
  };
}
