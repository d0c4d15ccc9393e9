/**
 * Record numbers in a given order, with access by rank. The numbers are in blocks, as in
 * store/key-index.ts. A Fenwick tree over the sizes of the blocks finds a rank in logarithmic time.
 * It is rebuilt only when a rank is needed after a block was split or removed.
 */
import { invariant } from "../../base/invariant.ts";

const BLOCK = 512;
const FIRST_BLOCK = 16;
/** Neighbors are merged when they hold at most this many numbers together. */
const JOINED = 384;

/** Negative if the record sorts before the sort key, 0 if it has it, and positive otherwise. */
export type Compare = (number: number, sortKey: string) => number;

interface Block {
  numbers: Int32Array;
  count: number;
}

export class RankedIndex {
  readonly #compare: Compare;
  /** No block is empty, unless it is the only one. */
  readonly #blocks: Block[] = [{ numbers: new Int32Array(FIRST_BLOCK), count: 0 }];
  #tree: Int32Array | undefined;
  #size = 0;
  /** The result of the last search. */
  #at = 0;
  #place = 0;
  /** The block of the last `at`, and the rank of its first number. Most reads are consecutive. */
  #recent: Block | undefined;
  #recentRank = 0;

  constructor(compare: Compare) {
    this.#compare = compare;
  }

  get size(): number {
    return this.#size;
  }

  /** How many records sort before this key. */
  rank(sortKey: string): number {
    this.#seek(sortKey, this.#compare);
    const tree = this.#tree ?? this.#buildTree();
    let rank = this.#place;
    for (let node = this.#at; node > 0; node -= node & -node) rank += tree[node] as number;
    return rank;
  }

  /** The first record that does not sort before this key, if any. */
  first(sortKey: string): number | undefined {
    this.#seek(sortKey, this.#compare);
    const { numbers, count } = this.#blocks[this.#at] as Block;
    return this.#place < count ? numbers[this.#place] : undefined;
  }

  /** The record with this rank, which must be below `size`. */
  at(rank: number): number {
    const place = rank - this.#recentRank;
    if (this.#recent !== undefined && place >= 0 && place < this.#recent.count) {
      return this.#recent.numbers[place] as number;
    }
    const tree = this.#tree ?? this.#buildTree();
    let at = 0;
    let left = rank;
    for (let step = 1 << (31 - Math.clz32(tree.length)); step > 0; step >>= 1) {
      const skipped = tree[at + step];
      if (skipped === undefined || skipped > left) continue;
      at += step;
      left -= skipped;
    }
    this.#recent = this.#blocks[at] as Block;
    this.#recentRank = rank - left;
    return this.#recent.numbers[left] as number;
  }

  add(number: number, sortKey: string): void {
    this.#seek(sortKey, this.#compare);
    if ((this.#blocks[this.#at] as Block).count === BLOCK) this.#split();
    const block = this.#blocks[this.#at] as Block;
    if (block.count === block.numbers.length) {
      const larger = new Int32Array(block.count * 2);
      larger.set(block.numbers);
      block.numbers = larger;
    }
    if (this.#place < block.count)
      block.numbers.copyWithin(this.#place + 1, this.#place, block.count);
    block.numbers[this.#place] = number;
    this.#resize(block, 1);
  }

  remove(number: number, sortKey: string): void {
    const block = this.#find(number, sortKey, this.#compare);
    block.numbers.copyWithin(this.#place, this.#place + 1, block.count);
    this.#resize(block, -1);
    this.#join(this.#at);
    this.#join(this.#at - 1);
  }

  /** Call this after the store has given a record another number. */
  renumber(from: number, to: number, sortKey: string): void {
    const compare: Compare = (number, key) => this.#compare(number === from ? to : number, key);
    this.#find(from, sortKey, compare).numbers[this.#place] = to;
  }

  /** Like `#seek`, for one of the records that have this sort key. */
  #find(number: number, sortKey: string, compare: Compare): Block {
    this.#seek(sortKey, compare);
    for (; ; this.#at++, this.#place = 0) {
      const block = this.#blocks[this.#at];
      invariant(block !== undefined, "an indexed record is found by its sort key");
      for (; this.#place < block.count; this.#place++) {
        if (block.numbers[this.#place] === number) return block;
      }
    }
  }

  /** Finds the first record that does not sort before the key, or else the end. */
  #seek(sortKey: string, compare: Compare): void {
    const blocks = this.#blocks;
    let low = 0;
    let high = blocks.length - 1;
    while (low < high) {
      const middle = (low + high) >> 1;
      const { numbers, count } = blocks[middle] as Block;
      if (compare(numbers[count - 1] as number, sortKey) < 0) low = middle + 1;
      else high = middle;
    }
    this.#at = low;
    const { numbers, count } = blocks[low] as Block;
    for (low = 0, high = count; low < high; ) {
      const middle = (low + high) >> 1;
      if (compare(numbers[middle] as number, sortKey) < 0) low = middle + 1;
      else high = middle;
    }
    this.#place = low;
  }

  #resize(block: Block, change: 1 | -1): void {
    block.count += change;
    this.#size += change;
    this.#recent = undefined;
    const tree = this.#tree;
    if (tree === undefined) return;
    for (let node = this.#at + 1; node < tree.length; node += node & -node) {
      tree[node] = (tree[node] as number) + change;
    }
  }

  /** Splits the block of the last search, and updates that search's result. */
  #split(): void {
    const block = this.#blocks[this.#at] as Block;
    const half = BLOCK / 2;
    const numbers = new Int32Array(BLOCK);
    numbers.set(block.numbers.subarray(half));
    block.count = half;
    this.#blocks.splice(this.#at + 1, 0, { numbers, count: half });
    this.#tree = undefined;
    if (this.#place <= half) return;
    this.#at += 1;
    this.#place -= half;
  }

  /** Merges this block with the next if the result has room to spare, or if one is empty. */
  #join(at: number): void {
    const lower = this.#blocks[at];
    const upper = this.#blocks[at + 1];
    if (lower === undefined || upper === undefined) return;
    if (lower.count + upper.count > JOINED && lower.count > 0 && upper.count > 0) return;
    lower.numbers.set(upper.numbers.subarray(0, upper.count), lower.count);
    lower.count += upper.count;
    this.#blocks.splice(at + 1, 1);
    this.#tree = undefined;
  }

  #buildTree(): Int32Array {
    const blocks = this.#blocks;
    const tree = new Int32Array(blocks.length + 1);
    for (let node = 1; node < tree.length; node++) {
      const total = (tree[node] as number) + (blocks[node - 1] as Block).count;
      tree[node] = total;
      const parent = node + (node & -node);
      if (parent < tree.length) tree[parent] = (tree[parent] as number) + total;
    }
    this.#tree = tree;
    return tree;
  }
}
