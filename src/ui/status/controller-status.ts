/** Parses the controller's `/status` for the page: lists are sorted and times become numbers. */
import type { ClusterIdentity } from "../../api/assignment.ts";
import type {
  EventView,
  MoveView,
  PartitionView,
  RefusalView,
  WorkerView,
} from "../../api/status.ts";

export interface ControllerStatus {
  readonly node: string;
  readonly cluster: Omit<ClusterIdentity, "id">;
  /** Sorted by ID. */
  readonly workers: readonly WorkerView[];
  /** Sorted by partition number. */
  readonly partitions: readonly PartitionView[];
  readonly moving: readonly Move[];
  /** Oldest first. */
  readonly events: readonly ClusterEvent[];
  /** Recently rejected heartbeats. */
  readonly refused: readonly RefusalView[];
  /** Why the controller can't make decisions right now. */
  readonly problem: string | undefined;
  /** Which workers to start so that all partitions accept writes. */
  readonly advice: string;
}

export interface Move extends Omit<MoveView, "since"> {
  /** Unix time in ms. */
  readonly since: number;
}

export interface ClusterEvent extends Omit<EventView, "at"> {
  /** Unix time in ms. */
  readonly at: number;
}

type Body = Readonly<Record<string, unknown>>;

/** Parses the response. Fields that are absent before the first worker registers become empty. */
export function toControllerStatus(body: Body): ControllerStatus {
  const cluster = (body.cluster ?? {}) as Body;
  const partitions = rows<PartitionView>(body.partitions);
  return {
    node: String(body.node ?? "controller"),
    cluster: {
      name: String(cluster.name ?? ""),
      partitions: Number(cluster.partitions ?? partitions.length),
      replicas: Number(cluster.replicas ?? 0),
      writeQuorum: Number(cluster.writeQuorum ?? 0),
    },
    workers: rows<WorkerView>(body.workers).toSorted((one, other) => byName(one.id, other.id)),
    partitions: partitions.map((each) => ({
      ...each,
      members: each.members ?? [],
      missing: each.missing ?? [],
      needed: each.needed ?? 0,
    })),
    moving: rows<MoveView>(body.moving).map((each) => ({ ...each, since: toTime(each.since) })),
    events: rows<EventView>(body.events)
      .map((each) => ({ ...each, at: toTime(each.at) }))
      .toSorted((one, other) => one.at - other.at),
    refused: rows<RefusalView>(body.refused),
    problem: typeof body.problem === "string" ? body.problem : undefined,
    advice: String(body.advice ?? ""),
  };
}

/** Sorts `worker2` before `worker10`. */
function byName(one: string, other: string): number {
  return one.localeCompare(other, "en", { numeric: true });
}

function rows<T>(value: unknown): T[] {
  return Array.isArray(value) ? (value as T[]) : [];
}

function toTime(value: unknown): number {
  return typeof value === "number" ? value : Date.parse(String(value));
}
