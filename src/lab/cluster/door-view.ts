/** A local group in the words in which a controller speaks of workers and their one partition. */
import type { ControllerStatus, MemberView, PartitionView, WorkerView } from "../../api/status.ts";
import { leaderAmong, type SeenProcess } from "./group-scout.ts";

/** An answer's fields. */
export type Called = Readonly<Record<string, unknown>>;

export type ClusterView = Pick<ControllerStatus, "workers" | "partitions">;

/** As `GET /status` of a controller says it. */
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
  const isWhole = members.every(({ state }) => state === "synced");
  const epoch = leader?.status?.epoch ?? null;
  return {
    ...{ partition: 0, generation: epoch ?? 0, epoch, primary: leader?.node.plan.id ?? null },
    ...{ members, missing, needed: 0 },
    state:
      leader?.status?.ready !== true
        ? "taking over"
        : missing.length > 0
          ? "under-replicated"
          : isWhole
            ? "ok"
            : "catching up",
  };
}

/** As `GET /map` of a controller says it: where a key is, or everything. */
export function placeOf({ partitions }: ClusterView, key: string | null): Called {
  const places = partitions.map(({ partition, generation, primary, members, state }) => ({
    ...{ partition, epoch: generation, state },
    primary: members.find(({ id }) => id === primary)?.address ?? null,
    replicas: members.filter(({ id }) => id !== primary).map(({ address }) => address),
    members: members.map(({ lagEntries: _, ...member }) => member),
  }));
  return key === null
    ? { mapVersion: places[0]?.epoch, partitions: places }
    : { key, ...places[0] };
}
