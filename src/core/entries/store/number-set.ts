import type { ImagePart, ImageReader, ImageWriter } from "../formats/image.ts";

/** How many words go into one block of an image. */
const SAVED_AT_ONCE = 4_096;

/** A set of record numbers, with one bit for each up to the highest. A `Set` is far slower. */
export class NumberSet implements ImagePart {
  size = 0;
  #words = new Int32Array(0);

  has(number: number): boolean {
    return ((this.#words[number >> 5] ?? 0) & (1 << number)) !== 0;
  }

  /** Adds a number, which must not be in the set yet. */
  add(number: number): void {
    if (number >> 5 >= this.#words.length) {
      const words = new Int32Array(2 * (number >> 5) + 1);
      words.set(this.#words);
      this.#words = words;
    }
    this.#flip(number);
    this.size += 1;
  }

  delete(number: number): boolean {
    if (!this.has(number)) return false;
    this.#flip(number);
    this.size -= 1;
    return true;
  }

  save(to: ImageWriter): void {
    to.numbers(this.size, this.#words.length);
    for (const block of this.#blocks()) to.block(block);
  }

  *restore(from: ImageReader): Generator<undefined> {
    this.size = from.integer();
    this.#words = new Int32Array(from.integer());
    for (const block of this.#blocks()) {
      from.fill(block);
      yield;
    }
  }

  *#blocks(): Generator<Int32Array> {
    for (let at = 0; at < this.#words.length; at += SAVED_AT_ONCE) {
      yield this.#words.subarray(at, at + SAVED_AT_ONCE);
    }
  }

  #flip(number: number): void {
    this.#words[number >> 5] = (this.#words[number >> 5] as number) ^ (1 << number);
  }
}
