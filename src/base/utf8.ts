/**
 * Texts as UTF-8 bytes in large arrays. A string costs an object that the garbage collector visits,
 * and one that was cut out of a request may keep the whole request alive; bytes do neither. Texts
 * must be well-formed Unicode, or a lone surrogate comes back as U+FFFD.
 */

import { isUtf8 } from "node:buffer";

/** Bytes that texts are written into and read from. */
export interface TextBytes extends Buffer {
  /** Twice as fast as `write`, which first asks which encoding is meant. */
  utf8Write(text: string, at: number, length: number): number;
  latin1Slice(start: number, end: number): string;
  utf8Slice(start: number, end: number): string;
}

/** The memory is not cleared: it holds what was there before. */
export function createTextBytes(size: number): TextBytes {
  return Buffer.allocUnsafeSlow(size) as TextBytes;
}

/** How many bytes the text takes. */
export function utf8Length(text: string): number {
  return Buffer.byteLength(text);
}

/** Up to so many bytes are looked at here: a call of the runtime needs a view of them. */
const LOOKED_AT_BYTES = 512;
const HIGH_BITS = 0x80808080 | 0;

/** Whether the bytes from `start` up to, but without, `end` are well-formed UTF-8. */
export function isUtf8Between(bytes: Buffer, start: number, end: number): boolean {
  if (end - start > LOOKED_AT_BYTES) {
    return isUtf8(bytes.subarray(start, end));
  }
  let bits = 0;
  let at = start;
  for (; at + 4 <= end; at += 4) {
    bits |= bytes.readInt32LE(at);
  }
  for (; at < end; at++) {
    bits |= bytes[at] as number;
  }
  return (bits & HIGH_BITS) === 0 || isUtf8(bytes.subarray(start, end));
}
