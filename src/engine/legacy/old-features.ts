/** Releases 0.1 and 0.2 have neither databases nor collections, and would misread their entries. */
import { type KvError, refusal } from "../../base/errors.ts";
import { databaseOf } from "../../entries/databases.ts";
import type { Write } from "../../entries/entry.ts";
import { isCollection } from "../../entries/value.ts";

/** Throws `upgrade_first` unless 0.2 can store all of these writes. */
export function checkOldFeatures(writes: readonly Write[]): void {
  if (writes.some(({ key }) => databaseOf(key) !== 0)) throw needsUpgrade("Databases other than 0");
  if (writes.some(({ type }) => isCollection(type))) throw needsUpgrade("Collections");
}

/** `feature` is a plural. */
export function needsUpgrade(feature: string): KvError {
  return refusal(
    "upgrade_first",
    `${feature} need this release on every node; upgrade or start the remaining nodes.`,
  );
}
