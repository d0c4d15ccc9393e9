/**
 * Consecutive entries as bytes, for block files. This format is stable. It is close to that of
 * the store's records, so that a segment becomes a block without being decoded.
 *
 * | bytes | content |
 * |---|---|
 * | 0–3 | the length of the key |
 * | 4–7 | the length of the entry, without its padding to a multiple of 8 |
 * | 8–23 | sequence and epoch, as doubles |
 * | 24– | the key (packed-keys.ts), then the body (body.ts) |
 */
import { writeKey } from "#base/encoding/packed-keys.ts";
import { createTextBytes, type TextBytes, textBytesIn } from "#base/encoding/utf8.ts";
import type { Entry } from "./entry.ts";
import { bodyLengthOf, PackedEntry, writeBodyOf } from "./packed-entry.ts";

const HEADER = 24;

const padded = (length: number) => 8 * Math.ceil(length / 8);

export function toBlock(entries: readonly Entry[]): Uint8Array {
  // A UTF-16 unit takes at most three bytes.
  const lengths = entries.map((it) => padded(HEADER + 3 * it.key.length + bodyLengthOf(it)));
  const block = createTextBytes(lengths.reduce((sum, length) => sum + length, 0)).fill(0);
  let at = 0;
  for (const entry of entries) {
    const keyLength = writeKey(entry.key, block, at + HEADER);
    const end = writeBodyOf(entry, block, at + HEADER + keyLength);
    block.writeUInt32LE(keyLength, at);
    block.writeUInt32LE(end - at, at + 4);
    block.writeDoubleLE(entry.sequence, at + 8);
    block.writeDoubleLE(entry.epoch, at + 16);
    at = padded(end);
  }
  return block.subarray(0, at);
}

/**
 * Yields the entries of a block. It validates nothing, so the block must have passed its checksum.
 */
export function* entriesIn({ buffer, byteOffset, length }: Uint8Array): Generator<Entry> {
  const bytes = textBytesIn(buffer, byteOffset + length).subarray(byteOffset) as TextBytes;
  for (let at = 0; at < length;) {
    const keyStart = at + HEADER;
    const keyLength = bytes.readUInt32LE(at);
    const bodyEnd = at + bytes.readUInt32LE(at + 4);
    const packed = { bytes, keyStart, keyLength, bodyStart: keyStart + keyLength, bodyEnd };
    yield new PackedEntry(packed, bytes.readDoubleLE(at + 16), bytes.readDoubleLE(at + 8));
    at = padded(bodyEnd);
  }
}
