/** The free space of the volume that holds a directory. Each call asks the system. */

import { statfsSync, statSync } from "node:fs";
import { join } from "node:path";
import { DATABASE_FILE } from "#base/process/data-names.ts";
import { type Codes, tolerating, UNREADABLE, UNSUPPORTED } from "#base/tolerate.ts";
import { reserveFor, trustedFreeBytes } from "../../contracts/interfaces/disk-space.ts";

/** The space that the commit log and the WAL of a busy node take when the disk has plenty. */
const COMMIT_ROOM_BYTES = 32 * 1024 * 1024;
/**
 * Without a figure, the write itself decides. That holds even for EIO, because a save of the only
 * copy must be tried although the data directory's disk has failed.
 */
const NO_FIGURE: Codes = [...UNREADABLE, ...UNSUPPORTED, "EOVERFLOW", "EINTR", "EIO"];

/**
 * Returns the volume's free bytes. Infinite if the volume does not report its size, so that only a
 * failed write shows that it is full.
 */
export function freeBytesIn(directory: string): number {
  const volume = tolerating(NO_FIGURE, () => statfsSync(directory));
  return volume?.blocks ? volume.bavail * volume.bsize : Number.POSITIVE_INFINITY;
}

/** Like `freeBytesIn`, for a caller that refuses work in advance; see `trustedFreeBytes`. */
export function trustedFreeBytesIn(directory: string): number {
  return trustedFreeBytes(freeBytesIn(directory));
}

/** Whether no inode is free. A volume without a fixed number of inodes reports a total of 0. */
export function lacksInodes(directory: string): boolean {
  const volume = tolerating(NO_FIGURE, () => statfsSync(directory));
  return volume !== undefined && volume.files > 0 && volume.ffree === 0;
}

/**
 * Returns the free space beyond the reserve that the node keeps for deletes. It may be negative.
 * `usedBytes` is the part of the database that holds data, if the caller knows it.
 */
export function spareBytesIn(directory: string, usedBytes = Number.POSITIVE_INFINITY): number {
  const database = join(directory, DATABASE_FILE);
  const databaseBytes = tolerating(NO_FIGURE, () => statSync(database).size) ?? 0;
  const reserveBytes = reserveFor(Math.min(databaseBytes, usedBytes));
  // Free pages in the database can hold rows but not the log, so they count toward at most half of
  // the reserve.
  const freePageBytes = Math.max(0, databaseBytes - usedBytes);
  return freeBytesIn(directory) - reserveBytes + Math.min(freePageBytes, reserveBytes / 2);
}

/**
 * Like `spareBytesIn`, but also leaves space for a full-size log and WAL. It is for files that only
 * save time, and so must never cause a write to be slowed or refused.
 */
export function ampleBytesIn(directory: string): number {
  return spareBytesIn(directory) - COMMIT_ROOM_BYTES;
}
