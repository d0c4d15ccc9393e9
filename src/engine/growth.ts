/**
 * How much memory a request's writes would add. It is computed only while the group is full.
 *
 * A full store must remain operable, so what is bounded per key does not count: a TTL, a renewal,
 * and more digits in a counter. A tombstone does not count either, because it is soon dropped.
 */
import { bodyLength } from "../entries/body.ts";
import { isMemberKey } from "../entries/collections/member-entry.ts";
import { memoryOfMembers } from "../entries/collections/metadata.ts";
import type { Write } from "../entries/entry.ts";
import { isInternal } from "../entries/internal-keys.ts";
import { ENTRY_BYTES, type Replica } from "../entries/replica.ts";
import { isCollection } from "../entries/value.ts";
import { isPopKey } from "./blocking/pop-record.ts";
import type { ByKey } from "./by-key.ts";

/** Shorter values count as this long, which is enough for any 64-bit counter. */
const VALUE_BYTES_MIN = 24;

export interface Growth {
  /** The change in the clients' keys and values. It is negative if they shrink. */
  readonly dataBytes: number;
  /** The size of the request's idempotency record, if it has one. */
  readonly recordBytes: number;
  /** Whether it writes a value, as opposed to only deleting keys and changing TTLs. */
  readonly stores: boolean;
}

/** `earlier` holds the writes of the earlier requests in the batch. */
export function growthOf(
  writes: readonly Write[],
  replica: Replica,
  earlier: ByKey<Write> | undefined,
): Growth {
  let dataBytes = 0;
  let recordBytes = 0;
  let stores = false;
  for (const write of writes) {
    // Members are counted through their collection's metadata.
    if (isMemberKey(write.key)) continue;
    // The record of a pop is no larger than what the pop removes.
    if (isPopKey(write.key)) continue;
    if (isInternal(write.key)) {
      recordBytes += bytesOf(write);
    } else if (write.clientVersion === undefined) {
      // Only a change of the TTL keeps the version.
      stores ||= write.value !== undefined;
      dataBytes += bytesOf(write) - bytesOf(earlier?.get(write.key) ?? replica.get(write.key));
    }
  }
  return { dataBytes, recordBytes, stores };
}

/** The memory that a key counts for, or 0 if it does not exist. */
export function bytesOf(write: Write | undefined): number {
  if (write?.value === undefined) return 0;
  const { key, value, type } = write;
  if (isCollection(type))
    return ENTRY_BYTES + key.length + VALUE_BYTES_MIN + memoryOfMembers(value);
  return ENTRY_BYTES + key.length + Math.max(VALUE_BYTES_MIN, bodyLength({ key, value, type }));
}
