/**
 * A replica's records in sequence order, which makes the map usable as a compacted log.
 *
 * Catch-up requests pages of everything newer than some sequence number. Pairs of sequence and
 * record number are kept in a sorted array of sorted blocks, so a binary search finds the start.
 * When a record is overwritten, its old pair becomes a hole, and neighbors with many holes are
 * merged into one block without any. So each call touches about one block, and there are never many
 * more pairs than records.
 *
 * On a leader, sequence numbers only rise, so each pair is appended to the last block. On a
 * follower, entries arrive out of order, which usually shifts a few pairs in that block.
 */
import { invariant } from "../base/invariant.ts";

const BLOCK = 512;
const FIRST_BLOCK = 16;
/** Neighbors are merged when they hold at most this many pairs together. */
const JOINED = 448;
/** A block checks whether it can merge after this many removals. */
const JOIN_EVERY = 16;
/** The record number of a removed pair. */
const HOLE = 0;
const WORD = 2 ** 32;

/** Pairs whose sequences agree in all but the lowest 32 bits. */
interface Block {
  /** The sequences' upper bits: ⌊sequence / 2³²⌋. */
  readonly high: number;
  /** The sequences' lowest 32 bits, in ascending order. */
  lows: Uint32Array;
  /** The record number at each position, or HOLE. */
  numbers: Int32Array;
  /** The number of pairs, including holes. */
  count: number;
  /** The number of pairs, excluding holes. */
  live: number;
}

export class VersionIndex {
  /** No block is empty. */
  readonly #blocks: Block[] = [];
  /** The first sequence of each block. */
  readonly #firsts: number[] = [];
  #size = 0;
  /** The block of the last removal, as a hint. */
  #lastRemovedAt = 0;
  /** The block in which `#find` found its pair. A field avoids an allocation per write. */
  #found = 0;

  get size(): number {
    return this.#size;
  }

  /** Adds a record number, ≥ 1, whose entry has this sequence number. */
  add(sequence: number, number: number): void {
    this.#size += 1;
    const at = this.#blockOf(sequence);
    const block = this.#blocks[at];
    const high = highOf(sequence);
    if (block === undefined || block.high !== high) {
      this.#addAsBlock(sequence, number);
      return;
    }
    const low = lowOf(sequence);
    const { count } = block;
    if (count < BLOCK && (block.lows[count - 1] as number) <= low) {
      insert(block, count, low, number);
    } else {
      this.#addWithin(at, low, number);
    }
  }

