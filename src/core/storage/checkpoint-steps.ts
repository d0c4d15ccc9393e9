/**
 * Sorts the rows of a log span into B-tree order incrementally, so that no commit waits for the
 * whole sort. Keys are distributed into buckets between sampled keys, and each bucket is sorted
 * when it is reached. Adjacent keys share pages, so a million random keys cost a fifth as much to
 * write in sorted order as in arrival order.
 */

import type { Entry } from "../entries/formats/entry.ts";
import { entrySizeOf } from "../entries/formats/packed-entry.ts";
import type { LoggedChange } from "./log-record.ts";
import type { RowStatements } from "./tables.ts";

/** Entries by key. Undefined means that the key was removed. */
type Rows = Map<string, Entry | undefined>;

/**
 * The changes in a log span that the tables lack: each key's last entry and each group's record.
 * Packed entries stay packed. The messages that they keep alive are about as large as the span.
 */
export class CheckpointBacklog {
  /** By side. */
  readonly rows = new Map<number, Rows>();
  /** Group records as JSON, by group. */
  readonly records = new Map<number, string>();

  /** Whether there is nothing to checkpoint. */
  get empty(): boolean {
    return this.rows.size === 0 && this.records.size === 0;
  }

  /** Adds a change. Later changes replace earlier ones. */
  add({ group, side, forgotten, entries, record }: LoggedChange): void {
    if (forgotten.length + entries.length > 0) {
      const rows: Rows = this.rows.getOrInsertComputed(side, () => new Map());
      for (const key of forgotten) rows.set(key, undefined);
      for (const entry of entries) rows.set(entry.key, entry);
    }
    if (record !== undefined) this.records.set(group, record);
  }

  has(side: number, key: string): boolean {
    return this.rows.get(side)?.has(key) === true;
  }

  /** Writes the rows of some of its keys. */
  write(writer: RowStatements, side: number, keys: readonly string[]): void {
    const rows = this.rows.get(side);
    for (const key of keys) {
      const entry = rows?.get(key);
      if (entry === undefined) writer.remove(side, key);
      else writer.put(side, key, entry);
    }
  }
}

export interface CheckpointStep {
  readonly side: number;
  /** The keys to write, roughly in B-tree order. Empty if the step only distributed keys. */
  readonly keys: readonly string[];
  /** This step's share of `checkpointWeight`. */
  readonly weight: number;
}

/** The typical number of rows per step, which takes about 1 ms. The maximum is twice this. */
const BUCKET_KEYS = 128;
/** A step ends early once its entries have about this many bytes. */
const STEP_BYTES = 128 * 1024;
/** How many keys one step distributes into buckets. */
const DISTRIBUTED_KEYS = 2_000;
/** Handling a key, relative to writing its row. The delay lets later writes replace hot keys. */
const WEIGHTS = { listed: 1 / 8, distributed: 1 / 4 };
/** The fractional parts of its multiples are spread evenly over [0, 1). */
const GOLDEN_RATIO = (1 + Math.sqrt(5)) / 2;

/** The total work of `checkpointSteps`. */
export function checkpointWeight({ rows }: CheckpointBacklog): number {
  const keys = rows.values().reduce((sum, { size }) => sum + size, 0);
  return (WEIGHTS.listed + WEIGHTS.distributed + 1) * keys;
}

/** Yields steps that together contain every key once. `scale` can make the next one smaller. */
export function* checkpointSteps(
  { rows }: CheckpointBacklog,
  scale = () => 1,
): Generator<CheckpointStep> {
  for (const [side, bySide] of rows) {
    function* visitKeys(weight: number, visit: (key: string) => void): Generator<CheckpointStep> {
      let count = 0;
      for (const key of bySide.keys()) {
        visit(key);
        if (++count < scale() * DISTRIBUTED_KEYS) continue;
        yield { side, keys: [], weight: weight * count };
        count = 0;
      }
      yield { side, keys: [], weight: weight * count };
    }
    const keys: string[] = [];
    yield* visitKeys(WEIGHTS.listed, (key) => keys.push(key));
    const bounds = boundsOf(keys, Math.ceil(keys.length / BUCKET_KEYS));
    const buckets = Array.from({ length: bounds.length + 1 }, (): string[] => []);
    yield* visitKeys(WEIGHTS.distributed, (key) => buckets[placeOf(key, bounds)]?.push(key));
    for (const bucket of buckets) {
      for (const some of parts(bucket.sort(), bySide, scale)) {
        yield { side, keys: some, weight: some.length };
      }
    }
  }
}

/** Splits keys so that no part exceeds a step's key limit, or its size limit by much. */
function* parts(keys: readonly string[], rows: Rows, scale: () => number): Generator<string[]> {
  let part: string[] = [];
  let bytes = 0;
  for (const key of keys) {
    part.push(key);
    const entry = rows.get(key);
    bytes += entry === undefined ? 0 : entrySizeOf(entry);
    if (bytes >= scale() * STEP_BYTES || part.length >= scale() * 2 * BUCKET_KEYS) {
      yield part;
      part = [];
      bytes = 0;
    }
  }
  if (part.length > 0) yield part;
}

/** Returns `buckets - 1` ascending boundaries. Keys below the first go into bucket 0. */
function boundsOf(keys: readonly string[], buckets: number): string[] {
  const bounds: string[] = [];
  for (let bucket = 1; bucket < buckets; bucket++) {
    // Sample evenly, which suits sorted keys, but with jitter, in case keys arrive in a cycle.
    const share = bucket - ((bucket * GOLDEN_RATIO) % 1);
    bounds.push(keys[Math.floor((share * keys.length) / buckets)] as string);
  }
  return bounds.sort();
}

/** The number of boundaries that are less than or equal to the key. */
function placeOf(key: string, bounds: readonly string[]): number {
  let [low, high] = [0, bounds.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((bounds[middle] as string) <= key) low = middle + 1;
    else high = middle;
  }
  return low;
}
