/**
 * What the controller knows of its cluster: what is decided and stored (workers, assignments), and
 * beside it what was heard since this controller started, which is never stored.
 *
 * It has no clock and no randomness: times are milliseconds of one clock that only goes forward,
 * given with each call. `heard` (hear.ts) and `pass` (pass.ts) take in heartbeats and time, `plan`
 * (plan.ts) decides, and `apply` (apply.ts) makes a decision hold once it is stored.
 *
 * Only grow: slots, mapVersion, and each partition's generation and revision.
 */
import type { Assignment, ClusterIdentity } from "../api/assignment.ts";
import type { LeadReport, ReplicaReport } from "../api/heartbeat.ts";
import type { Ideals } from "./ideals.ts";
import type { MapLog } from "./map-log.ts";
import type { ClusterChange } from "./plan-events.ts";

export interface PlanSettings {
  /** How long a worker may be silent before it counts as down. */
  readonly heartbeatTimeoutMs: number;
  /** How often `pass` is called; a much longer gap means that the controller itself stood still. */
  readonly checkIntervalMs: number;
  /**
   * Bounds three things: how many replicas move for balance at once in the cluster, how many
   * primaries do, and how many lost replicas one worker receives at once.
   */
  readonly movesAtOnce: number;
  /** How long tombstones are kept for a former member that is away. */
  readonly retainMs: number;
  /** Addresses of workers that the first placement waits for; may be empty. */
  readonly expected: readonly string[];
  /** With which generation partitions begin; see firstEpoch. */
  readonly firstGeneration: number;
}

/** A worker as it is stored. */
export interface WorkerRecord {
  readonly id: string;
  readonly address: string;
  /** The worker's number, given once and never to another; dense from 0. */
  readonly slot: number;
  readonly draining: boolean;
}

/** An assignment as it is stored. */
export interface StoredAssignment {
  readonly assignment: Assignment;
  /** The version of the map with which it came. */
  readonly mapVersion: number;
}

/** unheard: not heard since this controller started, and not for long enough to judge. */
export type Liveness = "unheard" | "up" | "down";

export interface Worker {
  record: WorkerRecord;
  liveness: Liveness;
  lastHeardMs: number;
  /** Of the last heartbeat; undefined before the first. */
  instance: string | undefined;
  /** Earlier instances: what they say most likely comes too late. */
  formerInstances: readonly string[];
  /** The former instance that has spoken since `instance` last did. */
  formerHeard: string | undefined;
  /** It said that it is about to stop. */
  stopping: boolean;
  /** The newest map that it said it has taken in. */
  mapVersion: number;
  /** All its reports are known. */
  reported: boolean;
  /** When it last sent all its reports. */
  reportedMs: number;
  /** Partitions whose assignment names this worker, in whatever role. */
  readonly partitions: Set<number>;
  /** Of how many partitions it is a member. */
  memberships: number;
  /** Of how many it is the primary. */
  primaries: number;
}

/** What a worker said of its replica. */
export interface HeardCopy {
  readonly slot: number;
  readonly report: ReplicaReport;
}

/** A worker that is passed over as primary for a while, since it did not open or reached nobody. */
export interface Avoided {
  readonly slot: number;
  readonly untilMs: number;
}

export interface Partition {
  readonly partition: number;
  /** As stored; undefined before the first placement. */
  assignment: Assignment | undefined;
  /** The last reports, at most one of each worker that the assignment names. */
  copies: readonly HeardCopy[];
  /** As the appointed primary reports it in exactly this generation; undefined: not leading. */
  lead: LeadReport | undefined;
  /** Somebody has led in this generation, as far as this controller knows. */
  led: boolean;
  /** Since when nobody leads; counts while `lead` is undefined. */
  waitingSinceMs: number;
  /** Since when the primary reaches fewer members than a write needs. */
  starvedSinceMs: number | undefined;
  /** How often in a row a primary was replaced that was up and did not lead. */
  attempts: number;
  avoided: readonly Avoided[];
  /** Ids of those who were synced as the last leader reported it. */
  lastSynced: readonly string[];
  /** People were told that it is lost. */
  toldLost: boolean;
  /** The epoch in which it began, or began anew, as far as this controller knows; 0 unknown. */
  foundedIn: number;
  /** By slot, how many possible losses its worker has told of. */
  readonly possibleLosses: Map<number, number>;
}

/** Work that is bounded by `movesAtOnce`; see PlanSettings. */
export type Bounded = "repair" | "rebalance" | "handover";

export interface ClusterState {
  readonly identity: ClusterIdentity;
  readonly settings: PlanSettings;
  readonly startedMs: number;
  /** The latest time that any call gave. */
  nowMs: number;
  /** When `pass` was last called. */
  passedMs: number;
  /** When the first worker came since this controller started, and when the newest one did. */
  firstHeardMs: number | undefined;
  lastJoinedMs: number;
  /** The version of the newest stored map; rises with each plan that changes an assignment. */
  mapVersion: number;
  /**
   * A worker of this cluster knows a newer map, so the store is an old copy: whatever were decided
   * now could have been decided otherwise before, under the same numbers. Says so; never cleared.
   */
  behind: string | undefined;
  /** By slot; the same objects as in `byId`. */
  readonly workers: Worker[];
  readonly byId: Map<string, Worker>;
  readonly partitions: readonly Partition[];
  readonly ideals: Ideals;
  /** Who can be given partitions may have changed since `ideals` was told. */
  idealsStale: boolean;
  /** Slots of workers whose record has changed and is not stored yet. */
  readonly unstored: Set<number>;
  readonly mapLog: MapLog;
  /** Partitions to look at again, since something has changed that a rule depends on. */
  readonly dirty: Set<number>;
  /** Partitions that wait for room, each with the slot that its repair goes into. */
  readonly waiting: Readonly<Record<Bounded, Map<number, number | undefined>>>;
  /** Room may have become free since the waiting ones were last looked at. */
  roomFreed: boolean;
  /** Partitions without an assignment. */
  readonly unplaced: Set<number>;
  /** Partitions with learners. */
  readonly learning: Set<number>;
  /** Partitions whose newest generation was a matter of balance and is not open yet. */
  readonly handingOver: Set<number>;
  /** Partitions with retained replicas. */
  readonly retaining: Set<number>;
  /** Partitions with somebody to avoid. */
  readonly avoiding: Set<number>;
  /**
   * Partitions without a primary, or with one that reaches too few members: time alone may make a
   * step due.
   */
  readonly unserved: Set<number>;
  /** Since when somebody is a learner or retained, by `nameOf`; since the start where unknown. */
  readonly sinceMs: Map<string, number>;
  /** What has happened and is not among the events yet. */
  readonly clusterChanges: ClusterChange[];
}

/** How many promises a takeover needs, so that one of them knows each acknowledged write. */
export function promisesOf(members: number, writeQuorum: number): number {
  return members - writeQuorum + 1;
}

/** The key of a replica in `sinceMs`. */
export function nameOf(partition: number, worker: string): string {
  return `${partition} ${worker}`;
}
