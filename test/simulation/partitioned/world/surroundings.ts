/** The interfaces through which the parts of a cluster simulation use each other. */

import type { Proposer } from "#core/contracts/interfaces/proposer.ts";
import type { Writes } from "#core/contracts/interfaces/service.ts";
import type { Transaction, TransactionAnswer } from "#core/contracts/requests/transaction.ts";
import type { ClusterProcess, WorkerWorld } from "#playground/simulation/cluster-machine.ts";
import type { BulkTransfers } from "../../bulk/transfers.ts";
import type { CollectionChecks } from "../../collections/checks.ts";
import type { ForwardedClients } from "../../forwarded/clients.ts";
import type { ForgottenLeaders } from "../../invariants/forgotten-leaders.ts";
import type { Upgrades } from "../../upgrades.ts";
import type { NodeMachine } from "../../world/node-machine.ts";
import type { DroppedReplicas } from "../invariants/dropped-replicas.ts";
import type { ClusterParameters } from "../parameters.ts";

export interface WorkerProcess extends ClusterProcess {
  readonly machine: WorkerSite;
}

/** See WorkerMachine. */
export interface WorkerSite extends NodeMachine<WorkerProcess> {
  readonly dropped: DroppedReplicas;
}

/** See ClusterWorld. */
export interface Surroundings extends WorkerWorld<WorkerProcess> {
  readonly parameters: ClusterParameters;
  readonly collections: CollectionChecks;
  readonly forgotten: ForgottenLeaders;
  readonly forwarded: ForwardedClients;
  readonly bulk: BulkTransfers;
  readonly upgrades: Upgrades;
  readonly machines: readonly WorkerSite[];
  observe(leader: Proposer): void;
  died(machine: WorkerSite): void;
  broken(rule: "timers", message: string): void;
  /** Runs a put or delete at a worker that may be its primary, and records what it writes. */
  execute(process: WorkerProcess, service: Writes, asked: Transaction): Promise<TransactionAnswer>;
}
