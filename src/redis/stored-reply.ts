/** Builds a typical GET reply directly from the store's bytes, without creating a string. */
import type { ValueBytes } from "../entries/packed-entry.ts";

/** Above this size, the runtime's decoder and encoder are faster than the loop below. */
const COPIED_BYTES_MAX = 512;
const QUOTE = 0x22;
const BACKSLASH = 0x5c;
const DOLLAR = 0x24;
const ZERO = 0x30;
const RETURN = 0x0d;
const LINE_FEED = 0x0a;

/**
 * Equivalent to `bulk(toBytes(value))`. Returns undefined for long values or values with escapes.
 */
export function storedBulk({ bytes, valueStart, valueLength }: ValueBytes): Buffer | undefined {
  const quotes = bytes[valueStart] === QUOTE ? 1 : 0;
  const length = valueLength - 2 * quotes;
  if (length > COPIED_BYTES_MAX) return undefined;
  const digits = length < 10 ? 1 : length < 100 ? 2 : 3;
  const from = valueStart + quotes;
  const to = digits + 3;
  const reply = Buffer.allocUnsafe(to + length + 2);
  reply[0] = DOLLAR;
  for (let at = digits, left = length; at > 0; at--, left = (left / 10) | 0) {
    reply[at] = ZERO + (left % 10);
  }
  endLine(reply, digits + 1);
  for (let at = 0; at < length; at++) {
    const byte = bytes[from + at] as number;
    if (byte === BACKSLASH) return undefined;
    reply[to + at] = byte;
  }
  endLine(reply, to + length);
  return reply;
}

function endLine(reply: Buffer, at: number): void {
  reply[at] = RETURN;
  reply[at + 1] = LINE_FEED;
}
