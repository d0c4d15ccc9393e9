/** Who leads the one partition of a local cluster, as its controller says. */
import type { ControllerStatus } from "../../api/status.ts";
import { CommandError } from "../../base/exit-code.ts";
import { NodeClient } from "../../cli/node-client.ts";
import { readCluster } from "../../cli/partitioned/cluster-status.ts";
import type { Scout } from "./failover-watch.ts";

const ASK_TIMEOUT_MS = 1_000;
/** How many intervals late a heartbeat is before it is worth a word: a little may be chance. */
const LATE_INTERVALS = 2.5;

/** `controller` is its URL; it may be away for a while. */
export function controllerScout(controller: string, heartbeatIntervalMs: number): Scout {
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
      silentSince: late && named === known ? "the time when its heartbeat was late" : undefined,
      why: worker?.status === "down" ? `${worker.id} is down` : "it was handed the lead",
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
