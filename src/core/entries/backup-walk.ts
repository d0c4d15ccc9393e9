/** Reads a replica for a backup that does not wait for a leader to say what is committed. */
import { refusal } from "#base/errors.ts";
import { isChunkKey } from "./chunks.ts";
import { idOfMember, isMemberKey } from "./collections/member-entry.ts";
import type { Entry } from "./entry.ts";
import { isInternal } from "./internal-keys.ts";
import { asInitial, type ReadEntry, readChange } from "./reading.ts";
import type { Replica } from "./replica.ts";

const PAGE_BUDGET = 64 * 1024;

/**
 * Yields all keys and members, and then what has changed in the meantime, including deletes. So the
 * last entry of each key is from the moment at which the walk ends. Undefined is a chance to pause.
 */
export function* walkForBackup(
  replica: Replica,
  clockMs: () => number,
): Generator<ReadEntry | undefined> {
  const read = (entry: Entry) => {
    const { key } = entry;
    const isData = isMemberKey(key)
      ? !isChunkKey(key) && replica.collections.isOwned(idOfMember(key))
      : !isInternal(key);
    return isData ? readChange(entry, clockMs) : undefined;
  };
  let position = replica.newest;
  const forgottenAtStart = replica.removals.ownedFloor;
  for (const entry of replica.all()) {
    const shown = entry.value === undefined ? undefined : read(entry);
    yield shown?.ttlMs === 0 ? undefined : shown && asInitial(shown);
  }
  for (;;) {
    if (replica.removals.ownedFloor > Math.max(position, forgottenAtStart)) {
      throw refusal("overloaded", "Too many keys were deleted during the backup; start it again.");
    }
    const page = replica.above(position, Number.POSITIVE_INFINITY, PAGE_BUDGET);
    const end = page.at(-1)?.sequence ?? replica.newest;
    const entries = [...replica.removals.between(position, end), ...page];
    if (entries.length === 0) return;
    for (const entry of entries) yield read(entry);
    position = end;
  }
}
