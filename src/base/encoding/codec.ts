/** Encodes values in a frame. Each codec writes and reads one type of value. */

import { madeProgress } from "../work/progress.ts";
import { isPackedKey, readKey, writeKey } from "./packed-keys.ts";
import { isUtf8Between, type TextBytes } from "./utf8.ts";

export interface Codec<T> {
  write(to: ByteWriter, value: T): void;
  /** Throws FrameError if the bytes are not a valid value. */
  read(from: ByteReader): T;
}

export const FLAG: Codec<boolean> = {
  write: (to, value) => to.flag(value),
  read: (from) => from.flag(),
};

/** An integer from 0 to 2^32 − 1. */
export const UINT32: Codec<number> = {
  write: (to, value) => to.uint32(value),
  read: (from) => from.uint32(),
};

/** An integer from 0 to 2^53 − 1. */
export const COUNT: Codec<number> = {
  write: (to, value) => to.count(value),
  read: (from) => from.count(),
};

/** An epoch: a non-negative number that may have a fraction (see entries/formats/epoch.ts). */
export const EPOCH: Codec<number> = {
  write: (to, value) => to.epoch(value),
  read: (from) => from.epoch(),
};

/** A name, address or reason. Its length is limited because it may be logged. */
export const NAME: Codec<string> = {
  write: (to, value) => to.text(value),
  read: (from) => from.name(),
};

/** Any finite number. */
export const NUMBER: Codec<number> = {
  write: (to, value) => to.count(value),
  read: (from) => from.number(),
};

export const PACKED_KEY: Codec<string> = {
  write: (to, key) => to.key(key),
  read: (from) => from.key(),
};

export const TEXT: Codec<string> = {
  write: (to, value) => to.text(value),
  read: (from) => from.text(),
};

/** Bytes, as a string with one Latin-1 character for each. */
export const BYTE_STRING: Codec<string> = {
  write: (to, value) => to.byteString(value),
  read: (from) => from.byteString(),
};

/** Bytes that are not interpreted. They are read as a view of the frame, without a copy. */
export const BYTES: Codec<Uint8Array> = {
  write(to, value) {
    const start = to.open(value.length);
    to.bytes.set(value, start);
    to.close(start + value.length);
  },
  read(from) {
    const length = from.uint32();
    const start = from.skip(length);
    return from.bytes.subarray(start, start + length);
  },
};

/**
 * A codec for one of up to 256 values. A value's position in the list is its byte on the wire, so
 * only append.
 */
export function oneOf<const T>(values: readonly T[]): Codec<T> {
  return {
    write: (to, value) => to.byte(values.indexOf(value)),
    read(from) {
      const index = from.byte();
      if (index >= values.length) {
        throw new FrameError("a choice is unknown");
      }
      return values[index] as T;
    },
  };
}

/** An object whose fields are encoded in the order in which they are listed. */
export function fields<T extends object>(
  codecs: { readonly [Name in keyof T]-?: Codec<T[Name]> },
): Codec<T> {
  const known = Object.entries(codecs) as [keyof T, Codec<T[keyof T]>][];
  return {
    write(to, value) {
      for (const [name, codec] of known) {
        codec.write(to, value[name]);
      }
    },
    read(from) {
      const value = {} as T;
      for (const [name, codec] of known) {
        value[name] = codec.read(from);
      }
      return value;
    },
  };
}

/** A value that is the same in every frame of its kind, and so takes no bytes. */
export function constant<const T>(value: T): Codec<T> {
  return { write() {}, read: () => value };
}

export function optional<T>(codec: Codec<T>): Codec<T | undefined> {
  return {
    write(to, value) {
      to.flag(value !== undefined);
      if (value !== undefined) {
        madeProgress();
        codec.write(to, value);
      }
    },
    read: (from) => (from.flag() ? codec.read(from) : undefined),
  };
}

/** Wraps a codec so that `read` throws FrameError, with the message `why`, for an invalid value. */
export function checked<T>(codec: Codec<T>, isValid: (value: T) => boolean, why: string): Codec<T> {
  return {
    write: codec.write,
    read(from) {
      const value = codec.read(from);
      if (!isValid(value)) {
        throw new FrameError(why);
      }
      return value;
    },
  };
}

