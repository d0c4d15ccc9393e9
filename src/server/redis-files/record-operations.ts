/** Turns a RedisRecord into operations of the engine. stored-records.ts is the opposite. */
import { keyOfBytes } from "#core/contracts/requests/keys.ts";
import { EXPIRY_MS_MAX, keylessCall, type Operation } from "#core/contracts/requests/operations.ts";
import { storedKey } from "#core/entries/keys/databases.ts";
import type { MembersRecord, StringRecord } from "./records.ts";

/** The latest time that HPEXPIREAT accepts, in the year 4199. Valkey allows later ones. */
const FIELD_TIME_MS_MAX = 2 ** 46 - 1;

/**
 * The operations replace the key, and keep all times exactly. Those of one record belong in one
 * transaction. The caller checks the database's number and the sizes of the values.
 */
export function operationsOf(record: StringRecord | MembersRecord): Operation[] {
  const { db, expiresAtMs } = record;
  const key = storedKey(db, keyOfBytes(record.key));
  const ttlMs =
    expiresAtMs === undefined ? undefined : { unixMs: atMost(expiresAtMs, EXPIRY_MS_MAX) };
  if (record.kind === "string") {
    return [{ do: "put", key, value: record.value, type: "string", ttlMs }];
  }
  const { type, members, isFirst: replaces, isLast, history } = record;
  // With an earlier TTL, the key could expire between its parts, and be created again by the rest.
  const operations: Operation[] = [
    { do: "load", key, type, members, replaces, history, ttlMs: isLast ? ttlMs : undefined },
  ];
  if (!members.some((field) => field.expiresAtMs !== undefined)) return operations;
  // A load takes only the time that a field has left, which would end too late.
  for (const [timeMs, fields] of Map.groupBy(members, (field) => field.expiresAtMs)) {
    if (timeMs === undefined) continue;
    const time = String(atMost(timeMs, FIELD_TIME_MS_MAX));
    const names = fields.map(({ name }) => name);
    const args = ["HPEXPIREAT", record.key, time, "FIELDS", String(names.length), ...names];
    operations.push({ ...keylessCall(args, true), key, keys: [key], database: db });
  }
  return operations;
}

function atMost(timeMs: number, timeMsMax: number): number {
  return Math.min(Math.max(0, timeMs), timeMsMax);
}
