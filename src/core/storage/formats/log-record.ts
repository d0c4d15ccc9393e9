/**
 * Encodes one commit as a log record: the entries it puts, the keys it removes and the group
 * records it stores. All changes are absolute (this group, key and value), so replay is idempotent.
 *
 *   crc32 of the rest · record length · salt · span · number · changes · unsynced · padding
 *
 * The salt identifies the log, and the span its part of the log. Record numbers are consecutive.
 * `unsynced` counts the records right before this one that were not known to be durable when it was
 * written. A count of zero is left out.
 *
 * A change is its group, eight unused bytes, its removed keys, its entries and its group record.
 * An entry is its key, its body, its epoch and its sequence.
 */
import { crc32 } from "node:zlib";
import { ByteReader } from "#base/encoding/codec.ts";
import { readKey, writeKey } from "#base/encoding/packed-keys.ts";
import type { TextBytes } from "#base/encoding/utf8.ts";
import { madeProgress } from "#base/work/progress.ts";
import type { Entry } from "../../entries/formats/entry.ts";
import { bodyLengthMaxOf, PackedEntry, writeBodyOf } from "../../entries/formats/packed-entry.ts";
import { allocateAligned, BLOCK_BYTES } from "../disk/direct-file.ts";
import { DamagedRow } from "../disk/disk-error.ts";

/** What a commit changes in one group's live state. The fields apply in this order. */
export interface LoggedChange {
  readonly group: number;
  readonly forgotten: readonly string[];
  readonly entries: readonly Entry[];
  /** The group's record as JSON, if it has changed. */
  readonly record: string | undefined;
}

/** Identifies one span of one log. Both numbers range from 0 to 2^32 − 1. */
export interface SpanId {
  readonly salt: number;
  readonly span: number;
}

/** The start of the part of the log that is not yet checkpointed. */
export interface LogStart extends SpanId {
  /** The number of its first record. */
  readonly number: number;
}

/** The unit of the page cache. */
export const PAGE_BYTES = 4_096;

const HEADER_BYTES = 24;
/** The length that encodes an absent string. */
const NONE = 0xffffffff;
/** A flag in each record's number of changes. The records of earlier formats lack it. */
const HAS_BODIES = 2 ** 31;
const FIRST_BYTES = 64 * 1024;
/** A buffer that a huge commit has grown beyond this size is released afterward. */
const KEPT_BYTES_MAX = 4 * 1024 * 1024;

/** Encodes records into one reused buffer. */
export class RecordWriter {
  #buffer = allocateAligned(FIRST_BYTES);
  #length = HEADER_BYTES;

  /** Returns a record for `finishRecord`, which is valid until the next call. */
  write(changes: readonly LoggedChange[], salt: number, number: number, unsynced = 0): Buffer {
    if (this.#buffer.length > KEPT_BYTES_MAX) this.#buffer = allocateAligned(FIRST_BYTES);
    this.#length = HEADER_BYTES;
    this.#uint32(changes.length + HAS_BODIES);
    for (const change of changes) this.#change(change);
    if (unsynced > 0) this.#uint32(unsynced);
    this.#reserve(BLOCK_BYTES + PAGE_BYTES);
    const length = Math.ceil(this.#length / BLOCK_BYTES) * BLOCK_BYTES;
    const buffer = this.#buffer;
    buffer.fill(0, this.#length, length);
    buffer.writeUInt32LE(length, 4);
    buffer.writeUInt32LE(salt, 8);
    buffer.writeDoubleLE(number, 16);
    return buffer.subarray(0, length);
  }

  /** Returns the last record, followed by zeros that fill less than a page. */
  withZeros({ length }: Buffer, zeros: number): Buffer {
    return this.#buffer.fill(0, length, length + zeros).subarray(0, length + zeros);
  }

  #change({ group, forgotten, entries, record }: LoggedChange): void {
    this.#double(group);
    this.#double(0);
    this.#uint32(forgotten.length);
    for (const key of forgotten) this.#text(key);
    this.#uint32(entries.length);
    for (const entry of entries) {
      madeProgress();
      this.#key(entry);
      this.#body(entry);
      this.#double(entry.epoch);
      this.#double(entry.sequence);
    }
    this.#text(record);
  }

  #key(entry: Entry): void {
    if (!(entry instanceof PackedEntry)) {
      this.#text(entry.key);
      return;
    }
    const { bytes, keyStart, keyLength } = entry;
    this.#uint32(keyLength);
    this.#reserve(keyLength);
    this.#length += bytes.copy(this.#buffer, this.#length, keyStart, keyStart + keyLength);
  }

  #body(entry: Entry): void {
    this.#reserve(4 + bodyLengthMaxOf(entry));
    const start = this.#length + 4;
    const end = writeBodyOf(entry, this.#buffer as TextBytes, start);
    this.#buffer.writeUInt32LE(end - start, this.#length);
    this.#length = end;
  }

  /** Writes a key or any other text. The encoding of keys leaves ordinary text as UTF-8. */
  #text(text: string | undefined): void {
    if (text === undefined) {
      this.#uint32(NONE);
      return;
    }
    // A UTF-16 unit takes at most three bytes.
    this.#reserve(4 + 3 * text.length);
    const written = writeKey(text, this.#buffer as TextBytes, this.#length + 4);
    this.#buffer.writeUInt32LE(written, this.#length);
    this.#length += 4 + written;
  }

  #uint32(value: number): void {
    this.#reserve(4);
    this.#length = this.#buffer.writeUInt32LE(value, this.#length);
  }

