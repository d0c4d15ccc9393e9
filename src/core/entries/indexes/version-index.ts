/**
 * A replica's records in sequence order, which makes the key-value map usable as a compacted log.
 *
 * Catch-up requests pages of everything newer than some sequence number. Pairs of sequence and
 * record number are kept in a sorted array of sorted blocks, so a binary search finds the start.
 * When a record is overwritten, its old pair becomes a hole, and neighboring blocks with many holes
 * are merged into one block without any. So each call touches about one block, and there are never
 * many more pairs than records.
 *
 * The pairs of one batch are ordered by record number, so that a binary search also finds one among
 * millions. New pairs belong at or near the end, and shift at most a few others in the last block.
 */

import { invariant } from "#base/invariant.ts";
import type { ImagePart, ImageReader, ImageWriter } from "../formats/image.ts";

const BLOCK = 512;
const FIRST_BLOCK = 16;
/** Neighboring blocks are merged when they hold at most this many pairs together. */
const JOINED = 448;
/** A block checks whether it can merge after this many removals. */
const JOIN_EVERY = 16;
/**
 * A lookup guesses a pair's position and scans at most this many places from there. It then falls
 * back to a binary search, because large batches make the guess miss by far.
 */
const SCANNED_MAX = 8;
export const NUMBER_MAX = 2 ** 31 - 1;
const WORD = 2 ** 32;

/**
 * A block of (sequence number, record number) pairs, whose sequence numbers agree in all but the
 * lowest 32 bits.
 */
interface Block {
  /** The sequences' upper bits: ⌊sequence / 2³²⌋. */
  readonly high: number;
  /** The sequences' lowest 32 bits, in ascending order. */
  lows: Uint32Array;
  /**
   * The record number at each position. A removed pair (a hole) has its number negated, so that it
   * keeps its place in the order.
   */
  numbers: Int32Array;
  /**
   * The record number at which the block starts. A pair with the block's first sequence number and
   * a lower record number belongs to an earlier block.
   */
  firstNumber: number;
  /** The number of pairs, including holes. */
  count: number;
  /** The number of pairs, excluding holes. */
  live: number;
}

export class VersionIndex implements ImagePart {
  /** The blocks in sequence order. No block is empty. */
  readonly #blocks: Block[] = [];
  /** The first sequence of each block. */
  readonly #firsts: number[] = [];
  #size = 0;

  get size(): number {
    return this.#size;
  }

  /** The highest sequence number, or 0. */
  get newest(): number {
    const block = this.#blocks.findLast(({ live }) => live > 0);
    if (block === undefined) return 0;
    const place = block.numbers.subarray(0, block.count).findLastIndex((number) => number > 0);
    return block.high * WORD + (block.lows[place] as number);
  }

