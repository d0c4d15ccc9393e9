/**
 * Sorts records for an index that is built at once, in short steps.
 *
 * An insert compares a record with about twenty others, and most of those are cache misses. This
 * sort copies one *word* of each sort key into an array, and sorts by that. Only records with equal
 * words are read again, for their next word. It needs 12 bytes per record while it runs.
 *
 * Source: multikey quicksort (J. Bentley and R. Sedgewick, "Fast algorithms for sorting and
 * searching strings", SODA 1997).
 */
import { HASH_SEED, mixBits } from "#base/encoding/hash.ts";
import { madeProgress } from "#base/work/progress.ts";

/**
 * A *word* packs this many bytes of a sort key into one number, as digits in base WORD_BASE. Each
 * digit is a byte plus one, or 0 beyond the end of the sort key.
 */
export const WORD_BYTES = 6;
export const WORD_BASE = 257;

/** How many records a step visits, in less than a millisecond. */
export const STEP = 4_096;
/** Ranges up to this length are sorted by insertion. */
const SHORT = 24;

/**
 * Returns the word (WORD_BYTES bytes as a number) with index `depth` in the record's sort key. The
 * result is 0 only beyond the key's end.
 */
export type WordOf = (number: number, depth: number) => number;

export interface BulkIndex {
  includes(number: number): boolean;
  readonly wordOf: WordOf;
  /** Receives the records in order. */
  append(number: number): void;
}

/** Fills an index from the records 1 to `highest`, which must not change between the steps. */
export function* buildInBulk(index: BulkIndex, highest: number): Generator<undefined> {
  const numbers = yield* sortedInSteps(index, highest);
  yield* inSteps(numbers.length, (at) => index.append(numbers[at] as number));
}

/** Returns, in order, those of the records 1 to `highest` that the index includes. */
export function* sortedInSteps(
  index: Omit<BulkIndex, "append">,
  highest: number,
): Generator<undefined, Int32Array> {
  const numbers = new Int32Array(highest);
  let count = 0;
  yield* inSteps(highest, (at) => {
    if (index.includes(at + 1)) numbers[count++] = at + 1;
  });
  yield* sortingByWords(numbers.subarray(0, count), index.wordOf);
  return numbers.subarray(0, count);
}

/** Sorts the numbers in place. Their records must not change between the steps. */
export function* sortingByWords(numbers: Int32Array, wordOf: WordOf): Generator<undefined> {
  for (const sort = new Sort(wordOf, numbers); sort.step();) yield;
}

/**
 * Returns a generous estimate of the steps that sorting takes, for `count` sort keys with `bytes`
 * in total.
 */
export function sortStepsFor(count: number, bytes: number): number {
  return Math.ceil((2 * (bytes / WORD_BYTES) + (count * Math.log2(2 * count)) / 3) / STEP);
}

/** Sorts the numbers in place, without yielding. */
export function sortByWords(numbers: Int32Array, wordOf: WordOf): Int32Array {
  for (const sort = new Sort(wordOf, numbers); sort.step();) madeProgress(STEP);
  return numbers;
}

function* inSteps(count: number, visit: (at: number) => void): Generator<undefined> {
  const visitFrom = (from: number) => {
    for (let at = from; at < count && at < from + STEP; at++) visit(at);
  };
  for (let from = 0; from < count; from += STEP) {
    if (from > 0) yield;
    visitFrom(from);
  }
}

/**
 * A range of positions that is still to be sorted. Its records have the same words before `depth`.
 */
interface Range {
  readonly from: number;
  readonly to: number;
  readonly depth: number;
  /** How far the range's words at `depth` have been processed. */
  readonly words: "unread" | "unsorted" | "sorted";
}

class Sort {
  readonly #wordOf: WordOf;
  readonly #numbers: Int32Array;
  readonly #words: Float64Array;
  readonly #waiting: Range[] = [];
  /** The range of the current pass, which may take many steps. `#at` is the next position in it. */
  #range: Range | undefined;
  #at = 0;
  /** Whether the words that this pass has read are in order already. */
  #ascends = true;
  /** The words before `#less` are below the pivot, and those from `#greater` on are above it. */
  #pivot = 0;
  #less = 0;
  #greater = 0;

