/**
 * Maps record numbers to locations. The key table and the indexes refer to a record by its
 * *number*, so it can move without updating them. The numbers of removed records are reused. When
 * many are free, the highest records get lower ones, so that the last chunks can be released.
 *
 * Each number has four 32-bit words: its key's hash, the next number in its hash bucket, its
 * segment, and its offset combined with the key's length. They are stored in chunks, so that growth
 * never copies a large array.
 */
import type { ImagePart, ImageReader, ImageWriter } from "../formats/image.ts";

/** The base-2 logarithm of how many record numbers one chunk holds. */
const CHUNK_BITS = 12;
const CHUNK = 1 << CHUNK_BITS;
const FIRST_CHUNK = 16;
const WORDS = 4;
const SCANNED_AT_ONCE = 256;

const HASH = 0;
const NEXT = 1;
const SEGMENT = 2;
const PLACE = 3;
/**
 * A free record number has no hash, so that word links to the previous number in the free list. It
 * is unused in the head of the list.
 */
const PREVIOUS = HASH;

/** The record number that stands for no record. */
export const NO_RECORD = 0;

const NOWHERE = -1;

/** Record offsets are multiples of this. */
export const ALIGNMENT = 8;
const ALIGNMENT_BITS = 3;

/**
 * A key's length is split: its low KEY_BITS are in the word PLACE, and its high bits in SEGMENT.
 */
const KEY_BITS = 12;
const KEY_MASK = (1 << KEY_BITS) - 1;
const HIGH_KEY_BITS = 4;
const HIGH_KEY_MASK = (1 << HIGH_KEY_BITS) - 1;

/** A record's location: its segment, its byte offset in that segment, and the length of its key. */
export interface Place {
  readonly segment: number;
  readonly offset: number;
  readonly keyLength: number;
}

export class Places implements ImagePart {
  readonly #chunks: Int32Array[] = [new Int32Array(FIRST_CHUNK * WORDS)];
  /** Numbers above this are not in use, and not in the free list. */
  #highest = 0;
  /** The head of the free list, which is linked through NEXT and PREVIOUS. */
  #free = NO_RECORD;
  /** The number that `nextFree` looked at last. */
  #cursor = 0;

  /** An upper bound on the record numbers in use. */
  get highest(): number {
    return this.#highest;
  }

  save(to: ImageWriter): void {
    to.numbers(this.#highest, this.#free, this.#chunks.length);
    for (const chunk of this.#chunks) {
      to.numbers(chunk.length);
      to.block(chunk);
    }
  }

  *restore(from: ImageReader): Generator<undefined> {
    this.#highest = from.integer();
    this.#free = from.integer();
    for (let at = 0, count = from.integer(); at < count; at++) {
      this.#chunks[at] = from.fill(new Int32Array(from.integer()));
      yield;
    }
  }

  setHash(number: number, hash: number): void {
    this.#set(number, HASH, hash);
  }

  take(hash: number): number {
    let number = this.#free;
    if (number === NO_RECORD) {
      this.#highest += 1;
      number = this.#highest;
      this.#makeRoom(number);
    } else {
      this.#free = this.next(number);
    }
    this.setHash(number, hash);
    return number;
  }

  release(number: number): void {
    this.#set(number, SEGMENT, NOWHERE);
    this.#set(number, NEXT, this.#free);
    this.#setPrevious(this.#free, number);
    this.#free = number;
  }

  /**
   * Looks at a few of the numbers up to `limit`, continuing where the last call ended. Returns a
   * free one, or NO_RECORD.
   */
  nextFree(limit: number): number {
    for (let left = SCANNED_AT_ONCE; left > 0; left--) {
      this.#cursor = this.#cursor >= limit ? 1 : this.#cursor + 1;
      if (!this.isTaken(this.#cursor)) {
        return this.#cursor;
      }
    }
    return NO_RECORD;
  }

  /**
   * Moves a record's hash and location from the number `from` to the free number `to`, and releases
   * `from`.
   */
  renumber(from: number, to: number): void {
    this.#unlink(to);
    for (let word = 0; word < WORDS; word++) this.#set(to, word, this.#get(from, word));
    this.release(from);
  }

  /** Gives up the highest number, which must be free. */
  dropHighest(): void {
    this.#unlink(this.#highest);
    if (this.#highest % CHUNK === 0) {
      this.#chunks.pop();
    }
    this.#highest -= 1;
  }

  isTaken(number: number): boolean {
    return number <= this.#highest && this.segment(number) !== NOWHERE;
  }

  hash(number: number): number {
    return this.#get(number, HASH);
  }

  /** The next number in the same bucket. */
  next(number: number): number {
    return this.#get(number, NEXT);
  }

  setNext(number: number, next: number): void {
    this.#set(number, NEXT, next);
  }

  segment(number: number): number {
    return this.#get(number, SEGMENT) >> HIGH_KEY_BITS;
  }

  /** The offset in bytes from the start of the segment. */
  offset(number: number): number {
    return (this.#get(number, PLACE) >>> KEY_BITS) << ALIGNMENT_BITS;
  }

  keyLength(number: number): number {
    const high = this.#get(number, SEGMENT) & HIGH_KEY_MASK;
    return (high << KEY_BITS) | (this.#get(number, PLACE) & KEY_MASK);
  }

  put(number: number, place: Place): void {
    const { segment, offset, keyLength } = place;
    this.#set(number, SEGMENT, (segment << HIGH_KEY_BITS) | (keyLength >> KEY_BITS));
    this.#set(number, PLACE, ((offset >> ALIGNMENT_BITS) << KEY_BITS) | (keyLength & KEY_MASK));
  }

  #unlink(number: number): void {
    const next = this.next(number);
    if (number === this.#free) {
      this.#free = next;
      return;
    }
    const previous = this.#get(number, PREVIOUS);
    this.setNext(previous, next);
    this.#setPrevious(next, previous);
  }

  /**
   * Sets the backward link of a free number. `number` may be NO_RECORD, whose words are unused, so
   * writing them is harmless.
   */
  #setPrevious(number: number, previous: number): void {
    this.#set(number, PREVIOUS, previous);
  }

  #get(number: number, word: number): number {
    const chunk = this.#chunks[number >>> CHUNK_BITS] as Int32Array;
    return chunk[(number & (CHUNK - 1)) * WORDS + word] as number;
  }

  #set(number: number, word: number, value: number): void {
    const chunk = this.#chunks[number >>> CHUNK_BITS] as Int32Array;
    chunk[(number & (CHUNK - 1)) * WORDS + word] = value;
  }

  #makeRoom(number: number): void {
    const chunk = this.#chunks[number >>> CHUNK_BITS];
    if (chunk === undefined) {
      this.#chunks.push(new Int32Array(CHUNK * WORDS));
    } else if ((number % CHUNK) * WORDS >= chunk.length) {
      const larger = new Int32Array(chunk.length * 2);
      larger.set(chunk);
      this.#chunks[number >>> CHUNK_BITS] = larger;
    }
  }
}
