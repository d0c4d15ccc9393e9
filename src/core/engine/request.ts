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
  /** The engine starts its waits, and `resolve` and `reject` stop the last one. */
  readonly timing: Timing | undefined;
  /** The keys that it reads or writes. They may repeat. */
  keys(): readonly string[];
  /** Its operations, if they may use many entries, so that it must wait for time to run them. */
  readonly expensive?: readonly Operation[] | undefined;
  /** Adds keys that it used without declaring them to those that it reads. */
  readsAlso?(keys: Iterable<string>): void;
  /** Whether it has such keys, because a run was discarded. */
  readonly isRepeated?: boolean;
  /** Whether every key that it reads passes the test. */
  readsOnly(test: KeyFilter): boolean;
  /** Whether it may be evaluated against the uncommitted writes of its own batch. */
  readonly mayJoin: boolean;
  /** Whether its client learns versions, so that no later request may share its batch. */
  readonly versioned: boolean;
  /** Whether its client only asks to read. A script may still turn out to write. */
  readonly isRead?: boolean;
  /** Whether it sends no keyspace events. */
  readonly isSilent?: boolean;
  /** Whether it is the leader's own, so that no client has asked for its writes. */
  readonly isUpkeep?: boolean;
  /** Whether it can run again after a wait for memory. A blocked command can't. */
  readonly mayAwaitRoom?: boolean;
  /** Whether it only sets or deletes one text value, and so needs no stored clock. */
  isPlain(): boolean;
  /** Runs it against the view. Throws a refusal if it must not be applied. */
  evaluate(view: View, leader: Proposer): void;
  /** Whether an earlier attempt was lost, so that a refusal counts only if it is recorded. */
  readonly isInDoubt?: boolean;
  /** May write a record of the refusal to this new view. Returns the error to answer with. */
  recordRefusal?(error: KvError, view: View): KvError;
  /** Set if its evaluation decided nothing, because it is blocked or was canceled. */
  readonly staysOut?: boolean;
  /** Set if it stays out, but has writes to apply. Their commit does not answer it. */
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
