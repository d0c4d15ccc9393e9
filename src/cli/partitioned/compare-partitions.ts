/** Compares the digests of each partition's replicas until they are equal or the time is up. */
import type { ControllerStatus, PartitionView, WorkerView } from "../../api/status.ts";
import { areEqual, fetchDigest, type Replica } from "../compare-replicas.ts";
import { type NodeClient, pollUntil } from "../node-client.ts";
import { type PartitionedCluster, reachWorkers, readCluster } from "./cluster-status.ts";

/** A replica of one partition. */
export interface PartitionReplica extends Replica {
  /** The worker's ID. */
  readonly worker: string;
  readonly primary: boolean;
}

/** A partition as the controller and its members describe it. */
export interface ComparedPartition {
  readonly partition: number;
  readonly state: string;
  /** See PartitionView. */
  readonly missing: readonly string[];
  readonly copies: readonly PartitionReplica[];
}

/** The result of the comparison. */
export interface ComparedCluster {
  readonly workers: readonly WorkerView[];
  readonly partitions: readonly ComparedPartition[];
}

/** The limit on concurrent requests: high enough to be fast, low enough not to add load. */
const REQUESTS_MAX = 32;

/** Requests the digest of every replica, and repeats that for partitions that differ. */
export function comparePartitions(
  { controller, status }: PartitionedCluster,
  waitMs: number,
): Promise<ComparedCluster> {
  const found = new Map<number, ComparedPartition>();
  let known: ControllerStatus | undefined = status;
  const poll = async (): Promise<ComparedCluster> => {
    const { workers, partitions } = known ?? (await readCluster(controller)).status;
    known = undefined;
    const clients = await reachWorkers(controller, workers);
    const open = partitions.filter(({ partition }) => !isComplete(found.get(partition)));
    const compared = await atMost(REQUESTS_MAX, open, (each) => digestsOf(each, clients));
    for (const each of compared) found.set(each.partition, each);
    return { workers, partitions: [...found.values()] };
  };
  return pollUntil(waitMs, poll, ({ partitions }) => partitions.every(isComplete));
}

/** Whether every member has returned the same digest. */
function isComplete(compared: ComparedPartition | undefined): boolean {
  const { copies } = compared ?? {};
  return copies?.every(({ digest }) => digest !== undefined) === true && areEqual(copies);
}

async function digestsOf(
  { partition, primary, members, state, missing }: PartitionView,
  clients: ReadonlyMap<string, NodeClient>,
): Promise<ComparedPartition> {
  // Learners are still catching up, and absent members do not count.
  const counted = members.filter(({ role }) => role === "primary" || role === "replica");
  const copies = await Promise.all(
    counted.map(async ({ id }) => {
      const replica = await fetchDigest(id, clients.get(id), partition);
      return { worker: id, primary: id === primary, ...replica };
    }),
  );
  return { partition, state, missing, copies };
}

/** Maps the items with at most `limit` calls in flight. The results keep the items' order. */
export async function atMost<T, R>(
  limit: number,
  items: readonly T[],
  map: (item: T) => Promise<R>,
): Promise<readonly R[]> {
  const results: R[] = [];
  let next = 0;
  const worker = async (): Promise<void> => {
    for (let index = next++; index < items.length; index = next++) {
      results[index] = await map(items[index] as T);
    }
  };
  await Promise.all(Array.from({ length: Math.min(limit, items.length) }, worker));
  return results;
}
