/** Turns a RedisRecord into operations of the engine. stored-records.ts is the opposite. */
import { keyOfBytes } from "#core/contracts/requests/keys.ts";
import { EXPIRY_MS_MAX, type Operation } from "#core/contracts/requests/operations.ts";
import { storedKey } from "#core/entries/keys/databases.ts";
import type { MembersRecord, StringRecord } from "./records.ts";

/**
 * The operations replace the key, and keep all times exactly. The caller checks the database's
 * number and the sizes of the values.
 */
export function operationsOf(record: StringRecord | MembersRecord): Operation[] {
  const key = storedKey(record.db, keyOfBytes(record.key));
  if (record.kind === "string") {
    return [{ do: "put", key, value: record.value, type: "string", ttlMs: ttlOf(record) }];
  }
  const { type, isFirst: replaces, history } = record;
  const members = record.members.map((member) =>
    member.expiresAtMs === undefined
      ? member
      : { name: member.name, value: member.value, ttlMs: ttlOf(member) },
  );
  // With an earlier TTL, the key could expire between its parts, and be created again by the rest.
  const ttlMs = record.isLast ? ttlOf(record) : undefined;
  return [{ do: "load", key, type, members, replaces, history, ttlMs }];
}

function ttlOf({ expiresAtMs }: { readonly expiresAtMs?: number | undefined }) {
  if (expiresAtMs === undefined) return undefined;
  return { unixMs: Math.min(Math.max(0, expiresAtMs), EXPIRY_MS_MAX) };
}