  constructor(wordOf: WordOf, numbers: Int32Array) {
    this.#wordOf = wordOf;
    this.#numbers = numbers;
    this.#words = new Float64Array(numbers.length);
    this.#add(0, numbers.length, 0, "unread");
    this.#nextRange();
  }

  /** Sorts for one short step. Returns false once the numbers are sorted. */
  step(): boolean {
    for (let left = STEP; left > 0 && this.#range !== undefined;) {
      const range = this.#range;
      const length = range.to - range.from;
      // Charge less for a pass that reads no records, because it is many times faster.
      left -= range.words === "unread" ? length : 1 + (length >> 3);
      if (range.words === "unread") this.#read(range);
      else if (range.words === "sorted") this.#findTies(range);
      else if (length <= SHORT) this.#sortShort(range);
      else this.#partition(range);
    }
    return this.#range !== undefined;
  }

  #add(from: number, to: number, depth: number, words: Range["words"]): void {
    if (to - from > 1) this.#waiting.push({ from, to, depth, words });
  }

  #addTie(from: number, to: number, depth: number): void {
    if (this.#words[from] !== 0) this.#add(from, to, depth + 1, "unread");
  }

  #nextRange(): void {
    this.#range = this.#waiting.pop();
    if (this.#range === undefined) return;
    const { from, to } = this.#range;
    this.#at = from;
    this.#ascends = true;
    this.#less = from;
    this.#greater = to;
    // A long range picks its pivot with a secret seed, so that no choice of keys makes the sort
    // quadratic. Short ranges use no seed, so that a simulation takes the same steps in every
    // process.
    const seed = to - from > STEP ? HASH_SEED : 0;
    const random = mixBits(mixBits(seed ^ from) ^ to) >>> 1;
    this.#pivot = this.#words[from + (random % (to - from))] as number;
  }

  #read({ from, to, depth }: Range): void {
    const words = this.#words;
    const end = Math.min(to, this.#at + STEP);
    for (let at = this.#at; at < end; at++) {
      const word = this.#wordOf(this.#numbers[at] as number, depth);
      words[at] = word;
      if (at > from && word < (words[at - 1] as number)) this.#ascends = false;
    }
    this.#at = end;
    if (end < to) return;
    this.#add(from, to, depth, this.#ascends ? "sorted" : "unsorted");
    this.#nextRange();
  }

  /**
   * Finds the runs of equal words, and queues each to be sorted by its next word. `#less` is the
   * start of the current run.
   */
  #findTies({ to, depth }: Range): void {
    const words = this.#words;
    const end = Math.min(to, this.#at + STEP);
    let start = this.#less;
    for (let at = this.#at + 1; at <= end; at++) {
      if (at < to && words[at] === words[start]) continue;
      this.#addTie(start, at, depth);
      start = at;
    }
    this.#at = end;
    if (start === this.#less) return;
    // The rest of the range is handled only after the runs just found, or millions of runs could
    // pile up in the queue.
    const rest: Range = { from: start, to, depth, words: "sorted" };
    if (start < to) this.#waiting.unshift(rest);
    this.#nextRange();
  }

  #sortShort({ from, to, depth }: Range): void {
    const words = this.#words;
    for (let next = from + 1; next < to; next++) {
      for (let at = next; at > from && (words[at] as number) < (words[at - 1] as number); at--) {
        this.#swap(at, at - 1);
      }
    }
    this.#add(from, to, depth, "sorted");
    this.#nextRange();
  }

  #partition({ from, to, depth }: Range): void {
    const words = this.#words;
    const pivot = this.#pivot;
    let at = this.#at;
    for (let left = 8 * STEP; left > 0 && at < this.#greater; left--) {
      const word = words[at] as number;
      if (word < pivot) this.#swap(at++, this.#less++);
      else if (word > pivot) this.#swap(at, --this.#greater);
      else at++;
    }
    this.#at = at;
    if (at < this.#greater) return;
    this.#add(at, to, depth, "unsorted");
    this.#addTie(this.#less, at, depth);
    this.#add(from, this.#less, depth, "unsorted");
    this.#nextRange();
  }

  #swap(one: number, other: number): void {
    const words = this.#words;
    const numbers = this.#numbers;
    const word = words[one] as number;
    const number = numbers[one] as number;
    words[one] = words[other] as number;
    numbers[one] = numbers[other] as number;
    words[other] = word;
    numbers[other] = number;
  }
}
