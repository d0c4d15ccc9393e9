/** What the records of a load will take in memory, and whether their values are within limits. */
import { hasIds, hasPositions } from "#base/keyspace/collection-types.ts";
import { packedOrderOf } from "#core/engine/types/collection.ts";
import { isShort } from "#core/entries/collections/member-chunks.ts";
import { ID_LENGTH, MEMBER_BYTES } from "#core/entries/collections/metadata.ts";
import {
  packedBytesMax,
  packedSizeMax,
  TIME_BYTES,
} from "#core/entries/collections/packed-members.ts";
import { ENTRY_BYTES, EXPIRY_INDEX_BYTES } from "#core/entries/indexed-store.ts";
import { memberBytes, valueBytesOf } from "./parts.ts";
import type { MembersRecord, StringRecord } from "./records.ts";

/** The overhead per member, in bytes, where several members are stored in one entry. */
export const SHARING_BYTES = { packed: 2, chunked: 14 };
/** What the IDs and counters of a stream add to its key's entry. */
const STREAM_BYTES = 30;

/** Estimates the memory that a record takes in a replica, as `Replica.bytes` counts it. */
export function memoryOf(record: StringRecord | MembersRecord): number {
  const keyBytes = ENTRY_BYTES + record.key.length + (record.expiresAtMs ? EXPIRY_INDEX_BYTES : 0);
  if (record.kind === "string") return keyBytes + record.value.length;
  const { type, members } = record;
  const hasChunks = hasIds(type) || hasPositions(type);
  let bytes = 0;
  let overhead = hasIds(type) && record.isFirst ? STREAM_BYTES : 0;
  for (const member of members) {
    bytes += memberBytes(member);
    overhead += hasChunks && isShort(member.value) ? SHARING_BYTES.chunked : MEMBER_BYTES;
    if (member.expiresAtMs !== undefined) overhead += EXPIRY_INDEX_BYTES;
  }
  if (!hasChunks && isPacked(record)) {
    const timeBytes = packedTimeBytes(record);
    const indexBytes = timeBytes > 0 ? EXPIRY_INDEX_BYTES : 0;
    overhead = SHARING_BYTES.packed * members.length + timeBytes + indexBytes;
  }
  return keyBytes + ID_LENGTH + bytes + overhead;
}

/** The bytes of a packed hash's expiry times. Its metadata repeats the earliest. */
export function packedTimeBytes({ members }: MembersRecord): number {
  const count = members.reduce((sum, it) => sum + Number(it.expiresAtMs !== undefined), 0);
  return count === 0 ? 0 : TIME_BYTES * (count + 1);
}

/** Whether a load, which adds the members in order, packs them into the entry of their key. */
export function isPacked({ type, members, isFirst, isLast }: MembersRecord): boolean {
  // A short stream is never packed, but its key holds its entries, as that of a short list does.
  const order = hasIds(type) ? "name" : packedOrderOf(type);
  if (!isFirst || !isLast || members.length > packedSizeMax(order)) return false;
  let bytes = 0;
  for (const member of members) {
    bytes += memberBytes(member);
    if (bytes > packedBytesMax(order, member.name, member.value)) return false;
  }
  return true;
}

export function largestValueOf(record: StringRecord | MembersRecord): number {
  if (record.kind === "string") return record.value.length;
  return record.members.reduce((most, it) => Math.max(most, valueBytesOf(record.type, it)), 0);
}
