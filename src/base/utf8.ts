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

/** Up to so many bytes are handled one by one: a call of the runtime costs as much as fifty. */
const FEW_BYTES = 64;
/** The same where that call needs a view of the bytes, which is garbage afterwards. */
const LOOKED_AT_BYTES = 192;

/** Whether the bytes from `start` up to, but without, `end` are well-formed UTF-8. */
export function isUtf8Between(bytes: Uint8Array, start: number, end: number): boolean {
  if (end - start > LOOKED_AT_BYTES) {
    return isUtf8(bytes.subarray(start, end));
  }
  let bits = 0;
  for (let at = start; at < end; at++) {
    bits |= bytes[at] as number;
  }
  return bits <= 0x7f || isUtf8(bytes.subarray(start, end));
}

/** Copies `length` bytes, few or many. */
export function copyBytes(
  from: { readonly bytes: TextBytes; readonly start: number; readonly length: number },
  to: TextBytes,
  at: number,
): void {
  const { bytes, start, length } = from;
  if (length > FEW_BYTES) {
    bytes.copy(to, at, start, start + length);
    return;
  }
  for (let step = 0; step < length; step++) {
    to[at + step] = bytes[start + step] as number;
  }
}
