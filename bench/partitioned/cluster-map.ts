/** Queries on the controller's partition map. */
import { Candidates } from "#core/contracts/protocol/placement.ts";

export interface MemberPlace {
  readonly id: string;
  readonly address: string;
  readonly role: "primary" | "replica" | "learner" | "away";
  readonly state: string;
}

export interface PartitionPlace {
  readonly partition: number;
  /** The primary's URL. */
  readonly primary: string | null;
  readonly members: readonly MemberPlace[];
  readonly state: string;
}

export interface ClusterMap {
  readonly mapVersion: number;
  readonly partitions: readonly PartitionPlace[];
}

/** One string such as `12 worker2` per replica that counts toward a quorum. */
export function replicasIn(map: ClusterMap): ReadonlySet<string> {
  return new Set(
    map.partitions.flatMap(({ partition, members }) =>
      members.filter(counts).map(({ id }) => `${partition} ${id}`),
    ),
  );
}

/** How many replicas are on a worker that did not have that partition before. */
export function replicasMoved(before: ClusterMap, after: ClusterMap): number {
  const old = replicasIn(before);
  return [...replicasIn(after)].filter((replica) => !old.has(replica)).length;
}

export function primariesOf(map: ClusterMap, address: string): number[] {
  return map.partitions
    .filter(({ primary }) => primary === address)
    .map(({ partition }) => partition);
}

/** Whether a worker has at least this many replicas, and all of them are synced. */
export function isSyncedEverywhere(map: ClusterMap, id: string, replicaCount: number): boolean {
  const own = map.partitions.flatMap(({ members }) => members.filter((each) => each.id === id));
  const synced = own.filter((each) => counts(each) && each.state === "synced");
  return synced.length === own.length && synced.length >= replicaCount;
}

/** Whether each partition is on exactly the workers that rendezvous hashing selects. */
export function isAsPlanned(map: ClusterMap, ids: readonly string[], replicas: number): boolean {
  const candidates = new Candidates(ids.map((id, slot) => ({ id, slot })));
  const replicaCount = Math.min(replicas, ids.length);
  const slots = new Int32Array(replicaCount);
  const scores = new Float64Array(replicaCount);
  return (
    map.partitions.length > 0 &&
    map.partitions.every(({ partition, members, state }) => {
      candidates.best(partition, replicaCount, { slots, scores, at: 0 });
      const wanted = [...slots].map((slot) => ids[slot]);
      const primary = members.find(({ role }) => role === "primary");
      const present = members.filter(({ role }) => role !== "away");
      return (
        (state === "ok" || (state === "under-replicated" && replicaCount < replicas)) &&
        primary?.id === wanted[0] &&
        present.length === replicaCount &&
        present.every((each) => wanted.includes(each.id) && each.state === "synced")
      );
    })
  );
}

/** `60 ok, 4 moving` */
export function statesIn({ partitions }: ClusterMap): string {
  const states = Map.groupBy(partitions, ({ state }) => state);
  return [...states].map(([state, all]) => `${all.length} ${state}`).join(", ");
}

function counts({ role }: MemberPlace): boolean {
  return role === "primary" || role === "replica";
}
