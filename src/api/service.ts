/**
 * What the HTTP surface needs of a node. The node implements it; nothing in src/http knows how.
 * A method that fails for a reason that a client can cause throws (or rejects with) a KvError.
 */

import type { ErrorCode } from "../base/errors.ts";
import type { Entry } from "../entries/entry.ts";
import type { ExpiryStats } from "../entries/expiry-totals.ts";
import type { ValueBytes } from "../entries/packed-entry.ts";
import type { ListOptions } from "../entries/replica.ts";
import type { ReadEntry } from "../entries/sealed-value.ts";
import type { Version } from "../entries/version.ts";
import type { Held, HoldCall } from "./hold.ts";
import type { NodeStatus, PartitionGeneration, WorkerStatus } from "./status.ts";
import type { InDoubtRequest, Settled, Transaction, TransactionAnswer } from "./transaction.ts";
import type { ReplicasWatch, ReplicasWatchOptions, Watch, WatchOptions } from "./watch.ts";
import type { WriteTrace } from "./write-trace.ts";

export type ReadLevel = "local" | "linearizable";

/** What stands at a key. */
export interface FoundEntry extends ReadEntry {
  /** Who answered, where this node has sent the call on. */
  readonly node?: string;
}

/** An acknowledged write. */
export interface WriteAnswer {
  readonly entry: Entry;
  /** As in FoundEntry. */
  readonly node?: string;
  /** Followers that hold the entry by now; at least `required`. */
  readonly acks: number;
  /** The write quorum that held for this write. */
  readonly required: number;
}

/** An acknowledged removal; for a key that has no entry it writes nothing. */
export interface RemoveAnswer {
  readonly existed: boolean;
  /** As in FoundEntry. */
  readonly node?: string;
  /** The tombstone that stands there now, or undefined where the key was never there. */
  readonly entry: Entry | undefined;
  readonly acks: number;
  readonly required: number;
}

/** Numbers for `/metrics` that no call brings; what a node leaves out is not shown there. */
export interface NodeCounters {
  /** How often this node has become the leader. */
  readonly elections?: number;
  /** How often it led and a higher epoch ended that. */
  readonly fenced?: number;
  /** The epoch that its state is based on; 0 none. */
  readonly syncedEpoch?: number;
  /** Writes that wait for their quorum. */
  readonly pendingWrites?: number;
  /** Bytes of them, as bounded by PENDING_BYTES. */
  readonly pendingBytes?: number;
  /** Warnings of possible loss that end if the members absent at the founding join empty. */
  readonly pendingLosses?: number;
  /** At a worker: partitions that it has a replica of, and those of them that it leads. */
  readonly copies?: number;
  readonly primaries?: number;
  /** Calls that were sent on to another worker. */
  readonly sentOn?: number;
}

/** What can be turned at run time, at the leader. */
export interface LabConfig {
  readonly writeQuorum: number;
  readonly minDelayMs: number;
  readonly maxDelayMs: number;
}

export interface ListPage {
  readonly items: readonly ReadEntry[];
  /** The `after` of the next page, or null on the last one. */
  readonly next: string | null;
  /** Of a worker that was asked by another one: whose keys these are, each in its generation. */
  readonly partitions?: readonly PartitionGeneration[];
}

export type Readiness =
  | { readonly ready: true }
  | {
      readonly ready: false;
      readonly reason: string;
      /** As that of a write which is refused for the same reason. */
      readonly error: ErrorCode;
    };

