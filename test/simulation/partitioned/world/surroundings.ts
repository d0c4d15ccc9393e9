/** The interfaces through which the parts of a cluster simulation use each other. */

import type { HeartbeatAnswer } from "../../../../src/api/heartbeat.ts";
import type { Writes } from "../../../../src/api/service.ts";
import type { Transaction, TransactionAnswer } from "../../../../src/api/transaction.ts";
import type { Controller } from "../../../../src/controller/controller.ts";
import type { Callee } from "../../../../src/routing/calls/callee.ts";
import type { Worker } from "../../../../src/worker/worker.ts";
import type { VirtualClock } from "../../../support/virtual-clock.ts";
import type { CollectionChecks } from "../../collections/checks.ts";
import type { Trace } from "../../trace.ts";
import type { Disk } from "../../world/disk.ts";
import type { Host } from "../../world/faulty-link.ts";
import type { FaultyNetwork } from "../../world/faulty-network.ts";
import type { Death } from "../../world/member.ts";
import type { NodeClock } from "../../world/node-clock.ts";
import type { Decisions } from "../invariants/decisions.ts";
import type { DroppedReplicas } from "../invariants/dropped-replicas.ts";
import type { ClusterParameters } from "../parameters.ts";
import type { Calls } from "./calls.ts";

export interface WorkerProcess extends Host {
  readonly kind: "worker";
  /** For example `w2.1`, the second start of worker 2. */
  readonly name: string;
  readonly machine: WorkerSite;
  readonly clock: NodeClock;
  readonly worker: Worker;
  readonly callee: Callee;
  /** Callbacks for pending client requests. They are called if the process dies. */
  readonly unanswered: Set<() => void>;
}

/** See WorkerMachine. */
export interface WorkerSite {
  readonly slot: number;
  readonly id: string;
  readonly address: string;
  readonly disk: Disk | undefined;
  readonly dropped: DroppedReplicas;
  readonly process: WorkerProcess | undefined;
  readonly target: WorkerProcess | "no process" | "no machine";
  readonly leaving: boolean;
  kill(death: Death): void;
  leave(): void;
}

export interface ControllerProcess extends Host {
  readonly kind: "controller";
  readonly name: string;
  readonly clock: NodeClock;
  readonly controller: Controller;
}

/** See ControllerMachine. */
export interface ControllerSite {
  readonly slot: number;
  readonly process: ControllerProcess | undefined;
  readonly target: ControllerProcess | "no process" | "no machine";
}

/** See ClusterWorld. */
export interface Surroundings {
  readonly parameters: ClusterParameters;
  readonly clock: VirtualClock;
  readonly collections: CollectionChecks;
  readonly trace: Trace;
  readonly network: FaultyNetwork;
  readonly calls: Calls;
  readonly decisions: Decisions;
  readonly machines: readonly WorkerSite[];
  readonly controller: ControllerSite;
  stepped(process: WorkerProcess): void;
  controllerStepped(): void;
  /** Reports an exception in a process that no client request can legitimately cause. */
  unexpectedError(name: string, error: unknown): void;
  died(machine: WorkerSite): void;
  /** Called when the controller sends a response, and when the worker receives it. */
  told(answer: HeartbeatAnswer, to: number): void;
  heard(answer: HeartbeatAnswer, by: number): void;
  /** Runs a put or delete at a worker that may be its primary, and records what it writes. */
  execute(process: WorkerProcess, service: Writes, asked: Transaction): Promise<TransactionAnswer>;
}
