/** The interface of the engine (src/core/engine). Replication does not know what requests mean. */

import type { KvError } from "#base/errors.ts";
import type { ReadEntry } from "../../entries/formats/reading.ts";
import type { Evictor } from "../api/memory.ts";
import type { Operation } from "../requests/operations.ts";
import type { RetryIdUse } from "../requests/retry-id.ts";
import type { Timing } from "../requests/timing.ts";
import type {
  InDoubtRequest,
  Settlement,
  Transaction,
  TransactionAnswer,
} from "../requests/transaction.ts";
import type { Wait, Waiting } from "../requests/wait.ts";
import type { Proposer } from "./proposer.ts";

/** Decides what happens to a request that has failed, for example a retry at the next leader. */
export interface Recovery<Answer> {
  /** Returns the request's final result. It must not call the engine synchronously. */
  recover(error: unknown): Promise<Answer>;
}

/** Runs the requests of clients for one leadership. */
export interface Engine {
  /**
   * Applies a transaction atomically, and resolves when its outcome is committed. Throws or rejects
   * with a refusal if nothing was applied. Any other rejection is indeterminate. With `recovery`,
   * an error is passed to `recovery.recover`, whose result the promise then takes.
   */
  execute(
    transaction: Transaction,
    timing?: Timing,
    recovery?: Recovery<TransactionAnswer>,
  ): Promise<TransactionAnswer>;
  /**
   * Like `execute`, for the small writes of several clients. Returns undefined, and has no effect,
   * if the transaction would have to wait before it runs, or would be refused.
   */
  executeAtOnce(transaction: Transaction, timing: Timing): Promise<TransactionAnswer> | undefined;
  /** Whether the operation is cheap enough for `executeAtOnce`, whose time nothing accounts for. */
  isBrief(operation: Operation): boolean;
  /**
   * Runs a blocking command such as BLPOP. The command fails like `execute`, and does not make the
   * engine `busy` while it is blocked.
   */
  block(wait: Wait): Waiting;
  /**
   * Drops the reply that was recorded for retries of a request, because the forwarding node has
   * confirmed that it will not send the request again.
   */
  received(receipt: RetryIdUse): void;
  /** Determines the final outcome of a request with an idempotency key (`POST /settle`). */
  settle(request: InDoubtRequest, timing?: Timing): Promise<Settlement>;
  /** A linearizable read. A tombstone's value is undefined. */
  read(key: string, timing?: Timing): Promise<ReadEntry | undefined>;
  /** The Unix time at which the group clock read 0, as commands such as PEXPIRETIME see it. */
  readonly clockOriginMs: number;

  // The leader's replication code uses the following members.

  /** Lets the other groups of the process evict keys from this one. */
  readonly evictor: Evictor;
  /**
   * An upper bound on the memory of deleted data that background work has yet to remove. Unlike
   * `Replica.deletedBytes`, it takes into account the progress of the flush sweep and of collection
   * cleanup.
   */
  readonly deletedBytes: number;
  /** Whether any request is waiting for earlier writes to commit, or for memory. */
  readonly busy: boolean;
  committed(): void;
  /**
   * Runs the waiting requests without waiting for a commit. Called when a single node's disk has
   * failed and its reads begin to see uncommitted writes (`Proposer.showsUnstored`).
   */
  showUnstored(): void;
  /** Does the engine's periodic work. Called about twice a second. */
  tick(): void;
  /** Evicts in the background until the data fits, as far as the policy allows. */
  memorySettingsChanged(): void;
  /** Replicates the group clock now, even while writes are refused. */
  storeClock(): void;
  /** Refuses the waiting requests whose deadline has passed. */
  expire(nowMs: number): void;
  /** Refuses all waiting requests, because the leadership has ended. */
  end(error: () => KvError): void;
}

export type CreateEngine = (leader: Proposer) => Engine;
