/**
 * The memory for records, as segments that are filled one after another.
 *
 * A segment without live records is released or kept as a spare. The live records of a nearly empty
 * one must be moved first (reclaimer.ts). A large record gets its own segment, which is freed with
 * it. Segment sizes grow with the store, so a store with a few keys takes a few kilobytes.
 */

import { createTextBytes, type TextBytes } from "#base/encoding/utf8.ts";
import type { ImagePart, ImageReader, ImageWriter } from "../formats/image.ts";
import { releaseLargeBuffer, takeLargeBuffer } from "./large-buffers.ts";
import { ALIGNMENT } from "./places.ts";

const SMALLEST = 1_024;
/**
 * The size of the largest shared segment. It must not exceed 8 MiB, the highest offset that
 * places.ts can encode.
 */
const LARGEST = 1_048_576;
/**
 * Records above this size get their own segment, as they would waste too much at the end of a
 * shared one.
 */
const LARGEST_SHARED = 65_536;
/** A new segment's size is about the store's live bytes divided by this. */
const SHARE = 8;
/** How many empty segments of the largest size are kept for reuse. */
const SPARES = 2;

/** One block of memory, viewed as bytes, 32-bit words and doubles. */
export interface Segment {
  readonly bytes: TextBytes;
  readonly words: Int32Array;
  readonly doubles: Float64Array;
  readonly capacity: number;
  /** How many bytes have been allocated. */
  used: number;
  /** How many of the allocated bytes belong to live records. */
  live: number;
}

export class Segments implements ImagePart {
  /** Segments by number. Free numbers are undefined. */
  readonly #all: (Segment | undefined)[] = [];
  readonly #freeNumbers: number[] = [];
  readonly #spares: Segment[] = [];
  /** The segment that the reclaimer is emptying, or -1. */
  victim = -1;
  #filling = -1;
  #live = 0;
  #capacity = 0;
  #offset = 0;
  /** The live bytes at the time when the current segment was started. */
  #liveAtStart = 0;
  /** Whether a segment was started since the last `trim`. */
  #isGrowing = false;

  get live(): number {
    return this.#live;
  }

  /** Bytes that are neither live nor available for allocation. */
  get garbage(): number {
    const filling = this.#all[this.#filling];
    const left = filling === undefined ? 0 : filling.capacity - filling.used;
    return this.#capacity - left - this.#live;
  }

  /** The size of all segments, including the spares. */
  get allocated(): number {
    return this.#capacity + LARGEST * this.#spares.length;
  }

  get fillingCapacity(): number {
    return this.#all[this.#filling]?.capacity ?? 0;
  }

  get offset(): number {
    return this.#offset;
  }

  save(to: ImageWriter): void {
    to.numbers(this.#filling, this.#liveAtStart, this.#all.length);
    for (const segment of this.#all) {
      to.numbers(segment?.capacity ?? 0);
      if (segment === undefined) continue;
      to.numbers(segment.used, segment.live);
      to.block(segment.bytes.subarray(0, segment.used));
    }
  }

  *restore(from: ImageReader): Generator<undefined> {
    this.#filling = from.integer();
    this.#liveAtStart = from.number();
    for (let left = from.integer(); left > 0; left--) {
      const capacity = from.integer();
      if (capacity === 0) {
        this.#freeNumbers.push(this.#all.push(undefined) - 1);
        continue;
      }
      const segment = createSegment(capacity);
      segment.used = from.integer();
      segment.live = from.integer();
      from.fill(segment.bytes.subarray(0, segment.used));
      this.#all.push(segment);
      this.#capacity += capacity;
      this.#live += segment.live;
      yield;
    }
  }

  at(number: number): Segment {
    return this.#all[number] as Segment;
  }

  /** Allocates `size` bytes, a multiple of ALIGNMENT. Returns the segment and sets `offset`. */
  allocate(size: number): number {
    let number = this.#filling;
    let segment = this.#all[number];
    if (size > LARGEST_SHARED) {
      number = this.#add(size);
      segment = this.at(number);
    } else if (segment === undefined || segment.used + size > segment.capacity) {
      number = this.#fillNext(size);
      segment = this.at(number);
    }
    this.#offset = segment.used;
    segment.used += size;
    segment.live += size;
    this.#live += size;
    return number;
  }

  /** Marks `size` bytes of this segment as garbage. */
  free(number: number, size: number): void {
    const segment = this.at(number);
    segment.live -= size;
    this.#live -= size;
    if (segment.live === 0 && number !== this.#filling) {
      this.#drop(number);
    }
  }

  /** The segment with the lowest share of live bytes, or -1 if none can be reclaimed. */
  emptiest(): number {
    let emptiest = -1;
    let least = 1;
    for (let number = 0; number < this.#all.length; number++) {
      const segment = this.#all[number];
      if (segment !== undefined && number !== this.#filling) {
        const fill = segment.live / segment.capacity;
        if (fill < least && segment.capacity <= LARGEST) {
          emptiest = number;
          least = fill;
        }
      }
    }
    return emptiest;
  }

  /**
   * Releases the spare segments if no new segment was needed since the last call. Also stops
   * filling a segment that was sized for far more data, so that it can be reclaimed.
   */
  trim(): void {
    if (!this.#isGrowing) {
      this.#spares.length = 0;
    }
    this.#isGrowing = false;
    if (2 * this.#live < this.#liveAtStart && this.#live < 4 * this.fillingCapacity) {
      this.#fill(-1);
    }
  }

  #fillNext(size: number): number {
    const wanted = Math.max(this.#live / SHARE, 4 * size, SMALLEST);
    const capacity = Math.min(LARGEST, 2 ** Math.ceil(Math.log2(wanted)));
    this.#isGrowing = true;
    this.#fill(this.#add(capacity));
    return this.#filling;
  }

  #fill(number: number): void {
    const before = this.#filling;
    this.#filling = number;
    this.#liveAtStart = this.#live;
    if (this.#all[before]?.live === 0) {
      this.#drop(before);
    }
  }

  #add(capacity: number): number {
    const number = this.#freeNumbers.pop() ?? this.#all.length;
    const spare = capacity === LARGEST ? this.#spares.pop() : undefined;
    this.#all[number] = spare ?? createSegment(capacity);
    this.#capacity += capacity;
    return number;
  }

  #drop(number: number): void {
    const segment = this.at(number);
    this.#all[number] = undefined;
    this.#freeNumbers.push(number);
    this.#capacity -= segment.capacity;
    if (number === this.victim) {
      this.victim = -1;
    }
    if (segment.capacity === LARGEST && this.#spares.length < SPARES) {
      segment.used = 0;
      this.#spares.push(segment);
    } else if (segment.capacity > LARGEST_SHARED) releaseLargeBuffer(segment.bytes);
  }
}

function createSegment(size: number): Segment {
  const capacity = Math.ceil(size / ALIGNMENT) * ALIGNMENT;
  const bytes = capacity > LARGEST_SHARED ? takeLargeBuffer(capacity) : createTextBytes(capacity);
  const { buffer } = bytes;
  return {
    bytes,
    words: new Int32Array(buffer, 0, capacity / 4),
    doubles: new Float64Array(buffer, 0, capacity / 8),
    capacity,
    used: 0,
    live: 0,
  };
}