/** A list with a length prefix. A length that the remaining bytes cannot hold is rejected. */
export function listCodec<T>(codec: Codec<T>, bytesEach: number): Codec<readonly T[]> {
  return {
    write(to, values) {
      to.uint32(values.length);
      for (const value of values) {
        madeProgress();
        codec.write(to, value);
      }
    },
    read(from) {
      const values: T[] = [];
      const length = from.uint32();
      if (length * bytesEach > from.left) {
        throw new FrameError("truncated");
      }
      for (let left = length; left > 0; left--) {
        madeProgress();
        values.push(codec.read(from));
      }
      return values;
    },
  };
}

const FIRST_SIZE = 64 * 1024;
/** A buffer that has grown beyond this size for one large frame is released afterward. */
const KEPT_SIZE_MAX = 4 * 1024 * 1024;

/** Appends numbers and strings to a buffer that grows as needed. */
export class ByteWriter {
  #buffer = Buffer.allocUnsafe(FIRST_SIZE);
  #length = 0;

  byte(value: number): void {
    this.#reserve(1);
    this.#buffer[this.#length++] = value;
  }

  /** Writes an integer from 0 to 2^32 − 1. */
  uint32(value: number): void {
    this.#reserve(4);
    this.#length = this.#buffer.writeUInt32LE(value, this.#length);
  }

  /** Writes an integer from 0 to 2^53 − 1. */
  count(value: number): void {
    this.#reserve(8);
    this.#length = this.#buffer.writeDoubleLE(value, this.#length);
  }

  /** Writes a non-negative number that may have a fraction (see entries/formats/epoch.ts). */
  epoch(value: number): void {
    this.count(value);
  }

  flag(value: boolean): void {
    this.byte(value ? 1 : 0);
  }

  /** Writes a string as UTF-8, prefixed with its length in bytes. */
  text(value: string): void {
    // A UTF-16 code unit takes at most three bytes.
    const bytesMax = value.length * 3;
    const start = this.open(bytesMax);
    this.close(start + this.bytes.utf8Write(value, start, bytesMax));
  }

  /** Like `text`, for a key, which may contain bytes that are not valid UTF-8 (binary-keys.ts). */
  key(key: string): void {
    const start = this.open(key.length * 3);
    this.close(start + writeKey(key, this.bytes, start));
  }

  /** Writes a string with one Latin-1 character per byte, prefixed with its length. */
  byteString(value: string): void {
    const start = this.open(value.length);
    this.close(start + (value === "" ? 0 : this.bytes.latin1Write(value, start, value.length)));
  }

  /**
   * Makes room for a length and up to this many bytes. Returns the offset in `bytes` at which the
   * caller writes them before it calls `close`.
   */
  open(bytesMax: number): number {
    this.#reserve(4 + bytesMax);
    return this.#length + 4;
  }

  /** Completes the bytes that were started with `open` and end at this offset. */
  close(end: number): void {
    this.#buffer.writeUInt32LE(end - this.#length - 4, this.#length);
    this.#length = end;
  }

  /** How many bytes have been written. */
  get length(): number {
    return this.#length;
  }

  /** The buffer, which is valid until the next write. */
  get bytes(): TextBytes {
    return this.#buffer as TextBytes;
  }

  /**
   * Returns the written bytes and empties the writer. A result longer than `copiedBytesMax` is a
   * view instead of a copy, and is valid only until the next write.
   */
  take(copiedBytesMax = Number.POSITIVE_INFINITY): Uint8Array<ArrayBuffer> {
    const end = this.#length;
    const taken =
      end > copiedBytesMax ? this.#buffer.subarray(0, end) : copyOf(this.#buffer, 0, end);
    this.#length = 0;
    if (this.#buffer.length > KEPT_SIZE_MAX) {
      this.#buffer = Buffer.allocUnsafe(FIRST_SIZE);
    }
    return taken;
  }

