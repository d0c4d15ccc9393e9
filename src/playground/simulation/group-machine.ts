/** A machine that runs a member of a group. */

import type { KvService } from "#core/contracts/interfaces/service.ts";
import { Node, type NodeParts } from "#core/replication/node/node.ts";
import { type ForwardingParts, startForwarding } from "./forwarding.ts";
import { type GroupService, groupServiceOf } from "./group-service.ts";
import { type MachineWorld, NodeMachine, type Process } from "./machine.ts";
import type { SimulatedNetwork } from "./network.ts";

export interface SimulatedProcess extends Process {
  readonly node: Node;
  readonly service: GroupService;
  readonly forwarding: KvService;
}

export interface GroupWorld extends MachineWorld {
  readonly network: SimulatedNetwork;
  /** Called after each step of a process. */
  stepped(process: SimulatedProcess): void;
}

/** The parts of a node that do not come from its machine. */
export type Program = Pick<NodeParts, "settings" | "logger" | "createEngine" | "createDelayLine"> &
  Partial<Pick<NodeParts, "clock" | "build">> &
  Pick<ForwardingParts, "callTimeoutMs">;

export abstract class GroupMachine extends NodeMachine<SimulatedProcess, GroupWorld> {
  /** Called for each start, before the process has its node. */
  protected abstract programOf(process: SimulatedProcess): Program;

  /** Starts the node, as the first step of each new process. Subclasses may override it. */
  protected run(node: Node, _parts: NodeParts): void {
    node.start();
  }

  start(): void {
    const { world } = this;
    const process = this.createProcess((stepped) => world.stepped(stepped));
    const { name, gate, clock, random } = process;
    const network = world.network.endpoint(process);
    const program = this.programOf(process);
    const disk = { storage: this.openStorage(process), createFile: this.disk?.createFile };
    const parts = { clock, ...program, ...disk, random, network };
    const node = new Node(parts);
    const forwarding = startForwarding(node, parts, (stack) => world.unexpectedError(name, stack));
    Object.assign(process, { node, forwarding, service: groupServiceOf(node) });
    this.started(process);
    world.network.listen(this.address, process, node.accept);
    gate.run(() => this.run(node, parts));
  }

  protected died(process: SimulatedProcess): void {
    this.world.network.died(process);
  }
}
