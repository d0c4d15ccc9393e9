/** The interfaces through which the parts of a cluster simulation use each other. */

import type { HeartbeatAnswer } from "../../../../src/api/heartbeat.ts";
import type { Proposer } from "../../../../src/api/proposer.ts";
import type { Writes } from "../../../../src/api/service.ts";
import type { Transaction, TransactionAnswer } from "../../../../src/api/transaction.ts";
import type { Controller } from "../../../../src/controller/controller.ts";
import type { Callee } from "../../../../src/routing/calls/callee.ts";
import type { FaultyNetwork } from "../../../../src/simulation/faulty-network.ts";
import type {
  Machine,
  MachineWorld,
  NodeMachine,
  Process,
} from "../../../../src/simulation/machine.ts";
import type { Worker } from "../../../../src/worker/worker.ts";
import type { CollectionChecks } from "../../collections/checks.ts";
import type { Decisions } from "../invariants/decisions.ts";
import type { DroppedReplicas } from "../invariants/dropped-replicas.ts";
import type { ClusterParameters } from "../parameters.ts";
import type { Calls } from "./calls.ts";

export interface WorkerProcess extends Process {
  readonly machine: WorkerSite;
  readonly worker: Worker;
  readonly callee: Callee;
}

/** See WorkerMachine. */
export interface WorkerSite extends NodeMachine<WorkerProcess> {
  readonly dropped: DroppedReplicas;
}

export interface ControllerProcess extends Process {
  readonly controller: Controller;
}

/** See ClusterWorld. */
export interface Surroundings extends MachineWorld {
  readonly parameters: ClusterParameters;
  readonly collections: CollectionChecks;
  readonly network: FaultyNetwork;
  readonly calls: Calls;
  readonly decisions: Decisions;
  readonly machines: readonly WorkerSite[];
  readonly controller: Machine<ControllerProcess>;
  observe(leader: Proposer): void;
  stepped(process: WorkerProcess): void;
  controllerStepped(): void;
  died(machine: WorkerSite): void;
  /** Called when the controller sends a response, and when the worker receives it. */
  told(answer: HeartbeatAnswer, to: number): void;
  heard(answer: HeartbeatAnswer, by: number): void;
  /** Runs a put or delete at a worker that may be its primary, and records what it writes. */
  execute(process: WorkerProcess, service: Writes, asked: Transaction): Promise<TransactionAnswer>;
}
