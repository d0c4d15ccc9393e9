/** Parses the lines of a backup between its header and its trailer. */
import { memberTexts } from "../../base/json-text.ts";

export interface BackupEntry {
  readonly db: number;
  readonly key: string;
  /** JSON text, or base64 in a JSON string for raw bytes. Undefined if the key was deleted. */
  readonly value: string | undefined;
  readonly raw?: true;
  /** When the key expires, in ms after the start of the backup. */
  readonly endsMs?: number;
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
  };
}

/**
 * Returns the TTL that was left at `momentMs`, in the API's format. The result has no `ttl` if the
 * key never expires, and is null if the key had expired.
 */
export function ttlAt(momentMs: number, { endsMs }: BackupEntry): { ttl?: string } | null {
  if (endsMs === undefined) return {};
  return endsMs > momentMs ? { ttl: `${endsMs - momentMs}ms` } : null;
}
