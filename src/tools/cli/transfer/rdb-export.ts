/** An export as an RDB file. */
import { bytesOfKey } from "#base/encoding/binary-keys.ts";
import { hasIds } from "#base/keyspace/collection-types.ts";
import { historyFromJson } from "#core/entries/collections/stream-history.ts";
import { bytesOf, fromJson } from "#core/entries/formats/value.ts";
import { inParts, memberBytes } from "#server/redis-files/parts.ts";
import { RdbWriter, versionFor } from "#server/redis-files/rdb/write.ts";
import type { Dialect } from "#server/redis-files/records.ts";
import { printNote } from "../io/output.ts";
import type { NodeClient } from "../nodes/node-client.ts";
import { expiryIn, membersIn, type Times } from "./backup-format.ts";
import { downloadSorted, explainPrefixToken, type ReadOptions } from "./read-store.ts";
import { SortedBackup } from "./sorted-backup.ts";

export interface RdbExportOptions extends ReadOptions {
  /** The database to export. By default, all are exported. */
  readonly db?: number;
  readonly dialect?: Dialect;
}

const FIELD_TTLS_NOTES = {
  redis: "Fields have TTLs, so the file needs Redis 7.4; for Valkey 9, add --dialect valkey.",
  valkey: "Fields have TTLs, so the file needs Valkey 9.",
};

export async function* rdbFile(client: NodeClient, options: RdbExportOptions, onKey: () => void) {
  const { db = "all", dialect = "redis" } = options;
  using backup = new SortedBackup(db);
  const read = await downloadSorted(client, options, backup).catch(explainPrefixToken);
  // Look for field TTLs, streams and libraries before writing anything. They determine the RDB
  // version, which comes first in the file and can't be corrected later if the output is a pipe.
  const data = { hasFieldTtls: false, hasStreamsOrLibraries: read.libraries.length > 0 };
  for (const { collection, ...entry } of backup.entries("collections")) {
    if (collection === undefined || expiryIn(read, entry) === null) continue;
    data.hasStreamsOrLibraries ||= hasIds(collection.type);
    data.hasFieldTtls ||=
      collection.type === "hash" && backup.count(collection.id, read.momentMs).expiring > 0;
  }
  if (data.hasFieldTtls) printNote(FIELD_TTLS_NOTES[dialect]);
  const chunks: Buffer[] = [];
  const write = (chunk: Buffer) => chunks.push(chunk);
  const writer = new RdbWriter({ dialect, version: versionFor(dialect, data), write });
  for (const it of read.libraries) writer.add({ kind: "library", source: it.toString("latin1") });
  for (const [record, shape] of recordsOf(backup, read, onKey)) {
    writer.add(record, shape);
    if (chunks.length > 0) yield* chunks.splice(0);
  }
  writer.end();
  yield* chunks;
}

function* recordsOf(
  backup: SortedBackup,
  times: Times,
  onKey: () => void,
): Generator<Parameters<RdbWriter["add"]>> {
  for (const entry of backup.entries()) {
    const { db, value, collection } = entry;
    const expiry = expiryIn(times, entry);
    if (expiry === null) continue;
    const place = { db, key: bytesOfKey(entry.key), expiresAtMs: expiry.expiresAtMs };
    if (collection !== undefined) {
      const { type, id } = collection;
      const { size, expiring } = backup.count(id, times.momentMs);
      // A hash whose fields have all expired may not have been removed yet.
      if (size === 0 && !hasIds(type)) continue;
      const shape = { size, hasFieldTtls: expiring > 0 };
      const parts = inParts(membersIn(times, backup.members(id)), memberBytes);
      for (const { members, isFirst, isLast } of parts) {
        const history = (isLast && historyFromJson(type, collection)) || undefined;
        yield [{ kind: "members", ...place, type, members, isFirst, isLast, history }, shape];
      }
    } else if (value !== undefined) {
      yield [{ kind: "string", ...place, value: bytesOf(fromJson({ ...entry, value })) }];
    } else continue;
    onKey();
  }
}
