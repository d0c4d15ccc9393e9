/** Discovers the nodes of a partitioned cluster from any one of them. */
import type { ControllerStatus, WorkerView } from "../../api/status.ts";
import { CommandError, EXIT } from "../../base/exit-code.ts";
import type { NodeClient } from "../node-client.ts";
import { reachNode } from "../reach.ts";

/** A partitioned cluster's controller and its status. */
export interface PartitionedCluster {
  /** A client for the URL at which the controller is reachable from here. */
  readonly controller: NodeClient;
  readonly status: ControllerStatus;
}

/** Returns the node's cluster, or undefined if the node belongs to a leader/follower group. */
export async function findPartitioned(
  entryNode: NodeClient,
): Promise<PartitionedCluster | undefined> {
  const { role, controller, cluster } = await entryNode.get("/status?data=false");
  if (role === "controller") return readCluster(entryNode);
  if (typeof controller !== "string") return undefined;
  try {
    const { client } = await reachNode(entryNode, controller, (status) => {
      return status.role === "controller" && idOf(status.cluster) === idOf(cluster);
    });
    return await readCluster(client);
  } catch (error) {
    if (!(error instanceof CommandError)) throw error;
    throw new CommandError(
      `${entryNode.url} is a worker, and the request to its controller failed: ${error.message} ` +
        "Reads and writes continue without the controller.",
      error.exitCode,
    );
  }
}

function idOf(cluster: unknown): unknown {
  return (cluster as ControllerStatus["cluster"])?.id;
}

/** Fetches the controller's current status. */
export async function readCluster(controller: NodeClient): Promise<PartitionedCluster> {
  const body = await controller.get("/status");
  const isController =
    body.role === "controller" && Array.isArray(body.workers) && Array.isArray(body.partitions);
  if (!isController) {
    throw new CommandError(
      `${controller.url} is not a controller, or runs an incompatible version.`,
      EXIT.unreachable,
    );
  }
  const status = body as unknown as ControllerStatus;
  // Natural order: worker2 comes before worker10.
  const { compare } = new Intl.Collator("en", { numeric: true });
  const workers = [...status.workers].sort((a, b) => compare(a.id, b.id));
  return { controller, status: { ...status, workers } };
}

/** If a worker does not respond within this time, its requests go through the controller. */
const DIRECT_TIMEOUT_MS = 1_000;

/**
 * Returns a client for each worker, by ID. A worker's address may be unreachable from here (a name
 * in a container network) or lead to a different node (another machine's 127.0.0.1). In that case
 * the controller proxies the requests.
 */
export async function reachWorkers(
  controller: NodeClient,
  workers: readonly WorkerView[],
): Promise<ReadonlyMap<string, NodeClient>> {
  const reached = workers.map(async ({ id, address }) => {
    const direct = controller.at(address);
    const client = (await respondsAs(id, direct.within(DIRECT_TIMEOUT_MS)))
      ? direct
      : controller.at(`${controller.url}/via/${id}`);
    return [id, client] as const;
  });
  return new Map(await Promise.all(reached));
}

async function respondsAs(id: string, client: NodeClient): Promise<boolean> {
  try {
    return (await client.get("/status?data=false")).node === id;
  } catch (error) {
    if (!(error instanceof CommandError)) throw error;
    return false;
  }
}
