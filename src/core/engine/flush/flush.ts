/**
 * Writes a flush as one tombstone per key, or as one *flush entry*, which hides the keys
 * until a background sweep has deleted them. See DESIGN.md.
 */
import { hasRoomForTombstones } from "../disk-guard.ts";
import type { View } from "../view.ts";

/**
 * The most bytes of values that a flush deletes in one batch. While a watch, a backup or a save
 * runs, the node must copy those values.
 */
const FLUSHED_BYTES_MAX = 256 * 1024 ** 2;

/**
 * Deletes the client keys with these stored prefixes, however many there are. This must be the
 * request's last operation. Returns true if the keys are only hidden for now, and left to the
 * background sweep.
 */
export function flush(view: View, prefixes: readonly string[], keysMax: number): boolean {
  if (fitsRequest(view, prefixes, keysMax)) {
    for (const prefix of prefixes) view.deleteAll(prefix);
    return false;
  }
  view.hideFlushed(prefixes);
  return true;
}

function fitsRequest(view: View, prefixes: readonly string[], keysMax: number) {
  const { listing, work } = view;
  const count = prefixes.reduce((sum, prefix) => sum + listing.size(prefix), 0);
  if (count > keysMax || !work.canDelete(count, 0)) return false;
  let keyBytes = 0;
  let valueBytes = 0;
  for (const prefix of prefixes) {
    const stored = listing.storedBytes(prefix);
    keyBytes += stored.keyBytes;
    valueBytes += stored.valueBytes;
  }
  // A running save must keep a copy of each deleted value, and has limited room for them. A
  // background sweep can pause for the save, but a single batch can't. So use a single batch only
  // if its values fit in that room.
  const bytesMax = Math.min(FLUSHED_BYTES_MAX, Math.max(0, view.reclaimBytesMax));
  if (valueBytes > bytesMax || !work.canDelete(count, keyBytes)) return false;
  return hasRoomForTombstones(view, count, keyBytes);
}
