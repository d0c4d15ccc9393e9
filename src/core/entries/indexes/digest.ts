/**
 * An order-independent hash of keys, values and versions. Equal replicas have equal digests.
 *
 * Each entry is hashed to two independent 32-bit halves, and the hashes are summed. Addition is
 * independent of order and, unlike XOR, does not cancel an entry that is counted twice. The digest
 * detects accidental differences, not deliberate ones.
 *
 * The halves use multiply-and-shift mixing as in MurmurHash3 (Austin Appleby, public domain).
 */

import { mixBits } from "#base/encoding/hash.ts";
import { isMemberKey } from "../collections/member-entry.ts";
import type { Entry } from "../formats/entry.ts";
import { FRACTION_STEPS } from "../formats/epoch.ts";
import { weightOf } from "../formats/packed-entry.ts";
import { toJson } from "../formats/value.ts";
import { isInternal, isLibraryKey } from "../keys/internal-keys.ts";
import type { EntryStore } from "../store/entry-store.ts";
import { NO_RECORD } from "../store/places.ts";
import type { Records } from "../store/records.ts";

const FIRST_FACTOR = 0x85ebca6b | 0;
const SECOND_FACTOR = 0xc2b2ae35 | 0;
/**
 * Separates key and value, so that ("ab", "c") and ("a", "bc") differ. No UTF-16 unit has this
 * value.
 */
const SEPARATOR = 0x10000;
/** How much is hashed in one step, in bytes. */
const STEP_BYTES = 16_384;

/**
 * Mixes one unit into the hash's high half. Sums are truncated to 32 bits with `| 0`, or the
 * runtime would compute them in floating point.
 */
function nextHigh(high: number, unit: number): number {
  const product = Math.imul(((high ^ unit) + (0x9e3779b9 | 0)) | 0, FIRST_FACTOR);
  return product ^ (product >>> 13);
}

function nextLow(low: number, unit: number): number {
  const product = Math.imul(((low ^ unit) + 0x7f4a7c15) | 0, SECOND_FACTOR);
  return product ^ (product >>> 16);
}

class EntryHash {
  high = 0;
  low = 0;

  take(unit: number): void {
    this.high = nextHigh(this.high, unit);
    this.low = nextLow(this.low, unit);
  }

  takeNumber(count: number): void {
    this.take((count % 2 ** 32) | 0);
    this.take(Math.floor(count / 2 ** 32) | 0);
  }

  takeText(text: string): void {
    let { high, low } = this;
    for (let at = 0; at < text.length; at++) {
      const unit = text.charCodeAt(at);
      high = nextHigh(high, unit);
      low = nextLow(low, unit);
    }
    this.high = high;
    this.low = low;
  }
}

/**
 * The text that stands for an entry's value, expiry time and client version. Digests are compared
 * between releases, so neither the text nor the order of its fields may change.
 */
export function hashedValueOf({ value: stored, type, clientVersion, expiresAtMs }: Entry): string {
  if (stored === undefined) return "";
  const { value, raw } = toJson({ value: stored, type });
  if (clientVersion === undefined && expiresAtMs === undefined && raw === undefined) return value;
  const version = clientVersion && { epoch: clientVersion.epoch, sequence: clientVersion.sequence };
  return `\u0001${JSON.stringify({ version, endsMs: expiresAtMs, raw })}\n${value}`;
}

export class Digest {
  #high = 0;
  #low = 0;
  #keys = 0;

  /** The number of keys in the digest, not counting collection members and function libraries. */
  get keys(): number {
    return this.#keys;
  }

  add(entry: Entry): void {
    this.#count(entry, 1);
  }

  remove(entry: Entry): void {
    this.#count(entry, -1);
  }

  addAll(other: Digest): void {
    this.#high = (this.#high + other.#high) >>> 0;
    this.#low = (this.#low + other.#low) >>> 0;
    this.#keys += other.#keys;
  }

  #count(entry: Entry, times: 1 | -1): void {
    const hash = new EntryHash();
    // Scale the epoch to an integer, because two epochs may differ only in their fraction.
    hash.takeNumber(entry.epoch * FRACTION_STEPS);
    hash.takeNumber(entry.sequence);
    hash.takeText(entry.key);
    hash.take(SEPARATOR);
    hash.takeText(hashedValueOf(entry));
    this.#high = (this.#high + times * mixBits(hash.high)) >>> 0;
    this.#low = (this.#low + times * mixBits(hash.low)) >>> 0;
    if (!isMemberKey(entry.key) && !isLibraryKey(entry.key)) this.#keys += times;
  }

  /** Returns the digest as 16 hexadecimal digits. */
  toHex(): string {
    const hex = (half: number) => half.toString(16).padStart(8, "0");
    return hex(this.#high) + hex(this.#low);
  }
}

export interface ChangeListener {
  /**
   * Called before `next` is stored, or before a record is removed, in which case `next` is
   * undefined. `number` is the key's current record, or NO_RECORD. The listener may use any store,
   * but must not change this one.
   */
  changing(number: number, next: Entry | undefined): void;
  /** Called once the entry is in the record with this number. The listener must use no store. */
  stored?(number: number, entry: Entry): void;
}

/** Receives the updated digest after each write, until `signal` aborts. */
export interface DigestFollower {
  readonly signal: AbortSignal;
  reached(digest: Digest): void;
}

/**
 * Computes a digest while writes continue, by walking the records in number order. A write to a
 * record that the walk has passed updates the digest, and other writes are picked up when the walk
 * reaches their records. So the result describes the replica at the end of the walk. It leaves out
 * tombstones, which nodes drop at different times.
 */
export class DigestWalk implements ChangeListener {
  readonly digest = new Digest();
  readonly #records: Records;
  /** The number of the last record visited. */
  #number = 0;
  #follower: DigestFollower | undefined;

  constructor(records: Records) {
    this.#records = records;
  }

  /** Sends the digest to `follower` after each later write. Call it when the walk has ended. */
  reportTo(follower: DigestFollower): void {
    this.#number = Number.POSITIVE_INFINITY;
    this.#follower = follower;
  }

  visit(number: number, entry: Entry): void {
    this.#number = number;
    this.stored(number, entry);
  }

  changing(number: number): void {
    if (number === NO_RECORD || number > this.#number) return;
    const entry = this.#records.entry(number);
    if (isData(entry) && entry.value !== undefined) this.digest.remove(entry);
  }

  stored(number: number, entry: Entry): void {
    if (number > this.#number || !isData(entry)) return;
    if (entry.value !== undefined) this.digest.add(entry);
    this.#follower?.reached(this.digest);
  }
}

/** Whether the key is not one of the group's internal keys. */
function isData({ key }: Entry): boolean {
  return !isInternal(key) || isMemberKey(key) || isLibraryKey(key);
}

/**
 * Hashes all live entries in short steps, and yields the fraction that is done. The digest
 * describes the store as it is at the last step.
 */
export function* digesting(
  store: EntryStore,
  digests: Set<ChangeListener>,
  follower?: DigestFollower,
): Generator<number, Digest> {
  const walk = new DigestWalk(store.records);
  digests.add(walk);
  try {
    let left = STEP_BYTES;
    for (const number of store.numbers()) {
      const entry = store.records.entry(number);
      walk.visit(number, entry);
      left -= weightOf(entry);
      if (left > 0) continue;
      yield number / store.highest;
      left = STEP_BYTES;
    }
  } finally {
    digests.delete(walk);
  }
  if (follower?.signal.aborted === false) {
    digests.add(walk);
    follower.signal.addEventListener("abort", () => digests.delete(walk));
    walk.reportTo(follower);
  }
  return walk.digest;
}
