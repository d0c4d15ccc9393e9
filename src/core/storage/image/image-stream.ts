/**
 * The bytes of an image, in frames of a fixed size. A frame ends with a hash of all frames so far,
 * which is verified before any of its bytes is used, so damage can't cause a huge allocation.
 */
import { readSync } from "node:fs";
import { own } from "#base/files/drive.ts";
import type { ImageReader, ImageWriter } from "../../entries/formats/image.ts";

/** Small enough that a frame stays in the CPU cache between being copied and being hashed. */
export const FRAME_BYTES = 256 * 1024;
const DATA_BYTES = FRAME_BYTES - 8;

/** Says in a sentence why an image is not written or not used. */
export class NoImage extends Error {}

export class FrameWriter implements ImageWriter {
  readonly #frame = Buffer.alloc(FRAME_BYTES);
  readonly #handle: number;
  readonly #checkTime: () => void;
  #at = 0;
  #hash = 0n;
  writtenBytes = 0;

  constructor(handle: number, checkTime: () => void) {
    this.#handle = handle;
    this.#checkTime = checkTime;
  }

  numbers(...numbers: number[]): void {
    this.block(new Float64Array(numbers));
  }

  block({ buffer, byteOffset, byteLength }: ArrayBufferView): void {
    const bytes = Buffer.from(buffer, byteOffset, byteLength);
    for (let done = 0; done < byteLength;) {
      if (this.#at === DATA_BYTES) this.endFrame();
      const copied = bytes.copy(this.#frame, this.#at, done, done + DATA_BYTES - this.#at);
      this.#at += copied;
      done += copied;
    }
  }

  endFrame(): void {
    this.#checkTime();
    this.#hash = Bun.hash.wyhash(this.#frame.subarray(0, DATA_BYTES), this.#hash);
    this.#frame.writeBigUInt64LE(this.#hash, DATA_BYTES);
    own.write(this.#handle, this.#frame, this.writtenBytes);
    this.writtenBytes += FRAME_BYTES;
    this.#at = 0;
  }
}

export class FrameReader implements ImageReader {
  readonly #frame = Buffer.alloc(FRAME_BYTES);
  readonly #handle: number;
  #at = DATA_BYTES;
  #hash = 0n;

  constructor(handle: number) {
    this.#handle = handle;
  }

  number(): number {
    if (this.#at + 8 > DATA_BYTES) return this.fill(new Float64Array(1))[0] as number;
    this.#at += 8;
    return this.#frame.readDoubleLE(this.#at - 8);
  }

  integer(): number {
    return this.number() | 0;
  }

  fill<T extends ArrayBufferView>(block: T): T {
    const bytes = new Uint8Array(block.buffer, block.byteOffset, block.byteLength);
    for (let done = 0; done < bytes.length;) {
      if (this.#at === DATA_BYTES) this.#nextFrame();
      const copied = this.#frame.copy(bytes, done, this.#at, DATA_BYTES);
      this.#at += copied;
      done += copied;
    }
    return block;
  }

  #nextFrame(): void {
    const length = readSync(this.#handle, this.#frame, 0, FRAME_BYTES, null);
    this.#hash = Bun.hash.wyhash(this.#frame.subarray(0, DATA_BYTES), this.#hash);
    if (length < FRAME_BYTES || this.#frame.readBigUInt64LE(DATA_BYTES) !== this.#hash) {
      throw new NoImage("The image is incomplete or damaged.");
    }
    this.#at = 0;
  }
}
