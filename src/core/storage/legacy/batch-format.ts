/**
 * Detects data that release 0.1 would misread: batches, sealed values and internal keys. The
 * first commit with such data raises the node file to version 3, which that release rejects.
 */
import type { GroupChange } from "../../contracts/storage.ts";
import type { Entry } from "../../entries/entry.ts";
import { INTERNAL_PREFIX } from "../../entries/internal-keys.ts";
import { isSealed, sealedValueOf } from "../../entries/legacy/sealed-value.ts";

/** The first file version that may contain such data. */
export const BATCH_VERSION = 3;

export function needsBatchFormat(changes: readonly GroupChange[]): boolean {
  return changes.some(({ entries, incoming }) => hasNewData(entries) || hasNewData(incoming));
}

function hasNewData(entries: readonly Entry[] = []): boolean {
  let last: Entry | undefined;
  for (const entry of entries) {
    const { key, epoch, sequence } = entry;
    // Entries that were seeded directly have epoch 0, and many may share a sequence number.
    const isBatch =
      last?.sequence === sequence && last.epoch === epoch && epoch > 0 && last.key !== key;
    if (isBatch || isSealed(sealedValueOf(entry)) || key.startsWith(INTERNAL_PREFIX)) return true;
    last = entry;
  }
  return false;
}
