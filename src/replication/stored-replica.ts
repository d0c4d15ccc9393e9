/**
 * Builds a replica from its stored entries. A Node does that in its constructor, unless the process
 * has done it in advance, in steps between which it can answer health checks.
 */
import { invariant } from "../base/invariant.ts";
import type { Entry } from "../entries/entry.ts";
import { sizeOf } from "../entries/packed-entry.ts";
import { Replica } from "../entries/replica.ts";

/** A step takes about a millisecond. */
const STEP = { entries: 256, bytes: 256 * 1024 };

/** The entries and bytes that one step has loaded. */
export interface LoadStep {
  readonly entries: number;
  readonly bytes: number;
}

/** Stored entries that are already in a replica. */
class LoadedEntries implements Iterable<Entry> {
  #replica: Replica | undefined;

  constructor(replica: Replica) {
    this.#replica = replica;
  }

  /** Works once. A group keeps its options, which must not keep a replaced replica in memory. */
  take(): Replica {
    const replica = this.#replica;
    invariant(replica !== undefined, "stored entries are read once");
    this.#replica = undefined;
    return replica;
  }

  [Symbol.iterator](): Iterator<Entry> {
    return this.take().all();
  }
}

/** Reads the entries in steps, and returns them in a form that `replicaOf` takes at no cost. */
export function* loadInSteps(stored: Iterable<Entry>): Generator<LoadStep, Iterable<Entry>> {
  const replica = new Replica();
  let [entries, bytes] = [0, 0];
  for (const entry of stored) {
    replica.apply(entry);
    entries += 1;
    bytes += sizeOf(entry);
    if (entries < STEP.entries && bytes < STEP.bytes) continue;
    yield { entries, bytes };
    [entries, bytes] = [0, 0];
  }
  yield { entries, bytes };
  return new LoadedEntries(replica);
}

/** Returns a replica with these entries of a StoredGroup. */
export function replicaOf(stored: Iterable<Entry>): Replica {
  if (stored instanceof LoadedEntries) return stored.take();
  const replica = new Replica();
  for (const entry of stored) replica.apply(entry);
  return replica;
}
