/** The limits on how much one transaction reads and writes. */
import { type KvError, refusal } from "../base/errors.ts";

/**
 * Limits the values that a Redis command or MULTI reads and writes. It is above the largest value
 * and below the frame limit.
 */
export const TOUCHED_BYTES_MAX = 80 * 1024 * 1024;

/** The same limit for every other transaction, which blocks the node while it is evaluated. */
export const BATCH_TOUCHED_BYTES_MAX = 128 * 1024 * 1024;

/** The error for exceeding one of these limits. */
export function touchesTooMuch(bytesMax = TOUCHED_BYTES_MAX): KvError {
  const limit = `${bytesMax / 1024 ** 2} MiB`;
  return refusal("too_large", `These values exceed ${limit} in total; request fewer at once.`);
}
