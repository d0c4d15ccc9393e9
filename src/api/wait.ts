/** A blocking command: a call that waits at the leader until it has something to reply. */

import type { CollectionType } from "../base/collection-types.ts";
import { refusal } from "../base/errors.ts";
import type { RedisCall } from "./operations.ts";
import type { TransactionAnswer } from "./transaction.ts";

export interface Wait {
  /** One try. Its reply is nil if it must wait. */
  readonly call: RedisCall;
  /** It is tried again when one of these keys of the call is written, and has this type. */
  readonly awaited: readonly string[];
  readonly type: CollectionType;
  /** Infinite for none. With 0 it is tried once. */
  readonly timeoutMs: number;
  /** Set by the router. Without it, nothing is recorded, and a lost answer can't be repeated. */
  readonly attempt?: Attempt | undefined;
}

/** Identifies a request that may be sent several times, to one leader or to several. */
export interface SlotUse {
  /** Names the record of its outcome. A node uses a slot for one request at a time. */
  readonly slot: string;
  /** Grows with each such request of the node. */
  readonly serial: number;
}

/** Confirms that a node will never ask for the outcome of this request again. */
export interface Receipt extends SlotUse {
  readonly partition: number;
}

export interface Attempt extends SlotUse {
  /** Whether it may have been blocked before, so that a key of another type is no error. */
  readonly resumes: boolean;
  /** Set if an earlier attempt may have taken an element: at most this long ago. */
  readonly doubtMs: number | undefined;
}

/** Undefined if the wait timed out. It has then taken nothing, and never will. */
export type WaitAnswer = TransactionAnswer | undefined;

export interface Waiting<Answer = WaitAnswer> {
  readonly answer: Promise<Answer>;
  /** Makes it take nothing more. It fails, unless an element was taken for it already. */
  cancel(): void;
}

export const WAIT_CANCELED = refusal("recovering", "The wait was canceled; try again.");
