/** Content that can be read at any offset, and in any order, without being held in memory. */
import { closeSync, fstatSync, readSync } from "node:fs";
import { appendTemporary } from "../io/temporary-files.ts";

/** Byte offsets. `end` is exclusive. */
export interface Range {
  readonly start: number;
  readonly end: number;
}

/** The range excludes the line break. `next` is the start of the following line. */
export interface Line extends Range {
  readonly next: number;
}

const CHUNK_BYTES = 256 * 1024;
/** Content up to this size needs no temporary file, so it works on a read-only file system too. */
const IN_MEMORY_BYTES_MAX = 8 * 1024 * 1024;
/**
 * How much is read between two full garbage collections. Left alone, the runtime lets garbage grow
 * to several times what its last collection happened to find alive, which varies by tens of MiB.
 */
const COLLECT_EVERY_BYTES = 16 * 1024 * 1024;

export class ByteFile implements Disposable {
  readonly size: number;
  #fd: number | undefined;
  /** The bytes that were read last, or all of them if there is no file. */
  #window: Buffer = Buffer.alloc(0);
  #windowStart = 0;
  #uncollectedBytes = 0;

  /** Takes over a file descriptor, which `dispose` closes. */
  constructor(content: number | Buffer) {
    if (typeof content === "number") this.#fd = content;
    else this.#window = content;
    this.size = typeof content === "number" ? fstatSync(content).size : content.length;
  }

  /** Saves a stream in a private temporary file, which disappears with the process. */
  static async from(stream: AsyncIterable<Uint8Array> | Iterable<Uint8Array>): Promise<ByteFile> {
    const held: Uint8Array[] = [];
    let size = 0;
    let fd: number | undefined;
    for await (const bytes of stream) {
      held.push(bytes);
      size += bytes.length;
      if (size <= IN_MEMORY_BYTES_MAX) continue;
      for (const each of held.splice(0)) fd = appendTemporary(fd, each);
    }
    return new ByteFile(fd ?? Buffer.concat(held));
  }

  /** A file descriptor with the content, which stays open until `dispose`. */
  descriptor(): number {
    this.#fd ??= appendTemporary(undefined, this.#window);
    return this.#fd;
  }

  /** Returns fewer bytes at the end of the file. */
  bytes(start: number, end: number): Buffer {
    const from = this.#load(start, end);
    return this.#window.subarray(from, from + end - start);
  }

  lastByte(): number | undefined {
    return this.bytes(Math.max(0, this.size - 1), this.size)[0];
  }

  /** Decodes UTF-8. */
  text({ start, end }: Range): string {
    const from = this.#load(start, end);
    return this.#window.toString("utf8", from, from + end - start);
  }

  /** No chunk ends within a UTF-8 character, or between CR and LF. */
  *chunks({ start = 0, end = this.size } = {}): Generator<Buffer> {
    for (let at = start; at < end;) {
      const bytes = this.bytes(at, Math.min(end, at + CHUNK_BYTES + 3));
      if (bytes.length === 0) return;
      let length = CHUNK_BYTES;
      while (length < bytes.length && isContinuation(bytes, length)) length += 1;
      yield bytes.subarray(0, length);
      at += length;
    }
  }

  /** LF, CRLF and CR each end a line. */
  *lines(from = 0): Generator<Line> {
    let [start, at] = [from, from];
    for (const bytes of this.chunks({ start: from })) {
      for (const { index, 0: lineBreak } of bytes.toString("latin1").matchAll(/\r\n?|\n/g)) {
        const next = at + index + lineBreak.length;
        yield { start, end: at + index, next };
        start = next;
      }
      at += bytes.length;
    }
    if (start < at) yield { start, end: at, next: at };
  }

  /** The number of the line that contains an offset, from 1. It reads the file up to there. */
  lineAt(offset: number): number {
    let number = 1;
    for (const { end, next } of this.lines()) {
      if (offset < next || end === next) break;
      number += 1;
    }
    return number;
  }

  [Symbol.dispose](): void {
    if (this.#fd !== undefined) closeSync(this.#fd);
    this.#fd = undefined;
  }

  /** Moves the window over a range if necessary, and returns the index of `start` in it. */
  #load(start: number, end: number): number {
    const windowEnd = this.#windowStart + this.#window.length;
    const isLoaded = start >= this.#windowStart && Math.min(end, this.size) <= windowEnd;
    if (!isLoaded && this.#fd !== undefined) {
      const buffer = Buffer.allocUnsafe(Math.max(end - start, CHUNK_BYTES));
      this.#window = buffer.subarray(0, readSync(this.#fd, buffer, 0, buffer.length, start));
      this.#windowStart = start;
      this.#collectAfter(this.#window.length);
    }
    return start - this.#windowStart;
  }

  #collectAfter(bytes: number): void {
    this.#uncollectedBytes += bytes;
    if (this.#uncollectedBytes < COLLECT_EVERY_BYTES) return;
    this.#uncollectedBytes = 0;
    Bun.gc(true);
  }
}

function isContinuation(bytes: Buffer, index: number): boolean {
  const byte = bytes.readUInt8(index);
  return (byte & 0xc0) === 0x80 || (byte === 0x0a && bytes[index - 1] === 0x0d);
}
