/** Writes a flush as tombstones or as a mark; see DESIGN.md. */
import { hasRoomForTombstones } from "../disk-guard.ts";
import type { View } from "../view.ts";

/** Beside a watch, a backup or a save, the node also copies the values that it deletes. */
const FLUSHED_BYTES_MAX = 256 * 1024 ** 2;

/**
 * Deletes the client keys with these stored prefixes, however many there are. This must be the
 * request's last operation. Returns true if the keys are left to a sweep.
 */
export function flush(view: View, prefixes: readonly string[], keysMax: number): boolean {
  if (fitsRequest(view, prefixes, keysMax)) {
    for (const prefix of prefixes) view.deleteAll(prefix);
    return false;
  }
  view.markFlushed(prefixes);
  return true;
}

function fitsRequest(view: View, prefixes: readonly string[], keysMax: number) {
  const { listing, work } = view;
  const count = prefixes.reduce((sum, prefix) => sum + listing.size(prefix), 0);
  if (count > keysMax || !work.canDelete(count, 0)) return false;
  let [keyBytes, valueBytes] = [0, 0];
  for (const prefix of prefixes) {
    const stored = listing.storedBytes(prefix);
    keyBytes += stored.keyBytes;
    valueBytes += stored.valueBytes;
  }
  // Unlike one batch, a sweep can wait for a save that would have to keep the values.
  const bytesMax = Math.min(FLUSHED_BYTES_MAX, Math.max(0, view.reclaimBytesMax));
  if (valueBytes > bytesMax || !work.canDelete(count, keyBytes)) return false;
  return hasRoomForTombstones(view, count, keyBytes);
}
