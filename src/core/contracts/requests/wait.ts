/** A blocking command such as BLPOP, which waits at the leader until it has something to return. */

import { refusal } from "#base/errors.ts";
import type { CollectionType } from "#base/keyspace/collection-types.ts";
import type { HoldersQuestion } from "./holders.ts";
import type { RedisCall } from "./operations.ts";
import type { Origin } from "./origin.ts";
import type { RetryIdAttempt } from "./retry-id.ts";
import type { TransactionAnswer } from "./transaction.ts";

export interface Wait {
  /** The command for one non-blocking try. A nil reply means that the command must wait. */
  readonly call: RedisCall;
  /**
   * The command is tried again when one of these keys is written and holds a collection of `type`.
   */
  readonly awaited: readonly string[];
  readonly type: CollectionType;
  /** How long to wait. Infinity means no timeout, and with 0 the command is tried once. */
  readonly timeoutMs: number;
  /**
   * Set if the command waits for followers instead of keys, as WAIT does. `call` is then never run.
   */
  readonly holders?: HoldersQuestion | undefined;
  readonly origin?: Origin | undefined;
  /** Called each time that a leader finds nothing to return and blocks the command. */
  readonly onBlocked?: (() => void) | undefined;
  /**
   * Identifies the request across retries; the router sets it. Without it, the leader records no
   * outcome, so a lost answer can't be repeated.
   */
  readonly attempt?: Attempt | undefined;
}

export interface Attempt extends RetryIdAttempt {
  /**
   * Whether an earlier attempt may have been blocked already. If so, an awaited key that holds
   * another type is ignored instead of causing an error.
   */
  readonly resumes: boolean;
}

/**
 * The answer to a blocking command. Undefined if it timed out, in which case it has popped nothing
 * and never will.
 */
export type WaitAnswer = TransactionAnswer | undefined;

export interface Waiting<Answer = WaitAnswer> {
  readonly answer: Promise<Answer>;
  /**
   * Stops waiting, so that nothing more is popped. `answer` then rejects, unless an element was
   * already popped for the command.
   */
  cancel(): void;
  /**
   * Makes the wait time out now. Unlike `cancel`, that first finds out whether an attempt at a lost
   * leader has popped an element. Only a wait at its client's node has this method.
   */
  expire?(): void;
}

export const WAIT_CANCELED = refusal("recovering", "The wait was canceled; try again.");
