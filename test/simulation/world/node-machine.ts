/** What the simulator adds to a machine that holds data: inspection and graceful shutdowns. */
import type { Node } from "#core/replication/node/node.ts";
import type { NodeMachine as PlainMachine, Process } from "#playground/simulation/machine.ts";
import type { LeftTimers } from "../invariants/left-timers.ts";
import type { InspectedDisk } from "./inspected-disk.ts";

export interface NodeMachine<P extends Process = Process> extends PlainMachine<P> {
  readonly disk: InspectedDisk | undefined;
  /** Whether it is in a shutdown that takes more than one turn. */
  readonly leaving: boolean;
  /** Shuts the process down gracefully, as on SIGTERM. */
  leave(): void;
  restoreDisk(copy: InspectedDisk): void;
}

/** Ends a process after its graceful stop, unless it has died in the meantime. */
export function exit(machine: NodeMachine, process: Process, node: Node, timers: LeftTimers): void {
  if (machine.process !== process) return;
  node.close();
  timers.stopped(process);
  machine.kill("process");
}
