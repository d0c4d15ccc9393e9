/** How much of a volume a node keeps free; see src/core/storage/SPACE.md. */
import type { KvError } from "#base/errors.ts";

const MIB = 1024 * 1024;
const PAGE_BYTES = 4_096;
/** What a row or a record of the log adds to the key and value of an entry. */
const ENTRY_BYTES = 32;

/**
 * The disk space to allow for rows, per byte of their entries in memory or in a snapshot file. A
 * row may leave half of its page empty, and the index repeats its key.
 */
export const ROW_SPACE = 3;

/** One reading of a node's volume and files. */
export interface DiskUse {
  /** Infinite if the volume does not report it. */
  readonly freeBytes: number;
  /** The files of the log and the WAL, which are overwritten, and can be truncated. */
  readonly logFileBytes: number;
  /** The pages of the database that are in use, and the free ones, which only rows can use. */
  readonly dataBytes: number;
  readonly freePageBytes: number;
  /** At least the space of the rows that only the log has so far. */
  readonly owedBytes: number;
}

/** At least the space that some writes take until their checkpoint, and after it. */
export interface DiskCost {
  readonly logBytes: number;
  readonly rowBytes: number;
}

export const NO_COST: DiskCost = { logBytes: 0, rowBytes: 0 };

/** The volume of a storage. */
export interface DiskSpace {
  /** Asks the system. Undefined while the database can't be read. */
  measure(): DiskUse | undefined;
  /**
   * Turns the commits so far into rows and free pages, and truncates the log and the WAL. Commits
   * may run between the steps. Throws StorageError, which loses nothing.
   */
  settling(): Generator<undefined>;
}

/** The leader's disk, as its engine sees it. `share` is the part of the reserve that must stay. */
export interface DiskPressure {
  fits(cost: DiskCost, share: number): boolean;
  /** Whether the writes may fit after `settle`. */
  mayFitLater(cost: DiskCost, share: number): boolean;
  /** Counts writes that are about to be proposed. */
  take(cost: DiskCost): void;
  /** Settles everything up to this turn in the background. The result tells when that is done. */
  settle(): () => boolean;
  /** Counts a refused request and returns its `out_of_memory` error. */
  refuse(cost: DiskCost, share: number): KvError;
}

/**
 * The space that a database of this size needs to delete, checkpoint and restart. Half of a small
 * database holds the tombstones of all its keys. The share of a large one also covers followers
 * whose files are somewhat larger than their leader's.
 */
export function reserveFor(dataBytes: number): number {
  return Math.ceil(MIB + Math.min(dataBytes / 2, 8 * MIB) + dataBytes / 16);
}

/** The cost of this many entries, whose keys and values have this size. */
export function costOf(entries: number, bytes: number): DiskCost {
  const logBytes = bytes + ENTRY_BYTES * entries;
  return { logBytes, rowBytes: Math.min(ROW_SPACE * logBytes, logBytes + PAGE_BYTES * entries) };
}

/** The space left after these writes, beside this share of the reserve. It may be negative. */
export function roomAfter(use: DiskUse, { logBytes, rowBytes }: DiskCost, share: number): number {
  const owedBytes = use.owedBytes + rowBytes;
  const reserveBytes = reserveFor(use.dataBytes + owedBytes);
  // Files of their usual size are a part of the reserve.
  const freeBytes = use.freeBytes + Math.min(use.logFileBytes, reserveBytes / 4) - logBytes;
  const forRows = freeBytes + use.freePageBytes - owedBytes - share * reserveBytes;
  return Math.min(forRows, freeBytes - (share * reserveBytes) / 2);
}

/** By how much the rows can grow in small writes, which also raise the reserve. */
export function growthLeft(use: DiskUse): number {
  let [fits, exceeds] = [0, use.freeBytes + use.freePageBytes + use.logFileBytes];
  while (exceeds - fits > PAGE_BYTES) {
    const rowBytes = Math.floor((fits + exceeds) / 2);
    if (roomAfter(use, { logBytes: 0, rowBytes }, 1) >= 0) fits = rowBytes;
    else exceeds = rowBytes;
  }
  return fits;
}
