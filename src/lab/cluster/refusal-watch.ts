/** Detects that a controller permanently rejects the workers of its own cluster. */
import { formatDuration } from "../../base/duration.ts";
import { CommandError } from "../../base/exit-code.ts";
import { NodeClient } from "../../cli/node-client.ts";
import { printNote } from "../../cli/output.ts";
import { readCluster } from "../../cli/partitioned/cluster-status.ts";
import type { PartitionedPlan } from "./plan-partitioned.ts";

const ASK_TIMEOUT_MS = 1_000;
/** How long a rejection must persist. A brief one may concern a process that has already exited. */
const PERSISTS_MS = 1_500;
/** Extra time for a busy machine. */
const MARGIN_MS = 5_000;

/** Returns a function to poll, which resolves to the rejection once it is clearly permanent. */
export function refusalWatch(plan: PartitionedPlan): () => Promise<string | undefined> {
  const controller = new NodeClient(plan.controller.address, ASK_TIMEOUT_MS);
  const addresses = new Set(plan.workers.map(({ address }) => address));
  // After this long without heartbeats from its old address, a worker counts as moved.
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
        "kvnode cluster: the data comes from a run on different ports. The controller will " +
          `accept the workers' new addresses in about ${formatDuration(movedMs)}.`,
      );
    }
    sinceMs ??= performance.now();
    const timeoutMs = hasMoved ? movedMs + MARGIN_MS : PERSISTS_MS;
    if (performance.now() - sinceMs < timeoutMs) return undefined;
    return `The controller rejects ${refused.id}: ${refused.message}`;
  };
}

/** Returns an empty list while the controller is not responding. */
async function refusals(controller: NodeClient) {
  try {
    return (await readCluster(controller)).status.refused;
  } catch (error) {
    if (error instanceof CommandError) return [];
    throw error;
  }
}
