/** Detects that a controller permanently rejects the workers of its own cluster. */
import { formatDuration } from "#base/text/duration.ts";
import type { ControllerSettings } from "#server/config/settings.ts";
import { printNote } from "../../cli/io/output.ts";
import { readCluster } from "../../cli/nodes/discovery.ts";
import { ignoreFailure } from "../../cli/nodes/errors.ts";
import { NodeClient } from "../../cli/nodes/node-client.ts";
import type { ClusterPlan } from "./plan.ts";

const ASK_TIMEOUT_MS = 1_000;
/** How long a rejection must persist. A brief one may concern a process that has already exited. */
const PERSISTS_MS = 1_500;
/** Extra time for the controller to accept a worker that has moved, in case the machine is busy. */
const MARGIN_MS = 5_000;

/** Returns a function to poll, which resolves to the rejection once it is clearly permanent. */
export function refusalWatch(plan: ClusterPlan, settings: ControllerSettings) {
  const addresses = new Set(plan.nodes.map(({ address }) => address));
  // After this long without heartbeats from its old address, a worker counts as moved.
  const movedMs = settings.heartbeatTimeoutMs + settings.checkIntervalMs;
  let sinceMs: number | undefined;
  return async (): Promise<string | undefined> => {
    const status = await controllerStatus(plan);
    const refused = status?.refused.find(({ address }) => addresses.has(address));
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

/** Undefined while the controller is not responding. */
async function controllerStatus({ nodes: [{ address }] }: ClusterPlan) {
  return (await readCluster(new NodeClient(address, ASK_TIMEOUT_MS)).catch(ignoreFailure))?.status;
}