  /** Removes a pair, which must be in the index. */
  remove(sequence: number, number: number): void {
    const place = this.#find(sequence, number);
    const at = this.#found;
    this.#lastRemovedAt = at;
    const block = this.#blocks[at] as Block;
    block.numbers[place] = HOLE;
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
    const place = this.#find(sequence, from);
    (this.#blocks[this.#found] as Block).numbers[place] = to;
  }

  /** Yields the records with a higher sequence number, in sequence order. */
  *above(sequence: number): Generator<number> {
    for (let at = Math.max(0, this.#blockOf(sequence)); at < this.#blocks.length; at++) {
      const block = this.#blocks[at] as Block;
      for (let place = this.#placeAbove(block, sequence); place < block.count; place++) {
        const number = block.numbers[place] as number;
        if (number !== HOLE) {
          yield number;
        }
      }
    }
  }

  /** Returns the pair's position in its block, and sets `#found`. */
  #find(sequence: number, number: number): number {
    const low = lowOf(sequence);
    let at = this.#blockOf(sequence);
    let place = placeOf(this.#blocks[at], low, number);
    if (place < 0) {
      // A large batch fills many blocks, and its keys are often removed in the same order.
      place = placeOf(this.#blocks[this.#lastRemovedAt], low, number);
      at = place < 0 ? at : this.#lastRemovedAt;
    }
    while (place < 0) {
      // Pairs with the same sequence number may continue in the previous block.
      at -= 1;
      invariant(at >= 0, "only what was added is changed");
      place = placeOf(this.#blocks[at], low, number);
    }
    this.#found = at;
    return place;
  }

  /** The last block that starts at or below this sequence number, or -1. */
  #blockOf(sequence: number): number {
    const firsts = this.#firsts;
    let low = 0;
    let high = firsts.length;
    if (high > 0 && (firsts[high - 1] as number) <= sequence) {
      return high - 1;
    }
    while (low < high) {
      const middle = (low + high) >> 1;
      if ((firsts[middle] as number) <= sequence) {
        low = middle + 1;
      } else {
        high = middle;
      }
    }
    return low - 1;
  }

  #placeAbove(block: Block, sequence: number): number {
    const start = block.high * WORD;
    if (sequence < start) {
      return 0;
    }
    return sequence - start >= WORD ? block.count : firstAbove(block, sequence - start);
  }

  /** Adds a pair whose upper bits differ from the preceding block's, to the next or a new block. */
  #addAsBlock(sequence: number, number: number): void {
    const at = this.#blockOf(sequence) + 1;
    const high = highOf(sequence);
    const next = this.#blocks[at];
    if (next?.high === high) {
      this.#firsts[at] = sequence;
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
    if (block.count < BLOCK) {
      insert(block, firstAbove(block, low), low, number);
      return;
    }
    const isAppend = (block.lows[block.count - 1] as number) <= low;
    if (block.live <= JOINED) {
      dropHoles(block);
      insert(block, firstAbove(block, low), low, number);
    } else {
      // An append leaves the block full. Otherwise both halves get free space.
      const upper = split(block, isAppend ? BLOCK : BLOCK / 2);
      const goesUp = upper.count === 0 || low >= (upper.lows[0] as number);
      const target = goesUp ? upper : block;
      insert(target, firstAbove(target, low), low, number);
      this.#blocks.splice(at + 1, 0, upper);
      this.#firsts.splice(at + 1, 0, upper.high * WORD + (upper.lows[0] as number));
    }
  }

  /** Merges this block with the next if both are small, or drops it if it is empty. */
  #join(at: number): void {
    const lower = this.#blocks[at];
    if (lower === undefined || this.#drop(at)) {
      return;
    }
    const upper = this.#blocks[at + 1];
    if (upper?.high !== lower.high || lower.live + upper.live > JOINED) {
      return;
    }
    dropHoles(lower);
    for (let place = 0; place < upper.count; place++) {
      const number = upper.numbers[place] as number;
      if (number !== HOLE) {
        insert(lower, lower.count, upper.lows[place] as number, number);
      }
    }
    this.#blocks.splice(at + 1, 1);
    this.#firsts.splice(at + 1, 1);
  }

  /** Drops this block and returns true if it is empty. */
  #drop(at: number): boolean {
    const isEmpty = this.#blocks[at]?.live === 0;
    if (isEmpty) {
      this.#blocks.splice(at, 1);
      this.#firsts.splice(at, 1);
    }
    return isEmpty;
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
  return { high, lows, numbers: new Int32Array(capacity), count: 0, live: 0 };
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
    upper.live += upper.numbers[at] === HOLE ? 0 : 1;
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
    if (number !== HOLE) {
      lows[to] = lows[from] as number;
      numbers[to] = number;
      to += 1;
    }
  }
  block.count = to;
}

/** The first position whose sequence is above `low`. */
function firstAbove({ lows, count }: Block, low: number): number {
  let from = 0;
  let to = count;
  while (from < to) {
    const middle = (from + to) >> 1;
    if ((lows[middle] as number) <= low) {
      from = middle + 1;
    } else {
      to = middle;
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
    // A large batch fills many blocks with one sequence number, and `indexOf` is much faster.
    const found = block.numbers.indexOf(number);
    return found < count ? found : -1;
  }
  const share = (low - first) / ((lows[count - 1] as number) - first + 1);
  let place = Math.max(0, Math.min(count - 1, Math.floor(share * count)));
  while (place < count - 1 && (lows[place + 1] as number) <= low) {
    place += 1;
  }
  while (place >= 0 && (lows[place] as number) > low) {
    place -= 1;
  }
  while (place >= 0 && block.lows[place] === low && block.numbers[place] !== number) {
    place -= 1;
  }
  return place >= 0 && block.lows[place] === low ? place : -1;
}
