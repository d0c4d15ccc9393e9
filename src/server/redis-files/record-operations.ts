/** Turns a RedisRecord into operations of the engine. stored-records.ts is the opposite. */
import { keyOfBytes } from "#core/contracts/requests/keys.ts";
import { EXPIRY_MS_MAX, type Load, type Operation } from "#core/contracts/requests/operations.ts";
import { storedKey } from "#core/entries/keys/databases.ts";
import type { MembersRecord, StringRecord, WholeValue } from "./records.ts";

/**
 * The operations replace the key, and keep all times exactly. The caller checks the database's
 * number and the sizes of the values.
 */
export function operationsOf(record: StringRecord | MembersRecord): Operation[] {
  const key = storedKey(record.db, keyOfBytes(record.key));
  const isString = record.kind === "string";
  // With an earlier TTL, the key could expire between its parts, and be created again by the rest.
  const ttlMs = isString || record.isLast ? ttlOf(record) : undefined;
  return [operationOf(record, { key, ttlMs, replaces: isString || record.isFirst })];
}

/** `key` is a stored name. */
export function operationOf(
  data: WholeValue,
  { key, ttlMs, replaces }: Pick<Load, "key" | "ttlMs" | "replaces">,
): Operation {
  if (data.kind === "string") return { do: "put", key, value: data.value, type: "string", ttlMs };
  const { type, history } = data;
  const members = data.members.map((member) =>
    member.expiresAtMs === undefined
      ? member
      : { name: member.name, value: member.value, ttlMs: ttlOf(member) },
  );
  return { do: "load", key, type, members, replaces, history, ttlMs };
}

function ttlOf({ expiresAtMs }: { readonly expiresAtMs?: number | undefined }) {
  if (expiresAtMs === undefined) return undefined;
  return { unixMs: Math.min(Math.max(0, expiresAtMs), EXPIRY_MS_MAX) };
}
