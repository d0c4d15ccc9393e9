/**
 * The estimated time of each kind of work on a snapshot. The follower limits its steps by these
 * figures, because it is pure and reads no clock.
 */

/** Staging one byte in a database row, at 32 KiB per millisecond. */
const ROW_BYTE_MS = 1 / (32 * 1024);

export const COST_MS = {
  rowByte: ROW_BYTE_MS,
  blockFileByte: ROW_BYTE_MS / 8,
  /** One step of `Replica.indexing`. */
  indexingStep: 1 / 2,
  /** Indexing one entry. Used only to estimate the work that is left. */
  indexedEntry: 48 * ROW_BYTE_MS,
  /** One step of `ImagePart.restore`. */
  restoreStep: 1 / 8,
};
