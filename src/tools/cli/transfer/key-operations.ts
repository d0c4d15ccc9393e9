/** Turns a key of a backup or an archive into the operations that create it. */
import { memberToJson } from "#core/entries/collections/member-json.ts";
import { type BackupEntry, expiryIn, membersIn, type Times } from "./backup-format.ts";
import type { BulkOperation } from "./bulk-writer.ts";
import { withExpiry } from "./expiry.ts";
import { loadOperations, putOperation } from "./operations.ts";
import type { SortedBackup } from "./sorted-backup.ts";

/** Yields nothing for a key that is deleted, or has expired by the Unix time `nowMs`. */
export function* operationsOf(
  { state, times }: { readonly state: Pick<SortedBackup, "members">; readonly times: Times },
  entry: BackupEntry,
  nowMs: number,
): Generator<BulkOperation> {
  const { db, key, value, raw, collection } = entry;
  const expiry = expiryIn(times, entry, nowMs);
  if (expiry === null) return;
  const { expiresAtMs } = expiry;
  if (value !== undefined) yield putOperation({ db, key, value, ...(raw && { raw }), expiresAtMs });
  if (collection === undefined) return;
  const { type, id } = collection;
  const members = membersIn(times, state.members(id), nowMs).map((it) =>
    withExpiry(JSON.stringify(memberToJson(type, it)), it.expiresAtMs),
  );
  for (const operation of loadOperations({ db, key, expiresAtMs }, { ...collection, members })) {
    // A hash whose fields have all expired is gone, but a stream may be empty.
    if (operation.members !== 0 || type === "stream") yield operation;
  }
}
