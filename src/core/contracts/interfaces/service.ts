/**
 * The interface between a node and its HTTP and Redis listeners. Methods throw, or reject with, a
 * KvError for any failure that a client can cause. A method with a `timing` parameter records there
 * how long the request waited, for the slow log. Keys and prefixes are in their stored form, which
 * includes the database (src/core/entries/keys/databases.ts).
 */

import type { StopSignal } from "#base/clock.ts";
import type { ErrorCode } from "#base/errors.ts";
import type { BodyBytes } from "../../entries/formats/body.ts";
import type { ReadEntry } from "../../entries/formats/reading.ts";
import type { Version } from "../../entries/formats/version.ts";
import type { DatabaseStats } from "../../entries/indexes/database-counts.ts";
import type { DigestFollower } from "../../entries/indexes/digest.ts";
import type { ListOptions } from "../../entries/replica.ts";
import type { Usage } from "../api/answers.ts";
import type { Held, HoldCall } from "../api/hold.ts";
import type { MemberService } from "../api/members.ts";
import type {
  Cause,
  Delays,
  NodeStatus,
  PartitionGeneration,
  WorkerStatus,
} from "../api/status.ts";
import type { WriteTrace } from "../api/write-trace.ts";
import type { Assignment } from "../protocol/assignment.ts";
import type {
  DeletedBatch,
  DeletePrefixOptions,
  DeleteStep,
  ListedEntry,
  UsageOptions,
  UsagePage,
  UsageStep,
} from "../requests/prefixes.ts";
import type { Timing } from "../requests/timing.ts";
import type {
  InDoubtRequest,
  Settlement,
  Transaction,
  TransactionAnswer,
} from "../requests/transaction.ts";
import type { Wait, Waiting } from "../requests/wait.ts";
import type {
  BackupStream,
  ChangeLines,
  ChangesOptions,
  ReplicasWatch,
  ReplicasWatchOptions,
  Watch,
  WatchOptions,
} from "../requests/watch.ts";
import type { ReadSource } from "./proposer.ts";

export type ReadLevel = "local" | "linearizable";

export interface FoundEntry extends ReadEntry {
  /** The node that handled the request, if it was forwarded. */
  readonly node?: string;
}

/** Values for `/metrics` that only the node knows. Omitted values are not exported. */
export interface NodeCounters {
  /** How many times this node has become leader. */
  readonly elections?: number;
  /** How many times this node has lost its leadership to a higher epoch. */
  readonly fenced?: number;
  /** The epoch of the leader that this node's data derives from, or 0 if it has no data. */
  readonly syncedEpoch?: number;
  /** The number of writes that are waiting for their quorum. */
  readonly pendingWrites?: number;
  /** The total size of the pending writes, which PENDING_BYTES limits. */
  readonly pendingBytes?: number;
  /**
   * The number of warnings of possible data loss that are still provisional. They are cleared if
   * the members that were absent at bootstrap join with no data.
   */
  readonly pendingLosses?: number;
  /** On a worker: the number of its replicas. `primaries` counts those that it leads. */
  readonly copies?: number;
  readonly primaries?: number;
  /** The number of requests that this worker has forwarded to another worker. */
  readonly forwarded?: number;
}

/** The settings that can be changed on the leader at run time. */
export interface LabConfig extends Delays {
  readonly writeQuorum: number;
}

/**
 * The settings that are restored when a temporary change ends. A setting that was not changed
 * temporarily is undefined.
 */
export interface PendingRevert {
  /**
   * The time until the settings are restored. Undefined on a follower, which does not know the
   * deadline, and 0 while the leader retries a restore that has failed.
   */
  readonly afterMs: number | undefined;
  readonly writeQuorum: number | undefined;
  readonly minDelayMs?: number | undefined;
  readonly maxDelayMs?: number | undefined;
}

export interface CurrentConfig extends LabConfig {
  readonly revert?: PendingRevert | undefined;
}

export interface ConfigureOptions {
  readonly force?: boolean;
  /**
   * Makes the change temporary, so that it is reverted after this time. All temporary changes share
   * that deadline. With an empty change, only the deadline is renewed, and 0 reverts them now.
   */
  readonly revertAfterMs?: number | undefined;
}

export interface ListPage {
  readonly items: readonly ListedEntry[];
  /**
   * The `after` option that requests the next page, or null on the last page. Any page may be short
   * or empty.
   */
  readonly next: string | null;
  /** For a forwarded request: the partitions that these keys come from, with their generations. */
  readonly partitions?: readonly PartitionGeneration[];
}

