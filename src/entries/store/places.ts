/**
 * Maps record numbers to locations. A record keeps its *number* as long as its key exists. The key
 * table and the indexes refer to it by number, so it can move without updating them. The numbers of
 * removed records are reused.
 *
 * Each number has four words: its key's hash, the next number in its hash bucket, its segment, and
 * its offset combined with the key's length. They are stored in chunks, so that growth never copies
 * a large array.
 */

/** The base-2 logarithm of the numbers per chunk. */
const CHUNK_BITS = 12;
const CHUNK = 1 << CHUNK_BITS;
const FIRST_CHUNK = 16;
const WORDS = 4;

const HASH = 0;
const NEXT = 1;
const SEGMENT = 2;
const PLACE = 3;

/** No record has this number. */
export const NO_RECORD = 0;

/** The segment value that marks a free number. */
const NOWHERE = -1;

/** Record offsets are multiples of this. */
export const ALIGNMENT = 8;
const ALIGNMENT_BITS = 3;

/** The key's length takes this many bits of the PLACE word. */
const KEY_BITS = 12;
const KEY_MASK = (1 << KEY_BITS) - 1;

/** A record's location; see the methods with the same names. */
export interface Place {
  readonly segment: number;
  readonly offset: number;
  readonly keyLength: number;
}

export class Places {
  readonly #chunks: Int32Array[] = [new Int32Array(FIRST_CHUNK * WORDS)];
  /** Numbers above this have never been used. */
  #highest = 0;
  /** The head of the free list, which is linked through NEXT. */
  #free = NO_RECORD;

  /** The highest number ever used. */
  get highest(): number {
    return this.#highest;
  }

  /** Allocates an unused number. */
  take(hash: number): number {
    let number = this.#free;
    if (number === NO_RECORD) {
      this.#highest += 1;
      number = this.#highest;
      this.#makeRoom(number);
    } else {
      this.#free = this.next(number);
    }
    this.#chunkOf(number)[wordOf(number) + HASH] = hash;
    return number;
  }

  release(number: number): void {
    const chunk = this.#chunkOf(number);
    chunk[wordOf(number) + SEGMENT] = NOWHERE;
    chunk[wordOf(number) + NEXT] = this.#free;
    this.#free = number;
  }

  isTaken(number: number): boolean {
    return this.segment(number) !== NOWHERE;
  }

  hash(number: number): number {
    return this.#chunkOf(number)[wordOf(number) + HASH] as number;
  }

  /** The next number in the same bucket. */
  next(number: number): number {
    return this.#chunkOf(number)[wordOf(number) + NEXT] as number;
  }

  setNext(number: number, next: number): void {
    this.#chunkOf(number)[wordOf(number) + NEXT] = next;
  }

  segment(number: number): number {
    return this.#chunkOf(number)[wordOf(number) + SEGMENT] as number;
  }

  /** The offset in bytes from the start of the segment. */
  offset(number: number): number {
    const place = this.#chunkOf(number)[wordOf(number) + PLACE] as number;
    return (place >>> KEY_BITS) << ALIGNMENT_BITS;
  }

  /** The key's length in bytes. */
  keyLength(number: number): number {
    return (this.#chunkOf(number)[wordOf(number) + PLACE] as number) & KEY_MASK;
  }

  put(number: number, place: Place): void {
    const { segment, offset, keyLength } = place;
    const chunk = this.#chunkOf(number);
    const word = wordOf(number);
    chunk[word + SEGMENT] = segment;
    chunk[word + PLACE] = ((offset >> ALIGNMENT_BITS) << KEY_BITS) | keyLength;
  }

  #chunkOf(number: number): Int32Array {
    return this.#chunks[number >>> CHUNK_BITS] as Int32Array;
  }

  #makeRoom(number: number): void {
    const chunk = this.#chunks[number >>> CHUNK_BITS];
    if (chunk === undefined) {
      this.#chunks.push(new Int32Array(CHUNK * WORDS));
    } else if (wordOf(number) >= chunk.length) {
      const larger = new Int32Array(chunk.length * 2);
      larger.set(chunk);
      this.#chunks[number >>> CHUNK_BITS] = larger;
    }
  }
}

/** The index of a number's first word in its chunk. */
function wordOf(number: number): number {
  return (number & (CHUNK - 1)) * WORDS;
}
