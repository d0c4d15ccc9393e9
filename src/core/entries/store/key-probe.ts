/**
 * The key being looked up, as bytes. It is compared with stored key bytes directly, so a lookup
 * creates no string. UTF-8 byte order is the key order (key-order.ts).
 */
import { HASH_FACTOR, HASH_SEED, mixBits } from "#base/encoding/hash.ts";
import { writeKey } from "#base/encoding/packed-keys.ts";
import { createTextBytes, utf8Length } from "#base/encoding/utf8.ts";
import type { Entry } from "../formats/entry.ts";
import { PackedEntry } from "../formats/packed-entry.ts";

/**
 * The longest key in bytes. Any key that a frame between nodes may carry takes less than 50,000.
 */
export const LONGEST_KEY_BYTES = 65_535;

/** The length of a key that does not fit in the probe. */
export const TOO_LONG = -1;

export class KeyProbe {
  readonly bytes = createTextBytes(LONGEST_KEY_BYTES);
  /** The key's length in bytes, or TOO_LONG if it is longer than any stored key can be. */
  length = 0;
  /**
   * The key's hash: FNV-1a (Fowler, Noll, Vo; public domain), with its bits mixed because the hash
   * table uses only the low ones.
   */
  hash = 0;

  set(key: string): void {
    const { bytes } = this;
    if (key.length > LONGEST_KEY_BYTES) {
      this.length = TOO_LONG;
      return;
    }
    let hash = HASH_SEED;
    let length = 0;
    for (let at = 0; at < key.length; at++) {
      let unit = key.charCodeAt(at);
      if (unit > 0x7f) {
        if (unit > 0x7ff || 2 * key.length > LONGEST_KEY_BYTES) {
          this.#setUnicode(key);
          return;
        }
        // Two-byte characters are encoded inline, because the key of every list element has some.
        const first = 0xc0 | (unit >> 6);
        bytes[length++] = first;
        hash = Math.imul(hash ^ first, HASH_FACTOR);
        unit = 0x80 | (unit & 0x3f);
      }
      bytes[length++] = unit;
      hash = Math.imul(hash ^ unit, HASH_FACTOR);
    }
    this.length = length;
    this.hash = mixBits(hash);
  }

  setOf(entry: Pick<Entry, "key">): void {
    if (entry instanceof PackedEntry) {
      this.setBytes(entry.bytes, entry.keyStart, entry.keyLength);
    } else {
      this.set(entry.key);
    }
  }

  setBytes(from: Uint8Array, keyStart: number, keyLength: number): void {
    const { bytes } = this;
    if (keyLength > LONGEST_KEY_BYTES) {
      this.length = TOO_LONG;
      return;
    }
    let hash = HASH_SEED;
    // Copy and hash in one pass, because a follower does this for every entry.
    for (let at = 0; at < keyLength; at++) {
      const byte = from[keyStart + at] as number;
      bytes[at] = byte;
      hash = Math.imul(hash ^ byte, HASH_FACTOR);
    }
    this.length = keyLength;
    this.hash = mixBits(hash);
  }

  #setUnicode(key: string): void {
    const { bytes } = this;
    if (utf8Length(key) > LONGEST_KEY_BYTES) {
      this.length = TOO_LONG;
      return;
    }
    const length = writeKey(key, bytes, 0);
    let hash = HASH_SEED;
    for (let at = 0; at < length; at++) {
      hash = Math.imul(hash ^ (bytes[at] as number), HASH_FACTOR);
    }
    this.length = length;
    this.hash = mixBits(hash);
  }
}
