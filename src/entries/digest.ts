/**
 * An order-independent hash of keys, values and versions. Equal replicas have equal digests.
 *
 * Each entry is hashed to two independent 32-bit halves, and the hashes are summed. Addition is
 * independent of order and, unlike XOR, does not cancel an entry that is counted twice. The digest
 * detects accidental differences, not deliberate ones.
 *
 * The halves use multiply-and-shift mixing as in MurmurHash3 (Austin Appleby, public domain).
 */

import { isMemberKey } from "./collections/member-entry.ts";
import type { Entry } from "./entry.ts";
import { FRACTION_STEPS } from "./epoch.ts";
import { sealedValueOf } from "./legacy/sealed-value.ts";

const FIRST_FACTOR = 0x85ebca6b;
const SECOND_FACTOR = 0xc2b2ae35;
/** Separates key and value, so that ("ab", "c") and ("a", "bc") differ. It is not a UTF-16 unit. */
const SEPARATOR = 0x10000;

export class Digest {
  #high = 0;
  #low = 0;
  #keys = 0;

  /** How many entries were added and not removed, apart from the members of collections. */
  get keys(): number {
    return this.#keys;
  }

  /** Adds one live entry; the order of the calls does not matter. */
  add(entry: Entry): void {
    this.#count(entry, 1);
  }

  /** Undoes the `add` of this entry. */
  remove(entry: Entry): void {
    this.#count(entry, -1);
  }

  /** Adds all entries of another digest. */
  addAll(other: Digest): void {
    this.#high = (this.#high + other.#high) >>> 0;
    this.#low = (this.#low + other.#low) >>> 0;
    this.#keys += other.#keys;
  }

  #count(entry: Entry, times: 1 | -1): void {
    let high = 0;
    let low = 0;
    const take = (unit: number) => {
      high = Math.imul((high ^ unit) + 0x9e3779b9, FIRST_FACTOR);
      high ^= high >>> 13;
      low = Math.imul((low ^ unit) + 0x7f4a7c15, SECOND_FACTOR);
      low ^= low >>> 16;
    };
    const takeNumber = (count: number) => {
      take(count % 2 ** 32);
      take(Math.floor(count / 2 ** 32));
    };
    // Scale the epoch to an integer, because two epochs may differ only in their fraction.
    takeNumber(entry.epoch * FRACTION_STEPS);
    takeNumber(entry.sequence);
    // Hash the old format, so that replicas agree during a rolling upgrade.
    const value = sealedValueOf(entry) ?? "";
    for (let at = 0; at < entry.key.length; at++) {
      take(entry.key.charCodeAt(at));
    }
    take(SEPARATOR);
    for (let at = 0; at < value.length; at++) {
      take(value.charCodeAt(at));
    }
    this.#high = (this.#high + times * mix(high)) >>> 0;
    this.#low = (this.#low + times * mix(low)) >>> 0;
    if (!isMemberKey(entry.key)) this.#keys += times;
  }

  /** 16 hexadecimal digits. */
  toHex(): string {
    const hex = (half: number) => half.toString(16).padStart(8, "0");
    return hex(this.#high) + hex(this.#low);
  }
}

function mix(hash: number): number {
  let mixed = hash ^ (hash >>> 16);
  mixed = Math.imul(mixed, FIRST_FACTOR);
  mixed ^= mixed >>> 13;
  mixed = Math.imul(mixed, SECOND_FACTOR);
  return (mixed ^ (mixed >>> 16)) >>> 0;
}