  /** Like `take`, as a string with one Latin-1 character per byte. */
  takeByteString(): string {
    const taken = this.bytes.latin1Slice(0, this.#length);
    this.#length = 0;
    return taken;
  }

  #reserve(bytes: number): void {
    const needed = this.#length + bytes;
    if (needed > this.#buffer.length) {
      const larger = Buffer.allocUnsafe(Math.max(needed, this.#buffer.length * 2));
      this.#buffer.copy(larger, 0, 0, this.#length);
      this.#buffer = larger;
    }
  }
}

/** Up to this many bytes are copied one by one, which saves two calls into the runtime. */
const FEW_BYTES = 64;

function copyOf(bytes: Buffer, start: number, end: number): Uint8Array<ArrayBuffer> {
  if (end - start > FEW_BYTES) {
    const copy = Buffer.allocUnsafe(end - start);
    bytes.copy(copy, 0, start, end);
    return copy;
  }
  const copy = new Uint8Array(end - start);
  for (let at = start; at < end; at++) {
    copy[at - start] = bytes[at] as number;
  }
  return copy;
}

/** Thrown for malformed bytes. The link that delivered them must be closed. */
export class FrameError extends Error {
  constructor(what: string) {
    super(`unreadable frame: ${what}`);
    this.name = "FrameError";
  }
}

const NOT_UTF8 = "a string is not valid UTF-8";
const NAME_BYTES_MAX = 1_024;

/** Reads what a ByteWriter wrote. It validates everything, because a frame may come from anyone. */
export class ByteReader {
  /** All bytes, including those already read. */
  readonly bytes: TextBytes;
  #at = 0;

  constructor(bytes: Uint8Array) {
    // Accessing `.buffer` of a small typed array allocates an ArrayBuffer, so skip that if the
    // bytes are a Buffer already.
    this.bytes = (
      Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength)
    ) as TextBytes;
  }

  get left(): number {
    return this.bytes.length - this.#at;
  }

  byte(): number {
    return this.bytes[this.skip(1)] as number;
  }

  uint32(): number {
    return this.bytes.readUInt32LE(this.skip(4));
  }

  /** Reads an integer from 0 to 2^53 − 1. */
  count(): number {
    const value = this.bytes.readDoubleLE(this.skip(8));
    if (!Number.isSafeInteger(value) || value < 0) {
      throw new FrameError("a count is not a non-negative integer");
    }
    return value;
  }

  /** Reads a non-negative number that may have a fraction (see entries/formats/epoch.ts). */
  epoch(): number {
    const value = this.bytes.readDoubleLE(this.skip(8));
    if (!(value >= 0 && value <= Number.MAX_SAFE_INTEGER)) {
      throw new FrameError("an epoch is out of range");
    }
    return value;
  }

  flag(): boolean {
    const value = this.byte();
    if (value > 1) {
      throw new FrameError("a flag is neither 0 nor 1");
    }
    return value === 1;
  }

  /** Reads a name, address or reason. Its length is limited because it may be logged. */
  name(): string {
    return this.text(NAME_BYTES_MAX);
  }

  text(bytesMax = Number.POSITIVE_INFINITY): string {
    const length = this.uint32();
    if (length > bytesMax) {
      throw new FrameError(`a string is longer than ${bytesMax} bytes`);
    }
    const start = this.skip(length);
    const text = this.bytes.utf8Slice(start, start + length);
    // Invalid bytes decode to U+FFFD, so only a string that contains it needs the strict check.
    if (text.includes("\ufffd") && !isUtf8Between(this.bytes, start, start + length)) {
      throw new FrameError(NOT_UTF8);
    }
    return text;
  }

  key(): string {
    const length = this.uint32();
    const start = this.skipKey(length);
    return readKey(this.bytes, start, start + length);
  }

  /** Reads a string with one Latin-1 character per byte. */
  byteString(): string {
    const length = this.uint32();
    const start = this.skip(length);
    return this.bytes.latin1Slice(start, start + length);
  }

  /** Reads a finite number. */
  number(): number {
    const value = this.bytes.readDoubleLE(this.skip(8));
    if (!Number.isFinite(value)) {
      throw new FrameError("a number is not finite");
    }
    return value;
  }

  /** Validates and skips a key of this many bytes, and returns its offset. */
  skipKey(length: number): number {
    const start = this.skip(length);
    if (!isPackedKey(this.bytes, start, start + length)) {
      throw new FrameError(NOT_UTF8);
    }
    return start;
  }

  /** Throws if any bytes are left after the frame. */
  end(): void {
    if (this.left !== 0) {
      throw new FrameError(`${this.left} trailing bytes`);
    }
  }

  /** Skips this many bytes and returns their offset. */
  skip(bytes: number): number {
    const start = this.#at;
    if (bytes > this.bytes.length - start) {
      throw new FrameError("truncated");
    }
    this.#at += bytes;
    return start;
  }
}
