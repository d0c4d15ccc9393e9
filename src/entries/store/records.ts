/**
 * Encodes entries as bytes, one record each.
 *
 * | bytes | content |
 * |---|---|
 * | 0–3 | the record's number (places.ts) |
 * | 4–7 | its total length, with TOMBSTONE set if it has no value |
 * | 8–15 | sequence, a double |
 * | 16–23 | epoch, a double |
 * | 24– | the key, then the value, both as UTF-8 |
 *
 * Records are aligned to 8 bytes. A newer entry overwrites the old one in place if it has the same
 * padded size. Otherwise it is written elsewhere, and the old bytes become garbage.
 */

import { type TextBytes, utf8Length } from "../../base/utf8.ts";
import type { Entry } from "../entry.ts";
import { NO_VALUE, PackedEntry, type ValueBytes } from "../packed-entry.ts";
import { SEAL_UNIT } from "../sealed-value.ts";
import type { KeyProbe } from "./key-probe.ts";
import { ALIGNMENT, NO_RECORD, type Places } from "./places.ts";
import type { Segment, Segments } from "./segments.ts";

const HEADER = 24;
const CACHE_LINE = 64;
const TOMBSTONE = 0x80000000 | 0;
const LENGTH_MASK = 0x7fffffff;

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

  isTombstone(number: number): boolean {
    return (this.#locate(number).words[(this.#offset >> 2) + 1] as number) < 0;
  }

  /** Whether the record has an unsealed value and a key that can't be internal. */
  isPlain(number: number): boolean {
    const { bytes, words } = this.#locate(number);
    const keyStart = this.#offset + HEADER;
    const keyLength = this.#keyLength;
    return (
      (words[(this.#offset >> 2) + 1] as number) > HEADER + keyLength &&
      keyLength > 0 &&
      bytes[keyStart] !== 0 &&
      bytes[keyStart + keyLength] !== SEAL_UNIT
    );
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

  /** Decodes the record. Pass `key` if it is known, to avoid decoding it. */
  entry(number: number, key?: string): Entry {
    const { bytes, words, doubles } = this.#locate(number);
    const offset = this.#offset;
    const length = words[(offset >> 2) + 1] as number;
    const keyStart = offset + HEADER;
    const valueStart = keyStart + this.#keyLength;
    return {
      key: key ?? bytes.utf8Slice(keyStart, valueStart),
      value: length < 0 ? undefined : bytes.utf8Slice(valueStart, offset + length),
      epoch: doubles[(offset >> 3) + 2] as number,
      sequence: doubles[(offset >> 3) + 1] as number,
    };
  }

  /** The location of the value. The record must not be a tombstone. */
  valueBytes(number: number): ValueBytes {
    const { bytes, words } = this.#locate(number);
    const before = HEADER + this.#keyLength;
    const valueLength = (words[(this.#offset >> 2) + 1] as number) - before;
    return { bytes, valueStart: this.#offset + before, valueLength };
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

  /** Negative if the record's key sorts before the probe, 0 if equal, and positive otherwise. */
  compareKey(number: number, probe: KeyProbe): number {
    const { length, bytes } = probe;
    const ownLength = this.#places.keyLength(number);
    const stored = this.#segments.at(this.#places.segment(number)).bytes;
    const start = this.#places.offset(number) + HEADER;
    const shorter = ownLength < length ? ownLength : length;
    for (let at = 0; at < shorter; at++) {
      const difference = (stored[start + at] as number) - (bytes[at] as number);
      if (difference !== 0) {
        return difference;
      }
    }
    return ownLength - length;
  }

  /** Writes the first record for this number. The probe must hold its key. */
  create(number: number, probe: KeyProbe, entry: Entry): void {
    const length = HEADER + probe.length + valueLength(entry);
    this.#allocate(number, length, probe);
    this.#write(entry, length);
  }

  /**
   * Replaces the record with another entry for the same key, which the probe must hold. Returns how
   * many bytes became garbage.
   */
  replace(number: number, probe: KeyProbe, entry: Entry): number {
    const length = HEADER + probe.length + valueLength(entry);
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

  /** The size of the live or dead record at this offset. */
  sizeAt(segment: number, offset: number): number {
    return sizeAt(this.#segments.at(segment), offset);
  }

  /** Moves the record at this offset to the current segment. Returns false if it is dead. */
  moveAway(from: number, offset: number): boolean {
    const places = this.#places;
    const segment = this.#segments.at(from);
    const number = segment.words[offset >> 2] as number;
    if (places.segment(number) !== from || places.offset(number) !== offset) {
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

  #locate(number: number): Segment {
    return number === this.#number ? (this.#segment as Segment) : this.#select(number);
  }

  /** Refreshes the cached location. It must also be called after a record moves. */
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

  /** Writes the version and value into the cached record. */
  #write(entry: Entry, length: number): void {
    const { bytes, words, doubles } = this.#segment as Segment;
    const offset = this.#offset;
    doubles[(offset >> 3) + 1] = entry.sequence;
    doubles[(offset >> 3) + 2] = entry.epoch;
    const valueStart = offset + HEADER + this.#keyLength;
    const hasValue = writeValue(entry, bytes, valueStart, offset + length - valueStart);
    words[(offset >> 2) + 1] = hasValue ? length : length | TOMBSTONE;
  }
}

function valueLength(entry: Entry): number {
  if (entry instanceof PackedEntry) {
    return Math.max(0, entry.valueLength);
  }
  const { value } = entry;
  return value === undefined ? 0 : utf8Length(value);
}

/** Returns false for a tombstone. */
function writeValue(entry: Entry, to: TextBytes, at: number, length: number): boolean {
  if (entry instanceof PackedEntry) {
    entry.bytes.copy(to, at, entry.valueStart, entry.valueStart + length);
    return entry.valueLength !== NO_VALUE;
  }
  const { value } = entry;
  if (value !== undefined) {
    to.utf8Write(value, at, length);
  }
  return value !== undefined;
}

function padded(length: number): number {
  return (length + ALIGNMENT - 1) & -ALIGNMENT;
}

function sizeAt({ words }: Segment, offset: number): number {
  return padded((words[(offset >> 2) + 1] as number) & LENGTH_MASK);
}