export type Readiness =
  | { readonly ready: true }
  | {
      readonly ready: false;
      readonly reason: string;
      /** The error code that a write would fail with. */
      readonly error: ErrorCode;
      readonly cause?: Cause | undefined;
    };

export interface KvService {
  readonly nodeId: string;
  /** A human-readable reason why local reads may be stale. */
  readonly warning?: string | undefined;
  /** The ID of this node's partitioned cluster or group, once it has joined one. */
  readonly storeId?: string | undefined;
  /**
   * The default read level. If undefined, reads are current where there is a `readBarrier`,
   * linearizable on a worker, and otherwise local.
   */
  readonly readLevel?: ReadLevel | undefined;
  /**
   * Resolves when this node has every write up to this version, so that a local read reflects it.
   * Rejects with `recovering` on timeout. `key` is the key that was written.
   */
  waitForVersion(key: string, version: Version): Promise<void>;
  /** Streams the changes since `options.after`, and then every committed write. */
  watch(options: WatchOptions): Watch;
  /**
   * Leader only (else `not_leader`). Streams the full state as of one moment, no earlier than this
   * call. The state is complete at the first `caught-up` event, which is the last event.
   */
  streamBackup(): Promise<BackupStream>;
  /** Leader only (else `not_leader`). Streams a backup that does not end. Workers refuse it. */
  streamChanges(options: ChangesOptions): Promise<ChangeLines>;
  /**
   * Leader only (else `not_leader`). Applies the transaction atomically, and resolves at the write
   * quorum. The error's outcome tells whether a failed transaction may have been applied.
   */
  execute(transaction: Transaction, timing?: Timing): Promise<TransactionAnswer>;
  /**
   * Leader only (else `not_leader`). Runs a blocking command such as BLPOP. A service that forwards
   * to the leader keeps the command blocked through any change of leader, and never pops two
   * elements for it.
   */
  block(wait: Wait): Waiting;
  /**
   * Leader only (else `not_leader`). Determines the final outcome of a write whose response was
   * lost (`POST /settle`).
   */
  settle(request: InDoubtRequest, timing?: Timing): Promise<Settlement>;
  /**
   * Returns this node's current entry for the key. A tombstone's value is undefined. Throws
   * `recovering` if the node is empty. Returns a promise if the node has no replica for the key and
   * must forward.
   */
  readLocal(key: string, timing?: Timing): FoundEntry | undefined | Promise<FoundEntry | undefined>;
  /**
   * A fast path for `readLocal`, which returns the value's stored bytes without decoding them. If
   * it returns undefined, call `readLocal` instead.
   */
  peekLocal?(key: string): BodyBytes | undefined;
  /**
   * Returns the local replica of these keys' partition, for reading collections within this turn of
   * the event loop. Returns undefined if there is no such replica, or if the replica has a write
   * but lacks an earlier one. Each command on a collection builds on the previous one, so a replica
   * with such a gap could show a state that never existed.
   */
  readSource?(keys: readonly string[]): ReadSource | undefined;
  /**
   * Finds out whether local reads are current. If that takes a round trip, the method returns
   * undefined and passes the result to `reader` later. Only a member's service that forwards to the
   * leader implements it, and the next two methods.
   */
  readBarrier?(reader: BarrierReader): Freshness | undefined;
  /** Whether this node leads, and its local reads are current right now. It allocates nothing. */
  holdsLease?(): boolean;
  /**
   * Resolves when the local replica and its watches show every write that was acknowledged before
   * this call. It is for reads that can't be forwarded, and fails like a read at the leader.
   */
  untilCurrent?(): Promise<void>;
  /** Leader only. Returns the committed entry, after confirming that this node is still leader. */
  readLinearizable(key: string, timing?: Timing): Promise<FoundEntry | undefined>;
  /**
   * Lists the live keys that start with `prefix` and follow `after`, in code point order. Returns a
   * promise if other nodes must be asked. With `atLeader`, a node that forwards requests gets a
   * current list from its leader.
   */
  list(options: ListOptions, atLeader?: boolean): ListPage | Promise<ListPage>;
  /**
   * Counts the keys that `list` would return, and their bytes. The count runs in time slices while
   * writes continue, so it is not a snapshot.
   */
  usage(options: UsageOptions): Promise<Usage>;
  /**
   * Leader only (else `not_leader`). Deletes, in batches, every key with the prefix that was
   * acknowledged before this call. Resolves to the number of deleted keys. If the call fails after
   * a batch, the error is `interrupted`, with that number as `deleted` in its details.
   */
  deletePrefix(options: DeletePrefixOptions): Promise<number>;
  /**
   * Leader only (else `not_leader`). Deletes the next batch of keys for a `deletePrefix` call,
   * which may be running on another node.
   */
  deleteBatch(step: DeleteStep): Promise<DeletedBatch>;
  /**
   * Yields every live key of the database (0 by default), in no particular order. The caller may
   * iterate slowly while writes continue. Deleted and expired keys yield undefined, so that the
   * caller can also pause within a long run of them.
   */
  entries(database?: number): Iterable<ReadEntry | undefined>;
  /**
   * Reads a local replica for a backup that is taken without a leader. On a worker, `partition`
   * selects the replica. This method works even while reads are refused, and on a node that was
   * removed from its group. Returns undefined if the replica has no data.
   */
  rescue(partition?: number): Rescue | undefined;
  /**
   * Whether this member leads, or follows a leader that has all of this member's data. Otherwise
   * a leader's backup could lack writes that only this member has. Not for workers.
   */
  isCoveredByLeader(): boolean;
  status(): NodeStatus;
  counters?(): NodeCounters;
  /**
   * Returns the counts of one database's keys, among those that `status` reports. The cost does not
   * depend on the number of keys.
   */
  databaseStats(database: number): DatabaseStats;
  /**
   * Whether `databaseStats` still counts keys that a large flush has hidden but not yet deleted.
   */
  countsHiddenKeys(database: number): boolean;
  /**
   * Returns the number of keys and collection members, which is about the number of lines in a
   * backup. A worker estimates the cluster's total from its own replicas.
   */
  backupLines(): number;
  /**
   * Leader only (else `not_leader`). Returns the last write trace, if any, and enables tracing for
   * the next write. Workers of a partitioned cluster do not implement it.
   */
  traceWrite?(): WriteTrace | undefined;
  /**
   * Lists and changes the group's members. Absent on workers, whose replicas the controller
   * assigns.
   */
  readonly members?: MemberService;
  config(): CurrentConfig;
  /**
   * Leader only (else `not_leader`). Changes the settings atomically. An invalid field causes
   * `invalid_request`, which names the field. A lower write quorum takes effect once the change is
   * committed under the old quorum. If that is impossible, the error is `not_enough_replicas`,
   * which lists the missing members. With `force`, the lower quorum takes effect immediately, and
   * is logged as possible data loss.
   */
  configure(change: Partial<LabConfig>, options?: ConfigureOptions): Promise<CurrentConfig>;
  /**
   * Starts an election and resolves once this node is leader (immediately if it already is).
   * Rejects with `unsafe` if an acknowledged write could be lost; the error's `missing` lists the
   * members whose votes are needed. With `force` the election proceeds without those votes, and
   * logs possible data loss.
   */
  promote(options: { readonly force: boolean }): Promise<void>;
  /**
   * Computes the digest (a hash of all keys, for comparing replicas) in steps. Each step yields the
   * progress through the current replica, from 0 to 1. Afterward, `follower` is given the updated
   * digest after each write. Workers do not send these updates.
   */
  digest(follower?: DigestFollower): Generator<number, KeysDigest>;
  readiness(): Readiness;
  /**
   * Stores an entry by hand for `POST /replicate`, bypassing the leader. The entry gets version
   * 0.n, where n is `version`, or by default one more than in the key's last manual version. If the
   * stored version is newer, nothing changes. Resolves once the entry is stored. A leader rejects
   * the call with `not_follower` (403).
   */
  replicateManually(item: { key: string; value: string; version?: number }): Promise<void>;
  /**
   * Starts to detect outages. After an outage, a service that forwards requests drops the writes
   * whose clients disconnected in the meantime (abandoned writes).
   */
  watchOutages?(): void;
  /**
   * A variant of this service that handles every request locally and never forwards. Set if this
   * service forwards to the leader.
   */
  readonly here?: KvService;
  /** On a group member: the `keys` and `pull` operations, which a worker has in `partitioned`. */
  readonly copies?: Pick<PartitionedService, "keys" | "pull">;
  /** The methods that only a worker of a partitioned cluster has. Undefined on other nodes. */
  readonly partitioned?: PartitionedService;
}

