/** Describes a local group in the controller's API format, as workers that share one partition. */
import type { ControllerStatus, MemberView, PartitionView, WorkerView } from "../../api/status.ts";
import { leaderAmong, type SeenProcess } from "./group-leader.ts";

/** A JSON response body. */
export type JsonBody = Readonly<Record<string, unknown>>;

export type ClusterView = Pick<ControllerStatus, "workers" | "partitions">;

/** The workers and partitions in the format of a controller's `GET /status`. */
export function clusterView(
  seen: readonly SeenProcess[],
  draining: ReadonlySet<string>,
): ClusterView {
  const leader = leaderAmong(seen);
  const workers = seen.map(({ node: { plan }, status }, slot): WorkerView => {
    const [up, heartbeatAgeMs] =
      status === undefined ? ["down" as const, null] : ["up" as const, 0];
    const primaries = leader?.node.plan === plan ? 1 : 0;
    return {
      id: plan.id,
      address: plan.address,
      slot,
      status: up === "up" && draining.has(plan.id) ? "draining" : up,
      heartbeatAgeMs,
      partitions: 1,
      primaries,
    };
  });
  return { workers, partitions: [partitionOf(seen, leader)] };
}

function partitionOf(seen: readonly SeenProcess[], leader: SeenProcess | undefined): PartitionView {
  const members = seen.map(({ node: { plan }, status }): MemberView => {
    const follower = leader?.status?.followers.find(({ address }) => address === plan.address);
    const role = leader?.node.plan === plan ? "primary" : "replica";
    const state = status === undefined ? "down" : status.synced ? "synced" : "catching up";
    const { id, address } = plan;
    return { id, address, role, state, lagEntries: follower?.lagEntries ?? null };
  });
  const missing = members.filter(({ state }) => state === "down").map(({ id }) => id);
  const isHealthy = members.every(({ state }) => state === "synced");
  const epoch = leader?.status?.epoch ?? null;
  return {
    partition: 0,
    generation: epoch ?? 0,
    epoch,
    primary: leader?.node.plan.id ?? null,
    members,
    missing,
    needed: 0,
    state:
      leader?.status?.ready !== true
        ? "taking over"
        : missing.length > 0
          ? "under-replicated"
          : isHealthy
            ? "ok"
            : "catching up",
  };
}

/** A controller's `GET /map` response: the location of one key, or the whole map. */
export function placeOf({ partitions }: ClusterView, key: string | null): JsonBody {
  const places = partitions.map(({ partition, generation, primary, members, state }) => ({
    partition,
    epoch: generation,
    state,
    primary: members.find(({ id }) => id === primary)?.address ?? null,
    replicas: members.filter(({ id }) => id !== primary).map(({ address }) => address),
    members: members.map(({ lagEntries: _, ...member }) => member),
  }));
  return key === null
    ? { mapVersion: places[0]?.epoch, partitions: places }
    : { key, ...places[0] };
}
