/** Encodes the results or the error of a forwarded transaction, as the reply in a slot's record. */
import type { Operation } from "../../api/operations.ts";
import { RECORDED_BYTES_MAX, RecordedRefusal, sizeOfResults } from "../../api/slot.ts";
import { ByteReader, ByteWriter } from "../../base/codec.ts";
import { errorIn, KvError } from "../../base/errors.ts";
import { type DraftResult, OWN_VERSION } from "../results.ts";
import { readResult, writeResult } from "../wire.ts";

interface Evaluated {
  readonly results: readonly DraftResult[];
  /** Whether it wrote a key that clients can see. */
  readonly wrote: boolean;
}

const writer = new ByteWriter();

/** Returns a byte string, which is empty if the results are too large. */
export function encodeResults(
  { results, wrote }: Evaluated,
  operations: readonly Operation[],
): string {
  if (sizeOfResults(results) > RECORDED_BYTES_MAX) return "";
  writer.flag(true);
  writer.flag(wrote);
  for (let at = 0; at < results.length; at++) {
    const result = results[at] as DraftResult;
    const hasOtherKey = result.key !== operations[at]?.key;
    writer.flag(hasOtherKey);
    if (hasOtherKey) writer.key(result.key);
    writeResult(writer, result);
  }
  return writer.takeByteString();
}

export function encodeError({ code, message, details }: KvError): string {
  const text = JSON.stringify({ ...details, error: code, message });
  if (text.length > RECORDED_BYTES_MAX) return "";
  writer.flag(false);
  writer.text(text);
  return writer.takeByteString();
}

/** Returns the recorded results, or throws the recorded error. */
export function decodeOutcome(reply: string, operations: readonly Operation[]): Evaluated {
  if (reply === "") throw notKept();
  const from = new ByteReader(Uint8Array.from(reply, (byte) => byte.charCodeAt(0)));
  if (!from.flag()) throw new RecordedRefusal(errorIn(JSON.parse(from.text())) as KvError);
  const wrote = from.flag();
  const results = operations.map(({ key }) => {
    const result = readResult(from, from.flag() ? from.key() : key);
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