export interface KvService {
  readonly nodeId: string;
  /** A sentence for people: why what is read locally may be old. */
  readonly warning?: string | undefined;
  /** Of reads that name none; undefined: local, at a worker linearizable. */
  readonly readLevel?: ReadLevel | undefined;
  /** Leader only (else `not_leader`). Resolves at the k-th acknowledgement; value: JSON text. */
  write(key: string, value: string): Promise<WriteAnswer>;
  /**
   * Resolves when this node holds everything up to this version, so that a local read shows it;
   * rejects with `recovering` where that takes too long. `key` is the one that was written.
   */
  holds(key: string, version: Version): Promise<void>;
  /** Tells what is committed from now on, and first what has changed since `after`. */
  watch(options: WatchOptions): Watch;
  /**
   * Leader only (else `not_leader`). Tells everything that stood at one moment, not before this
   * call: what it has told when the first `caught-up` comes, which is its last event.
   */
  moment(): Promise<Watch>;
  /**
   * Leader only (else `not_leader`). Done whole, or refused with `condition_failed`,
   * `invalid_request`, `key_reused`, `settled_void`, `upgrade_first` or as a write is.
   */
  transact(transaction: Transaction): Promise<TransactionAnswer>;
  /**
   * Leader only (else `not_leader`). Finds out what became of a request, for good; `key` is one
   * that it named.
   */
  settle(doubtful: InDoubtRequest): Promise<Settled>;
  /** Leader only (else `not_leader`). */
  remove(key: string): Promise<RemoveAnswer>;
  /**
   * What this node holds now; a tombstone's value is undefined. Throws `recovering` if blank. A
   * promise where it holds no such part of the keys and asks another.
   */
  readLocal(key: string): FoundEntry | undefined | Promise<FoundEntry | undefined>;
  /** The bytes of the value that `readLocal` would find; undefined: that one has to be asked. */
  peekLocal?(key: string): ValueBytes | undefined;
  /** Leader only: committed, and the leadership confirmed after the call. */
  readLinearizable(key: string): Promise<FoundEntry | undefined>;
  /**
   * Live keys in key order (code points), those that start with prefix and come behind after. A
   * promise where others have to be asked.
   */
  list(options: ListOptions): ListPage | Promise<ListPage>;
  /** Every live key, in no order; safe to consume slowly while writes go on. */
  entries(): Iterable<ReadEntry>;
  status(): NodeStatus;
  counters?(): NodeCounters;
  /** For each replica on this node; of the keys that `status` counts. */
  expiryStats?(): readonly ExpiryStats[];
  /**
   * Leader only (else `not_leader`). What was seen of the last write under the microscope, or
   * undefined; the next write is put there. Left out by a worker of a partitioned cluster.
   */
  lookAtWrite?(): WriteTrace | undefined;
  config(): LabConfig;
  /**
   * All or nothing; `invalid_request` names the field. Leader only (else `not_leader`). A lower
   * quorum holds once that is committed under the old one, or else `not_enough_replicas` names who
   * is missing; with `force` it holds at once, logged as possible loss.
   */
  configure(change: Partial<LabConfig>, options?: { readonly force: boolean }): Promise<LabConfig>;
  /**
   * This node takes over and resolves when it leads (a node that leads already resolves at once).
   * `unsafe` with `missing`, the members without whose promise an acknowledged write could be lost;
   * with `force` it goes on with the promises there are, logged as possible loss.
   */
  promote(options: { readonly force: boolean }): Promise<void>;
  /** In steps between which other work may be done, see Replica.digesting. */
  digest(): Generator<undefined, { readonly keys: number; readonly digest: string }>;
  readiness(): Readiness;
  /**
   * A hand-made entry 0.n (reports 000–003, `POST /replicate`); `not_leader`'s counterpart on a
   * leader is a KvError with status 403. Without version: one above what stands there by hand.
   * An older one than what stands there changes nothing. Resolves when it is stored.
   */
  replicateByHand(item: { key: string; value: string; version?: number }): Promise<void>;
  /** Set where this node sends calls on to the leader: the half that sends nothing on. */
  readonly here?: KvService;
  /** The same node's own copy, in the ways in which a worker lets people look at its copies. */
  readonly copies?: Pick<PartitionedService, "keys" | "pull">;
  /** Set at a worker of a partitioned cluster. */
  readonly partitioned?: PartitionedService;
}

/** The calls that change keys. */
export type Writes = Pick<KvService, "write" | "remove" | "transact">;

/** Where every door tells what became of its writes. */
export interface WriteMeter {
  /** A write was acknowledged after so many milliseconds, with so many acknowledgements. */
  writeAcknowledged(elapsedMs: number, acks: number): void;
  /** A write failed after so many milliseconds; what the error says becomes its outcome. */
  writeFailed(elapsedMs: number, error: unknown): void;
}

/** The calls on keys: what a token can be limited in. */
export type KeyService = Writes &
  Pick<
    KvService,
    "readLocal" | "peekLocal" | "readLinearizable" | "holds" | "list" | "watch" | "settle"
  >;

/** What only a worker of a partitioned cluster can do: it has many groups, and others have more. */
export interface PartitionedService {
  /** The half of the service that sends nothing on: for what another worker has sent here. */
  readonly here: KvService;
  /** Throws `recovering` while it knows no cluster. */
  partitionOf(key: string): number;
  /** Live keys of every replica that it holds, in key order; safe to consume slowly. */
  keys(): Iterable<string>;
  /** Of its own replica, in steps; `not_member` where it has none, as below. */
  digest(partition: number): Generator<undefined, PartitionDigest>;
  /** As KvService.entries, of its own replica of one partition. */
  entries(partition: number): Iterable<ReadEntry>;
  /** Whether its own replica of the partition holds data that may be read. */
  hasReadableCopy(partition: number): boolean;
  /** URLs of the workers that should have a replica of the partition. */
  workersWith(partition: number): readonly string[];
  status(): WorkerStatus;
  /** Tells of its own replicas of these partitions. */
  watchReplicas(options: ReplicasWatchOptions): ReplicasWatch;
  /** Holds back every write to what it leads until those under way are done, or ends that. */
  hold(call: HoldCall): Promise<Held>;
  /**
   * Takes from that worker, by its URL or id, what this one should hold and what is newer there;
   * all keys if none are named. Resolves with how many keys that were.
   */
  pull(options: { source: string; keys: readonly string[] | undefined }): Promise<number>;
}

export interface PartitionDigest extends PartitionGeneration {
  readonly watermark: number;
  readonly keys: number;
  readonly digest: string;
}

/** Of a node's Redis port. */
export interface RedisCounts {
  /** Connections now, and those that were one too many since the start. */
  readonly open: number;
  readonly refused: number;
  readonly commands: number;
  /** Of commands that have come and are not carried out yet. */
  readonly heldBytes: number;
}
