/**
 * The controller's state: its stored decisions (workers and assignments), and what workers have
 * reported since it started, which is never stored.
 *
 * The state has no clock and no randomness; each call passes in a monotonic time in milliseconds.
 * `receiveHeartbeat` and `tick` feed in heartbeats and time, `plan` decides, and `apply` puts a
 * decision into effect once it is stored.
 *
 * Slots, `mapVersion`, and each partition's generation and revision only increase.
 */
import type { Assignment, ClusterIdentity } from "../contracts/protocol/assignment.ts";
import type { DiskStatus } from "../contracts/protocol/disk.ts";
import type { FollowerReport, LeadReport, ReplicaReport } from "../contracts/protocol/heartbeat.ts";
import type { ClusterChange } from "./events.ts";
import { Ideals } from "./ideals.ts";
import { MapLog } from "./map-log.ts";

export interface PlanSettings {
  /** How long a worker may be silent before it counts as down. */
  readonly heartbeatTimeoutMs: number;
  /** How often `tick` is called. A much longer gap means that the controller itself was paused. */
  readonly checkIntervalMs: number;
  /**
   * Limits three things: concurrent replica moves for rebalancing, concurrent primary handovers,
   * and the number of lost replicas that one worker rebuilds at once.
   */
  readonly movesAtOnce: number;
  /** How long tombstones are kept for a former member that is down. */
  readonly retainMs: number;
  /** The addresses of the workers that the first placement waits for. It may be empty. */
  readonly expected: readonly string[];
  /**
   * The first generation of every partition. It is derived from the time of day; see `firstEpoch`.
   */
  readonly firstGeneration: number;
  /** Whether the decisions are stored in etcd, which affects only the advice in messages. */
  readonly shared?: boolean;
}

export interface WorkerRecord {
  readonly id: string;
  readonly address: string;
  /** The worker's number. Slots are consecutive from 0 and never reused. */
  readonly slot: number;
  readonly draining: boolean;
}

export interface StoredAssignment {
  readonly assignment: Assignment;
  /** The version of the partition map that introduced this assignment. */
  readonly mapVersion: number;
}

/** `unheard`: no heartbeat since this controller started, but the timeout has not passed yet. */
export type Liveness = "unheard" | "up" | "down";

export class Worker {
  record: WorkerRecord;
  liveness: Liveness;
  lastHeartbeatMs: number;
  /**
   * The latest period in which the worker sent no heartbeats, but reported that a long command was
   * making progress. That period does not count toward its timeout.
   */
  excused: { readonly sinceMs: number; readonly untilMs: number } | undefined;
  /** The random ID of the worker's process, from the last heartbeat. Undefined before the first. */
  instance: string | undefined;
  /** The serial number of the last accepted heartbeat from `instance`, or 0 if it had none. */
  serial = 0;
  /** The last process that was asked to prove that it still runs, and when. It must echo `atMs`. */
  challenge: { readonly instance: string; readonly atMs: number } | undefined;
  /** The IDs of the worker's earlier processes, whose heartbeats are most likely just delayed. */
  formerInstances: readonly string[] = [];
  /** The former instance that sent a heartbeat after the last one from `instance`, if any. */
  formerSender: string | undefined;
  /** Whether the worker has reported that it is about to stop. */
  stopping = false;
  /** The speed of the worker's disk, from its last heartbeat. */
  disk: DiskStatus | undefined;
  /**
   * For each primary that refuses this worker's connections, when the worker first reported that.
   */
  refusedSinceMs: ReadonlyMap<Worker, number> = new Map();
  /** The highest feature level that the worker supports, according to its last heartbeat. */
  featureLevelMax = 0;
  /** Whether the controller has a report on each of the worker's replicas. */
  reported = false;
  /** When the worker last sent a complete set of reports. */
  reportedMs: number;
  /** The partitions whose assignment names this worker in any role. */
  readonly partitions = new Set<number>();
  /** The number of partitions of which the worker is a member. */
  memberships = 0;
  /** The number of partitions of which the worker is the primary. */
  primaries = 0;

  constructor(record: WorkerRecord, liveness: Liveness, nowMs: number) {
    this.record = record;
    this.liveness = liveness;
    this.lastHeartbeatMs = nowMs;
    this.reportedMs = nowMs;
  }
}

/** A worker that is not chosen as primary for a while, because it failed to lead with a quorum. */
export interface Avoided {
  readonly slot: number;
  readonly untilMs: number;
}

