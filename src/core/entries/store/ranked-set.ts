/**
 * A set of record numbers that finds the number at any rank, in little more than one bit for each
 * number up to the highest. A change takes constant time, and reads no record.
 */
import type { ImagePart, ImageReader, ImageWriter } from "../formats/image.ts";
import { ChunkedArray } from "./chunked-array.ts";

/** A word has the bits of 2⁵ numbers, a block has 2⁵ words, and a span has 2⁶ blocks. */
const WORD_BITS = 5;
const BLOCK_BITS = 10;
const SPAN_BITS = 16;

export class RankedSet implements ImagePart {
  readonly #words = new ChunkedArray(Int32Array);
  /** How many numbers each block and each span has. */
  readonly #blocks = new ChunkedArray(Uint16Array);
  readonly #spans = new ChunkedArray(Int32Array);
  #size = 0;

  get size(): number {
    return this.#size;
  }

  /** Adds a number that is not in the set or, with `sign` −1, removes one that is. */
  change(number: number, sign: 1 | -1): void {
    const word = number >> WORD_BITS;
    const block = number >> BLOCK_BITS;
    const span = number >> SPAN_BITS;
    this.#words.set(word, this.#words.get(word) ^ (1 << number));
    this.#blocks.set(block, this.#blocks.get(block) + sign);
    this.#spans.set(span, this.#spans.get(span) + sign);
    this.#size += sign;
  }

  /** Returns the number that has `rank` smaller ones, which must be less than `size`. */
  numberAt(rank: number): number {
    let left = rank;
    let span = 0;
    while (left >= this.#spans.get(span)) left -= this.#spans.get(span++);
    let block = span << (SPAN_BITS - BLOCK_BITS);
    while (left >= this.#blocks.get(block)) left -= this.#blocks.get(block++);
    let word = block << (BLOCK_BITS - WORD_BITS);
    while (left >= countBits(this.#words.get(word))) left -= countBits(this.#words.get(word++));
    let bits = this.#words.get(word);
    for (; left > 0; left--) bits &= bits - 1;
    return (word << WORD_BITS) + 31 - Math.clz32(bits & -bits);
  }

  /** Releases unused memory. No number in the set may be above `highest`. */
  trim(highest: number): void {
    this.#words.releaseAbove(highest >> WORD_BITS);
  }

  save(to: ImageWriter): void {
    to.numbers(this.#size);
    for (const part of [this.#words, this.#blocks, this.#spans]) part.save(to);
  }

  *restore(from: ImageReader): Generator<undefined> {
    this.#size = from.integer();
    for (const part of [this.#words, this.#blocks, this.#spans]) yield* part.restore(from);
  }
}

function countBits(word: number): number {
  const pairs = word - ((word >>> 1) & 0x55555555);
  const nibbles = (pairs & 0x33333333) + ((pairs >>> 2) & 0x33333333);
  return Math.imul((nibbles + (nibbles >>> 4)) & 0x0f0f0f0f, 0x01010101) >>> 24;
}
