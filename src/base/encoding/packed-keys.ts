/**
 * Encodes keys in records, frames and files. The encoding is UTF-8, except for an *escape*, which
 * stands for a byte that is not valid UTF-8 (binary-keys.ts). An escape is written as the byte
 * 0xff, which UTF-8 never uses, followed by the escape's number. So the bytes sort like the keys.
 */
import { FIRST_ESCAPE, isEscape } from "./binary-keys.ts";
import { createTextBytes, isUtf8Between, type TextBytes } from "./utf8.ts";

const TAG = 0xff;

/**
 * Encodes the key at `start`, and returns the number of bytes written. The buffer must have room
 * for the key's `utf8Length`.
 */
export function writeKey(key: string, to: TextBytes, start: number): number {
  const written = to.utf8Write(key, start, to.length - start);
  return written === key.length || key.isWellFormed() ? written : writeEscaped(key, to, start);
}

function writeEscaped(key: string, to: TextBytes, start: number): number {
  let at = start;
  for (const character of key) {
    const code = character.charCodeAt(0);
    if (isEscape(code)) at = to.writeUInt16BE((TAG << 8) | (code - FIRST_ESCAPE), at);
    else if (code < 0x80) to[at++] = code;
    else at += to.utf8Write(character, at, to.length - at);
  }
  return at - start;
}

export function packKey(key: string): Uint8Array {
  const bytes = createTextBytes(3 * key.length);
  return bytes.subarray(0, writeKey(key, bytes, 0));
}

export function readKey(bytes: TextBytes, start: number, end: number): string {
  const text = bytes.utf8Slice(start, end);
  // TAG is invalid UTF-8 and decodes to U+FFFD, so only a text with that character can have
  // escapes.
  return text.includes("\ufffd") ? readEscaped(bytes, start, end) : text;
}

function readEscaped(bytes: TextBytes, start: number, end: number): string {
  const parts: string[] = [];
  let from = start;
  for (let at = start; at + 1 < end; at++) {
    if (bytes[at] !== TAG) continue;
    if (at > from) parts.push(bytes.utf8Slice(from, at));
    parts.push(String.fromCharCode(FIRST_ESCAPE + (bytes[++at] as number)));
    from = at + 1;
  }
  return parts.join("") + bytes.utf8Slice(from, end);
}

/** Returns the length of the string that `readKey` would return. */
export function unitsOfKey(bytes: Uint8Array, start: number, end: number): number {
  let units = 0;
  for (let at = start; at < end; at++) {
    const byte = bytes[at] as number;
    if (byte === TAG) at += 1;
    // The first of four bytes starts a surrogate pair, and 10xxxxxx continues a character.
    else if (byte >= 0xf0) units += 1;
    if (byte >> 6 !== 0b10) units += 1;
  }
  return units;
}

/** Whether these bytes are a valid encoded key, as `writeKey` produces. */
export function isPackedKey(bytes: TextBytes, start: number, end: number): boolean {
  if (isUtf8Between(bytes, start, end)) return true;
  let from = start;
  for (let at = start; at + 1 < end; at++) {
    if (bytes[at] !== TAG) continue;
    if (!isUtf8Between(bytes, from, at)) return false;
    from = ++at + 1;
  }
  return isUtf8Between(bytes, from, end);
}
