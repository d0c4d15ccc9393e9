/** How values stand in a frame: each codec writes one kind of value and reads it again. */
import { isUtf8Between, type TextBytes } from "../base/utf8.ts";

export interface Codec<T> {
  write(to: ByteWriter, value: T): void;
  /** Throws FrameError where the bytes are no such value. */
  read(from: ByteReader): T;
}

export const FLAG: Codec<boolean> = {
  write: (to, value) => to.flag(value),
  read: (from) => from.flag(),
};

/** A whole number from 0 to 2^32 − 1. */
export const UINT32: Codec<number> = {
  write: (to, value) => to.uint32(value),
  read: (from) => from.uint32(),
};

/** A whole number from 0 to 2^53 − 1. */
export const COUNT: Codec<number> = {
  write: (to, value) => to.count(value),
  read: (from) => from.count(),
};

/** 0 or more, with a fraction (see entries/epoch.ts). */
export const EPOCH: Codec<number> = {
  write: (to, value) => to.epoch(value),
  read: (from) => from.epoch(),
};

/** A name, an address or a reason: short, since it may end in the log. */
export const NAME: Codec<string> = {
  write: (to, value) => to.text(value),
  read: (from) => from.name(),
};

/** An object whose fields stand one behind the other, in the order in which they are named here. */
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

/** Takes no bytes: it is the same in every frame of its kind. */
export function constant<const T>(value: T): Codec<T> {
  return { write() {}, read: () => value };
}

export function optional<T>(codec: Codec<T>): Codec<T | undefined> {
  return {
    write(to, value) {
      to.flag(value !== undefined);
      if (value !== undefined) {
        codec.write(to, value);
      }
    },
    read: (from) => (from.flag() ? codec.read(from) : undefined),
  };
}

/** Behind their number; one that claims more items than its bytes can hold is a lie. */
export function list<T>(codec: Codec<T>, bytesEach: number): Codec<readonly T[]> {
  return {
    write(to, values) {
      to.uint32(values.length);
      for (const value of values) {
        codec.write(to, value);
      }
    },
    read(from) {
      const values: T[] = [];
      const length = from.uint32();
      if (length * bytesEach > from.left) {
        throw new FrameError("cut off");
      }
      for (let left = length; left > 0; left--) {
        values.push(codec.read(from));
      }
      return values;
    },
  };
}

const FIRST_SIZE = 64 * 1024;
/** A buffer that one huge frame has blown up is given back after it. */
const KEPT_SIZE_MAX = 4 * 1024 * 1024;

/** Writes numbers and texts one behind the other into a buffer that grows as needed. */
export class ByteWriter {
  #buffer = Buffer.allocUnsafe(FIRST_SIZE);
  #length = 0;

  byte(value: number): void {
    this.#reserve(1);
    this.#buffer[this.#length++] = value;
  }

  /** A whole number from 0 to 2^32 − 1. */
  uint32(value: number): void {
    this.#reserve(4);
    this.#length = this.#buffer.writeUInt32LE(value, this.#length);
  }

  /** A whole number from 0 to 2^53 − 1. */
  count(value: number): void {
    this.#reserve(8);
    this.#length = this.#buffer.writeDoubleLE(value, this.#length);
  }

  /** An epoch: 0 or more, with a fraction (see entries/epoch.ts). */
  epoch(value: number): void {
    this.count(value);
  }

  flag(value: boolean): void {
    this.byte(value ? 1 : 0);
  }

  /** A text as UTF-8 behind its length in bytes. */
  text(value: string): void {
    // A UTF-16 unit takes at most three bytes.
    this.#reserve(4 + value.length * 3);
    const written = (this.#buffer as TextBytes).utf8Write(
      value,
      this.#length + 4,
      value.length * 3,
    );
    this.#buffer.writeUInt32LE(written, this.#length);
    this.#length += 4 + written;
  }

