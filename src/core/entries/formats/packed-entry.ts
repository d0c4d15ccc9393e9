/**
 * An entry whose key and body are still bytes in a received message. Most received entries are
 * copied into a replica's store and never read as strings, and decoding two strings each would
 * dominate their cost. The getters decode on every access.
 *
 * A packed entry keeps its whole message alive, so call `unpacked` before holding one for long.
 */

import { readKey } from "#base/encoding/packed-keys.ts";
import type { TextBytes } from "#base/encoding/utf8.ts";
import {
  type BodyBytes,
  bodyLength,
  bodyLengthMax,
  clientVersionAt,
  entryOfBody,
  expiryAt,
  isWholeValueAt,
  storedValueIn,
  TOMBSTONE_TYPE,
  typeAt,
  writeBody,
} from "./body.ts";
import { type Entry, ReceivedEntry, toEntry, type Write } from "./entry.ts";
import { hasMetadata, type ValueType } from "./value.ts";
import type { Version } from "./version.ts";

/** Where an entry's key (well-formed UTF-8) and its validated body are in a buffer. */
export interface PackedBytes extends BodyBytes {
  readonly keyStart: number;
  readonly keyLength: number;
}

export class PackedEntry implements Entry, PackedBytes {
  // `declare` avoids initializing each field to undefined before the constructor sets it.
  declare readonly epoch: number;
  declare readonly sequence: number;
  declare readonly bytes: TextBytes;
  declare readonly keyStart: number;
  declare readonly keyLength: number;
  declare readonly bodyStart: number;
  declare readonly bodyEnd: number;

  constructor(packed: PackedBytes, epoch: number, sequence: number) {
    this.epoch = epoch;
    this.sequence = sequence;
    this.bytes = packed.bytes;
    this.keyStart = packed.keyStart;
    this.keyLength = packed.keyLength;
    this.bodyStart = packed.bodyStart;
    this.bodyEnd = packed.bodyEnd;
  }

  get key(): string {
    return readKey(this.bytes, this.keyStart, this.keyStart + this.keyLength);
  }

  get value(): string | undefined {
    return storedValueIn(this);
  }

  get type(): ValueType | undefined {
    return typeAt(this.bytes, this.bodyStart);
  }

  get expiresAtMs(): number | undefined {
    return expiryAt(this.bytes, this.bodyStart);
  }

  get clientVersion(): Version | undefined {
    return clientVersionAt(this.bytes, this.bodyStart);
  }
}

/** Returns the entry in a form that refers to no message or request. */
export function unpacked(entry: Entry): Entry {
  if (entry instanceof ReceivedEntry) {
    return toEntry({ ...entry.write, value: entry.value }, entry.epoch, entry.sequence);
  }
  return entry instanceof PackedEntry ? entryOfBody(entry, entry.key, entry) : entry;
}

/** Whether the entry is a delete. A packed entry is not decoded for this. */
export function isTombstone(entry: Entry): boolean {
  return entry instanceof PackedEntry
    ? entry.bytes[entry.bodyStart] === TOMBSTONE_TYPE
    : writeOf(entry).value === undefined;
}

/** Whether the entry is neither a delete nor metadata. A packed entry is not decoded for this. */
export function isWholeValue(entry: Entry): boolean {
  return entry instanceof PackedEntry
    ? isWholeValueAt(entry.bytes, entry.bodyStart)
    : writeOf(entry).value !== undefined && !hasMetadata(entry.type);
}

/** The approximate size of the key and value in bytes, without decoding them. */
export function entrySizeOf(entry: Entry): number {
  return entry instanceof PackedEntry
    ? entry.keyLength + entry.bodyEnd - entry.bodyStart
    : entry.key.length + (writeOf(entry).value?.length ?? 0);
}

/**
 * Like `entrySizeOf`, plus a fixed overhead, so that a size budget also limits the number of tiny
 * entries in a page or step.
 */
export function weightOf(entry: Entry): number {
  return entrySizeOf(entry) + 24;
}

/** Like `bodyLength`, without decoding a packed entry. */
export function bodyLengthOf(entry: Entry): number {
  return entry instanceof PackedEntry
    ? entry.bodyEnd - entry.bodyStart
    : bodyLength(writeOf(entry));
}

/** Like `bodyLengthMax`, without decoding a packed entry. */
export function bodyLengthMaxOf(entry: Entry): number {
  return entry instanceof PackedEntry
    ? entry.bodyEnd - entry.bodyStart
    : bodyLengthMax(writeOf(entry));
}

/** Like `writeBody`, without decoding a packed entry. */
export function writeBodyOf(entry: Entry, to: TextBytes, start: number): number {
  return entry instanceof PackedEntry
    ? start + entry.bytes.copy(to, start, entry.bodyStart, entry.bodyEnd)
    : writeBody(writeOf(entry), to, start);
}

function writeOf(entry: Entry): Write {
  return entry instanceof ReceivedEntry ? entry.write : entry;
}