  save(to: ImageWriter): void {
    to.numbers(this.#size, this.#blocks.length);
    for (const [at, { high, lows, numbers, firstNumber, count, live }] of this.#blocks.entries()) {
      to.numbers(this.#firsts[at] as number, high, lows.length, firstNumber, count, live);
      to.block(lows);
      to.block(numbers);
    }
  }

  *restore(from: ImageReader): Generator<undefined> {
    this.#size = from.integer();
    for (let left = from.integer(); left > 0; left--) {
      this.#firsts.push(from.number());
      const block = createBlock(from.integer(), from.integer());
      block.firstNumber = from.integer();
      block.count = from.integer();
      block.live = from.integer();
      from.fill(block.lows);
      from.fill(block.numbers);
      this.#blocks.push(block);
      yield;
    }
  }

  /** Adds a record number, ≥ 1, whose entry has this sequence number. */
  add(sequence: number, number: number): void {
    this.#size += 1;
    const at = this.#blockOf(sequence, number);
    const block = this.#blocks[at];
    const high = highOf(sequence);
    if (block === undefined || block.high !== high) {
      this.#addAsBlock(sequence, number);
      return;
    }
    const low = lowOf(sequence);
    const { count } = block;
    if (count < BLOCK && !isAbove(block, count - 1, low, number)) {
      insert(block, count, low, number);
    } else {
      this.#addWithin(at, low, number);
    }
  }

  /** Removes a pair, which must be in the index. */
  remove(sequence: number, number: number): void {
    const at = this.#blockOf(sequence, number);
    const block = this.#blocks[at] as Block;
    const place = placeOf(block, lowOf(sequence), number);
    invariant(place >= 0, "only what was added is changed");
    block.numbers[place] = -number;
    block.live -= 1;
    this.#size -= 1;
    if (place === block.count - 1) {
      block.count -= 1;
    }
    if (block.live % JOIN_EVERY === 0 || block.live < JOIN_EVERY) {
      this.#join(at);
      this.#join(Math.max(0, at - 1));
    }
  }

  /** Gives another record number to a pair, which must be in the index. */
  renumber(sequence: number, from: number, to: number): void {
    this.remove(sequence, from);
    this.add(sequence, to);
  }

  /**
   * Yields the numbers of the records above this sequence number, and of those at it whose record
   * number is above `after`.
   */
  *above(sequence: number, after = NUMBER_MAX): Generator<number> {
    const start = Math.max(0, this.#blockOf(sequence, after));
    for (let at = start; at < this.#blocks.length; at++) {
      const block = this.#blocks[at] as Block;
      for (let place = this.#placeAbove(block, sequence, after); place < block.count; place++) {
        const number = block.numbers[place] as number;
        if (number > 0) {
          yield number;
        }
      }
    }
  }

  /**
   * Returns how many records have a higher sequence number. The cost grows with the number of
   * blocks that they fill.
   */
  countAbove(sequence: number): number {
    const start = Math.max(0, this.#blockOf(sequence, NUMBER_MAX));
    const first = this.#blocks[start];
    const passed = first?.numbers.subarray(0, this.#placeAbove(first, sequence));
    const live = this.#blocks.slice(start).reduce((sum, block) => sum + block.live, 0);
    return live - (passed?.filter((number) => number > 0).length ?? 0);
  }

  /** Returns the index of the last block that starts at or below this pair, or -1. */
  #blockOf(sequence: number, number: number): number {
    let low = 0;
    let high = this.#firsts.length;
    if (high > 0 && this.#startsBy(high - 1, sequence, number)) {
      return high - 1;
    }
    while (low < high) {
      const middle = (low + high) >> 1;
      if (this.#startsBy(middle, sequence, number)) {
        low = middle + 1;
      } else {
        high = middle;
      }
    }
    return low - 1;
  }

  #startsBy(at: number, sequence: number, number: number): boolean {
    const first = this.#firsts[at] as number;
    if (first !== sequence) return first < sequence;
    return (this.#blocks[at] as Block).firstNumber <= number;
  }

  #placeAbove(block: Block, sequence: number, number = NUMBER_MAX): number {
    const start = block.high * WORD;
    if (sequence < start) {
      return 0;
    }
    return sequence - start >= WORD ? block.count : firstAbove(block, sequence - start, number);
  }

  /**
   * Adds a pair whose sequence number has other upper bits than the preceding block. The pair goes
   * into the next block if that has the same upper bits, and otherwise into a new block.
   */
  #addAsBlock(sequence: number, number: number): void {
    const at = this.#blockOf(sequence, number) + 1;
    const high = highOf(sequence);
    const next = this.#blocks[at];
    if (next?.high === high) {
      this.#firsts[at] = sequence;
      next.firstNumber = 0;
      this.#addWithin(at, lowOf(sequence), number);
      return;
    }
    const block = createBlock(high, FIRST_BLOCK);
    insert(block, 0, lowOf(sequence), number);
    this.#blocks.splice(at, 0, block);
    this.#firsts.splice(at, 0, sequence);
  }

  /** Adds a pair to this block, compacting or splitting it if it is full. */
  #addWithin(at: number, low: number, number: number): void {
    const block = this.#blocks[at] as Block;
    if (block.count === BLOCK && block.live <= JOINED) {
      dropHoles(block);
    }
    const place = firstAbove(block, low, number);
    if (block.count < BLOCK) {
      insert(block, place, low, number);
      return;
    }
    // New pairs arrive at the end, so the last block is split near its end and stays nearly full.
    // Only the batch that is being added moves to the new block.
    const batchStart = firstAbove(block, low, 0);
    const wanted = batchStart > BLOCK / 2 ? batchStart : place;
    const cut = at === this.#blocks.length - 1 ? Math.max(wanted, BLOCK / 2) : BLOCK / 2;
    const upper = split(block, cut);
    if (place < cut) insert(block, place, low, number);
    else insert(upper, place - cut, low, number);
    if (block.lows[block.count - 1] === upper.lows[0]) {
      upper.firstNumber = Math.abs(upper.numbers[0] as number);
    }
    this.#blocks.splice(at + 1, 0, upper);
    this.#firsts.splice(at + 1, 0, upper.high * WORD + (upper.lows[0] as number));
  }

  /** Merges this block with the next if both are small, or drops it if it is empty. */
  #join(at: number): void {
    const lower = this.#blocks[at];
    if (lower === undefined) return;
    if (lower.live === 0) {
      this.#drop(at);
      return;
    }
    const upper = this.#blocks[at + 1];
    if (upper?.high !== lower.high || lower.live + upper.live > JOINED) {
      return;
    }
    dropHoles(lower);
    for (let place = 0; place < upper.count; place++) {
      const number = upper.numbers[place] as number;
      if (number > 0) {
        insert(lower, lower.count, upper.lows[place] as number, number);
      }
    }
    this.#drop(at + 1);
  }

