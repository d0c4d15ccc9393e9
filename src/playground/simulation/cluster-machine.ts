/** A machine that runs a worker of a cluster, and the port through which it sends heartbeats. */
import type {
  ControllerPort,
  Heartbeat,
  HeartbeatAnswer,
} from "#core/contracts/protocol/heartbeat.ts";
import type { Callee } from "#core/routing/calls/callee.ts";
import { Worker, type WorkerParts } from "#core/worker/worker.ts";
import type { ControllerProcess } from "./controller-machine.ts";
import type { ReliableCalls } from "./http-calls.ts";
import { type Machine, type MachineWorld, NodeMachine, type Process } from "./machine.ts";
import type { SimulatedNetwork } from "./network.ts";

export interface ClusterProcess extends Process {
  readonly worker: Worker;
  readonly callee: Callee;
}

export interface WorkerWorld<P = ClusterProcess> extends MachineWorld {
  readonly network: SimulatedNetwork;
  readonly calls: ReliableCalls;
  readonly controller: Machine<ControllerProcess>;
  stepped(process: P): void;
  /** Called when the controller sends a response. */
  told?(answer: HeartbeatAnswer): void;
}

/** The parts of a worker that do not come from its machine. */
export interface WorkerProgram
  extends Pick<
    WorkerParts,
    "settings" | "logger" | "createEngine" | "createDelayLine" | "forward" | "build"
  > {
  readonly clock?: WorkerParts["clock"];
  readonly heartbeatCallTimeoutMs: number;
  createCallee(): Callee;
}

export abstract class ClusterMachine<P extends ClusterProcess> extends NodeMachine<
  P,
  WorkerWorld<P>
> {
  /** Called for each start, before the process has its worker. */
  protected abstract programOf(process: P): WorkerProgram;

  start(): void {
    const { world } = this;
    const process = this.createProcess((stepped) => world.stepped(stepped));
    const { gate, clock, random } = process;
    const { createCallee, heartbeatCallTimeoutMs, ...program } = this.programOf(process);
    const network = world.network.endpoint(process);
    const disk = { storage: this.openStorage(process), createFile: this.disk?.createFile };
    const controller = controllerOf(world, process, heartbeatCallTimeoutMs);
    const worker = new Worker({ clock, ...program, ...disk, random, network, controller });
    Object.assign(process, { worker });
    Object.assign(process, { callee: createCallee() });
    this.started(process);
    world.network.listen(this.address, process, worker.node.accept);
    gate.run(() => worker.start());
  }

  protected died(process: P): void {
    this.world.network.died(process);
    this.world.calls.died(process);
  }
}

/** Creates the port through which this process sends heartbeats. */
function controllerOf(world: WorkerWorld, from: Process, timeoutMs: number): ControllerPort {
  return {
    heartbeat(heartbeat: Heartbeat): Promise<HeartbeatAnswer> {
      return new Promise((resolve, reject) => {
        const giveUp = from.clock.after(timeoutMs, () =>
          reject(new Error("the controller did not respond in time")),
        );
        world.calls.make({
          from,
          to: world.controller.slot,
          mayComeTwice: true,
          target: () => world.controller.target,
          perform: async ({ controller }: ControllerProcess) => {
            const answer = await controller.heartbeat(heartbeat);
            world.told?.(answer);
            return answer;
          },
          returned: (returned) => {
            giveUp();
            if (returned.kind === "answer") {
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
