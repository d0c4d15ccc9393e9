/** Checks what a replica counts and hides of a flushed database; see core/engine/flush. */
import { FLUSH_KEY } from "#core/entries/flush-marks.ts";
import { versionOf } from "#core/entries/formats/entry.ts";
import { compareVersions, type Version } from "#core/entries/formats/version.ts";
import { storedKey } from "#core/entries/keys/databases.ts";
import type { Replica } from "#core/entries/replica.ts";

/**
 * Says what is wrong with the replica, if anything. `answered` is the version of the last flush
 * that has replied before its sweep. A replica that has this mark, or whatever has replaced it,
 * must hide every older key, whichever entries it lacks.
 */
export function faultOf(replica: Replica, database: number, answered: Version | undefined) {
  const range = { prefix: storedKey(database, ""), after: null, values: false };
  const shown = [...replica.walk(range)].filter(({ value }) => value !== undefined);
  const { keys } = replica.databaseStats(database, () => 0);
  if (keys !== shown.length)
    return `counts ${keys} keys of a flushed database, not ${shown.length}`;
  const mark = replica.get(FLUSH_KEY);
  if (answered === undefined || mark === undefined || compareVersions(mark, answered) < 0) {
    return undefined;
  }
  const old = shown.some((entry) => compareVersions(versionOf(entry), answered) <= 0);
  return old ? "shows a key again that the mark of an answered flush has hidden" : undefined;
}
