/** Writes a flush as tombstones or as a mark; see DESIGN.md. */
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

function fitsRequest({ listing, work }: View, prefixes: readonly string[], keysMax: number) {
  const count = prefixes.reduce((sum, prefix) => sum + listing.size(prefix), 0);
  if (count > keysMax || !work.canDelete(count, 0)) return false;
  let [keyBytes, valueBytes] = [0, 0];
  for (const prefix of prefixes) {
    const stored = listing.storedBytes(prefix);
    keyBytes += stored.keyBytes;
    valueBytes += stored.valueBytes;
  }
  return valueBytes <= FLUSHED_BYTES_MAX && work.canDelete(count, keyBytes);
}
