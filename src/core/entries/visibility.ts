/**
 * Hides flushed keys from a replica's lookups, counts and walks, until they are deleted
 * (flush-entry.ts).
 */
import { type Flushes, masked } from "./flush-entry.ts";
import type { Entry, WalkedEntry } from "./formats/entry.ts";
import type { IndexedStore } from "./indexed-store.ts";
import type { KeyRanks } from "./key-ranks.ts";
import type { KeyRange } from "./key-walk.ts";
import { databaseOf, storedKey } from "./keys/databases.ts";
import { NO_RECORD } from "./store/places.ts";

/**
 * After this many hidden keys in a row, a walk jumps to the end of the run. For fewer, the index
 * searches of a jump would cost more than they save.
 */
const STEPS_MAX = 32;

/** The part of Replica that `walkVisible` needs. */
interface Stored {
  readonly flushes: Flushes | undefined;
  walkStored(range: KeyRange): Iterable<WalkedEntry>;
  ranks(prefix: string): KeyRanks;
}

/** Like `EntryStore.find`, but returns NO_RECORD for a key that a flush hides. */
export function findVisible({ store, records, live }: IndexedStore, key: string): number {
  const flushes = live.flushes;
  const number = store.find(key);
  if (flushes === undefined || number === NO_RECORD) return number;
  return flushes.hidingRecord(records, number, key) === undefined ? number : NO_RECORD;
}

/**
 * Returns a function that tells whether a flush hides a record, or undefined if there is no flush
 * entry.
 */
export function hiddenRecordsOf({ records, live: { flushes } }: IndexedStore) {
  return flushes && ((number: number) => flushes.hidingRecord(records, number) !== undefined);
}

/**
 * Walks a range in key order. Keys that a flush hides are yielded without a value, and one such
 * entry may stand for a whole run of them.
 */
export function* walkVisible(replica: Stored, range: KeyRange): Generator<WalkedEntry> {
  const { prefix } = range;
  // `steps` starts at its limit. If the first key is hidden, the previous page has probably ended
  // within a run of hidden keys, so the walk jumps at once.
  for (let rest = range, steps = STEPS_MAX; ;) {
    let first: Entry | undefined;
    let flushes = replica.flushes;
    for (const entry of replica.walkStored(rest)) {
      steps = flushes?.hides(entry) ? steps + 1 : 0;
      if (steps > STEPS_MAX) {
        first = entry;
        break;
      }
      yield steps === 0 ? entry : masked(entry);
      // Read `flushes` before the walk reads its next entry, because the getter also moves any
      // buffered writes into the store.
      flushes = replica.flushes;
    }
    if (first === undefined) return;
    const ranks = replica.ranks(storedKey(databaseOf(prefix), ""));
    const rank = ranks.rank(first.key);
    const passed = ranks.hiddenFrom(rank);
    const last = ranks.keyAt(rank + passed - 1);
    if (!last.startsWith(prefix)) return;
    yield { ...masked(first), key: last, passed };
    rest = { ...range, after: last };
  }
}
