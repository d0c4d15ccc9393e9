/** Asks the controller which worker leads the single partition of a local cluster. */
import type { ControllerStatus } from "../../api/status.ts";
import { CommandError } from "../../base/exit-code.ts";
import { NodeClient } from "../../cli/node-client.ts";
import { readCluster } from "../../cli/partitioned/cluster-status.ts";
import type { LeaderFinder } from "./failover-watch.ts";

const ASK_TIMEOUT_MS = 1_000;
/** A heartbeat counts as late after this many intervals. Shorter delays may be jitter. */
const LATE_INTERVALS = 2.5;

/** `controller` is the controller's URL. It may be temporarily down. */
export function controllerLeaderFinder(
  controller: string,
  heartbeatIntervalMs: number,
): LeaderFinder {
  const client = new NodeClient(controller, ASK_TIMEOUT_MS);
  return async (known) => {
    const now = await ask(client);
    if (now === undefined) return undefined;
    const [partition] = now.partitions;
    const named = partition?.primary ?? undefined;
    const worker = now.workers.find(({ id }) => id === known);
    const late = (worker?.heartbeatAgeMs ?? 0) > heartbeatIntervalMs * LATE_INTERVALS;
    return {
      leader: partition?.state === "taking over" ? undefined : named,
      named,
      generation: partition?.generation,
      silentSince: late && named === known ? "the missed heartbeat" : undefined,
      why: worker?.status === "down" ? `${worker.id} is down` : "leadership was handed over",
    };
  };
}

async function ask(client: NodeClient): Promise<ControllerStatus | undefined> {
  try {
    return (await readCluster(client)).status;
  } catch (error) {
    if (!(error instanceof CommandError)) throw error;
    return undefined;
  }
}
