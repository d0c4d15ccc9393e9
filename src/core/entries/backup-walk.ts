/** Reads a replica for a backup, without waiting for a leader to say which writes are committed. */
import { refusal } from "#base/errors.ts";
import { idOfMember, isMemberKey } from "./collections/member-entry.ts";
import { parseMetadata } from "./collections/metadata.ts";
import { FLUSH_KEY, type Flushes, masked } from "./flush-entry.ts";
import { isChunkKey } from "./formats/chunks.ts";
import { type Entry, toEntry } from "./formats/entry.ts";
import { asInitial, type ReadEntry, readChange } from "./formats/reading.ts";
import { compareVersions } from "./formats/version.ts";
import { isInternal, isLibraryKey } from "./keys/internal-keys.ts";
import { planRepair } from "./repair/repair.ts";
import type { Replica } from "./replica.ts";

/**
 * The most dropped tombstones that are kept for a backup's reader. A reader that lets more pile up
 * has stalled, and its backup fails.
 */
const DROPPED_MAX = 200_000;

/**
 * Yields all keys and collection members, and then what has changed in the meantime, including
 * deletes. The last entry of each key therefore gives its state at the end of the walk. A yielded
 * undefined lets the caller pause.
 *
 * If the replica lacks some writes at the end, `wholeUpTo` returns a sequence number up to which it
 * has all of them. The walk then ends with the repairs that a forced election would make.
 * `originMs` is as in `readChange`.
 */
export function* walkForBackup(
  replica: Replica,
  clockMs: () => number,
  wholeUpTo: () => number | undefined = () => undefined,
  originMs?: () => number | undefined,
): Generator<ReadEntry | undefined> {
  // Keep the flushes from the start of the walk. A follower that receives writes out of order
  // may see a flush entry deleted while it still has keys that it hides.
  const { flushes } = replica;
  let flushed = replica.sequenceOf(FLUSH_KEY);
  const read = (entry: Entry) => {
    const { key } = entry;
    const isData = isMemberKey(key)
      ? !isChunkKey(key) && replica.hasVisibleOwner(idOfMember(key), flushes)
      : (!isInternal(key) || isLibraryKey(key)) && !flushes?.hides(entry);
    return isData ? readChange(entry, clockMs, originMs) : undefined;
  };
  let position = replica.newest;
  const { removals } = replica;
  const raisedAtStart = removals.keys.raisedTo;
  // While clients write, more tombstones may be dropped during the walk than the replica's history
  // of deletes holds. The walk therefore collects them itself.
  const dropped: Entry[] = [];
  const keep = (tombstone: Entry) => {
    const isNeeded = tombstone.sequence > position && read(tombstone) !== undefined;
    if (isNeeded && dropped.length <= DROPPED_MAX) dropped.push(tombstone);
  };
  const takeDropped = () => {
    const isRaised = removals.keys.raisedTo > Math.max(position, raisedAtStart);
    if (dropped.length <= DROPPED_MAX && !isRaised) return dropped.splice(0);
    throw refusal("overloaded", "Too many keys were deleted during the backup; start it again.");
  };
  const scan = replica.scan();
  removals.listeners.add(keep);
  try {
    for (const entry of replica.all()) {
      const shown = entry.value === undefined ? undefined : read(entry);
      yield shown?.ttlMs === 0 ? undefined : shown && asInitial(shown);
      if (dropped.length > 0) for (const tombstone of takeDropped()) yield read(tombstone);
    }
    for (;;) {
      const page = scan.next(position, Math.max(position, replica.newest));
      const entries = [...takeDropped(), ...page.entries];
      if (entries.length > 0) {
        position = page.end;
        for (const entry of entries) yield read(entry);
      } else if (replica.flushes !== undefined && replica.sequenceOf(FLUSH_KEY) !== flushed) {
        flushed = replica.sequenceOf(FLUSH_KEY);
        yield* flushedKeys(replica, replica.flushes);
      } else break;
    }
  } finally {
    removals.listeners.delete(keep);
    scan.close();
  }
  const watermark = wholeUpTo();
  if (watermark !== undefined) yield* repairsAbove(replica, watermark).map(read);
}

/**
 * Yields a delete for each key that is hidden by a flush that began during the walk. Without a
 * leader, nothing would delete those keys.
 */
function* flushedKeys(replica: Replica, flushes: Flushes): Generator<ReadEntry | undefined> {
  for (const prefix of flushes.prefixes) {
    const walk = replica.walkStored({ prefix, after: null, values: false });
    for (const entry of replica.indexes.inKeyOrder(walk)) {
      yield entry && flushes.hides(entry) ? masked(entry) : undefined;
    }
  }
}

function repairsAbove(replica: Replica, watermark: number): Entry[] {
  const { writes } = planRepair(replica, watermark);
  const deleted = writes.filter(({ key, value }) => value === undefined && !isMemberKey(key));
  const entryOf = (key: string) => replica.getStored(key) as Entry;
  const ids = deleted.map(({ key }) => [parseMetadata(entryOf(key).value ?? "").id, key] as const);
  // If the rename of a list was only partly received, both the old and the new key have put a first
  // and last chunk into the backup, under the same collection ID. Yield those keys again, oldest
  // first, so that the new key's chunks replace the old key's.
  const owners = [...replica.collections.keysOf(new Map(ids)).values()].flat().map(entryOf);
  // Skip the keys that a flush hides, because a new version would make them visible again.
  const repairs = [...owners.sort(compareVersions), ...writes].filter(
    ({ key }) => !replica.isHidden(key),
  );
  return repairs.map((write, at) =>
    toEntry({ ...write, clientVersion: undefined }, 0, replica.newest + 1 + at),
  );
}