export class Partition {
  readonly partition: number;
  /** The stored assignment. Undefined before the first placement. */
  assignment: Assignment | undefined;
  /** The latest report from each worker that the assignment names, by slot. */
  readonly copies = new Map<number, ReplicaReport>();
  /** The assigned primary's report for exactly this generation. Undefined if it is not leading. */
  lead: LeadReport | undefined;
  /** Whether the controller has seen a leader in this generation. */
  led = false;
  /** When the partition became leaderless. Meaningful only while `lead` is undefined. */
  waitingSinceMs: number;
  /** Since when the primary has reached fewer members than a write needs. */
  starvedSinceMs: number | undefined;
  /** How many primaries in a row were replaced because they were up but failed to lead. */
  attempts = 0;
  avoided: readonly Avoided[] = [];
  /** The followers as the last leader reported them. */
  lastFollowers: readonly FollowerReport[] = [];
  /** Whether the event `lost` (no primary can be elected) was emitted for this partition. */
  lossReported = false;
  /** The epoch in which the partition last started empty, or 0 if the controller does not know. */
  bootstrapEpoch = 0;
  /** By worker slot, how many possible losses of acknowledged writes that worker has reported. */
  readonly possibleLosses = new Map<number, number>();

  constructor(partition: number, nowMs: number) {
    this.partition = partition;
    this.waitingSinceMs = nowMs;
  }
}

/** The kinds of work that `movesAtOnce` limits; see PlanSettings. */
export type MoveKind = "repair" | "rebalance" | "handover";

export class ClusterState {
  readonly identity: ClusterIdentity;
  readonly settings: PlanSettings;
  readonly startedMs: number;
  /** The latest time passed to any call. */
  nowMs: number;
  /** When `tick` was last called. */
  lastTickMs: number;
  /** When the first worker contacted this controller process, and when the latest one joined. */
  firstHeartbeatMs: number | undefined;
  lastJoinedMs: number;
  /** The version of the latest stored map. It rises with each plan that changes an assignment. */
  mapVersion = 0;
  /**
   * The error message if a worker of this cluster has a newer map, which means that the
   * controller's store is an outdated copy. The controller then stops deciding for good, because it
   * could reuse the numbers of decisions that it has forgotten.
   */
  behind: string | undefined;
  /** Indexed by slot. These are the same objects as in `byId`. */
  readonly workers: Worker[] = [];
  readonly byId = new Map<string, Worker>();
  readonly partitions: readonly Partition[];
  readonly ideals: Ideals;
  /** Whether the set of eligible workers may have changed since `ideals` was updated. */
  idealsStale = true;
  /** The slots of workers whose record has changed but is not stored yet. */
  readonly unstored = new Set<number>();
  readonly mapLog: MapLog;
  /** The partitions to reevaluate, because an input of a rule has changed. */
  readonly dirty = new Set<number>();
  /**
   * The partitions that wait because too many moves are running, each with its move's target slot.
   */
  readonly waiting: Readonly<Record<MoveKind, Map<number, number | undefined>>> = {
    repair: new Map(),
    rebalance: new Map(),
    handover: new Map(),
  };
  /** Whether a move may have ended since the waiting partitions were last checked. */
  budgetFreed = false;
  /** Partitions without an assignment. */
  readonly unplaced: Set<number>;
  /** Partitions with learners. */
  readonly learning = new Set<number>();
  /** Partitions with a rebalancing handover whose new primary does not serve yet. */
  readonly handingOver = new Set<number>();
  /**
   * Partitions that retain the replica of a former member, so that it can catch up if it returns.
   */
  readonly retaining = new Set<number>();
  /** Partitions with a worker to avoid as primary. */
  readonly avoiding = new Set<number>();
  /**
   * Partitions whose primary is missing or reaches too few members. `tick` checks their timeouts.
   */
  readonly unserved = new Set<number>();
  /** When each replica became a learner or retained, keyed by `nameOf`. */
  readonly sinceMs = new Map<string, number>();
  /** The changes that have not been turned into events yet. */
  readonly clusterChanges: ClusterChange[] = [];

  constructor(identity: ClusterIdentity, settings: PlanSettings, nowMs: number) {
    const numbers = Array.from({ length: identity.partitions }, (_, number) => number);
    this.identity = identity;
    this.settings = settings;
    this.startedMs = nowMs;
    this.nowMs = nowMs;
    this.lastTickMs = nowMs;
    this.lastJoinedMs = nowMs;
    this.partitions = numbers.map((number) => new Partition(number, nowMs));
    this.unplaced = new Set(numbers);
    this.ideals = new Ideals(identity.partitions, identity.replicas);
    this.mapLog = new MapLog(identity.partitions);
  }
}

/** The key of a replica in `sinceMs`. */
export function nameOf(partition: number, worker: string): string {
  return `${partition} ${worker}`;
}

/** When this replica became a learner or retained, or when the controller started, if later. */
export function sinceMsOf(state: ClusterState, partition: number, worker: string): number {
  return state.sinceMs.get(nameOf(partition, worker)) ?? state.startedMs;
}
