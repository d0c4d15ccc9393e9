/** How much of a volume a node keeps free; see src/core/storage/SPACE.md. */
import type { KvError } from "#base/errors.ts";

const MIB = 1024 * 1024;
const PAGE_BYTES = 4_096;
/** The bytes that a database row or a commit log record adds to an entry's key and value. */
const ENTRY_BYTES = 32;

/**
 * The disk space to allow for database rows, as a multiple of the entries' size in memory or in a
 * block file. A row may leave half of its page empty, and the index repeats its key.
 */
export const ROW_SPACE = 3;

/** One reading of a node's volume and files. */
export interface DiskUse {
  /** The volume's free space. Infinite if the volume does not report it. */
  readonly freeBytes: number;
  /**
   * The size of the commit log and of SQLite's WAL. Both files are reused, and can be truncated.
   */
  readonly logFileBytes: number;
  /**
   * The size of the database pages that are in use. `freePageBytes` is the size of the free pages,
   * which only new rows can use.
   */
  readonly dataBytes: number;
  readonly freePageBytes: number;
  /**
   * An upper bound on the database space that the next checkpoint needs. The checkpoint turns the
   * entries that are only in the commit log into rows.
   */
  readonly uncheckpointedBytes: number;
  /** The size of the block files that hold data. */
  readonly blockFileBytes?: number;
  /** An upper bound on the database space that is kept for merging those files. */
  readonly owedBytes?: number;
}

/**
 * Upper bounds on the disk space that some writes take: in the commit log until their checkpoint,
 * and as database rows after it.
 */
export interface DiskCost {
  readonly logBytes: number;
  readonly rowBytes: number;
}

export const NO_COST: DiskCost = { logBytes: 0, rowBytes: 0 };

/** The disk volume that holds a storage's files. */
export interface DiskSpace {
  /** Measures the volume and the files. Returns undefined while the database can't be read. */
  measure(): DiskUse | undefined;
  /**
   * Frees disk space in steps: checkpoints all commits so far into the database, and truncates the
   * commit log and the WAL. Commits may run between the steps. Throws StorageError, which loses no
   * data.
   */
  settling(): Generator<undefined>;
}

/**
 * The free space on the leader's disk, as the engine sees it. Some space is reserved for deletes,
 * checkpoints and restarts, and `share` is the part of that reserve that the writes must leave
 * free.
 */
export interface DiskPressure {
  fits(cost: DiskCost, share: number): boolean;
  /** Whether the writes may fit once `settle` has freed space. */
  mayFitLater(cost: DiskCost, share: number): boolean;
  /** Subtracts the cost of writes that are about to be proposed from the free space. */
  take(cost: DiskCost): void;
  /**
   * Starts a background checkpoint of all writes up to this turn, to free space. Returns a function
   * that tells whether the checkpoint is done.
   */
  settle(): () => boolean;
  /** Counts a refused request and returns its `out_of_memory` error. */
  refuse(cost: DiskCost, share: number): KvError;
}

/**
 * Returns the free space that a database of this size needs to delete keys, checkpoint and restart.
 * A small database reserves half of its size, which is enough for the tombstones of all its keys. A
 * large database reserves a sixteenth, which also allows for followers whose files are somewhat
 * larger than their leader's.
 */
export function reserveFor(dataBytes: number): number {
  return Math.ceil(MIB + Math.min(dataBytes / 2, 8 * MIB) + dataBytes / 16);
}

/** Returns the size of the data, in rows and in block files. */
export function usedBytesOf({ dataBytes, blockFileBytes = 0 }: DiskUse): number {
  return dataBytes + blockFileBytes;
}

/**
 * Returns the free space by which work may be refused in advance. Some volumes wrongly report 0, so
 * 0 counts as infinite, and a disk that is really full shows at the first write.
 */
export function trustedFreeBytes(reportedBytes: number): number {
  return reportedBytes === 0 ? Number.POSITIVE_INFINITY : reportedBytes;
}

/** Returns the disk cost of this many entries, whose keys and values have `bytes` in total. */
export function costOf(entries: number, bytes: number): DiskCost {
  const logBytes = bytes + ENTRY_BYTES * entries;
  return { logBytes, rowBytes: Math.min(ROW_SPACE * logBytes, logBytes + PAGE_BYTES * entries) };
}

/**
 * Returns the free space that is left after these writes, not counting this share of the reserve.
 * The result is negative if the writes do not fit.
 */
export function roomAfter(use: DiskUse, { logBytes, rowBytes }: DiskCost, share: number): number {
  const uncheckpointedBytes = use.uncheckpointedBytes + rowBytes;
  const reserveBytes = reserveFor(usedBytesOf(use) + uncheckpointedBytes);
  // The reserve includes space for the log files, so count them as free, up to a quarter of it.
  const freeBytes = use.freeBytes + Math.min(use.logFileBytes, reserveBytes / 4) - logBytes;
  // Deletes may use the space that is kept for block files, because they leave less to merge.
  const keptBytes = share * (reserveBytes + (use.owedBytes ?? 0));
  const forRows = freeBytes + use.freePageBytes - uncheckpointedBytes - keptBytes;
  return Math.min(forRows, freeBytes - (share * reserveBytes) / 2);
}

/**
 * Returns how many bytes of rows small writes can still add. The reserve grows with the rows, so a
 * binary search finds the answer.
 */
export function growthLeft(use: DiskUse): number {
  let [fits, exceeds] = [0, use.freeBytes + use.freePageBytes + use.logFileBytes];
  while (exceeds - fits > PAGE_BYTES) {
    const rowBytes = Math.floor((fits + exceeds) / 2);
    if (roomAfter(use, { logBytes: 0, rowBytes }, 1) >= 0) fits = rowBytes;
    else exceeds = rowBytes;
  }
  return fits;
}
