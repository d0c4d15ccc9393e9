/** The two ways to store the changes of a commit: as a record of the log, or as rows. */

import { FILES_GROUP, type GroupChange, removalOf } from "../../contracts/interfaces/storage.ts";
import type { LoggedChange } from "../formats/log-record.ts";
import { filesIn, recordToJson } from "../formats/record-json.ts";
import { NODE_SCHEMA, nodeVersionAt } from "../formats/schema.ts";
import type { Sides } from "./sides.ts";
import type { Tables } from "./tables.ts";

/** The tables of one connection to a database. */
export interface Connected {
  readonly tables: Tables;
  readonly sides: Sides;
}

/**
 * Converts the changes for the commit log. Returns undefined if they must go to the tables, because
 * they create a group's first entries, raise the file's version, or stage, clear or adopt a
 * snapshot.
 */
export function toLogged(
  changes: readonly GroupChange[],
  sides: Sides,
): LoggedChange[] | undefined {
  const logged: LoggedChange[] = [];
  for (const { group, clearIncoming, incoming, adopt, forgotten, entries, record } of changes) {
    if (clearIncoming || adopt || (incoming !== undefined && incoming.length > 0)) {
      return undefined;
    }
    if (record && nodeVersionAt(record.featureLevel) > NODE_SCHEMA.version) return undefined;
    const hasSide = sides.knownCurrent(group) !== undefined;
    if (!hasSide && (entries?.length || forgotten?.length)) return undefined;
    logged.push({
      group,
      forgotten: forgotten ?? [],
      entries: entries ?? [],
      record: record && recordToJson(record),
    });
  }
  return logged;
}

export function applyToTables(change: GroupChange, connected: Connected): void {
  const { sides, tables } = connected;
  const level = change.record?.featureLevel;
  if (level !== undefined) tables.raiseVersion(nodeVersionAt(level));
  const { group, incoming = [], forgotten = [], entries = [], record } = change;
  if (change.clearIncoming) sides.clearIncoming(group);
  if (incoming.length > 0) {
    const side = sides.incoming(group);
    for (const entry of incoming) tables.writer.putUnlessNewer(side, entry.key, entry);
  }
  if (change.adopt) sides.adopt(group);
  for (const key of forgotten) removeRow(connected, group, key);
  if (entries.length > 0) {
    const side = sides.current(group);
    for (const entry of entries) tables.writer.put(side, entry.key, entry);
  }
  if (record) putRecord(connected, group, recordToJson(record));
  for (const file of record?.files ?? []) sides.keepRemovals(file.group);
}

/** Removes a key from a group's live state, which includes its block file. */
export function removeRow({ sides, tables }: Connected, group: number, key: string): void {
  tables.writer.remove(sides.current(group), key);
  const removed = sides.knownRemoved(group);
  if (removed !== undefined) tables.writer.put(removed, key, removalOf(key));
}

export function putRecord({ sides, tables }: Connected, group: number, text: string): void {
  tables.putRecord(group, text);
  if (group !== FILES_GROUP) return;
  sides.dropRemovalsExcept(new Set(filesIn(text).map((file) => file.group)));
}
