/**
 * Encodes entries as bytes, one record each.
 *
 * | bytes | content |
 * |---|---|
 * | 0–3 | the record's number (places.ts) |
 * | 4–7 | its total length |
 * | 8–15 | sequence, a double |
 * | 16–23 | epoch, a double |
 * | 24– | the key (packed-keys.ts), then the body (body.ts) |
 *
 * Records are aligned to 8 bytes. A newer entry overwrites the old one in place if it has the same
 * padded size. Otherwise it is written elsewhere, and the old bytes become garbage.
 */

import { readKey, unitsOfKey } from "#base/encoding/packed-keys.ts";
import { createTextBytes } from "#base/encoding/utf8.ts";
import { chunkSizeIn } from "../collections/member-chunks.ts";
import { isMemberKind, KIND_AT, PREFIX_LENGTH } from "../collections/member-entry.ts";
import {
  fromDigits,
  ID_LENGTH,
  PACKED_TAG,
  parseMetadata,
  TIME_DIGITS,
  TTL_TAG,
} from "../collections/metadata.ts";
import {
  type BodyBytes,
  clientVersionAt,
  entryOfBody,
  expiryAt,
  hasMetadataAt,
  isWholeValueAt,
  storedValueIn,
  TOMBSTONE_TYPE,
  typeAt,
  valueStartAt,
} from "../formats/body.ts";
import type { Entry, WalkedEntry } from "../formats/entry.ts";
import { bodyLengthOf, PackedEntry, writeBodyOf } from "../formats/packed-entry.ts";
import type { Version } from "../formats/version.ts";
import { INTERNAL_PREFIX } from "../keys/internal-keys.ts";
import { WORD_BASE, WORD_BYTES } from "./bulk-sort.ts";
import type { KeyProbe } from "./key-probe.ts";
import { ALIGNMENT, NO_RECORD, type Places } from "./places.ts";
import { difference } from "./ranked-index.ts";
import type { Segment, Segments } from "./segments.ts";

const HEADER = 24;
const CACHE_LINE = 64;
/**
 * Receives the results of prefetching reads, so that the compiler can't eliminate them. It is never
 * read.
 */
const touched = new Int32Array(1);

export class Records {
  readonly #places: Places;
  readonly #segments: Segments;
  /** Caches the last record's location, because one write accesses a record about a dozen times. */
  #number = NO_RECORD;
  #segment: Segment | undefined;
  #offset = 0;
  #keyLength = 0;

  constructor(places: Places, segments: Segments) {
    this.#places = places;
    this.#segments = segments;
  }

  sequence(number: number): number {
    return this.#locate(number).doubles[(this.#offset >> 3) + 1] as number;
  }

  epoch(number: number): number {
    return this.#locate(number).doubles[(this.#offset >> 3) + 2] as number;
  }

