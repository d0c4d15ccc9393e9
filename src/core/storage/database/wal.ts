/**
 * Operations on SQLite's WAL file, for use while no healthy connection is writing to it.
 *
 * The file has a header followed by frames. Each frame has its own header and one page, and frames
 * are chained by checksums. Recovery reads up to the first invalid frame and keeps everything up to
 * the last commit before it.
 */

import { closeSync, openSync, readSync, truncateSync } from "node:fs";
import { own, syncFile, syncPath } from "#base/files/drive.ts";
import { isPresent, removeIfPresent, statIfPresent } from "#base/tolerate.ts";
import type { ReadPart } from "../disk/files-in-use.ts";

export const HEADER_BYTES = 32;
export const FRAME_HEADER_BYTES = 24;
const CHUNK_BYTES = 1024 * 1024;

export const walOf = (databasePath: string) => `${databasePath}-wal`;

/**
 * Rewrites the WAL byte for byte, if it exists. If the previous process hit a failed sync and was
 * killed, the file's contents may exist only in the page cache, so they must be made durable before
 * any page is copied into the database. A power failure during the rewrite leaves each page either
 * old or new, so the valid frames at the start stay valid.
 */
export function rewriteWal(databasePath: string): void {
  const path = walOf(databasePath);
  if (!isPresent(path)) return;
  const handle = openSync(path, "r+");
  try {
    const chunk = Buffer.allocUnsafe(CHUNK_BYTES);
    let position = 0;
    for (;;) {
      const length = readSync(handle, chunk, 0, CHUNK_BYTES, position);
      if (length === 0) break;
      own.write(handle, chunk.subarray(0, length), position);
      position += length;
    }
    syncFile(handle);
  } finally {
    closeSync(handle);
  }
}

/** Returns once the whole WAL is durable. */
export function syncWal(databasePath: string): void {
  syncPath(walOf(databasePath));
}

/** The size of the WAL file, or 0 if there is none. */
export function walBytes(databasePath: string): number {
  return statIfPresent(walOf(databasePath))?.size ?? 0;
}

/** Whether the last of these frames exists, and has the salt of the WAL's header. */
export function hasFrames(read: ReadPart, frames: number, pageBytes: number): boolean {
  if (frames === 0) return true;
  const last = HEADER_BYTES + (frames - 1) * (FRAME_HEADER_BYTES + pageBytes);
  const salt = read(last + 8, 8);
  return salt.some(Boolean) && salt.equals(read(16, 8));
}

/** Removes the emptied WAL of a closed database, which the SQLite of macOS leaves behind. */
export function removeWal(databasePath: string): void {
  removeIfPresent(walOf(databasePath));
}

/** Truncates the WAL to `frames` frames, so that an open connection can't checkpoint the rest. */
export function cutWal(databasePath: string, frames: number, pageBytes: number): void {
  const bytes = frames === 0 ? 0 : HEADER_BYTES + frames * (FRAME_HEADER_BYTES + pageBytes);
  truncateSync(walOf(databasePath), bytes);
}
