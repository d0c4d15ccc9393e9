/**
 * The search target in a sorted set, which stored members are compared with. The probe holds a sort
 * key (ID, score and name; see `sortKeyOf`) as numbers. It reads a member's sort key straight from
 * the record, so that a search creates no strings.
 */

import {
  DIGEST_LENGTH,
  INLINE_LENGTH,
  NAME_HASH_LENGTH,
  PREFIX_LENGTH,
  SCORE_LENGTH,
} from "../collections/member-entry.ts";
import { type BodyBytes, storedValueIn, valueStartAt } from "../formats/body.ts";
import { WORD_BASE, WORD_BYTES } from "./bulk-sort.ts";
import { difference } from "./ranked-index.ts";

/**
 * The offset of the member's name in a sort key. REST_AT is where the part of a long name starts
 * that does not fit in the record's key.
 */
const NAME_AT = PREFIX_LENGTH + SCORE_LENGTH;
const REST_AT = NAME_AT + INLINE_LENGTH;
/**
 * The terminator after the sort key's last unit. It sorts before every byte, so it ends any
 * comparison.
 */
const END = -1;

export class ScoreProbe {
  readonly #units = new Int32Array(REST_AT + 1);
  #rest = "";

  set(sortKey: string): void {
    const length = Math.min(sortKey.length, REST_AT);
    for (let at = 0; at < length; at++) this.#units[at] = sortKey.charCodeAt(at);
    this.#units[length] = END;
    this.#rest = sortKey.slice(REST_AT);
  }

  /**
   * Sets the probe to a stored member of a sorted set. The member's key is the `keyBytes` before
   * its body.
   */
  setOf(body: BodyBytes, keyBytes: number): void {
    const { bytes, bodyStart } = body;
    const units = this.#units;
    const keyStart = bodyStart - keyBytes;
    const scoreStart = valueStartAt(bytes, bodyStart);
    let at = 0;
    for (; at < PREFIX_LENGTH; at++) units[at] = bytes[keyStart + at] as number;
    for (; at < NAME_AT; at++) units[at] = bytes[scoreStart + at - PREFIX_LENGTH] as number;
    for (
      let next = keyStart + PREFIX_LENGTH + NAME_HASH_LENGTH;
      next < bodyStart && at < REST_AT;
    ) {
      const byte = bytes[next++] as number;
      units[at++] = byte > 0x7f ? decoded(byte, bytes[next++] as number) : byte;
    }
    units[at] = END;
    this.#rest = at < REST_AT ? "" : restIn(body);
  }

  /** Compares a stored member of any collection with the probe, as a `Compare` function does. */
  compare(body: BodyBytes, keyBytes: number, from: number): number {
    const { bytes, bodyStart } = body;
    const units = this.#units;
    const keyStart = bodyStart - keyBytes;
    let at = from;
    for (; at < PREFIX_LENGTH; at++) {
      const order = (bytes[keyStart + at] as number) - (units[at] as number);
      if (order !== 0) return difference(order, at);
    }
    for (const start = valueStartAt(bytes, bodyStart) - PREFIX_LENGTH; at < NAME_AT; at++) {
      const order = (bytes[start + at] as number) - (units[at] as number);
      if (order !== 0) return difference(order, at);
    }
    // The name is UTF-8 in the key, so offsets in it differ from those in the probe. A comparison
    // therefore can't skip into the middle of the name.
    return difference(
      this.#compareName(body, keyStart + PREFIX_LENGTH + NAME_HASH_LENGTH),
      NAME_AT,
    );
  }

  #compareName(body: BodyBytes, nameStart: number): number {
    const { bytes, bodyStart } = body;
    const units = this.#units;
    let at = NAME_AT;
    for (let next = nameStart; next < bodyStart && at < REST_AT; at++) {
      const byte = bytes[next++] as number;
      const unit = byte > 0x7f ? decoded(byte, bytes[next++] as number) : byte;
      if (unit !== units[at]) return unit - (units[at] as number);
    }
    if (at < REST_AT) return END - (units[at] as number);
    const rest = restIn(body);
    return rest < this.#rest ? -1 : rest === this.#rest ? 0 : 1;
  }
}

/**
 * Returns WORD_BYTES bytes of a sorted set member's sort key, from the offset `from` on, as one
 * number for bulk-sort.ts. The part of the name that the key holds stays in UTF-8, which sorts the
 * same.
 */
export function scoredWord(body: BodyBytes, keyBytes: number, from: number): number {
  const { bytes, bodyStart, bodyEnd } = body;
  const keyStart = bodyStart - keyBytes;
  const nameStart = keyStart + PREFIX_LENGTH + NAME_HASH_LENGTH;
  const restStart = valueStartAt(bytes, bodyStart) + SCORE_LENGTH;
  const restAt = NAME_AT + bodyStart - nameStart - (restStart < bodyEnd ? DIGEST_LENGTH : 0);
  let word = 0;
  for (let at = from; at < from + WORD_BYTES; at++) {
    let place = restStart + at - restAt;
    if (at < PREFIX_LENGTH) place = keyStart + at;
    else if (at < NAME_AT) place = restStart + at - NAME_AT;
    else if (at < restAt) place = nameStart + at - NAME_AT;
    word = word * WORD_BASE + (place < bodyEnd ? (bytes[place] as number) + 1 : 0);
  }
  return word;
}

/** The byte above 127 that these two bytes of UTF-8 stand for. */
function decoded(first: number, second: number): number {
  return ((first & 3) << 6) | (second & 0x3f);
}

/**
 * Returns the part of a long member name that does not fit in the key, and is stored after the
 * score.
 */
function restIn(body: BodyBytes): string {
  return (storedValueIn(body) as string).slice(SCORE_LENGTH);
}