  /** The version that clients see. */
  clientVersion(number: number): Version {
    const stored = clientVersionAt(this.#locate(number).bytes, this.#bodyStart);
    return stored ?? { epoch: this.epoch(number), sequence: this.sequence(number) };
  }

  isTombstone(number: number): boolean {
    return this.#locate(number).bytes[this.#bodyStart] === TOMBSTONE_TYPE;
  }

  expiresAtMs(number: number): number | undefined {
    return expiryAt(this.#locate(number).bytes, this.#bodyStart);
  }

  /** Whether the key is empty or starts with a zero byte, as all reserved keys do. */
  mayBeInternal(number: number): boolean {
    return this.#locate(number).bytes[this.#offset + HEADER] === 0 || this.#keyLength === 0;
  }

  isWholeValue(number: number): boolean {
    return isWholeValueAt(this.#locate(number).bytes, this.#bodyStart);
  }

  hasMetadata(number: number): boolean {
    return hasMetadataAt(this.#locate(number).bytes, this.#bodyStart);
  }

  /** For a collection's key, whether the members are packed into its metadata. */
  isPacked(number: number): boolean {
    const { bytes } = this.#locate(number);
    return bytes[valueStartAt(bytes, this.#bodyStart) + ID_LENGTH] === PACKED_TAG;
  }

  /**
   * For a packed hash, returns when its first field expires. Undefined if no packed field has a
   * TTL.
   */
  earliestMs(number: number): number | undefined {
    const { bytes } = this.#locate(number);
    const tag = valueStartAt(bytes, this.#bodyStart) + ID_LENGTH + 1;
    if (bytes[tag] !== TTL_TAG.charCodeAt(0)) return undefined;
    return fromDigits(String.fromCharCode(...bytes.subarray(tag + 1, tag + 1 + TIME_DIGITS)));
  }

  /**
   * Returns the code of the collection's type if the record is a collection member, and otherwise
   * 0.
   */
  memberKind(number: number): number {
    const kind = this.reservedByte(number, KIND_AT);
    return isMemberKind(kind) && this.#keyLength >= PREFIX_LENGTH ? kind : 0;
  }

  /**
   * For a collection's member record, returns how many members its chunk has, or 0 if it is a
   * single member.
   */
  chunkSize(number: number): number {
    const { bytes } = this.#locate(number);
    const end = this.#offset + HEADER + this.#keyLength;
    return chunkSizeIn(bytes[end - 2] as number, bytes[end - 1] as number);
  }

  /**
   * Returns the byte at this position of the key if the key has the reserved prefix, and otherwise
   * 0.
   */
  reservedByte(number: number, position: number): number {
    const { bytes } = this.#locate(number);
    const start = this.#offset + HEADER;
    if (bytes[start] !== 0 || this.#keyLength <= position) return 0;
    for (let at = 1; at < KIND_AT; at++) {
      if (bytes[start + at] !== INTERNAL_PREFIX.charCodeAt(at)) return 0;
    }
    return bytes[start + position] as number;
  }

  keyBytes(number: number): number {
    return this.#places.keyLength(number);
  }

  key(number: number): string {
    return readKey(this.#locate(number).bytes, this.#offset + HEADER, this.#bodyStart);
  }

  /** Like `key(number).length`, without decoding the key. */
  keyUnits(number: number): number {
    return unitsOfKey(this.#locate(number).bytes, this.#offset + HEADER, this.#bodyStart);
  }

  /** Loads the record's first cache lines. The result is meaningless. */
  touch(number: number): number {
    const { bytes } = this.#segments.at(this.#places.segment(number));
    const offset = this.#places.offset(number);
    const last = bytes.length - 1;
    return (
      (bytes[offset] as number) +
      (bytes[Math.min(last, offset + CACHE_LINE)] as number) +
      (bytes[Math.min(last, offset + 2 * CACHE_LINE)] as number)
    );
  }

  /**
   * Loads these records into the CPU cache. Neighbors in key order may be anywhere in memory, and
   * these short loops let the CPU overlap their cache misses.
   */
  prefetch(numbers: Int32Array, from: number, to: number): void {
    let sum = 0;
    for (let at = from; at < to; at++) sum += this.#places.segment(numbers[at] as number);
    for (let at = from; at < to; at++) {
      const number = numbers[at] as number;
      const { bytes } = this.#segments.at(this.#places.segment(number));
      const offset = this.#places.offset(number);
      sum += (bytes[offset] as number) + (bytes[offset + HEADER + this.keyBytes(number)] as number);
    }
    touched[0] = sum;
  }

  /** Decodes the record. Pass `key` if it is known, to avoid decoding it. */
  entry(number: number, key = this.key(number)): Entry {
    const version = { epoch: this.epoch(number), sequence: this.sequence(number) };
    return entryOfBody(this.body(number), key, version);
  }

  /**
   * Returns the record as a PackedEntry, without a copy. The result is valid until the next write.
   */
  packed(number: number): PackedEntry {
    const { bytes, bodyStart, bodyEnd } = this.body(number);
    const keyLength = this.#keyLength;
    const packed = { bytes, keyStart: bodyStart - keyLength, keyLength, bodyStart, bodyEnd };
    return new PackedEntry(packed, this.epoch(number), this.sequence(number));
  }

  /** Decodes the record, but leaves the value empty unless it is a collection's metadata. */
  withoutValue(number: number, key = this.key(number)): WalkedEntry {
    const { bytes, bodyStart, bodyEnd } = this.body(number);
    if (hasMetadataAt(bytes, bodyStart)) return this.entry(number, key);
    return {
      key,
      value: bytes[bodyStart] === TOMBSTONE_TYPE ? undefined : "",
      type: typeAt(bytes, bodyStart),
      valueBytes: bodyEnd - valueStartAt(bytes, bodyStart),
      expiresAtMs: expiryAt(bytes, bodyStart),
      clientVersion: clientVersionAt(bytes, bodyStart),
      epoch: this.epoch(number),
      sequence: this.sequence(number),
    };
  }

  /** The location of the body, which is valid until the next write. */
  body(number: number): BodyBytes {
    const { bytes, words } = this.#locate(number);
    const bodyEnd = this.#offset + (words[(this.#offset >> 2) + 1] as number);
    return { bytes, bodyStart: this.#bodyStart, bodyEnd };
  }

  copyKey(number: number, to: KeyProbe): void {
    const { bytes } = this.#segments.at(this.#places.segment(number));
    to.setBytes(bytes, this.#places.offset(number) + HEADER, this.#places.keyLength(number));
  }

  hasKey(number: number, probe: KeyProbe): boolean {
    const { length, bytes } = probe;
    const stored = this.#locate(number).bytes;
    if (this.#keyLength !== length) {
      return false;
    }
    const start = this.#offset + HEADER;
    for (let at = 0; at < length; at++) {
      if (stored[start + at] !== bytes[at]) {
        return false;
      }
    }
    return true;
  }

  startsWith(number: number, { length, bytes }: KeyProbe): boolean {
    const stored = this.#locate(number).bytes;
    const start = this.#offset + HEADER;
    let at = 0;
    while (at < length && stored[start + at] === bytes[at]) at += 1;
    return at === length && length <= this.#keyLength;
  }

  /** The bytes of the key and the value, or of the key and a collection's members. */
  dataBytes(number: number): number {
    const { bytes, words } = this.#locate(number);
    if (hasMetadataAt(bytes, this.#bodyStart)) {
      return this.#keyLength + parseMetadata(storedValueIn(this.body(number)) as string).bytes;
    }
    const end = this.#offset + (words[(this.#offset >> 2) + 1] as number);
    return this.#keyLength + end - valueStartAt(bytes, this.#bodyStart);
  }

  /** Negative if the record's key sorts before the probe, and 0 if it is equal; see `Compare`. */
  compareKey(number: number, probe: KeyProbe, from = 0): number {
    const { length, bytes } = probe;
    const ownLength = this.#places.keyLength(number);
    const stored = this.#segments.at(this.#places.segment(number)).bytes;
    const start = this.#places.offset(number) + HEADER;
    const shorter = Math.min(ownLength, length);
    for (let at = from; at < shorter; at++) {
      const order = (stored[start + at] as number) - (bytes[at] as number);
      if (order !== 0) {
        return difference(order, at);
      }
    }
    return difference(ownLength - length, shorter);
  }

  /**
   * Returns WORD_BYTES bytes of the key, from the offset `from` on, as one number for bulk-sort.ts.
   */
  keyWord(number: number, from: number): number {
    const { bytes } = this.#locate(number);
    const start = this.#offset + HEADER + from;
    const end = this.#bodyStart;
    let word = 0;
    for (let at = start; at < start + WORD_BYTES; at++) {
      word = word * WORD_BASE + (at < end ? (bytes[at] as number) + 1 : 0);
    }
    return word;
  }

  /** Writes the first record for this number. The probe must hold the entry's key. */
  create(number: number, probe: KeyProbe, entry: Entry): void {
    const length = HEADER + probe.length + bodyLengthOf(entry);
    this.#allocate(number, length, probe);
    this.#write(entry, length);
  }

  /**
   * Replaces the record with another entry for the same key, which the probe must hold. Returns how
   * many bytes became garbage.
   */
  replace(number: number, probe: KeyProbe, entry: Entry): number {
    const length = HEADER + probe.length + bodyLengthOf(entry);
    const old = sizeAt(this.#locate(number), this.#offset);
    if (old === padded(length)) {
      this.#write(entry, length);
      return 0;
    }
    const segment = this.#places.segment(number);
    this.#allocate(number, length, probe);
    this.#write(entry, length);
    this.#segments.free(segment, old);
    return old;
  }

  /** Frees the record and returns its size. */
  remove(number: number): number {
    const segment = this.#places.segment(number);
    const size = sizeAt(this.#segments.at(segment), this.#places.offset(number));
    this.#segments.free(segment, size);
    this.#number = NO_RECORD;
    this.#segment = undefined;
    return size;
  }

  /** Gives the record another number, which must be free. */
  renumber(from: number, to: number): void {
    this.#places.renumber(from, to);
    this.#select(to).words[this.#offset >> 2] = to;
  }

  /** The size of the live or dead record at this offset. */
  sizeAt(segment: number, offset: number): number {
    return sizeAt(this.#segments.at(segment), offset);
  }

  /** Moves the record at this offset to the current segment. Returns false if it is dead. */
  moveAway(from: number, offset: number): boolean {
    const places = this.#places;
    const segment = this.#segments.at(from);
    const number = segment.words[offset >> 2] as number;
    if (!this.#isAt(number, from, offset)) {
      return false;
    }
    const size = sizeAt(segment, offset);
    const to = this.#segments.allocate(size);
    const start = this.#segments.offset;
    segment.bytes.copy(this.#segments.at(to).bytes, start, offset, offset + size);
    places.put(number, { segment: to, offset: start, keyLength: places.keyLength(number) });
    this.#select(number);
    this.#segments.free(from, size);
    return true;
  }

  /** The size of a record with its padding, in memory and in a block. */
  size(number: number): number {
    return sizeAt(this.#locate(number), this.#offset);
  }

  /** Copies these records, whose sizes add up to `bytes`, in the format of entry-block.ts. */
  toBlock(numbers: readonly number[], bytes: number): Uint8Array {
    const block = createTextBytes(bytes);
    const words = new Int32Array(block.buffer);
    let at = 0;
    for (const number of numbers) {
      const segment = this.#locate(number);
      const size = sizeAt(segment, this.#offset);
      segment.bytes.copy(block, at, this.#offset, this.#offset + size);
      words[at >> 2] = this.#keyLength;
      at += size;
    }
    return block;
  }

  #isAt(number: number, segment: number, offset: number): boolean {
    const places = this.#places;
    return (
      places.isTaken(number) &&
      places.segment(number) === segment &&
      places.offset(number) === offset
    );
  }

  get #bodyStart(): number {
    return this.#offset + HEADER + this.#keyLength;
  }

  #locate(number: number): Segment {
    return number === this.#number ? (this.#segment as Segment) : this.#select(number);
  }

  /** Caches this record's location. Call it also after a record has moved. */
  #select(number: number): Segment {
    const places = this.#places;
    this.#number = number;
    this.#offset = places.offset(number);
    this.#keyLength = places.keyLength(number);
    this.#segment = this.#segments.at(places.segment(number));
    return this.#segment;
  }

  /** Allocates a new location for the record, and writes its number and key there. */
  #allocate(number: number, length: number, probe: KeyProbe): void {
    const segment = this.#segments.allocate(padded(length));
    const { offset } = this.#segments;
    this.#places.put(number, { segment, offset, keyLength: probe.length });
    const { bytes, words } = this.#select(number);
    words[offset >> 2] = number;
    for (let at = 0; at < probe.length; at++) {
      bytes[offset + HEADER + at] = probe.bytes[at] as number;
    }
  }

  /** Writes the version and body into the record whose location is cached. */
  #write(entry: Entry, length: number): void {
    const { bytes, words, doubles } = this.#segment as Segment;
    const offset = this.#offset;
    doubles[(offset >> 3) + 1] = entry.sequence;
    doubles[(offset >> 3) + 2] = entry.epoch;
    words[(offset >> 2) + 1] = length;
    writeBodyOf(entry, bytes, this.#bodyStart);
  }
}

function padded(length: number): number {
  return (length + ALIGNMENT - 1) & -ALIGNMENT;
}

function sizeAt({ words }: Segment, offset: number): number {
  return padded(words[(offset >> 2) + 1] as number);
}
