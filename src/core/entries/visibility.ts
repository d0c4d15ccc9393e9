/** Applies the marks of large flushes to a replica's lookups, counts and walks. */
import { type FlushMarks, masked } from "./flush-marks.ts";
import type { Entry, WalkedEntry } from "./formats/entry.ts";
import type { IndexedStore } from "./indexed-store.ts";
import type { KeyRanks } from "./key-ranks.ts";
import type { KeyRange } from "./key-walk.ts";
import { databaseOf, storedKey } from "./keys/databases.ts";
import { NO_RECORD } from "./store/places.ts";

/** After this many hidden keys in a row, a jump is worth its searches. */
const STEPS_MAX = 32;

/** See Replica. */
interface Stored {
  readonly flushMarks: FlushMarks | undefined;
  walkStored(range: KeyRange): Iterable<WalkedEntry>;
  ranks(prefix: string): KeyRanks;
}

/** Like `EntryStore.find`, but a hidden key has no record. */
export function findVisible({ store, records, live }: IndexedStore, key: string): number {
  const marks = live.flushMarks;
  const number = store.find(key);
  if (marks === undefined || number === NO_RECORD) return number;
  return marks.hidingRecord(records, number, key) === undefined ? number : NO_RECORD;
}

/** Returns a test of whether a record is hidden, or undefined if there is no mark. */
export function hiddenRecordsOf({ records, live: { flushMarks } }: IndexedStore) {
  return flushMarks && ((number: number) => flushMarks.hidingRecord(records, number) !== undefined);
}

/** Hidden keys are yielded without a value, and one entry may stand for a run of them. */
export function* walkVisible(replica: Stored, range: KeyRange): Generator<WalkedEntry> {
  const { prefix } = range;
  // A page that starts at a hidden key has probably ended within a run, so it jumps at once.
  for (let rest = range, steps = STEPS_MAX; ; ) {
    let first: Entry | undefined;
    let marks = replica.flushMarks;
    for (const entry of replica.walkStored(rest)) {
      steps = marks?.hides(entry) ? steps + 1 : 0;
      if (steps > STEPS_MAX) {
        first = entry;
        break;
      }
      yield steps === 0 ? entry : masked(entry);
      // This stores the buffered writes, so it must precede the next entry.
      marks = replica.flushMarks;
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
