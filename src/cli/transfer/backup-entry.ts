/** Parses the lines of a backup between its header and its trailer. */
import { memberTexts } from "../../base/json-text.ts";
import { shortName } from "../../entries/collections/member-entry.ts";
import { placedMemberFromJson, typeOfId } from "../../entries/collections/member-transfer.ts";
import { ID_LENGTH } from "../../entries/collections/metadata.ts";
import type { CollectionType } from "../../entries/value.ts";

export interface BackupEntry {
  readonly db: number;
  readonly key: string;
  /** JSON text, or base64 in a JSON string for raw bytes. Undefined for a delete or collection. */
  readonly value: string | undefined;
  readonly raw?: true;
  /** When the key expires, in ms after the start of the backup. */
  readonly endsMs?: number;
  readonly collection?: BackupCollection;
}

export interface BackupCollection {
  readonly id: string;
  readonly type: CollectionType;
  readonly lastId?: string;
}

export interface BackupMember {
  readonly id: string;
  /** As JSON text. */
  readonly member: string | undefined;
  /** The short name of a member that was removed. */
  readonly removed: string | undefined;
}

/** This line invalidates all entries before it. */
export const RESET = '{"reset":true}';

export function readBackupEntry(line: string): BackupEntry {
  const members = memberTexts(line);
  const key = JSON.parse(members.get("key") ?? "") as string;
  const [base64, ends] = [members.get("base64"), members.get("ends")];
  return {
    db: Number(members.get("db") ?? 0),
    key,
    value: base64 ?? members.get("value"),
    ...(base64 !== undefined && { raw: true }),
    ...(ends !== undefined && { endsMs: Number(ends) }),
    ...(members.has("id") && { collection: JSON.parse(line) as BackupCollection }),
  };
}

export function readBackupMember(line: string): BackupMember {
  const members = memberTexts(line);
  const removed = members.get("removed");
  return {
    id: JSON.parse(members.get("in") ?? "") as string,
    member: members.get("member"),
    removed: removed && atob(removed.slice(1, -1)),
  };
}

export function typeOfBackupId(id: string): CollectionType {
  return typeOfId(id.slice(-ID_LENGTH));
}

export function shortNameOf(type: CollectionType, member: string): string {
  return shortName(placedMemberFromJson(type, JSON.parse(member))?.name ?? "");
}

/**
 * Returns the TTL that was left at `momentMs`, in the API's format. The result has no `ttl` if the
 * key never expires, and is null if the key had expired.
 */
export function ttlAt(momentMs: number, { endsMs }: BackupEntry): { ttl?: string } | null {
  if (endsMs === undefined) return {};
  return endsMs > momentMs ? { ttl: `${endsMs - momentMs}ms` } : null;
}
