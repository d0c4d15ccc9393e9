/** Walks a replica's keys in order, and passes those that a flush hides. */
import { type FlushMarks, masked } from "./flush-marks.ts";
import type { Entry, WalkedEntry } from "./formats/entry.ts";
import type { KeyRanks } from "./key-ranks.ts";
import type { KeyRange } from "./key-walk.ts";
import { databaseOf, storedKey } from "./keys/databases.ts";

/** After this many hidden keys in a row, a jump is worth its searches. */
const STEPS_MAX = 32;

/** See Replica. */
interface Stored {
  readonly flushMarks: FlushMarks | undefined;
  walkStored(range: KeyRange): Iterable<WalkedEntry>;
  ranks(prefix: string): KeyRanks;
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