  /** A copy of what was written; the writer is empty afterwards. */
  take(): Uint8Array<ArrayBuffer> {
    const taken = copyOf(this.#buffer, 0, this.#length);
    this.#length = 0;
    if (this.#buffer.length > KEPT_SIZE_MAX) {
      this.#buffer = Buffer.allocUnsafe(FIRST_SIZE);
    }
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

/** Up to so many bytes are copied one by one, which spares two calls of the runtime. */
const FEW_BYTES = 64;

/** The bytes from `start` up to, but without, `end` in an array of their own. */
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

/** The bytes are not what they should be; the link that brought them is to be closed. */
export class FrameError extends Error {
  constructor(what: string) {
    super(`unreadable frame: ${what}`);
    this.name = "FrameError";
  }
}

const NOT_UTF8 = "a text that is not UTF-8";
const NAME_BYTES_MAX = 1_024;

const utf8 = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

/** Reads what a ByteWriter wrote and trusts nothing: a frame may come from anybody. */
export class ByteReader {
  readonly #buffer: Buffer;
  #at = 0;

  constructor(bytes: Uint8Array) {
    // Asking a small array for its buffer makes one: not for every frame.
    this.#buffer = Buffer.isBuffer(bytes)
      ? bytes
      : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  }

  /** How many bytes are left. */
  get left(): number {
    return this.#buffer.length - this.#at;
  }

  byte(): number {
    return this.#buffer[this.#advance(1)] as number;
  }

  uint32(): number {
    return this.#buffer.readUInt32LE(this.#advance(4));
  }

  /** A whole number from 0 to 2^53 − 1. */
  count(): number {
    const value = this.#buffer.readDoubleLE(this.#advance(8));
    if (!Number.isSafeInteger(value) || value < 0) {
      throw new FrameError("a count that is not a whole number");
    }
    return value;
  }

  /** An epoch: 0 or more, with a fraction (see entries/epoch.ts). */
  epoch(): number {
    const value = this.#buffer.readDoubleLE(this.#advance(8));
    if (!(value >= 0 && value <= Number.MAX_SAFE_INTEGER)) {
      throw new FrameError("an epoch that is none");
    }
    return value;
  }

  flag(): boolean {
    const value = this.byte();
    if (value > 1) {
      throw new FrameError("a flag that is neither 0 nor 1");
    }
    return value === 1;
  }

  /** A name, an address or a reason: short, since it may end in the log. */
  name(): string {
    return this.text(NAME_BYTES_MAX);
  }

  text(bytesMax = Number.POSITIVE_INFINITY): string {
    const length = this.uint32();
    if (length > bytesMax) {
      throw new FrameError(`a text of more than ${bytesMax} bytes`);
    }
    const start = this.#advance(length);
    const text = this.#buffer.toString("utf8", start, start + length);
    // Broken bytes become U+FFFD; only a text that has one is worth the strict look.
    if (text.includes("\ufffd")) {
      return strict(this.#buffer.subarray(start, start + length));
    }
    return text;
  }

  /** All the bytes, also those that were read. */
  get bytes(): TextBytes {
    return this.#buffer as TextBytes;
  }

  /** Steps over a text of so many bytes, and gives the place where it begins. */
  skipText(length: number): number {
    const start = this.#advance(length);
    if (!isUtf8Between(this.#buffer, start, start + length)) {
      throw new FrameError(NOT_UTF8);
    }
    return start;
  }

  /** Nothing may be left when a frame has been read. */
  end(): void {
    if (this.left !== 0) {
      throw new FrameError(`${this.left} bytes too many`);
    }
  }

  #advance(bytes: number): number {
    if (bytes > this.left) {
      throw new FrameError("cut off");
    }
    const start = this.#at;
    this.#at += bytes;
    return start;
  }
}

function strict(bytes: Uint8Array): string {
  try {
    return utf8.decode(bytes);
  } catch {
    throw new FrameError(NOT_UTF8);
  }
}
