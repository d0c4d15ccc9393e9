/**
 * Sorts the rows of a log span into B-tree order incrementally, so that no commit waits for the
 * whole sort. Adjacent keys share pages, so a million random keys cost a fifth as much to write in
 * sorted order as in arrival order.
 */
import { entrySizeOf } from "../../entries/formats/packed-entry.ts";
import { sortingByWords, sortStepsFor, WORD_BYTES } from "../../entries/store/bulk-sort.ts";
import type { BacklogRows, CheckpointBacklog } from "./checkpoint-backlog.ts";

export interface CheckpointStep {
  readonly group: number;
  /** The keys to write, in B-tree order. Empty if the step only sorted keys. */
  readonly keys: readonly string[];
  /** This step's share of `checkpointWeight`. */
  readonly weight: number;
}

/** The number of rows per step, which takes about 1 ms. */
const STEP_KEYS = 192;
/** The size of a background step, relative to one in a commit. */
export const BACKGROUND_SCALE = 1 / 4;
/** A step ends early once its entries have about this many bytes. */
const STEP_BYTES = 128 * 1024;
/**
 * The work counted for sorting a key, relative to writing its row. Counting this work delays the
 * writing of the first rows. More hot keys are then overwritten in the next span first, so the
 * checkpoint can skip them.
 */
const SORT_WEIGHT = 3 / 8;
/** The same for packing one change of a raw backlog. */
export const PACK_WEIGHT = 1 / 8;

/** The total work of `checkpointSteps`. For a raw backlog, it is an upper bound. */
export function checkpointWeight(backlog: CheckpointBacklog): number {
  if (backlog.isRaw) return (PACK_WEIGHT + SORT_WEIGHT + 1) * backlog.added;
  return (SORT_WEIGHT + 1) * backlog.rows.values().reduce((sum, { store }) => sum + store.size, 0);
}

/**
 * Yields checkpoint steps that together contain every key once. `scale` returns a factor for the
 * size of the next step.
 */
export function* checkpointSteps(
  groups: ReadonlyMap<number, BacklogRows>,
  scale = () => 1,
): Generator<CheckpointStep> {
  for (const [group, rows] of groups) {
    const { size, records } = rows.store;
    const numbers = firstNumbers(size);
    const wordOf = (number: number, depth: number) => records.keyWord(number, depth * WORD_BYTES);
    let weightLeft = SORT_WEIGHT * size;
    const weightPerStep = Math.ceil(weightLeft / sortStepsFor(size, rows.keyBytes));
    for (const _ of sortingByWords(numbers, wordOf)) {
      const weight = Math.min(weightLeft, weightPerStep);
      weightLeft -= weight;
      yield { group, keys: [], weight };
    }
    yield { group, keys: [], weight: weightLeft };
    for (let at = 0; at < size;) {
      const keys = firstKeys(rows, numbers.subarray(at), scale());
      at += keys.length;
      yield { group, keys, weight: keys.length };
    }
  }
}

function firstNumbers(count: number): Int32Array {
  const numbers = new Int32Array(count);
  for (let at = 0; at < count; at++) numbers[at] = at + 1;
  return numbers;
}

/** Returns the keys for one step: at most STEP_KEYS, and about STEP_BYTES, both times `scale`. */
function firstKeys(rows: BacklogRows, numbers: Int32Array, scale: number): string[] {
  const { records } = rows.store;
  const count = Math.min(numbers.length, scale * STEP_KEYS);
  const keys: string[] = [];
  records.prefetch(numbers, 0, count);
  for (let bytes = 0; keys.length < count && bytes < scale * STEP_BYTES;) {
    const number = numbers[keys.length] as number;
    const entry = rows.entryAt(number);
    keys.push(records.key(number));
    bytes += entry === undefined ? 0 : entrySizeOf(entry);
  }
  return keys;
}
