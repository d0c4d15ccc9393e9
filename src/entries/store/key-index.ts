/**
 * Record numbers in key order, so that a listing costs only as much as its page. The numbers are in
 * an array of blocks. A full block is split, and two small neighbors are merged. Keys that arrive
 * in order fill each block completely.
 *
 * A lookup is a binary search of the array and then of a block, comparing stored key bytes. Only
 * new keys and the start of a page need one; updating an existing key does not touch the index.
 */
import { invariant } from "../../base/invariant.ts";
import type { WalkedEntry } from "../entry.ts";
import type { KeyProbe } from "./key-probe.ts";
import type { Records } from "./records.ts";

/** The capacity of a block. */
const BLOCK = 512;
const FIRST_BLOCK = 16;
/** Neighbors are merged when they hold at most this many numbers together. */
const JOINED = 384;

interface Block {
  numbers: Int32Array;
  count: number;
}

export class KeyIndex {
  readonly #records: Records;
  /** No block is empty, unless it is the only one. */
  readonly #blocks: Block[] = [createBlock(FIRST_BLOCK)];
  /** Counts additions and removals, so that iterators notice changes. */
  #changes = 0;

  constructor(records: Records) {
    this.#records = records;
  }

  /** Adds a record. The probe must hold its key, which must be new. */
  add(number: number, probe: KeyProbe): void {
    this.#changes += 1;
    const at = this.#blockOf(probe);
    const block = this.#blocks[at] as Block;
    const place = this.#placeIn(block, probe);
    if (block.count < BLOCK) {
      insert(block, place, number);
      return;
    }
    const isLast = at === this.#blocks.length - 1 && place === BLOCK;
    const upper = createBlock(isLast ? FIRST_BLOCK : BLOCK);
    this.#blocks.splice(at + 1, 0, upper);
    if (isLast) {
      insert(upper, 0, number);
      return;
    }
    const half = BLOCK / 2;
    upper.numbers.set(block.numbers.subarray(half));
    upper.count = BLOCK - half;
    block.count = half;
    if (place <= half) {
      insert(block, place, number);
    } else {
      insert(upper, place - half, number);
    }
  }

  /** Removes a record. The probe must hold its key. */
  remove(number: number, probe: KeyProbe): void {
    this.#changes += 1;
    const at = this.#blockOf(probe);
    const block = this.#blocks[at] as Block;
    const place = this.#placeIn(block, probe);
    invariant(
      place < block.count && block.numbers[place] === number,
      "a record is found by its key before it is removed",
    );
    block.numbers.copyWithin(place, place + 1, block.count);
    block.count -= 1;
    this.#join(at);
    this.#join(at - 1);
  }

  /** Gives a record another number. The probe must hold its key. */
  renumber(to: number, probe: KeyProbe): void {
    const block = this.#blocks[this.#blockOf(probe)] as Block;
    block.numbers[this.#placeIn(block, probe)] = to;
  }

  /**
   * Yields the entries with keys ≥ `first` in order, including tombstones. The index may change
   * during the iteration, and each key is still greater than the previous one.
   */
  *from(first: string, probe: KeyProbe, values: boolean): Generator<WalkedEntry> {
    probe.set(first);
    let at = this.#blockOf(probe);
    let place = this.#placeIn(this.#blocks[at] as Block, probe);
    for (;;) {
      const block = this.#blocks[at];
      if (block === undefined) {
        return;
      }
      if (place === block.count) {
        at += 1;
        place = 0;
        continue;
      }
      const number = block.numbers[place] as number;
      const entry = values ? this.#records.entry(number) : this.#records.withoutValue(number);
      const changes = this.#changes;
      yield entry;
      place += 1;
      if (changes !== this.#changes) {
        probe.set(entry.key);
        at = this.#blockOf(probe);
        place = this.#placeAfter(this.#blocks[at] as Block, probe);
      }
    }
  }

  /** The numbers of the first `count` records with keys ≥ the probe, or > if `isAfter` is set. */
  numbersFrom(probe: KeyProbe, isAfter: boolean, count: number): Int32Array {
    const numbers = new Int32Array(count);
    let filled = 0;
    let at = this.#blockOf(probe);
    let block = this.#blocks[at];
    let place = block && (isAfter ? this.#placeAfter(block, probe) : this.#placeIn(block, probe));
    for (; block !== undefined && filled < count; block = this.#blocks[++at]) {
      const taken = block.numbers.subarray(place, block.count).subarray(0, count - filled);
      numbers.set(taken, filled);
      filled += taken.length;
      place = 0;
    }
    return numbers.subarray(0, filled);
  }

  /** The last block whose first key is ≤ the probe, or block 0. */
  #blockOf(probe: KeyProbe): number {
    const blocks = this.#blocks;
    const last = blocks.length - 1;
    let low = 0;
    let high = this.#comesAfter(blocks[last] as Block, 0, probe) ? last - 1 : last;
    if (high === last) {
      return last;
    }
    while (low < high) {
      const middle = (low + high + 1) >> 1;
      if (this.#comesAfter(blocks[middle] as Block, 0, probe)) {
        high = middle - 1;
      } else {
        low = middle;
      }
    }
    return low;
  }

  /** Whether the key at this position is greater than the probe. False if there is no key. */
  #comesAfter(block: Block, place: number, probe: KeyProbe): boolean {
    if (place >= block.count) {
      return false;
    }
    return this.#records.compareKey(block.numbers[place] as number, probe) > 0;
  }

  /** The first position whose key is ≥ the probe. */
  #placeIn(block: Block, probe: KeyProbe): number {
    const { numbers, count } = block;
    let low = 0;
    let high = count;
    if (count > 0 && this.#records.compareKey(numbers[count - 1] as number, probe) < 0) {
      return count;
    }
    while (low < high) {
      const middle = (low + high) >> 1;
      if (this.#records.compareKey(numbers[middle] as number, probe) < 0) {
        low = middle + 1;
      } else {
        high = middle;
      }
    }
    return low;
  }

  /** The first position whose key is greater than the probe. */
  #placeAfter(block: Block, probe: KeyProbe): number {
    const place = this.#placeIn(block, probe);
    const isThere =
      place < block.count && this.#records.compareKey(block.numbers[place] as number, probe) === 0;
    return isThere ? place + 1 : place;
  }

  /** Merges this block with the next if the result has room to spare, or if one is empty. */
  #join(at: number): void {
    const lower = this.#blocks[at];
    const upper = this.#blocks[at + 1];
    if (lower === undefined || upper === undefined) {
      return;
    }
    const isOneEmpty = lower.count === 0 || upper.count === 0;
    if (lower.count + upper.count > JOINED && !isOneEmpty) {
      return;
    }
    const numbers = new Int32Array(BLOCK);
    numbers.set(lower.numbers.subarray(0, lower.count));
    numbers.set(upper.numbers.subarray(0, upper.count), lower.count);
    this.#blocks.splice(at, 2, { numbers, count: lower.count + upper.count });
  }
}

function createBlock(capacity: number): Block {
  return { numbers: new Int32Array(capacity), count: 0 };
}

function insert(block: Block, place: number, number: number): void {
  if (block.count === block.numbers.length) {
    const larger = new Int32Array(block.count * 2);
    larger.set(block.numbers);
    block.numbers = larger;
  }
  const { numbers, count } = block;
  if (place < count) {
    numbers.copyWithin(place + 1, place, count);
  }
  numbers[place] = number;
  block.count += 1;
}
