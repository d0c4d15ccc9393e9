/**
 * A large value that is still in the buffers in which a socket delivered it, so that it is copied
 * only to where it is stored or sent.
 *
 * A buffer is freed when its last reader is done. The allocator then reuses memory that is mapped
 * and cached, whereas waiting for the garbage collector would double the cost of the write. A
 * reader that never reports its end only leaves the buffer to the collector.
 */

import { invariant } from "../invariant.ts";
import type { TextBytes } from "./utf8.ts";

/** A value above this size is not decoded. For a smaller one, that would save nothing. */
export const UNDECODED_ABOVE = 16_384;

/** Bytes, either as a string with one Latin-1 character for each, or as they were received. */
export type StringOrBytes = string | ReceivedBytes;

/** One read from a socket. Its creator is its first reader. */
export class ReceivedBuffer {
  readonly bytes: TextBytes;
  #readers = 1;

  /** Takes over the bytes, which nothing else may use afterward. */
  constructor(bytes: TextBytes) {
    this.bytes = bytes;
  }

  retain(): void {
    this.#readers += 1;
  }

  release(): void {
    if (--this.#readers > 0) return;
    const { buffer, length } = this.bytes;
    // A part of a larger buffer, such as a pool, is not ours to free.
    if (buffer instanceof ArrayBuffer && buffer.byteLength === length) buffer.transfer(0);
  }
}

interface Slice {
  readonly buffer: ReceivedBuffer;
  readonly start: number;
  readonly end: number;
}

/** A value in one or more ReceivedBuffers. Its creator is its first reader. */
export class ReceivedBytes {
  #length = 0;
  #readers = 1;
  /** A string is a part that was decoded with the input around it. */
  #parts: (Slice | string)[] = [];
  #text: string | undefined;

  /** A part of a buffer that no longer changes. It is left to the garbage collector. */
  static within(bytes: TextBytes, start: number, end: number): ReceivedBytes {
    const received = new ReceivedBytes();
    received.addSlice(new ReceivedBuffer(bytes), start, end);
    return received;
  }

  get length(): number {
    return this.#length;
  }

  addText(text: string): void {
    const parts = this.#held;
    const last = parts.at(-1);
    // Join the pieces of a slow sender, so that each does not cost a call in every copy.
    if (typeof last === "string") parts[parts.length - 1] = last + text;
    else parts.push(text);
    this.#length += text.length;
  }

  addSlice(buffer: ReceivedBuffer, start: number, end: number): void {
    buffer.retain();
    this.#held.push({ buffer, start, end });
    this.#length += end - start;
  }

  /** Copies the bytes into a buffer that has room for them, and returns where they end. */
  writeTo(to: TextBytes, start: number): number {
    let at = start;
    for (const part of this.#held) {
      at +=
        typeof part === "string"
          ? to.latin1Write(part, at, part.length)
          : part.buffer.bytes.copy(to, at, part.start, part.end);
    }
    return at;
  }

  /** Decodes the first bytes. */
  head(length: number): string {
    let text = "";
    for (const part of this.#held) {
      const left = length - text.length;
      if (left <= 0) break;
      text +=
        typeof part === "string"
          ? part.slice(0, left)
          : part.buffer.bytes.latin1Slice(part.start, Math.min(part.end, part.start + left));
    }
    return text;
  }

  /** A copy as a byte string, which stays valid after `release`. */
  toString(): string {
    this.#text ??= this.head(this.#length);
    return this.#text;
  }

  retain(): void {
    invariant(this.#readers > 0, "received bytes get no reader after their last");
    this.#readers += 1;
  }

  /** Ends one reader's use of the bytes. After the last, only `length` may be read. */
  release(): void {
    const parts = this.#held;
    if (--this.#readers > 0) return;
    for (const part of parts) if (typeof part !== "string") part.buffer.release();
    this.#parts = [];
    this.#text = undefined;
  }

  get #held(): (Slice | string)[] {
    invariant(this.#readers > 0, "received bytes are not used after their last reader");
    return this.#parts;
  }
}
