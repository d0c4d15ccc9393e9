/**
 * An entry whose key and value are still bytes in a received message. Most received entries are
 * copied into a replica's byte store and never read as strings, and decoding two strings each would
 * dominate their cost. The getters decode on every access.
 *
 * A packed entry keeps its whole message alive, so call `unpacked` before holding one for long.
 */
import type { TextBytes } from "../base/utf8.ts";
import type { Entry } from "./entry.ts";

/** The value length of a tombstone. */
export const NO_VALUE = -1;

/** The location of a key and a value in a buffer. Both are well-formed UTF-8. */
export interface PackedTexts {
  readonly bytes: TextBytes;
  readonly keyStart: number;
  readonly keyLength: number;
  readonly valueStart: number;
  /** NO_VALUE for a tombstone. */
  readonly valueLength: number;
}

/** A value's JSON bytes inside the store. They are valid only until the next write. */
export type ValueBytes = Pick<PackedTexts, "bytes" | "valueStart" | "valueLength">;

export class PackedEntry implements Entry, PackedTexts {
  // `declare` avoids initializing each field to undefined before the constructor sets it.
  declare readonly epoch: number;
  declare readonly sequence: number;
  declare readonly bytes: TextBytes;
  declare readonly keyStart: number;
  declare readonly keyLength: number;
  declare readonly valueStart: number;
  declare readonly valueLength: number;

  constructor(texts: PackedTexts, epoch: number, sequence: number) {
    this.epoch = epoch;
    this.sequence = sequence;
    this.bytes = texts.bytes;
    this.keyStart = texts.keyStart;
    this.keyLength = texts.keyLength;
    this.valueStart = texts.valueStart;
    this.valueLength = texts.valueLength;
  }

  get key(): string {
    return this.bytes.utf8Slice(this.keyStart, this.keyStart + this.keyLength);
  }

  get value(): string | undefined {
    const { valueStart, valueLength } = this;
    return valueLength === NO_VALUE
      ? undefined
      : this.bytes.utf8Slice(valueStart, valueStart + valueLength);
  }
}

/** Returns the entry with its key and value decoded to strings. */
export function unpacked(entry: Entry): Entry {
  if (!(entry instanceof PackedEntry)) {
    return entry;
  }
  const { key, value, epoch, sequence } = entry;
  return { key, value, epoch, sequence };
}

/** The approximate size of the key and value in bytes, without decoding them. */
export function textSizeOf(entry: Entry): number {
  return entry instanceof PackedEntry
    ? entry.keyLength + Math.max(0, entry.valueLength)
    : entry.key.length + (entry.value?.length ?? 0);
}
