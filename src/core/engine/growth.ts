/** What the writes of a request add to a group's data. */
import type { Proposer } from "../contracts/interfaces/proposer.ts";
import { isMemberKey } from "../entries/collections/member-entry.ts";
import { countedBytes } from "../entries/counted-bytes.ts";
import type { Write } from "../entries/formats/entry.ts";
import { isCollection } from "../entries/formats/value.ts";
import { databaseOf } from "../entries/keys/databases.ts";
import { FUNCTIONS_PREFIX, isInternal } from "../entries/keys/internal-keys.ts";
import type { ByKey } from "./by-key.ts";
import { isRetryKey } from "./once/retry-record.ts";
import type { View } from "./view.ts";

export interface Growth {
  /** The change in the clients' keys and values. It is negative if they shrink. */
  readonly dataBytes: number;
  /** The size of the request's idempotency record, if it has one. */
  readonly recordBytes: number;
  /** Whether the request writes a value, as opposed to only deleting keys and changing TTLs. */
  readonly stores: boolean;
  /** Whether any value that the request writes is evictable. */
  readonly isEvictable: boolean;
  /**
   * The size of the evictable strings that the request replaces or deletes. They are gone after the
   * request, so evicting them can't make more room for it.
   */
  readonly replacedBytes: number;
}

/**
 * Returns how much memory the writes would add. A full store must remain usable, so growth that is
 * bounded per key is not counted: setting or renewing a TTL, or a counter gaining digits.
 * Tombstones are not counted either, because they are soon dropped.
 */
export function growthOf(
  writes: readonly Write[],
  { replica, memory: { scope } }: Proposer,
  earlier: ByKey<Write> | undefined,
): Growth {
  let dataBytes = 0;
  let recordBytes = 0;
  let replacedBytes = 0;
  let stores = false;
  let isEvictable = false;
  const inScope = ({ key, value, expiresAtMs }: Write) =>
    value !== undefined &&
    !isInternal(key) &&
    (expiresAtMs !== undefined || !scope.needsTtl) &&
    scope.databases.includes(databaseOf(key));
  for (const write of writes) {
    // Members are counted through their collection's metadata.
    if (isMemberKey(write.key)) continue;
    // Skip a retry record. It replaces the previous one of its ID, and a large reply
    // is soon removed from it.
    if (isRetryKey(write.key)) continue;
    if (isInternal(write.key) && !write.key.startsWith(FUNCTIONS_PREFIX)) {
      recordBytes += countedBytes(write);
    } else if (write.clientVersion === undefined) {
      // A write that keeps its version only changes a TTL, so it skips this branch.
      stores ||= write.value !== undefined;
      isEvictable ||= inScope(write);
      const old = earlier?.get(write.key) ?? replica.storedHeader(write.key);
      dataBytes += countedBytes(write) - countedBytes(old);
      if (old && inScope(old) && !isCollection(old.type)) replacedBytes += countedBytes(old);
    }
  }
  return { dataBytes, recordBytes, stores, isEvictable, replacedBytes };
}

/** Whether the request has removed a key or a member. */
export function hasRemoved({ work, writes }: View): boolean {
  return work.removals.hasRemovedPacked || writes.items.some(({ value }) => value === undefined);
}
