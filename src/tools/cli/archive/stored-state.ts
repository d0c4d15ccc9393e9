/** Turns the keys of an archived state into the operations that create them. */
import { UsageError } from "#base/process/exit-code.ts";
import { memberToJson } from "#core/entries/collections/member-json.ts";
import { showKey } from "../io/output.ts";
import type { BackupEntry, Ending } from "../transfer/backup-format.ts";
import type { BulkOperation } from "../transfer/bulk-writer.ts";
import { withExpiry } from "../transfer/expiry.ts";
import { loadOperations, putOperation } from "../transfer/operations.ts";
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

/** Yields nothing for a key that is deleted, or has expired by the Unix time `nowMs`. */
export function* operationsOf(
  state: Pick<SortedBackup, "members">,
  entry: BackupEntry,
  nowMs: number,
): Generator<BulkOperation> {
  const { db, key, value, raw, collection, unixMs: expiresAtMs } = entry;
  const isLive = ({ unixMs }: Ending) => (unixMs ?? Number.POSITIVE_INFINITY) > nowMs;
  if (!isLive(entry)) return;
  if (value !== undefined) yield putOperation({ db, key, value, ...(raw && { raw }), expiresAtMs });
  if (collection === undefined) return;
  const { type, id } = collection;
  const members = Iterator.from(state.members(id))
    .filter(isLive)
    .map((it) => withExpiry(JSON.stringify(memberToJson(type, it)), it.unixMs ?? undefined));
  for (const operation of loadOperations({ db, key, expiresAtMs }, { ...collection, members })) {
    // A hash whose fields have all expired is gone, but a stream may be empty.
    if (operation.members !== 0 || type === "stream") yield operation;
  }
}
