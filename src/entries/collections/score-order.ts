/**
 * Compares a stored member with a place in a sorted set. It reads the member's sort key (see
 * `sortKeyOf`) from the record's bytes, so that a search creates no strings.
 */
import { type BodyBytes, valueStartAt } from "../body.ts";
import { difference } from "../store/ranked-index.ts";
import { INLINE_LENGTH, PREFIX_LENGTH, SCORE_LENGTH, SLOT_LENGTH } from "./member-entry.ts";

/** Where the name starts in a sort key. */
const NAME_AT = PREFIX_LENGTH + SCORE_LENGTH;

/** A `Compare` for a member of any collection, whose key ends where its body starts. */
export function compareScored(
  { bytes, bodyStart, bodyEnd }: BodyBytes,
  keyBytes: number,
  sortKey: string,
  from: number,
): number {
  const keyStart = bodyStart - keyBytes;
  let at = from;
  for (; at < PREFIX_LENGTH; at++) {
    const order = (bytes[keyStart + at] as number) - unitAt(sortKey, at);
    if (order !== 0) return difference(order, at);
  }
  const scoreStart = valueStartAt(bytes, bodyStart);
  for (; at < NAME_AT; at++) {
    const order = (bytes[scoreStart + at - PREFIX_LENGTH] as number) - unitAt(sortKey, at);
    if (order !== 0) return difference(order, at);
  }
  // The name is UTF-8 in the key, so a comparison can't start in the middle of it.
  const inlineEnd = NAME_AT + INLINE_LENGTH;
  for (let next = keyStart + PREFIX_LENGTH + SLOT_LENGTH; next < bodyStart && at < inlineEnd; ) {
    let byte = bytes[next++] as number;
    if (byte > 0x7f) byte = ((byte & 3) << 6) | ((bytes[next++] as number) & 0x3f);
    const order = byte - unitAt(sortKey, at++);
    if (order !== 0) return difference(order, NAME_AT);
  }
  // The rest of a long name follows the score.
  for (let next = scoreStart + SCORE_LENGTH; next < bodyEnd; next++) {
    const order = (bytes[next] as number) - unitAt(sortKey, at++);
    if (order !== 0) return difference(order, NAME_AT);
  }
  return difference(at - sortKey.length, NAME_AT);
}

/** The end of a string sorts before every byte. */
function unitAt(text: string, at: number): number {
  return at < text.length ? text.charCodeAt(at) : -1;
}
