/** The reads of a socket that are not decoded yet. Each is freed when nothing needs it any more. */

import { ReceivedBuffer, type ReceivedBytes } from "#base/encoding/received-bytes.ts";
import type { TextBytes } from "#base/encoding/utf8.ts";

export class RawInput {
  /** How many bytes are left. */
  length = 0;
  readonly #buffers: ReceivedBuffer[] = [];
  /** How much of the first buffer has been taken. */
  #at = 0;

  /** Takes over the bytes, which nothing else may use afterward. */
  push(bytes: TextBytes): void {
    this.#buffers.push(new ReceivedBuffer(bytes));
    this.length += bytes.length;
  }

  /** Takes up to this many bytes as a byte string. There must be some left. */
  decode(bytesMax: number): string {
    const { bytes } = this.#buffers[0] as ReceivedBuffer;
    const text = bytes.latin1Slice(this.#at, Math.min(bytes.length, this.#at + bytesMax));
    this.#advance(text.length);
    return text;
  }

  /** Puts back the last bytes that were taken. Returns false if their buffer is gone. */
  rewind(bytes: number): boolean {
    if (bytes > this.#at) return false;
    this.#at -= bytes;
    this.length += bytes;
    return true;
  }

  /** Adds bytes to the value, without copying them, until it has this length or none are left. */
  fill(value: ReceivedBytes, length: number): void {
    while (this.length > 0 && value.length < length) {
      const buffer = this.#buffers[0] as ReceivedBuffer;
      const count = Math.min(buffer.bytes.length - this.#at, length - value.length);
      value.addSlice(buffer, this.#at, this.#at + count);
      this.#advance(count);
    }
  }

  clear(): void {
    for (const buffer of this.#buffers.splice(0)) buffer.release();
    this.length = this.#at = 0;
  }

  #advance(bytes: number): void {
    this.length -= bytes;
    this.#at += bytes;
    if (this.#at < (this.#buffers[0] as ReceivedBuffer).bytes.length) return;
    this.#buffers.shift()?.release();
    this.#at = 0;
  }
}
