/** Copies a store into the blocks of a block file, and estimates that work. */
import { madeProgress } from "#base/work/progress.ts";
import type { EntryStore } from "./entry-store.ts";

/** The size of a block, which stays in the CPU cache until it is written. */
const BLOCK_BYTES = 256 * 1024;
/** Successive multiples of this number spread evenly over a range, without a regular stride. */
const GOLDEN_RATIO = (Math.sqrt(5) - 1) / 2;

/**
 * Yields the entries as blocks (entry-block.ts), at least one, and each in a buffer of its own.
 *
 * The store may change between two blocks. An entry that stays unchanged is then yielded at least
 * once: the walk goes from the highest record number down, and compaction only lowers a number.
 */
export function* blocksOf(store: EntryStore, blockBytes = BLOCK_BYTES): Generator<Uint8Array> {
  let next = store.highest;
  do {
    const numbers: number[] = [];
    let bytes = 0;
    for (next = Math.min(next, store.highest); next > 0 && bytes < blockBytes; next--) {
      if (!store.has(next)) continue;
      numbers.push(next);
      bytes += store.records.size(next);
    }
    madeProgress(numbers.length);
    yield store.records.toBlock(numbers.reverse(), bytes);
  } while (next > 0);
}

export interface Extent {
  readonly records: number;
  readonly bytes: number;
}

/** Estimates, from about this many samples, the records from this sequence number on. */
export function sampleFrom(store: EntryStore, sequence: number, samples: number): Extent {
  const { highest, records } = store;
  const count = Math.min(highest, Math.ceil(samples));
  let [found, bytes] = [0, 0];
  for (let at = 0; at < count; at++) {
    const number = 1 + (count === highest ? at : Math.floor(((at * GOLDEN_RATIO) % 1) * highest));
    if (!store.has(number) || records.sequence(number) < sequence) continue;
    found += 1;
    bytes += records.size(number);
  }
  const scale = highest / Math.max(1, count);
  return { records: scale * found, bytes: Math.min(store.liveBytes, scale * bytes) };
}
