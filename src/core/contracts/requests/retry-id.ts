/**
 * Retry IDs: how a node identifies a request that it may send several times, to one leader or to
 * several, so that the request is applied only once.
 */
import { KvError } from "#base/errors.ts";
import type { OperationResult } from "./operations.ts";

/**
 * The largest results of a transaction that the leader records for retries. With larger results, a
 * retry learns only that the transaction has run.
 */
export const RECORDED_BYTES_MAX = 1024 * 1024;
/** The approximate size of a result besides its value. */
const RESULT_BYTES = 24;

export interface RetryIdUse {
  /**
   * The name under which the leader records the request's outcome. A node uses a retry ID for one
   * request at a time.
   */
  readonly retryId: string;
  /** The number of the request, which grows with each request that uses the retry ID. */
  readonly serial: number;
}

export interface RetryIdAttempt extends RetryIdUse {
  /**
   * Set if an earlier attempt may have been applied, to the longest time that can have passed since
   * that attempt.
   */
  readonly doubtMs: number | undefined;
}

/**
 * A refusal that the leader has recorded as the request's outcome: no attempt was applied, and no
 * retry will be.
 */
export class RecordedRefusal extends KvError {
  constructor({ code, message, details, status }: KvError) {
    super({ code, message, details, status, outcome: "refused" });
  }
}

/** Confirms that a node will never ask for the outcome of this request again. */
export interface Receipt extends RetryIdUse {
  readonly partition: number;
}

export function sizeOfResults(results: readonly OperationResult[]): number {
  let bytes = 0;
  for (const { value, messages } of results) {
    bytes += RESULT_BYTES + (value?.length ?? 0);
    if (messages !== undefined) for (const message of messages) bytes += message.length;
  }
  return bytes;
}
