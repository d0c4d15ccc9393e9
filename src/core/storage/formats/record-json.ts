/** A group record as the JSON text of a node file, where some fields have other names. */
import type { BlockFile, GroupRecord } from "../../contracts/protocol/group-record.ts";

/** Maps a field's name in the code to its name in the file, which is part of the file format. */
const STORED_NAMES = new Map([
  ["groupId", "life"],
  ["incarnation", "memory"],
  ["incarnationRecords", "notes"],
  ["forcedEpoch", "severed"],
  ["syncedEpoch", "synced"],
  ["partlyApplied", "half"],
]);
const CODE_NAMES = new Map([...STORED_NAMES].map(([name, stored]) => [stored, name]));

export function recordToJson(record: GroupRecord): string {
  return JSON.stringify(renameFields(record, STORED_NAMES));
}

export function recordFromJson(text: string): GroupRecord {
  const record = renameFields(JSON.parse(text), CODE_NAMES) as GroupRecord;
  // JSON omits the undefined identity of an empty node.
  return { ...record, identity: record.identity };
}

function renameFields(value: unknown, names: ReadonlyMap<string, string>): unknown {
  if (typeof value !== "object" || value === null) return value;
  if (Array.isArray(value)) return value.map((item) => renameFields(item, names));
  const renamed: Record<string, unknown> = {};
  for (const [name, field] of Object.entries(value)) {
    renamed[names.get(name) ?? name] = renameFields(field, names);
  }
  return renamed;
}

/** The block files that a stored record of FILES_GROUP names. */
export function filesIn(text: string | undefined): readonly BlockFile[] {
  return (text && recordFromJson(text).files) || [];
}
