/**
 * What the engine needs from replication. The engine knows nothing about followers, links or disks.
 */

import type { Cancel } from "#base/clock.ts";
import type { KvError } from "#base/errors.ts";
import type { TaskRunner } from "#base/work/tasks.ts";
import type { Entry, Write } from "../../entries/formats/entry.ts";
import type { GroupMetadata } from "../../entries/group/group-metadata.ts";
import type { Replica } from "../../entries/replica.ts";
import type { Victims } from "../../entries/victims.ts";
import type { MemoryPressure } from "../api/memory.ts";
import type { CommitTimes } from "../protocol/disk.ts";
import type { DiskPressure } from "./disk-space.ts";

/** Receives the outcome of a proposed batch, exactly once and never from within `propose`. */
export interface Waiter {
  /** The batch is committed: `acks` followers have it, and the write quorum was `required`. */
  committed(acks: number, required: number): void;
  /** The batch's outcome is unknown: a later leader may or may not have it. */
  indeterminate(error: KvError): void;
  /**
   * The Redis connection (`Transaction.client`) that made all writes of the batch, if there is only
   * one.
   */
  readonly client?: number | undefined;
}

export type Writer = Pick<Waiter, "client">;

/**
 * Observes the leader's writes and the reads of scripts, so that client-side caches can be
 * invalidated (redis/tracking).
 */
export interface ChangeObserver {
  /**
   * Reports a batch of writes, before they are applied to the leader's replica. Background work,
   * such as the sweep of a flush, has no `writer`.
   */
  wrote(writes: readonly Write[], writer: Writer | undefined, leader: Proposer): void;
  /** Reports that a script of this client has read the key. */
  read(key: string, client: number): void;
  /** Reports that all keys with this stored prefix are about to be deleted. */
  flushing(prefix: string): void;
}

/**
 * The state of a group clock that follows the wall clock, as in a single `kvnode redis-server`
 * (replication/clock).
 */
export interface UnixClockView {
  /** The Unix time at which the group clock read 0. */
  readonly originMs: number;
  /** Whether the clock has stopped following the wall clock, because the node has gained a peer. */
  readonly hasEnded: boolean;
  /**
   * Whether the group clock follows the wall clock now. False once `hasEnded` is set, and while the
   * wall clock is earlier than `originMs`.
   */
  readonly isInForce: boolean;
}

/** The time that passed while the whole group was down (replication/clock). */
export interface Downtime {
  /** How much of the group clock is downtime, in ms. */
  readonly totalMs: number;
  /** Set if the node has started as a single `kvnode redis-server`. */
  readonly unixClock?: UnixClockView | undefined;
  /** Throws `recovering` while it is undecided whether this expiry time passed during downtime. */
  checkExpiry(expiresAtMs: number): void;
  /**
   * Makes the downtime final, so that later reports can't advance the group clock. Called when the
   * clock is being stored. Returns the fields to store with it.
   */
  fix(): Pick<GroupMetadata, "epoch" | "originMs">;
}

export interface Proposer {
  readonly replica: Replica;
  readonly epoch: number;
  /** The sequence number of the newest write. */
  readonly sequence: number;
  readonly commitWatermark: number;
  /** How many followers must acknowledge a write. */
  readonly writeQuorum: number;
  /** The group's number if it is one partition of a cluster. */
  readonly partition: number | undefined;
  /** The reason why writes are rejected right now, if they are. */
  readonly refusal: KvError | undefined;
  /**
   * Whether the leader is the only node, and its disk works. A request then waits for nothing that
   * could fail to arrive, so it has no deadline.
   */
  readonly isSingle: boolean;
  /**
   * Whether the leader is the only node, and answers reads although its disk has failed. Reads then
   * see uncommitted writes, and `refusal` is set.
   */
  readonly showsUnstored: boolean;
  /** Whether requests must wait for a commit, because a single node has too many pending writes. */
  readonly isBacklogged: boolean;
  /**
   * The group's free memory. A lack of memory does not set `refusal`, because a full group still
   * accepts deletes.
   */
  readonly memory: MemoryPressure;
  /**
   * The free space on the leader's own disk, if it has a disk. As with `memory`, a lack of space
   * does not set `refusal`.
   */
  readonly diskRoom?: DiskPressure | undefined;
  /** Is told about every proposed write. Set while any node has clients with CLIENT TRACKING. */
  observer?: ChangeObserver | undefined;
  /**
   * Applies writes to distinct keys under the next sequence number, and replicates them atomically.
   * Returns that sequence number. The caller must have checked `refusal`.
   */
  propose(writes: readonly Write[], waiter: Waiter | undefined): number;
  /**
   * Calls `evict` right before the commit of what was just proposed, when a single node needs no
   * tombstones. Returns false, and does nothing, if it would need them all the same.
   */
  deferEviction(evict: () => void): boolean;
  /** Like `propose`, for deletes of committed keys. In a deferred eviction, they leave no entry. */
  proposeEviction(victims: Victims): void;
  isCommitted(sequence: number): boolean;
  /** Resolves once enough nodes have confirmed, after this call, that this node is the leader. */
  confirmLeadership(): Promise<void>;
  /**
   * Confirms the leadership like `confirmLeadership`, and resolves to the key's committed entry.
   */
  readCommitted(key: string): Promise<Entry | undefined>;
  /** How many followers have every write up to this sequence number. */
  holdersOf(sequence: number, onDisk?: boolean): number;
  /** Whether every other member and learner has everything up to this sequence number. */
  isHeldByAll(sequence: number): boolean;
  /**
   * Lets a single node drop the keys of the flushed databases without tombstones, and returns
   * whether they were dropped. All writes must be committed, and `Replica.isBeingRead` must be
   * false.
   */
  dropFlushed(): boolean;
  /**
   * The feature level whose formats this leader may write. Every follower gets this level before
   * any later entry. It may rise at any time, and never falls.
   */
  readonly featureLevel: number;
  /** The disk commit that will store what is proposed now. */
  readonly nextCommit: CommitTimes;
  /** The node's monotonic clock. Use it only to measure durations. */
  monotonicMs(): number;
  clockMs(): number;
  timeOfDayMs(): number;
  readonly downtime: Downtime;
  /** The deadline for a request that starts to wait now. `Engine.expire` will be called for it. */
  deadlineMs(): number;
  after(delayMs: number, run: () => void): Cancel;
  readonly pacer: TaskRunner;
}

/** The part of a Proposer that is needed to read keys. A follower can provide it too. */
export type ReadSource = Pick<Proposer, "replica" | "partition" | "clockMs" | "isCommitted"> & {
  /** The leader's wall clock. Absent in a local read, because no other node's wall clock counts. */
  timeOfDayMs?(): number;
  readonly downtime: Pick<Downtime, "checkExpiry" | "unixClock">;
  /** Absent if the reader never waits for uncommitted writes. */
  readonly commitWatermark?: number;
  readonly showsUnstored?: boolean;
  readonly holdersOf?: Proposer["holdersOf"];
  readonly diskRoom?: Proposer["diskRoom"];
  /** Limits the memory of a request. By default, only the fixed limits apply. */
  readonly workBytesMax?: number;
  readonly observer?: ChangeObserver | undefined;
};
