/** The barrier between a write and a read from another node's own replica. */
import type { NodeStatus, ReplicaStatus, WorkerStatus } from "#core/contracts/api/status.ts";
import { waitUntil } from "../runner/wait-until.ts";
import { type Answer, call } from "./call.ts";

type Position = Pick<
  ReplicaStatus,
  "partition" | "generation" | "synced" | "catchingUp" | "watermark" | "commitWatermark"
>;

interface Replica extends Position {
  readonly node: string;
  readonly leads: boolean;
}

/**
 * Waits until each node shows all writes so far, and knows that they are committed, which a watch
 * needs. It compares sequence numbers, so it covers deletions and changes of a TTL, writes nothing
 * itself, and ends even if writes continue.
 *
 * `nodes` must include the leader, or the primaries of all their partitions.
 */
export async function untilReplicated<Node extends { readonly url: string }>(
  nodes: readonly Node[],
  get = ({ url }: Node, path: string): Promise<Answer> => call("GET", url + path),
): Promise<void> {
  let leaders: readonly Replica[] | undefined;
  const isReplicated = async () => {
    const answers = await Promise.all(nodes.map((node) => get(node, "/status?data=false")));
    const replicas = answers.flatMap(replicasIn);
    leaders ??= leadersOf(replicas);
    for (const leader of leaders) {
      const behind = replicas.find((it) => it.partition === leader.partition && !has(it, leader));
      if (behind) throw new Error(`${describe(behind)} is behind ${describe(leader)}`);
    }
    return true;
  };
  await waitUntil(isReplicated, { what: "all nodes to have every write" });
}

function replicasIn({ status, text, body }: Answer): Replica[] {
  if (status !== 200) throw new Error(`HTTP ${status} ${text}`);
  const own: NodeStatus | WorkerStatus = body;
  if (!("partitions" in own)) {
    return [{ ...own, partition: 0, generation: own.epoch, leads: own.role === "leader" }];
  }
  return own.partitions
    .filter(({ role }) => role !== "away")
    .map((replica) => ({ ...replica, node: own.node, leads: replica.role === "primary" }));
}

function leadersOf(replicas: readonly Replica[]): Replica[] {
  return [...Map.groupBy(replicas, ({ partition }) => partition)].map(([partition, members]) => {
    // A deposed leader may not know yet that it was replaced.
    const newest = Math.max(...members.map(({ generation }) => generation));
    const leader = members.find(({ leads, generation }) => leads && generation === newest);
    if (leader === undefined) throw new Error(`none of the nodes leads partition ${partition}`);
    return leader;
  });
}

function has(replica: Position, leader: Position): boolean {
  const isCurrent =
    replica.synced && !replica.catchingUp && replica.generation >= leader.generation;
  return isCurrent && Math.min(replica.watermark, replica.commitWatermark) >= leader.watermark;
}

function describe({ node, partition, generation, synced, watermark, commitWatermark }: Replica) {
  return `${node} ${JSON.stringify({ partition, generation, synced, watermark, commitWatermark })}`;
}
