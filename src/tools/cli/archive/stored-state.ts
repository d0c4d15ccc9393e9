/** Checks the keys of an archived state. */
import { UsageError } from "#base/process/exit-code.ts";
import { showKey } from "../io/output.ts";
import type { BackupEntry } from "../transfer/backup-format.ts";
import type { SortedBackup } from "../transfer/sorted-backup.ts";

/** Throws unless the state has as many members or pieces of this key as its line says. */
export function refuseIncomplete(state: SortedBackup, entry: BackupEntry): void {
  const { key, value, collection, pieces } = entry;
  const isComplete = collection
    ? state.count(collection.id, -1).size === collection.size
    : pieces === undefined || value !== undefined;
  if (isComplete) return;
  const what = collection ? "members" : "parts";
  throw new UsageError(`The archive lacks ${what} of ${showKey(key)} then: choose another time.`);
}