/** The part of the service that changes keys. */
export type Writes = Pick<KvService, "execute">;

/** Records the duration and outcome of writes for the metrics. All listeners share one meter. */
export interface WriteMeter {
  /** Records a write, or a number of writes that were acknowledged together. */
  writeAcknowledged(elapsedMs: number, acks: number, writes?: number): void;
  /** Records a failed write. The error determines the outcome. */
  writeFailed(elapsedMs: number, error: unknown): void;
}

/** The methods that access keys. An access token may restrict them to the keys with a prefix. */
export type KeyService = Writes &
  Pick<
    KvService,
    | "block"
    | "readLocal"
    | "peekLocal"
    | "readSource"
    | "readLinearizable"
    | "waitForVersion"
    | "list"
    | "watch"
    | "settle"
    | "usage"
    | "deletePrefix"
  >;

/** The extra methods of a worker, which holds replicas of some of the cluster's partitions. */
export interface PartitionedService {
  /** The service for requests that another worker has forwarded. It never forwards them again. */
  readonly here: KvService;
  /** Returns the key's partition. Throws `recovering` until the worker has joined a cluster. */
  partitionOf(key: string): number;
  countPartitions(): number;
  /** Returns the partitions that may have keys with this stored prefix. */
  partitionsWith(prefix: string): readonly number[];
  /**
   * Yields the keys of all local replicas in key order. As in `KvService.entries`, undefined is a
   * chance to pause.
   */
  keys(): Iterable<string | undefined>;
  /** Computes a local replica's digest in steps. Throws `not_member` if there is no replica. */
  digest(partition: number, follower?: DigestFollower): Generator<number, PartitionDigest>;
  /**
   * Like `KvService.entries`, for the local replica of one partition. Throws `not_member` if this
   * worker has no such replica.
   */
  entries(partition: number, database?: number): Iterable<ReadEntry | undefined>;
  /** URLs of the workers that should have a replica of the partition. */
  workersWith(partition: number): readonly string[];
  /** Returns the last assignments of partitions to workers that the controller has sent. */
  assignments(): readonly Assignment[];
  status(): WorkerStatus;
  /**
   * Counts the next page of keys for another worker's `usage` call. The page covers only partitions
   * that this worker leads.
   */
  usagePage(step: UsageStep): UsagePage;
  /** Watches the local replicas of the given partitions. */
  watchReplicas(options: ReplicasWatchOptions): ReplicasWatch;
  /**
   * Pauses writes to the partitions that this worker leads and waits for the writes in progress, or
   * ends such a pause.
   */
  hold(call: HoldCall): Promise<Held>;
  /**
   * Copies entries from another node, if they belong on this node and are newer than its own.
   * Resolves to the number of copied entries.
   */
  pull(request: PullRequest): Promise<number>;
}