  #double(value: number): void {
    this.#reserve(8);
    this.#length = this.#buffer.writeDoubleLE(value, this.#length);
  }

  #reserve(bytes: number): void {
    const needed = this.#length + bytes;
    if (needed <= this.#buffer.length) return;
    const larger = allocateAligned(Math.max(needed, 2 * this.#buffer.length));
    this.#buffer.copy(larger, 0, 0, this.#length);
    this.#buffer = larger;
  }
}

/** Fills in the span, which depends on the record's length, and the checksum. */
export function finishRecord(record: Buffer, span: number): void {
  record.writeUInt32LE(span, 12);
  record.writeUInt32LE(crc32(record.subarray(4)), 0);
}

/** Reads the salt and span at this offset, unverified. Undefined if no header fits there. */
export function spanIdAt(bytes: Buffer, at: number): SpanId | undefined {
  if (at + HEADER_BYTES > bytes.length) return undefined;
  return { salt: bytes.readUInt32LE(at + 8), span: bytes.readUInt32LE(at + 12) };
}

/** Returns the number and end of the record at this offset, if it is intact and in this span. */
export function findLogRecord(
  bytes: Buffer,
  at: number,
  { salt, span }: SpanId,
): { readonly number: number; readonly end: number } | undefined {
  const found = spanIdAt(bytes, at);
  if (found?.salt !== salt || found.span !== span) return undefined;
  const end = at + recordLengthAt(bytes, at);
  if (end < at + HEADER_BYTES || end > bytes.length) return undefined;
  if (crc32(bytes.subarray(at + 4, end)) !== bytes.readUInt32LE(at)) return undefined;
  return { number: bytes.readDoubleLE(at + 16), end };
}

/** The length in the header at this offset, unverified. */
export function recordLengthAt(bytes: Buffer, at: number): number {
  return bytes.readUInt32LE(at + 4);
}

/** Whether the expected record was written at this offset, even if a header field is damaged. */
export function resemblesRecord(bytes: Buffer, at: number, expected: LogStart): boolean {
  const found = spanIdAt(bytes, at);
  if (found === undefined) return false;
  const isInSpan = found.salt === expected.salt && found.span === expected.span;
  return isInSpan || bytes.readDoubleLE(at + 16) === expected.number;
}

export interface LogRecord {
  readonly changes: LoggedChange[];
  readonly unsynced: number;
}

export type ReadEntry = (from: ByteReader) => Entry;

/**
 * Decodes a record that `findLogRecord` has verified. A migration passes `readOldEntry`, for the
 * entries of a record in an earlier format.
 */
export function readRecord(bytes: Buffer, at: number, readOldEntry?: ReadEntry): LogRecord {
  const from = new ByteReader(bytes);
  from.skip(at + HEADER_BYTES);
  const count = from.uint32();
  const read = count >= HAS_BODIES ? readEntry : readOldEntry;
  if (read === undefined) throw new DamagedRow("the log");
  const changes = Array.from({ length: count % HAS_BODIES }, () => {
    const group = from.number();
    from.skip(8);
    const forgotten = Array.from({ length: from.uint32() }, () => readText(from) ?? "");
    const entries = Array.from({ length: from.uint32() }, () => read(from));
    return { group, forgotten, entries, record: readText(from) };
  });
  const hasCount = from.skip(0) + 4 <= at + recordLengthAt(bytes, at);
  return { changes, unsynced: hasCount ? from.uint32() : 0 };
}

function readEntry(from: ByteReader): Entry {
  const keyLength = from.uint32();
  const keyStart = from.skip(keyLength);
  const length = from.uint32();
  const bodyStart = from.skip(length);
  const packed = { bytes: from.bytes, keyStart, keyLength, bodyStart, bodyEnd: bodyStart + length };
  return new PackedEntry(packed, from.number(), from.number());
}

export function readText(from: ByteReader): string | undefined {
  const length = from.uint32();
  if (length === NONE) return undefined;
  const start = from.skip(length);
  return readKey(from.bytes, start, start + length);
}
