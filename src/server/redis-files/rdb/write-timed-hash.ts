/**
 * Small hashes whose fields have TTLs. When Redis loads the plain encoding, it reverses the fields
 * that expire at the same time. It takes a listpack as it is.
 */
import type { CollectionMember } from "#core/entries/collections/member-entry.ts";
import { PACKED_MAX } from "#core/entries/collections/packed-members.ts";
import type { Output } from "./output.ts";
import { Listpack } from "./write-listpack.ts";

/** Redis's default for `hash-max-listpack-value`. */
const LENGTH_MAX = 64;

/** Redis requires the times to ascend, and the fields without a TTL to come last. */
export function fitsTimedListpack(fields: readonly CollectionMember[]): boolean {
  if (fields[0]?.expiresAtMs === undefined || fields.length > PACKED_MAX.timedMembers) return false;
  return fields.every(
    ({ name, value, expiresAtMs = Infinity }, at) =>
      Math.max(name.length, value.length) <= LENGTH_MAX &&
      expiresAtMs <= (fields[at + 1]?.expiresAtMs ?? Infinity),
  );
}

export function writeTimedListpack(output: Output, fields: readonly CollectionMember[]): void {
  const pack = new Listpack(true);
  for (const field of fields) pack.string(field.name).string(field.value).integer(timeOf(field));
  pack.writeTo(output.time(timeOf(fields[0] as CollectionMember)));
}

/** 0 stands for no TTL. */
export function timeOf({ expiresAtMs }: CollectionMember): number {
  return expiresAtMs === undefined ? 0 : Math.max(1, Math.round(expiresAtMs));
}
