/** A worker's machine, and the port through which it sends heartbeats. */

import type { ControllerPort, Heartbeat, HeartbeatAnswer } from "../../../../src/api/heartbeat.ts";
import { NodeMachine } from "../../../../src/simulation/machine.ts";
import { createTraceLogger } from "../../../../src/simulation/trace-logger.ts";
import { Worker, type WorkerSettings } from "../../../../src/worker/worker.ts";
import { DroppedReplicas } from "../invariants/dropped-replicas.ts";
import type { ClusterParameters } from "../parameters.ts";
import { createCallee, createForwardPort } from "./forward-port.ts";
import type { ControllerProcess, Surroundings, WorkerProcess } from "./surroundings.ts";

/** How long a stopping worker waits for its handovers, and then for its pending writes. */
const LEAVE_MS = 3_000;
const LAST_REPLIES_MS = 500;

export class WorkerMachine extends NodeMachine<WorkerProcess> {
  readonly dropped: DroppedReplicas;
  /** Whether it has been started at least once, and so belongs to the cluster. */
  added = false;
  readonly #world: Surroundings;

  constructor(world: Surroundings, slot: number) {
    super(world, slot, `w${slot}`);
    this.#world = world;
    this.dropped = new DroppedReplicas(this.id, world.parameters.partitions);
  }

  /** The number of the synced replica of this partition that the worker has, if any. */
  remembers(partition: number): number | undefined {
    if (this.disk !== undefined || this.process === undefined) {
      return this.disk?.recordOf(partition)?.copy;
    }
    const group = this.process.worker.node.groups.get(partition);
    return group === undefined || group.blank ? undefined : group.record.copy;
  }

  start(): void {
    const world = this.#world;
    const { parameters, trace } = world;
    const process = this.createProcess((stepped) => world.stepped(stepped));
    const { name, gate, clock, random } = process;
    const worker = new Worker({
      settings: settingsOf(this, parameters),
      clock,
      random,
      network: world.network.endpoint(process),
      storage: this.openStorage(process),
      createFile: this.disk?.createFile,
      logger: createTraceLogger(trace, name),
      createEngine(leader) {
        world.observe(leader);
        return world.collections.createEngine(leader, gate);
      },
      controller: controllerOf(world, process),
      forward: (node) => createForwardPort(world, process, node),
    });
    Object.assign(process, { machine: this, worker });
    Object.assign(process, { callee: createCallee(world, process) });
    this.started(process);
    this.added = true;
    this.leaving = false;
    world.network.listen(this.address, process, worker.node.accept);
    gate.run(() => worker.start());
  }

  leave(): void {
    const { process } = this;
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
      this.exit(process);
    };
    gate.run(() => void end());
  }

  protected died(process: WorkerProcess): void {
    this.#world.network.died(process);
    this.#world.calls.died(process);
    this.#world.died(this);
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
