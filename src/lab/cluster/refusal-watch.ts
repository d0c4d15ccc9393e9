/** Notices that a controller does not take its own cluster's workers, and never will. */
import { formatDuration } from "../../base/duration.ts";
import { CommandError } from "../../base/exit-code.ts";
import { NodeClient } from "../../cli/node-client.ts";
import { printNote } from "../../cli/output.ts";
import { readCluster } from "../../cli/partitioned/cluster-status.ts";
import type { PartitionedPlan } from "./plan-partitioned.ts";

const ASK_TIMEOUT_MS = 1_000;
/** How long a refusal has to last: a short one may be about a process that is gone. */
const STANDS_MS = 1_500;
/** For a busy machine. */
const MARGIN_MS = 5_000;

/** Gives a function to be called now and then, which gives the refusal once that will not pass. */
export function refusalWatch(plan: PartitionedPlan): () => Promise<string | undefined> {
  const controller = new NodeClient(plan.controller.address, ASK_TIMEOUT_MS);
  const addresses = new Set(plan.workers.map(({ address }) => address));
  // After this time a worker that is silent at its old address counts as moved.
  const movedMs = plan.settings.heartbeatTimeoutMs + plan.settings.checkIntervalMs;
  let sinceMs: number | undefined;
  return async () => {
    const refused = (await refusals(controller)).find(({ address }) => addresses.has(address));
    if (refused === undefined) {
      sinceMs = undefined;
      return undefined;
    }
    const hasMoved = refused.error === "id_taken";
    if (hasMoved && sinceMs === undefined) {
      printNote(
        "kvnode cluster: the data is of a start on other ports; in about " +
          `${formatDuration(movedMs)} the controller takes its workers for moved.`,
      );
    }
    sinceMs ??= performance.now();
    const patienceMs = hasMoved ? movedMs + MARGIN_MS : STANDS_MS;
    if (performance.now() - sinceMs < patienceMs) return undefined;
    return `The controller refuses ${refused.id}: ${refused.message}`;
  };
}

/** None as long as the controller does not answer. */
async function refusals(controller: NodeClient) {
  try {
    return (await readCluster(controller)).status.refused;
  } catch (error) {
    if (error instanceof CommandError) return [];
    throw error;
  }
}
