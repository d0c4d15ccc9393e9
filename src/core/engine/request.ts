/** A request on its way through the engine: queued, evaluated in a batch, and answered. */

import type { KvError } from "#base/errors.ts";
import { InvariantError } from "#base/invariant.ts";
import type { Proposer } from "../contracts/interfaces/proposer.ts";
import type { Operation } from "../contracts/requests/operations.ts";
import type { Timing } from "../contracts/requests/timing.ts";
import type { Version } from "../entries/formats/version.ts";
import type { View } from "./view.ts";

/** How a request that was evaluated has ended. */
export interface RequestOutcome {
  /** The version of its batch, or null if the batch wrote nothing. */
  readonly version: Version | null;
  readonly acks: number;
  readonly required: number;
}

export const UNWRITTEN: RequestOutcome = { version: null, acks: 0, required: 0 };

export interface Request {
  /**
   * Measures the request's waits. The engine starts each wait, and `resolve` or `reject` ends the
   * last one.
   */
  readonly timing: Timing | undefined;
  /** The keys that the request reads or writes. A key may occur twice. */
  keys(): readonly string[];
  /** The request's operations, if they may be slow. Such a request waits for a time slice. */
  readonly expensive?: readonly Operation[] | undefined;
  /** Adds keys that a run used without declaring them to the keys that the request reads. */
  readsAlso?(keys: Iterable<string>): void;
  /**
   * Whether a run was discarded because it used undeclared keys, so that the request runs again.
   */
  readonly isRepeated?: boolean;
  /** Whether every key that the request reads passes the test. */
  readsOnly(test: KeyFilter): boolean;
  /** Whether the request may be evaluated against the uncommitted writes of its own batch. */
  readonly mayJoin: boolean;
  /** Whether the client is told versions. If so, no later request may join this request's batch. */
  readonly versioned: boolean;
  /** Whether the client only asks to read. A script may still turn out to write. */
  readonly isRead?: boolean;
  /** Whether the request sends no keyspace events. */
  readonly isSilent?: boolean;
  /** Whether the leader itself has made the request, as for expiry, and not a client. */
  readonly isUpkeep?: boolean;
  /**
   * Whether the request can wait for memory or disk space and run again. A blocked command can't.
   */
  readonly mayAwaitRoom?: boolean;
  /** Whether the request is discarded unanswered if it would be refused, or would wait for room. */
  readonly isImmediate?: boolean;
  /** Whether the request only sets or deletes one text value, and so needs no stored clock. */
  isPlain(): boolean;
  /** Runs the request against the view. Throws a refusal if the request must not be applied. */
  evaluate(view: View, leader: Proposer): void;
  /**
   * Whether an earlier attempt was lost and may still arrive. A refusal is then final only if it is
   * recorded, because the record stops that attempt.
   */
  readonly isInDoubt?: boolean;
  /** May record the refusal by writing to `view`, a new view. Returns the error to answer with. */
  recordRefusal?(error: KvError, view: View): KvError;
  /**
   * Whether the request stays out of its batch unanswered, because it is blocked or was canceled.
   */
  readonly staysOut?: boolean;
  /**
   * Whether a request that `staysOut` still has writes to apply. The request stays unanswered even
   * after those writes commit.
   */
  readonly leavesWrites?: boolean;
  resolve(outcome: RequestOutcome): void;
  reject(error: unknown): void;
}

export interface KeyFilter {
  passes(key: string): boolean;
}

/** Fails a request with what its evaluation threw, unless that must crash the node. */
export function rejectOrThrow(request: Request, error: unknown): void {
  if (error instanceof InvariantError) throw error;
  request.reject(error);
}
