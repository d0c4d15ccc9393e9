/** How a node names a request that it may send several times, to one leader or to several. */
import { KvError } from "#base/errors.ts";
import type { OperationResult } from "./operations.ts";

/** Larger results of a transaction are not recorded, so a retry learns only that it has run. */
export const RECORDED_BYTES_MAX = 1024 * 1024;
/** About what a result takes besides its value. */
const RESULT_BYTES = 24;

export interface SlotUse {
  /** Names the record of its outcome. A node uses a slot for one request at a time. */
  readonly slot: string;
  /** Grows with each request in the slot. */
  readonly serial: number;
}

export interface SlotAttempt extends SlotUse {
  /** Set if an earlier attempt may have been applied: at most this long ago. */
  readonly doubtMs: number | undefined;
}

/** A refusal that is in the slot's record: no attempt was applied, and none will be. */
export class RecordedRefusal extends KvError {
  constructor({ code, message, details, status }: KvError) {
    super({ code, message, details, status, outcome: "refused" });
  }
}

/** Confirms that a node will never ask for the outcome of this request again. */
export interface Receipt extends SlotUse {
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
