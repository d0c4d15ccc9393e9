/**
 * Encodes the results or the error of a forwarded transaction, as the reply in the record of a
 * retry ID.
 */

import { ByteReader, ByteWriter } from "#base/encoding/codec.ts";
import { errorIn, errorToJson, KvError, refusal } from "#base/errors.ts";
import type { Operation } from "../../contracts/requests/operations.ts";
import {
  RECORDED_BYTES_MAX,
  RecordedRefusal,
  sizeOfResults,
} from "../../contracts/requests/retry-id.ts";
import type { Transaction } from "../../contracts/requests/transaction.ts";
import { type DraftResult, OWN_VERSION } from "../results.ts";
import { readResult, writeResult } from "../wire.ts";

interface Evaluated {
  readonly results: readonly DraftResult[];
  /** Whether the transaction wrote a key that clients can see. */
  readonly wrote: boolean;
}

/** The bits of the byte before each result. */
const HAS = { otherKey: 1, ownVersion: 2 } as const;

const writer = new ByteWriter();

/** Returns a byte string, which is empty if the results are too large. */
export function encodeResults(
  { results, wrote }: Evaluated,
  { operations, shared }: Transaction,
): string {
  const isLarge = sizeOfResults(results) > RECORDED_BYTES_MAX;
  if (isLarge && shared) throw refusal("too_large", "The replies are too large together.");
  if (isLarge) return "";
  writer.flag(true);
  writer.flag(wrote);
  for (let at = 0; at < results.length; at++) {
    const result = results[at] as DraftResult;
    const hasOtherKey = result.key !== operations[at]?.key;
    const isOwn = result.version === OWN_VERSION;
    writer.byte((hasOtherKey ? HAS.otherKey : 0) | (isOwn ? HAS.ownVersion : 0));
    if (hasOtherKey) writer.key(result.key);
    writeResult(writer, result, isOwn ? null : result.version);
  }
  return writer.takeByteString();
}

export function encodeError(error: KvError): string {
  const text = JSON.stringify({ ...errorToJson(error), outcome: undefined });
  if (text.length > RECORDED_BYTES_MAX) return "";
  writer.flag(false);
  writer.text(text);
  return writer.takeByteString();
}

/** Returns the recorded results, or throws the recorded error. */
export function decodeOutcome(reply: string, operations: readonly Operation[]): Evaluated {
  if (reply === "") throw notKept();
  const from = new ByteReader(Uint8Array.from(reply, (byte) => byte.charCodeAt(0)));
  if (!from.flag()) {
    const fields = { ...JSON.parse(from.text()), outcome: "refused" };
    throw new RecordedRefusal(errorIn(fields) as KvError);
  }
  const wrote = from.flag();
  const results = operations.map(({ key }) => {
    const has = from.byte();
    const result = readResult(from, has & HAS.otherKey ? from.key() : key);
    if (has & HAS.ownVersion) result.version = OWN_VERSION;
    for (const field of ["version", "tombstone", "written"] as const) {
      if (result[field]?.epoch === 0 && result[field].sequence === 0) result[field] = OWN_VERSION;
    }
    return result;
  });
  return { results, wrote };
}

export function notKept(): KvError {
  return new KvError({
    code: "forward_lost",
    message:
      "The request ran once, but its reply was lost and was too large to be kept; read its " +
      "keys to see the result.",
    outcome: "indeterminate",
  });
}