export interface PullRequest {
  /** The URL or ID of the worker to copy from. */
  readonly source: string;
  /** The keys to copy, or undefined for all keys. */
  readonly keys: readonly string[] | undefined;
  readonly signal: StopSignal;
}

export interface Rescue {
  /** Whether a catch-up is incomplete, so that the replica may hold parts of batches. */
  readonly isPartial: boolean;
  /**
   * The keys and collection members of all databases, followed by the changes and deletes that
   * happen during the walk (backup-walk.ts). Unlike a listing, it includes keys that have expired
   * only according to the node's wall clock, because that clock may be wrong.
   */
  readonly entries: Iterable<ReadEntry | undefined>;
}

/** The number of keys and a hash of their contents, over all databases. */
export interface KeysDigest {
  readonly keys: number;
  readonly digest: string;
  /** The databases besides 0 that have keys. Absent if there are none. */
  readonly otherDatabases?: readonly number[];
}

export interface PartitionDigest extends PartitionGeneration, KeysDigest {
  readonly watermark: number;
}

/** The counters of a node's Redis port. */
export interface RedisCounts {
  /** The number of open connections. `refused` counts those rejected at the connection limit. */
  readonly open: number;
  readonly refused: number;
  readonly commands: number;
  /** The size of commands that have been received but not run yet. */
  readonly heldBytes: number;
  /** The number of subscribers that were disconnected because they did not keep up. */
  readonly droppedSubscribers: number;
}

/**
 * - `fresh`: a local read sees every write that was acknowledged before the read began.
 * - `behind`: this node lags, or has no confirmed leader, so the read must go to the leader.
 */
export type Freshness = "fresh" | "behind";

/**
 * Receives the result of `readBarrier`. The callback should do its read before it returns, and must
 * not throw.
 */
export type BarrierReader = (freshness: Freshness) => void;
