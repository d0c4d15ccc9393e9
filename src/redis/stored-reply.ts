/** Builds a GET reply directly from the store's bytes, without creating a string. */
import {
  type BodyBytes,
  isCollectionAt,
  JSON_TYPE,
  TOMBSTONE_TYPE,
  valueStartAt,
} from "../entries/body.ts";

/** Above this size, a call into the runtime is faster than a loop. */
const LOOPED_BYTES_MAX = 64;
const QUOTE = 0x22;
const BACKSLASH = 0x5c;
const DOLLAR = 0x24;
const ZERO = 0x30;
const RETURN = 0x0d;
const LINE_FEED = 0x0a;

/** Returns undefined for a tombstone, a collection, and a JSON string with escapes. */
export function storedBulk({ bytes, bodyStart, bodyEnd }: BodyBytes): Buffer | undefined {
  const type = bytes[bodyStart];
  if (type === TOMBSTONE_TYPE || isCollectionAt(bytes, bodyStart)) return undefined;
  const valueStart = valueStartAt(bytes, bodyStart);
  const quotes = type === JSON_TYPE && bytes[valueStart] === QUOTE ? 1 : 0;
  const from = valueStart + quotes;
  const length = bodyEnd - quotes - from;
  let digits = 1;
  for (let limit = 10; limit <= length; limit *= 10) digits++;
  const to = digits + 3;
  const reply = Buffer.allocUnsafe(to + length + 2);
  reply[0] = DOLLAR;
  for (let at = digits, left = length; at > 0; at--, left = (left / 10) | 0) {
    reply[at] = ZERO + (left % 10);
  }
  endLine(reply, digits + 1);
  if (length > LOOPED_BYTES_MAX) bytes.copy(reply, to, from, from + length);
  else for (let at = 0; at < length; at++) reply[to + at] = bytes[from + at] as number;
  endLine(reply, to + length);
  return quotes === 1 && reply.includes(BACKSLASH) ? undefined : reply;
}

function endLine(reply: Buffer, at: number): void {
  reply[at] = RETURN;
  reply[at + 1] = LINE_FEED;
}
