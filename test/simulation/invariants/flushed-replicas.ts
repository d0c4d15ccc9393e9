/** Checks what a replica counts and hides of a flushed database; see core/engine/flush. */
import { FLUSH_KEY } from "#core/entries/flush-entry.ts";
import { type Entry, versionOf } from "#core/entries/formats/entry.ts";
import { compareVersions, type Version } from "#core/entries/formats/version.ts";
import { storedKey } from "#core/entries/keys/databases.ts";
import type { Replica } from "#core/entries/replica.ts";

/** Whether its count of the database equals the keys that it does not hide. */
export function countsRightly(replica: Replica, database: number): boolean {
  return replica.databaseStats(database, () => 0).keys === shownBy(replica, database).length;
}

/**
 * `answered` is the version of a flush that has replied before its sweep. A replica that has this
 * flush entry, or whatever has replaced it, must hide every older key, whichever entries it lacks.
 */
export function showsOldKey(replica: Replica, database: number, answered: Version): boolean {
  const flushEntry = replica.get(FLUSH_KEY);
  if (flushEntry === undefined || compareVersions(flushEntry, answered) < 0) return false;
  return shownBy(replica, database).some((it) => compareVersions(versionOf(it), answered) <= 0);
}

/** An ordinary walk would rely on the counts. */
function shownBy(replica: Replica, database: number): Entry[] {
  const range = { prefix: storedKey(database, ""), after: null, values: false };
  return [...replica.walkStored(range)].filter((entry) => !replica.flushes?.hides(entry));
}
