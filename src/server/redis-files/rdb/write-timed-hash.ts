/**
 * Writes small hashes with field TTLs as listpacks, whose order Redis keeps. In the plain encoding,
 * Redis would reverse the fields that expire at the same time.
 */
import type { CollectionMember } from "#core/entries/collections/member-entry.ts";
import { COMPACT_LENGTH_MAX, PACKED_MAX } from "#core/entries/collections/packed-members.ts";
import type { Output } from "./output.ts";
import { Listpack } from "./write-listpack.ts";

/**
 * Whether a hash with field TTLs can be a listpack. It must be small, and Redis requires its fields
 * to be ordered by expiry time, with those that have no TTL last.
 */
export function fitsTimedListpack(fields: readonly CollectionMember[]): boolean {
  if (fields[0]?.expiresAtMs === undefined || fields.length > PACKED_MAX.members) return false;
  return fields.every(
    ({ name, value, expiresAtMs = Infinity }, at) =>
      Math.max(name.length, value.length) <= COMPACT_LENGTH_MAX &&
      expiresAtMs <= (fields[at + 1]?.expiresAtMs ?? Infinity),
  );
}

export function writeTimedListpack(output: Output, fields: readonly CollectionMember[]): void {
  const pack = new Listpack(true);
  for (const field of fields) pack.string(field.name).string(field.value).integer(timeOf(field));
  pack.writeTo(output.time(timeOf(fields[0] as CollectionMember)));
}

/** A field's expiry time as RDB stores it: Unix milliseconds, or 0 for no TTL. */
export function timeOf({ expiresAtMs }: CollectionMember): number {
  return expiresAtMs === undefined ? 0 : Math.max(1, Math.round(expiresAtMs));
}