  #drop(at: number): void {
    this.#blocks.splice(at, 1);
    this.#firsts.splice(at, 1);
  }
}

function highOf(sequence: number): number {
  return Math.floor(sequence / WORD);
}

/** Same as `sequence % WORD`, but faster, because `%` on doubles is a function call. */
function lowOf(sequence: number): number {
  return sequence >>> 0;
}

function createBlock(high: number, capacity: number): Block {
  const lows = new Uint32Array(capacity);
  return { high, lows, numbers: new Int32Array(capacity), firstNumber: 0, count: 0, live: 0 };
}

function insert(block: Block, place: number, low: number, number: number): void {
  const { count } = block;
  if (count === block.lows.length) {
    const { lows, numbers } = block;
    block.lows = new Uint32Array(count * 2);
    block.lows.set(lows);
    block.numbers = new Int32Array(count * 2);
    block.numbers.set(numbers);
  }
  if (place < count) {
    block.lows.copyWithin(place + 1, place, count);
    block.numbers.copyWithin(place + 1, place, count);
  }
  block.lows[place] = low;
  block.numbers[place] = number;
  block.count += 1;
  block.live += 1;
}

/** Moves the pairs from this position on into a new block. */
function split(block: Block, place: number): Block {
  const upper = createBlock(block.high, BLOCK);
  upper.lows.set(block.lows.subarray(place, block.count));
  upper.numbers.set(block.numbers.subarray(place, block.count));
  upper.count = block.count - place;
  for (let at = 0; at < upper.count; at++) {
    upper.live += (upper.numbers[at] as number) > 0 ? 1 : 0;
  }
  block.count = place;
  block.live -= upper.live;
  return upper;
}

function dropHoles(block: Block): void {
  const { lows, numbers, count } = block;
  let to = 0;
  for (let from = 0; from < count; from++) {
    const number = numbers[from] as number;
    if (number > 0) {
      lows[to] = lows[from] as number;
      numbers[to] = number;
      to += 1;
    }
  }
  block.count = to;
}

function isAbove(block: Block, place: number, low: number, number: number): boolean {
  const own = block.lows[place] as number;
  return own === low ? Math.abs(block.numbers[place] as number) > number : own > low;
}

/** Returns the first position in the block whose pair sorts after (`low`, `number`). */
function firstAbove(block: Block, low: number, number: number): number {
  let from = 0;
  let to = block.count;
  while (from < to) {
    const middle = (from + to) >> 1;
    if (isAbove(block, middle, low, number)) {
      to = middle;
    } else {
      from = middle + 1;
    }
  }
  return from;
}

/** The position of this pair in the block, or -1. */
function placeOf(block: Block | undefined, low: number, number: number): number {
  if (block === undefined) {
    return -1;
  }
  // Sequence numbers are usually spread evenly, so interpolate and scan from there. That touches
  // one or two cache lines, while a binary search would touch five.
  const { lows, count } = block;
  const first = lows[0] as number;
  if (low === first) {
    // A large batch fills many blocks with one sequence number, so interpolation is useless there.
    // `indexOf` finds the record number much faster than a search would.
    const found = block.numbers.indexOf(number);
    return found < count ? found : -1;
  }
  const share = (low - first) / ((lows[count - 1] as number) - first + 1);
  let place = Math.max(0, Math.min(count - 1, Math.floor(share * count)));
  for (let left = SCANNED_MAX; left > 0 && place >= 0 && place < count; left--) {
    if (lows[place] === low && block.numbers[place] === number) return place;
    place += isAbove(block, place, low, number) ? -1 : 1;
  }
  // Fall back to a binary search. If the same pair was removed earlier, its hole comes before the
  // live pair, so the last match is the right one.
  place = firstAbove(block, low, number) - 1;
  return place >= 0 && lows[place] === low && block.numbers[place] === number ? place : -1;
}
